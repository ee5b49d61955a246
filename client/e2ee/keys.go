package e2ee

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/wire"
)

const (
	packagesFirst = 32  // one-time key packages of a new device
	packagesLow   = 25  // below this, more are published
	packagesFull  = 100 // after a top-up

	// A last-resort package lives for 90 days. Renewing it daily leaves nearly all of them to a
	// device that goes offline.
	renewBefore = 89 * 24 * time.Hour
	checkEvery  = 6 * time.Hour

	// Making packages deletes the secrets of those that expired 30 days ago. A device whose
	// last-resort package has less than this left has been away, and may still need them.
	returnBefore = 75 * 24 * time.Hour
)

// checkKeys asks keepKeys to compare the device's keys with the server's.
func (s *session) checkKeys() { signal(s.topUp) }

// awaitKeys waits until the keys are published. It does not hold up a worker that must read a
// welcome first.
func (s *session) awaitKeys() error {
	select {
	case <-s.published:
	case <-s.returning:
	case <-s.ctx.Done():
		return client.ErrInterrupted
	}
	if !closed(s.published) {
		return errors.Join(errPatience, later(100*time.Millisecond, "reading the welcomes that have waited"))
	}
	return nil
}

func closed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// readWelcomes catches up before the keys are published.
func (s *session) readWelcomes() error {
	if !closed(s.returning) {
		close(s.returning)
	}
	return s.catchUpAll(s.ctx)
}

// catchUpAll waits until the client knows every conversation, and decrypts what has arrived in them.
func (s *session) catchUpAll(ctx context.Context) error {
	if err := s.await(ctx, s.synced); err != nil {
		return err
	}
	for _, id := range s.e.pinned() {
		w := s.worker(id)
		err := w.do(ctx, func() error {
			if err := w.open(); err != nil {
				return err
			}
			return w.catchUpOnce()
		})
		if temporary(err) {
			return err
		}
	}
	return nil
}

// keepKeys runs for the whole session, and keeps the server supplied with key packages.
func (s *session) keepKeys() {
	if err := s.bind(); err != nil {
		s.host.Fail(err)
		return
	}
	s.probe()
	close(s.bound)
	if err := s.resume(); err != nil {
		s.host.Fail(err)
		return
	}
	s.spawn(s.followDirectNotes)
	if s.e.trusting.Load() {
		s.reviewRequests()
	}
	first := true
	for attempt := 0; ; attempt++ {
		err := s.identify() // first, so that whoever finds the device's keys also finds its list
		if err == nil {
			err = s.publish()
		}
		s.report("publish keys", mls.DeviceScope, err)
		if temporary(err) {
			if !s.sleep(s.pause(err, attempt)) {
				return
			}
			continue
		}
		attempt = 0
		if permanent(err) {
			s.login.Logger.Warn("encryption: the server rejected this device's keys", "err", err)
		}
		if first {
			s.keysErr, first = err, false
			close(s.published)
		}
		select {
		case <-s.topUp:
		case <-time.After(checkEvery):
		case <-s.ctx.Done():
			return
		}
	}
}

// bind makes sure that the keys are this device's. A new device ID gets new keys and joins
// every group again, but keeps the plaintext and the account.
func (s *session) bind() error {
	e, o := s.e, owner{User: s.login.Welcome.User, Tenant: s.login.Tenant, Device: s.login.Device}
	e.mu.Lock()
	replaced := e.owner != o && e.owner != owner{}
	e.mu.Unlock()
	if replaced {
		if err := s.bequeath(); err != nil {
			return err
		}
	}
	e.vault.mu.Lock()
	err := e.vault.write(mls.DeviceScope, func(t *txn) error {
		var old owner
		if t.get(ownerKey, &old) && old == o {
			return nil
		}
		e.vault.discard()
		t.put(ownerKey, o)
		t.removeAll([]byte{tableModule})
		t.removeAll([]byte{tablePending})
		for id, st := range t.states() {
			st.Epoch, st.Amend, st.Out = epoch{}, nil, false
			t.id = id
			t.put(t.key(tableState), st)
		}
		return nil
	})
	e.vault.mu.Unlock()
	if err != nil {
		return err
	}
	e.mu.Lock()
	e.owner = o
	e.mu.Unlock()
	err = e.vault.update(mls.DeviceScope, func(t *txn) error {
		device, err := t.mls.Device()
		s.key = device.Key
		if err == nil && s.key == nil {
			s.created = true
			s.key, err = t.mls.CreateDevice(o.User, o.Device)
		}
		return err
	})
	if err != nil {
		return err
	}
	return s.inherit()
}

// resume schedules the conversations with unfinished work, which a sync may not list.
func (s *session) resume() error {
	s.e.mu.Lock()
	due := maps.Clone(s.e.pins)
	s.e.mu.Unlock()
	err := s.e.vault.view(parley.ConversationID{}, func(t *txn) error {
		for id, st := range t.states() {
			t.id = id
			settled := !st.Review && !t.any(t.key(tablePending)) && (st.Tracked || !s.notes.Load())
			if !st.unfinished(s.now()) && (st.Out || (st.Epoch.Incarnation == s.login.Welcome.Incarnation && settled)) {
				delete(due, id)
			}
		}
		return nil
	})
	for id := range due {
		s.worker(id).schedule(0)
	}
	return err
}

// publish sends what the server lacks. The secrets are stored first.
func (s *session) publish() error {
	status, err := call(s, &wire.Request{PublishKeys: &wire.PublishKeys{}}, (*wire.ServerMessage).GetKeyStatus)
	if err != nil {
		return err
	}
	s.setClock(status.Now)
	now, fresh := s.now(), !bytes.Equal(status.SignatureKey, s.key)
	left := time.UnixMicro(status.Expires).Sub(now)
	if !s.created && !closed(s.published) && (fresh || left < returnBefore) {
		if err := s.readWelcomes(); err != nil {
			return err
		}
	}
	count := 0
	if fresh {
		count = packagesFirst
	} else if status.OneTime < packagesLow {
		count = packagesFull - int(status.OneTime)
	}
	q := &wire.PublishKeys{Serial: status.Serial + 1}
	err = s.e.vault.update(mls.DeviceScope, func(t *txn) (err error) {
		t.expireUploads(now)
		if fresh || left < renewBefore {
			last, err := t.mls.KeyPackages(1, true, now)
			if err != nil {
				return err
			}
			q.LastResort = slices.Concat(last...)
		}
		if count > 0 {
			q.OneTime, err = t.mls.KeyPackages(count, false, now)
		}
		return err
	})
	if err != nil || (count == 0 && q.LastResort == nil) {
		return err
	}
	status, err = call(s, &wire.Request{PublishKeys: q}, (*wire.ServerMessage).GetKeyStatus)
	if err == nil && !bytes.Equal(status.SignatureKey, s.key) {
		err = later(0, "an earlier request took the serial number")
	}
	return err
}
