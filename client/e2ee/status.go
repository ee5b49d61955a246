package e2ee

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/internal/archive"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/internal/mls/mlswire"
)

// Status is this device's view of an encrypted conversation.
type Status struct {
	Joined        bool     // this device has the keys of an epoch
	Epoch         uint64   // rises whenever the keys are renewed, and starts again after a reset
	Authenticator []byte   // the MLS epoch authenticator: equal on all devices in the same epoch
	WaitingFor    []string // members who have no device in the group, and so cannot read new messages
	HoldsDrafts   bool     // drafts stay queued, because no other member has a device or an account key
	Strangers     int      // devices in the group whose user is not a member; nothing is sent while there is one
	Unverified    []Device // devices in the group that their user's account key has not signed
}

// Device is one device of a member.
type Device struct {
	User string
	ID   parley.DeviceID
}

// NoticeKind says what a Notice is about.
type NoticeKind string

// The kinds of Notice.
const (
	// NoticeDevice reports a change of a member's devices that their account key does not vouch for.
	// It is withdrawn once all their devices are linked.
	NoticeDevice NoticeKind = "device"
	// NoticeIdentity reports that a member has a new account key.
	NoticeIdentity NoticeKind = "identity"
)

// Notice reports that a member's keys changed, and with them the safety number.
type Notice struct {
	User  string
	After parley.Seq // the last message before the change
	At    time.Time
	Kind  NoticeKind
}

// inGroup runs f with the module and the records of an encrypted conversation.
func (e *Encryption) inGroup(id parley.ConversationID, f func(*txn) error) error {
	if e.since(id) == 0 {
		return fmt.Errorf("%w: %v", ErrNotEncrypted, id)
	}
	err := e.vault.update(id, f)
	if errors.Is(err, mls.ErrNoGroup) || errors.Is(err, mls.ErrNoUser) {
		return fmt.Errorf("%w: %w", ErrNoKeys, err)
	}
	return err
}

// Status returns the stored status of a conversation, or ErrNotEncrypted.
// [client.EncryptionChanged] reports changes.
func (e *Encryption) Status(id parley.ConversationID) (s Status, err error) {
	err = e.inGroup(id, func(t *txn) error {
		info, err := t.mls.Info(id)
		p := t.people()
		s = Status{Joined: info.Group != nil, Epoch: info.Epoch, Authenticator: info.Authenticator, WaitingFor: p.WaitingFor}
		s.HoldsDrafts = p.Alone && len(p.WaitingFor) > 0
		if err != nil || !s.Joined {
			return err
		}
		s.Strangers, err = t.strangers()
		if err != nil {
			return err
		}
		leaves, err := t.mls.Unverified(id)
		for _, leaf := range leaves {
			if m, _ := t.member(leaf.User[:]); m.Name != "" {
				s.Unverified = append(s.Unverified, Device{m.Name, leaf.Device})
			}
		}
		return err
	})
	return s, err
}

// strangers counts the leaves of users who are not members.
func (t *txn) strangers() (n int, err error) {
	var o owner
	var st state
	t.get(ownerKey, &o)
	t.get(t.key(tableState), &st)
	r := t.roll(o.User, st.Other)
	leaves, err := t.mls.Leaves(t.id)
	for _, leaf := range leaves {
		if r.stranger(leaf.User[:], math.MaxUint64) {
			n++
		}
	}
	return n, err
}

// Notices returns the last 1,000 device changes in a conversation, the oldest first.
// [client.EncryptionChanged] reports new ones.
func (e *Encryption) Notices(id parley.ConversationID) (notices []Notice, err error) {
	err = e.vault.view(id, func(t *txn) error {
		for _, n := range t.people().Notices {
			kind := NoticeDevice
			if n.Identity {
				kind = NoticeIdentity
			}
			if n.User != "" {
				notices = append(notices, Notice{User: n.User, After: parley.Seq(n.After), At: time.UnixMicro(n.At).UTC(), Kind: kind})
			}
		}
		return nil
	})
	return notices, err
}

// SafetyNumber returns 60 digits that depend on the account keys of this user and another member, and
// on their unverified devices in a conversation. If both see the same number, nobody has substituted
// their keys. Without account keys it depends on all their devices there. It is ErrNoKeys if the
// member has none. It answers from the key store, and has the member's device list checked for changes.
// When online, call Wait first to include the latest changes.
func (e *Encryption) SafetyNumber(id parley.ConversationID, user string) (number string, err error) {
	err = e.inGroup(id, func(t *txn) (err error) {
		number, _, err = t.safetyNumber(user)
		return err
	})
	if s := e.current(); s != nil && e.since(id) > 0 {
		w := s.worker(id)
		w.post(task{run: func() error {
			w.suspect(mlswire.UserHash(user))
			if err := w.open(); err != nil {
				return err
			}
			return w.removeGone()
		}})
	}
	return number, err
}

// safetyNumber requires a device in the group, because a pinned account key outlives the membership.
func (t *txn) safetyNumber(user string) (string, mls.Trust, error) {
	hash := mlswire.UserHash(user)
	leaves, err := t.mls.Leaves(t.id)
	if err != nil || !slices.ContainsFunc(leaves, func(l mls.Leaf) bool { return l.User == hash }) {
		return "", mls.Unverified, cmp.Or(err, mls.ErrNoUser)
	}
	return t.mls.SafetyNumber(t.id, user)
}

// SafetyCode returns the text of a safety number's QR code. Verify accepts it.
func SafetyCode(number string) string { return archive.SafetyPrefix + number }

// Verify records that the user has compared a safety number with a member. It returns
// ErrChanged if the number is not the current one, and parley.NotAllowed while the member has a device
// that their account key has not signed. An empty number clears the record.
func (e *Encryption) Verify(id parley.ConversationID, user, number string) error {
	return e.inGroup(id, func(t *txn) error {
		if number != "" {
			current, _, err := t.safetyNumber(user)
			if err != nil {
				return err
			}
			if strings.TrimPrefix(archive.Normalize(number), archive.SafetyPrefix) != current {
				return ErrChanged
			}
		}
		err := t.mls.Verify(id, user, number != "")
		if errors.Is(err, mls.ErrState) {
			return refuse(parley.NotAllowed, "%q has a device that is not linked; they must link or revoke it before they can be verified", user)
		}
		return err
	})
}

// Verified reports whether the current safety number with a member is the one passed to Verify.
// It is false while the member has an unlinked device, or a direct conversation has a device of a third user.
func (e *Encryption) Verified(id parley.ConversationID, user string) (bool, error) {
	trust, strangers := mls.Unverified, 0
	err := e.inGroup(id, func(t *txn) (err error) {
		_, trust, err = t.safetyNumber(user)
		if err == nil && id.IsDirect() {
			strangers, err = t.strangers()
		}
		return err
	})
	if errors.Is(err, ErrNoKeys) {
		return false, nil
	}
	return trust == mls.Verified && strangers == 0, err
}

// Wait returns once this device has joined a conversation's group, and has processed all that
// the server stored before the call. It waits for a connection if there is none. It also tries once
// to remove the devices that have logged out.
func (e *Encryption) Wait(ctx context.Context, id parley.ConversationID) error {
	return e.online(ctx, func(s *session) error {
		w := s.worker(id)
		err := w.do(ctx, func() error {
			w.rechecks = nil // so that every member's device list is fetched
			return w.reconcile(joinNow)
		})
		if err == nil {
			_ = w.do(ctx, w.removeGone) // the device has caught up even if the server refuses the commit
		}
		return err
	})
}

// WaitPublished returns once the server has this device's keys. From then on, others can write
// to the device while it is offline.
func (e *Encryption) WaitPublished(ctx context.Context) error {
	return e.online(ctx, func(s *session) error {
		if err := s.await(ctx, s.published); err != nil {
			return err
		}
		return s.keysErr
	})
}

// online calls f with a session, and again after a temporary error.
func (e *Encryption) online(ctx context.Context, f func(*session) error) error {
	for attempt := 0; ; attempt++ {
		e.mu.Lock()
		s, closed, changed := e.session, e.closed, e.changed
		e.mu.Unlock()
		if closed {
			return client.ErrClosed
		}
		var again <-chan time.Time
		if s != nil {
			err := f(s)
			if (ctx.Err() == nil && !temporary(err)) || err == nil {
				return err
			}
			again = time.After(s.pause(err, attempt))
		}
		select {
		case <-again:
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
