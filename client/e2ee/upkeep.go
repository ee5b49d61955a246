package e2ee

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/journal"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/internal/mls/mlswire"
	"github.com/parleychat/parley/wire"
)

const noticesMax = 1000 // per conversation

// seen is what this session's states have said about a conversation.
type seen struct {
	listed, omitted           bool // by a sync
	version, entries, amended uint64
	read                      uint64 // the user's watermark
	away                      bool   // the user has left, or blocks the peer
}

func (w *worker) observe(st *wire.State) {
	w.s.mu.Lock()
	s := &w.seen
	s.listed, s.entries, s.amended = true, max(s.entries, st.GroupEntries), max(s.amended, st.Amended)
	s.read = max(s.read, st.Read)
	if st.Version >= s.version || st.Version == 0 {
		s.version, s.away = max(s.version, st.Version), st.Left || st.Blocked
		s.listed, s.omitted = !st.Deleted, s.omitted || st.Deleted // its plaintext goes as after a full sync without it
	}
	w.s.mu.Unlock()
	w.schedule(0)
}

// omitted is called for every conversation after a full sync.
func (w *worker) omitted() {
	w.s.mu.Lock()
	omitted := !w.seen.listed
	w.seen.omitted = omitted
	w.s.mu.Unlock()
	if omitted {
		w.schedule(0)
	}
}

// schedule runs upkeep after a pause, unless it is already scheduled.
func (w *worker) schedule(pause time.Duration) {
	s := w.s
	s.mu.Lock()
	scheduled := w.scheduled
	w.scheduled = true
	s.mu.Unlock()
	if scheduled {
		return
	}
	w.background(pause, func() error {
		s.mu.Lock()
		w.scheduled = false
		latest := w.seen
		w.seen.omitted = false
		s.mu.Unlock()
		err := w.upkeep(latest)
		w.upkeeps++
		if temporary(err) {
			w.schedule(s.pause(err, w.upkeeps-1))
		} else {
			w.upkeeps = 0
		}
		return err
	})
}

// background runs f as a task after a pause, when few other conversations have one.
func (w *worker) background(pause time.Duration, f func() error) {
	s := w.s
	s.spawn(func() {
		if !s.sleep(pause) {
			return
		}
		select {
		case s.slots <- struct{}{}:
			defer func() { <-s.slots }()
		case <-s.ctx.Done():
			return
		}
		_ = w.do(s.ctx, f) // the worker reports the error
	})
}

// upkeep does what no request or push asks for: it follows the group log, deletes the plaintext
// of deleted messages, and joins the group.
func (w *worker) upkeep(latest seen) error {
	if err := w.open(); err != nil {
		return err
	}
	if latest.omitted && !latest.listed {
		if st, err := w.fetchState(); errors.Is(err, parley.NotMember) || st.GetLeft() {
			err = w.catchUp()
			if err != nil && !permanent(err) {
				return err
			}
			// A new backup is written from this device's messages, and replaces the one that has them.
			backedUp, failed := w.s.e.stores(backupKey)
			if failed != nil {
				return failed
			}
			if err == nil && (w.state.Archived || backedUp) {
				return w.sweep(w.state.Amended)
			}
			return w.forget(err == nil) // only a former member can still read the group log
		}
	}
	if latest.entries > w.state.Entry || latest.away {
		if err := w.catchUp(); err != nil {
			return err
		}
	}
	if latest.amended > w.state.Amended {
		if err := w.sweep(latest.amended); err != nil {
			return err
		}
	}
	if latest.away || (!w.outside() && !w.info.Pending) {
		return nil
	}
	err := w.reconcile(joinSoon)
	if permanent(err) {
		return w.update(func(c *change) error {
			c.state.Out = true
			return nil
		})
	}
	return err
}

// forget deletes the plaintext of a conversation that is gone. A former member keeps the keys
// until a commit removes the device: if the user is added again first, no welcome comes.
func (w *worker) forget(keepKeys bool) error {
	return w.update(func(c *change) error {
		for _, table := range []byte{
			tableFile, tableMessage, tableOutgoing, tableMember, tablePeople, tableWanted, tableRequest, tableParts, tableDirect, tableMissed,
		} {
			c.removeAll(c.key(table))
		}
		st := &c.state
		st.Out, st.Review, st.Untold, st.Urgent = true, false, false, false
		st.Lost, st.Unknown, st.Lacking, st.Excused, st.Asking = span(1, st.Seq), nil, nil, nil, nil
		st.Forgotten = st.Seq
		if keepKeys {
			return nil
		}
		return c.drop()
	})
}

// sweep deletes the plaintext of messages that were deleted, hidden or expired up to a version.
// The client asks only about the messages that it holds, which may be fewer.
func (w *worker) sweep(version uint64) error {
	var from uint64
	err := w.s.e.vault.view(w.id, func(t *txn) error {
		stored, wanted := t.firstSeq(tableMessage), t.firstSeq(tableWanted)
		from = min(cmp.Or(stored, wanted), cmp.Or(wanted, stored))
		return nil
	})
	if unseen := w.state.Unseen; len(unseen) > 0 { // one that was declined has no record
		from = min(cmp.Or(from, unseen[0].From), unseen[0].From)
	}
	if err == nil && from > 0 {
		err = w.sweepRange(from, w.state.Top, w.state.Amended)
	}
	if err != nil {
		return err
	}
	return w.set(func(st *state) { st.Amended = version })
}

// sweepRange applies the deletions in a range that came after a version.
func (w *worker) sweepRange(from, to, since uint64) error {
	return w.eachAmendments(from, to, since, func(a *wire.Amendments) error { return w.purge(nil, &wire.ServerMessage{Amendments: a}) })
}

// eachAmendments calls f with each page of the amendments of a range that are newer than a version.
func (w *worker) eachAmendments(from, to, since uint64, f func(*wire.Amendments) error) error {
	for from <= to {
		q := &wire.GetAmendments{Conversation: w.id[:], From: from, To: to, Since: since}
		a, err := call(w.s, &wire.Request{Amendments: q}, (*wire.ServerMessage).GetAmendments)
		if err != nil || a.To < from {
			return err
		}
		if err := f(a); err != nil {
			return err
		}
		from = min(a.To, to) + 1
	}
	return nil
}

// review updates the member and people records. It gives up if the user may not list the members.
func (w *worker) review() error {
	_, unlisted, err := w.compareMembers()
	if err == nil && len(unlisted) > 0 {
		err = w.findStrangers(unlisted)
		if err == nil {
			_, _, err = w.compareMembers()
		}
	}
	if !permanent(err) {
		return err
	}
	return w.update(func(c *change) error {
		c.state.Review = false
		return nil
	})
}

// compareMembers compares the group's devices with the conversation's members, and stores who
// has no device and whom the new notices are about. It reports whether a device belongs to no
// member, and which users nothing has named yet.
func (w *worker) compareMembers() (stranger bool, unlisted []mls.UserHash, err error) {
	names, peer, err := w.fetchMembers()
	if err == nil {
		err = w.fetchLists(names)
	}
	if err != nil {
		return false, nil, err
	}
	err = w.update(func(c *change) error {
		if err := c.withdrawNotices(); err != nil {
			return err
		}
		p := c.people()
		var waiting []string
		present := make(map[mls.UserHash]bool, len(names))
		if w.joined() {
			leaves, err := c.mls.Leaves(w.id)
			if err != nil {
				return err
			}
			for _, leaf := range leaves {
				present[leaf.User], stranger = true, stranger || names[leaf.User] == ""
			}
			for hash, name := range names {
				if !present[hash] {
					waiting = append(waiting, name)
				}
			}
			slices.Sort(waiting)
		}
		c.changed = c.changed || !slices.Equal(p.WaitingFor, waiting)
		for i := range p.Notices {
			if n := &p.Notices[i]; n.User == "" && names[mls.UserHash(n.Hash)] != "" {
				n.User, n.Hash, c.changed = names[mls.UserHash(n.Hash)], nil, true
			}
		}
		// A notice waits for its name while the user may be in the group. Otherwise the server
		// could suppress it by omitting the user from one list.
		p.Notices = slices.DeleteFunc(p.Notices, func(n notice) bool { return n.User == "" && w.joined() && !present[mls.UserHash(n.Hash)] })
		p.WaitingFor, c.state.Other = waiting, peer
		unlisted = c.keepMembers(names)
		c.state.Review, w.alone = len(unlisted) > 0, len(waiting) > 0 && len(waiting) == len(names)-1
		c.state.Members, c.state.Recount = len(names), c.state.Recount || len(c.state.Lacking) > 0
		if err := c.checkAlone(waiting); err != nil {
			return err
		}
		c.changed, p.Alone = c.changed || p.Alone != w.alone, w.alone
		c.put(c.key(tablePeople), p)
		return nil
	})
	return stranger, unlisted, err
}

// checkAlone lets drafts go to users without a device if one of them has an account key. Any other
// may sign in with version 0.2, which cannot ask for a resend.
func (c *change) checkAlone(waiting []string) error {
	for i := 0; i < len(waiting) && c.w.alone && c.w.s.notes.Load(); i++ {
		standing, err := c.mls.Standing(c.id, mlswire.UserHash(waiting[i]))
		if err != nil {
			return err
		}
		c.w.alone = standing == mls.Unpinned
	}
	return nil
}

// Erase keeps a notice's hash, so that compareMembers names it again if the user is still a member.
func (h hook) Erase(user string) error {
	hash := mlswire.UserHash(user)
	return h.vault.write(parley.ConversationID{}, func(t *txn) error {
		t.level = journal.Checkpointed
		for key, value := range t.scan([]byte{tablePeople}) {
			var p people
			t.decode(value, &p)
			p.WaitingFor = slices.DeleteFunc(p.WaitingFor, func(name string) bool { return name == user })
			for i := range p.Notices {
				if n := &p.Notices[i]; n.User == user {
					n.User, n.Hash = "", hash[:]
				}
			}
			t.put(key, p)
			t.id = parley.ConversationID(key[1:])
			if m, _ := t.member(hash[:]); m.Name != "" {
				t.put(t.key(tableMember, hash[:]), member{})
			}
		}
		return nil
	})
}

// rewind adapts the state to a server that was restored from a backup, and has reused sequences
// and entry numbers since. The group survives only to read what this device had missed.
func (w *worker) rewind() error {
	st, err := w.fetchState()
	if temporary(err) {
		return err
	}
	kept, err := w.lastCommon()
	if temporary(err) || errors.Is(err, errStore) {
		return err
	}
	start, valid := w.state.Epoch, false
	if w.joined() {
		log, err := w.fetchLog(start.Entry, false)
		if temporary(err) {
			return err
		}
		valid = len(log.GetEntries()) > 0 && log.Entries[0].Number == start.Entry && log.Entries[0].At == start.At
	}
	// Any server can claim a restore, so the pin only moves back. Plaintext that others wrote
	// after it, before encryption was turned on again, shows as invalid.
	if st != nil && !st.Left {
		w.s.e.pin(w.id, cmp.Or(st.EncryptedSince, st.Last+1))
	}
	return w.update(func(c *change) error {
		c.purge(kept+1, math.MaxUint64)
		c.cancelTimers(kept)
		c.removeAll(c.key(tableRequest))
		if err := c.mls.Rewind(c.id, kept); err != nil {
			return err
		}
		s := &c.state
		if s.Top > kept { // the backup has other messages under the same sequences
			c.put(rewriteKey, true)
		}
		s.Incarnation, s.Amended, s.Out = w.s.login.Welcome.Incarnation, 0, false
		s.Counted, s.Lacking, s.Recount = min(s.Counted, kept), s.Lacking.within(1, kept), true
		s.Unseen, s.Elsewhere = s.Unseen.within(1, kept), s.Elsewhere.within(1, kept)
		s.Read, s.Disputed = min(s.Read, kept), min(s.Disputed, kept)
		w.s.e.marks.forget(c.id)
		s.Untold = s.Top > 0 // the server may have lost notes
		read := s.Seq
		if c.rewindTo(min(read, kept)); valid {
			c.rewindTo(min(read, max(kept, start.After)))
			s.Entry = start.Entry
			return nil
		}
		s.Entry = 0
		return c.drop()
	})
}

// lastCommon returns the last sequence whose stored plaintext is of the server's message, or 0.
func (w *worker) lastCommon() (kept uint64, err error) {
	for to := w.state.Top; to > 0 && kept == 0 && err == nil; {
		var page *wire.Page
		page, err = w.fetchPage(0, to, true)
		if err != nil {
			break
		}
		err = w.s.e.vault.view(w.id, func(t *txn) error {
			for m := range messagesOf(&wire.ServerMessage{Page: page}) {
				if p, _ := t.plaintext(m.Seq, nil); p != nil && p.At == m.At {
					kept = m.Seq
				}
			}
			if page.To < page.From || page.From > to || page.From <= max(t.firstSeq(tableMessage), 1) {
				to = 0
			} else {
				to = page.From - 1
			}
			return nil
		})
	}
	return kept, err
}
