package e2ee

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/wire"
)

const (
	listsMax = 100 // users in one request

	// While a user has an unverified device, the pause between two fetches of their list doubles.
	recheckMin = 250 * time.Millisecond
	recheckMax = time.Minute
)

// recheck limits how often a user's device list is fetched.
type recheck struct {
	due   bool
	at    time.Time // not before
	pause time.Duration
}

// pinnedAtKey has the server's time at which this device pinned a user's current account key.
func pinnedAtKey(user []byte) []byte { return append([]byte("account/pinned/"), user...) }

// pin is Pin for a list that may be empty or invalid.
func (t *txn) pin(user string, list []byte, now time.Time) (result mls.Pinned, err error) {
	if len(list) == 0 {
		return mls.PinUnchanged, nil
	}
	err = t.guard(list, func() (err error) {
		result, err = t.mls.Pin(user, list, now)
		return err
	})
	if rejected(err) {
		return mls.PinUnchanged, nil
	}
	return result, err
}

// suspect has a user's device list fetched soon.
func (w *worker) suspect(user mls.UserHash) {
	if w.rechecks == nil {
		w.rechecks = make(map[mls.UserHash]recheck)
	}
	r := w.rechecks[user]
	r.due = true
	w.rechecks[user] = r
}

// checkSender suspects a user who has a standing, which may have improved since.
func (c *change) checkSender(user mls.UserHash, doubtful mls.Standing) error {
	if c.w.rechecks[user].due || !c.w.s.notes.Load() {
		return nil
	}
	standing, err := c.mls.Standing(c.id, user)
	if err == nil && standing == doubtful {
		c.w.suspect(user)
	}
	return err
}

// nextRecheck returns when a device list is due, or false.
func (w *worker) nextRecheck() (at time.Time, due bool) {
	for _, r := range w.rechecks {
		if r.due && (!due || r.at.Before(at)) {
			at, due = r.at, true
		}
	}
	return at, due
}

// recheck fetches the lists of the suspects whose turn has come.
func (w *worker) recheck() error {
	if at, due := w.nextRecheck(); !due || time.Now().Before(at) {
		return nil
	}
	names := make(map[mls.UserHash]string)
	err := w.s.e.vault.view(w.id, func(t *txn) error {
		for user := range w.rechecks {
			m, _ := t.member(user[:])
			names[user] = m.Name
		}
		return nil
	})
	if err != nil {
		return err
	}
	maps.DeleteFunc(names, func(_ mls.UserHash, name string) bool { return name == "" })
	return w.fetchLists(names)
}

// removeGone commits the removal of devices that have logged out or were revoked. They are in no
// list, and would count as unverified until the next message.
func (w *worker) removeGone() error {
	if err := w.recheck(); err != nil || !w.joined() {
		return err
	}
	var unverified []mls.Leaf
	err := w.s.e.vault.update(w.id, func(t *txn) (err error) {
		unverified, err = t.mls.Unverified(w.id)
		return err
	})
	if err != nil || len(unverified) == 0 {
		return err
	}
	g, err := w.fetchGroup()
	if err != nil || len(g.Remove) == 0 {
		return err
	}
	return w.reconcile(encrypt)
}

// fetchLists pins the device lists that are due: those of all members once in a session, then those
// of new members and of suspects.
func (w *worker) fetchLists(names map[mls.UserHash]string) error {
	if !w.s.notes.Load() {
		w.rechecks = nil
		return nil
	}
	maps.DeleteFunc(w.rechecks, func(user mls.UserHash, _ recheck) bool { return names[user] == "" })
	var users []mls.UserHash
	for user := range names {
		if r, known := w.rechecks[user]; !known || (r.due && !time.Now().Before(r.at)) {
			users = append(users, user)
		}
	}
	for part := range slices.Chunk(users, listsMax) {
		if err := w.pinLists(part, names); err != nil {
			return err
		}
		for _, user := range part {
			w.suspect(user)
			pause := w.rechecks[user].pause
			w.rechecks[user] = recheck{at: time.Now().Add(pause), pause: min(max(2*pause, recheckMin), recheckMax)}
		}
	}
	return nil
}

func (w *worker) pinLists(users []mls.UserHash, names map[mls.UserHash]string) error {
	q := &wire.GetDeviceLists{Conversation: w.id[:]}
	for _, user := range users {
		q.Users = append(q.Users, names[user])
	}
	lists, err := call(w.s, &wire.Request{GetDeviceLists: q}, (*wire.ServerMessage).GetDeviceLists)
	if permanent(err) { // the user has left, or blocks the peer
		return nil
	} else if err != nil {
		return err
	}
	var own []byte
	err = w.update(func(c *change) error {
		var changed []mls.UserHash
		for i, list := range lists.Lists[:min(len(lists.Lists), len(users))] {
			if users[i] == w.s.hash {
				own = list.List
				continue
			}
			c.nameMember(users[i], q.Users[i])
			result, err := c.pin(q.Users[i], list.List, w.s.now())
			if err != nil {
				return err
			}
			if c.followPin(users[i], result) {
				changed = append(changed, users[i])
			}
		}
		w.s.followUsers(c.txn, changed)
		return nil
	})
	if err == nil && own != nil {
		_, err = w.s.pinOwn(own)
	}
	return err
}

// refetchList pins a member's device list now.
func (w *worker) refetchList(user mls.UserHash) error {
	var m member
	err := w.s.e.vault.view(w.id, func(t *txn) error {
		m, _ = t.member(user[:])
		return nil
	})
	if err != nil || m.Name == "" {
		return err
	}
	return w.pinLists([]mls.UserHash{user}, map[mls.UserHash]string{user: m.Name})
}

// followPin stores what follows from the result of pinning, and reports whether requests may be decided differently now.
func (c *change) followPin(user mls.UserHash, result mls.Pinned) bool {
	s := c.w.s
	if result == mls.PinFirst || result == mls.PinReplaced {
		c.put(pinnedAtKey(user[:]), s.now().UnixMicro())
		c.changed = true
	}
	if result == mls.PinReplaced {
		s.noticeIdentity(c.txn, user)
		if m, _ := c.member(user[:]); m.Name == "" { // so noticeIdentity has skipped this conversation
			c.addNotices(notice{Hash: user[:], After: c.state.Seq, At: s.now().UnixMicro(), Identity: true})
			c.state.Review = true
		}
	}
	return result == mls.PinReplaced || result == mls.PinUpdated
}

// takeHandovers records the proofs in a status note that its user has replaced their account key. Invalid ones are ignored.
func (c *change) takeHandovers(user mls.UserHash, proofs []byte) error {
	if len(proofs) == 0 {
		return nil
	}
	var result mls.Pinned
	err := c.guard(proofs, func() (err error) {
		result, err = c.mls.TakeHandovers(user, proofs, c.w.s.now())
		return err
	})
	if rejected(err) {
		return nil
	} else if err != nil || !c.followPin(user, result) {
		return err
	}
	c.w.s.followUsers(c.txn, []mls.UserHash{user})
	if result == mls.PinReplaced { // a proof has only the new key's first list
		delete(c.w.rechecks, user)
		c.w.suspect(user)
		if user == c.w.s.hash {
			c.w.s.host.Changed(mls.DeviceScope)
		}
	}
	return nil
}

// noticeIdentity stores a notice of a new account key in every conversation with a user.
func (s *session) noticeIdentity(t *txn, user mls.UserHash) {
	id := t.id
	for other, st := range t.states() {
		t.id = other
		if m, _ := t.member(user[:]); m.Name != "" {
			t.addNotices(notice{User: m.Name, After: st.Seq, At: s.now().UnixMicro(), Identity: true})
		}
	}
	t.id = id
}

// trustChanged has the conversations with some users follow their new device lists.
func (s *session) trustChanged(users []mls.UserHash) error {
	return s.e.vault.view(mls.DeviceScope, func(t *txn) error {
		s.followUsers(t, users)
		return nil
	})
}

// followUsers is trustChanged within a transaction. The tasks that it queues wait until that has ended.
func (s *session) followUsers(t *txn, users []mls.UserHash) {
	if len(users) == 0 {
		return
	}
	id, own := t.id, slices.Contains(users, s.hash)
	for other := range t.states() {
		t.id = other
		if own {
			s.worker(other).followAccount()
		}
		if own || slices.ContainsFunc(users, func(user mls.UserHash) bool { return t.any(t.key(tableMember, user[:])) }) {
			s.worker(other).followTrust()
		}
	}
	t.id = id
}

// followAccount repeats this device's request after a change of the user's own account.
func (w *worker) followAccount() {
	w.post(task{run: func() error {
		if err := w.open(); err != nil {
			return err
		}
		return w.update(func(c *change) error {
			// It may have dropped an answer from a device that it did not know to be listed.
			c.state.Untold = c.state.Untold || c.state.Asking != nil
			return c.askAgain()
		})
	}})
}

// followTrust withdraws notices and answers requests that were waiting for a device to be linked.
func (w *worker) followTrust() {
	w.post(task{run: func() error {
		defer w.s.host.Changed(w.id)
		var waiting bool
		err := w.s.e.vault.view(w.id, func(t *txn) error {
			waiting = t.any(t.key(tableRequest)) || slices.ContainsFunc(t.people().Notices, func(n notice) bool { return n.Until != nil })
			return nil
		})
		if err == nil && waiting {
			err = w.open()
		}
		if err != nil || !waiting {
			return err
		}
		return w.update(func(c *change) error {
			c.reconsiderRequests()
			return c.withdrawNotices()
		})
	}})
}

// addNotices appends to a conversation's notices.
func (t *txn) addNotices(notices ...notice) {
	p := t.people()
	for _, n := range notices {
		if len(p.Notices) > 0 { // a new notice must not look like an old one
			n.At = max(n.At, p.Notices[len(p.Notices)-1].At+1)
		}
		p.Notices = append(p.Notices, n)
	}
	p.Notices = p.Notices[max(len(p.Notices)-noticesMax, 0):]
	t.put(t.key(tablePeople), p)
}

// notify stores a notice for each user whose devices a handshake changed, unless all are in the
// list that was pinned before. Fetching the list first would let a new account key vouch for them.
func (c *change) notify(e *wire.Entry, users []mls.UserHash) error {
	var notices []notice
	for _, user := range users {
		standing, err := c.mls.Standing(c.id, user)
		switch {
		case err != nil:
			return err
		case standing == mls.Unpinned:
			notices = append(notices, notice{Hash: user[:], After: e.After, At: e.At})
		case standing == mls.Unlisted:
			notices = append(notices, notice{Hash: user[:], After: e.After, At: e.At, Until: user[:]})
		}
		delete(c.w.rechecks, user)
	}
	c.addNotices(notices...)
	c.state.Review = c.state.Review || len(users)+len(c.people().WaitingFor) > 0 || !c.w.joined()
	return nil
}

// withdrawNotices deletes the notices about devices that have been linked since. It keeps them
// while this device has no group to look at.
func (c *change) withdrawNotices() error {
	if !c.w.joined() {
		return nil
	}
	var failed error
	p := c.people()
	p.Notices = slices.DeleteFunc(p.Notices, func(n notice) bool {
		if n.Until == nil || failed != nil {
			return false
		}
		var standing mls.Standing
		standing, failed = c.mls.Standing(c.id, mls.UserHash(n.Until))
		c.changed = c.changed || standing == mls.Listed
		return standing == mls.Listed
	})
	c.put(c.key(tablePeople), p)
	return failed
}

// compareLeaves follows up on the leaves of a new epoch.
func (c *change) compareLeaves(e *wire.Entry) error {
	leaves, err := c.mls.Leaves(c.id)
	if err != nil {
		return err
	}
	known, present := make(map[string]bool, len(c.before)), make(map[string]bool, len(leaves))
	for _, leaf := range c.before {
		known[string(leaf.Key)] = true
	}
	gained := false
	for _, leaf := range leaves {
		present[string(leaf.Key)] = true
		c.meet(leaf.User, e.After+1)
		if !known[string(leaf.Key)] && c.w.s.notes.Load() {
			delete(c.w.rechecks, leaf.User)
			c.state.Review = true
		}
		rejoined := e.Handshake.Type != wire.HandshakeType_HANDSHAKE_COMMIT && bytes.Equal(leaf.Key, e.Handshake.SignatureKey)
		gained = gained || (!bytes.Equal(leaf.Key, c.w.s.key) && (rejoined || !known[string(leaf.Key)]))
	}
	if gained { // that device has seen none of this one's notes
		c.state.Urgent = c.state.Urgent || c.any(c.key(tableWanted)) || c.any(c.key(tableMissed))
		c.state.Untold = c.state.Untold || c.state.Urgent || c.state.Top > 0
		c.dispute(span(1, c.state.Seq)) // if it restores a backup, it must hear what is read later
	}
	for _, table := range []byte{tableRequest, tableParts} {
		for key := range c.scan(c.key(table)) {
			if !present[string(key[keyFields:])] && (table == tableRequest || len(c.state.Former) == 0) { // a former member has no leaf
				c.remove(key)
			}
		}
	}
	return nil
}

// bequeath stores what outlives the device's keys: the pins, the account key and the ledgers.
func (s *session) bequeath() error {
	for _, id := range append(s.e.pinned(), mls.DeviceScope) {
		err := s.e.vault.update(id, func(t *txn) error {
			if device, err := t.mls.Device(); err != nil || device.Key == nil {
				return err
			}
			export := t.mls.ExportAccounts
			if id != mls.DeviceScope {
				export = func() ([]byte, error) { return t.mls.ExportLedger(id) }
			}
			data, err := export()
			if err == nil && len(data) > 0 {
				t.putBytes(t.key(tableHeritage), data)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// inherit gives new keys what bequeath has stored.
func (s *session) inherit() error {
	for {
		var key []byte
		err := s.e.vault.view(mls.DeviceScope, func(t *txn) error {
			for key = range t.scan([]byte{tableHeritage}) {
				break
			}
			return nil
		})
		if err != nil || key == nil {
			return err
		}
		err = s.e.vault.update([16]byte(key[1:]), func(t *txn) (err error) {
			if t.id == mls.DeviceScope {
				_, err = t.mls.ImportAccounts(t.getBytes(key))
			} else {
				err = t.mls.ImportLedger(t.id, t.getBytes(key))
			}
			t.remove(key)
			return err
		})
		if err != nil {
			return err
		}
	}
}
