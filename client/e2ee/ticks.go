package e2ee

import (
	"bytes"
	"encoding/binary"
	"iter"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/journal"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/internal/mls/mlswire"
	"github.com/parleychat/parley/wire"
)

// Lacking returns the members who have not confirmed that they can read one of the user's own
// messages, or have marked it as read before they could. Whatever their watermarks say, they
// have neither received nor read it.
func (e *Encryption) Lacking(id parley.ConversationID, seq parley.Seq) (users []string, err error) {
	err = e.inGroup(id, func(t *txn) (err error) {
		if p, _ := t.plaintext(uint64(seq), nil); p != nil {
			users, _, err = t.lacking(uint64(seq), p)
		}
		return err
	})
	slices.Sort(users)
	return users, err
}

// Excluded returns the members who joined after one of the user's own messages, and so cannot
// read it. Their watermarks have passed it, but they do not count for its tick.
func (e *Encryption) Excluded(id parley.ConversationID, seq parley.Seq) (users []string, err error) {
	err = e.inGroup(id, func(t *txn) error {
		p, _ := t.plaintext(uint64(seq), nil)
		if p == nil || p.Audience == nil || t.incomplete(p.Audience) {
			return nil
		}
		addressees, known, err := t.mls.Addressees(id, mls.Audience(p.Audience))
		for hash, m := range t.members() {
			if known && m.Name != "" && !bytes.Equal(hash[:], p.Sender) && !slices.Contains(addressees, hash) {
				users = append(users, m.Name)
			}
		}
		return err
	})
	slices.Sort(users)
	return users, err
}

// lacking returns the members who lack a message, and whether a former member does.
func (t *txn) lacking(seq uint64, p *plaintext) (users []string, former bool, err error) {
	if p.Audience == nil {
		if me, err := t.mls.Device(); err != nil || !bytes.Equal(p.Sender, me.User[:]) {
			return nil, false, err
		}
	}
	var audience mls.Audience // without one, only those who report the message as unseen lack it
	copy(audience[:], p.Audience)
	hashes, err := t.mls.Lacking(t.id, audience, seq)
	if i := slices.Index(hashes, unknownMembersHash); i >= 0 { // so whoever reports it as unseen may have been a member
		var unseen []mls.UserHash
		unseen, err = t.mls.Lacking(t.id, mls.Audience{}, seq)
		unseen = slices.DeleteFunc(unseen, func(hash mls.UserHash) bool { return slices.Contains(hashes, hash) })
		hashes = slices.Replace(hashes, i, i+1, unseen...)
	}
	for _, hash := range hashes {
		if m, _ := t.member(hash[:]); m.Name != "" {
			users = append(users, m.Name)
		}
	}
	return users, len(users) < len(hashes), err
}

// nameMember records a current member. If they are new, or back, what former members lack is counted again.
func (c *change) nameMember(hash mls.UserHash, name string) {
	if m, _ := c.member(hash[:]); m.Name == "" && len(c.state.Excused) > 0 {
		st := &c.state
		st.Lacking, st.Excused, st.Recount = st.Lacking.with(st.Excused), nil, true
	}
	c.put(c.key(tableMember, hash[:]), member{Name: name})
}

// leftUnreadMax is how many messages before a user's leaving can count as unread.
const leftUnreadMax = 1_000

// readLeaving reports for users who leave what they may not have read. If they return, the server moves their read mark
// past it, although the device that has confirmed it may be lost. Their next note that has shown it ends the report.
func (c *change) readLeaving(m *wire.Message) error {
	unread := span(max(c.state.Passed, m.Seq-min(m.Seq, leftUnreadMax))+1, m.Seq-1)
	key := binary.BigEndian.AppendUint64(make([]byte, 24), m.Seq) // of no device
	var users []mls.UserHash
	for _, user := range eventUsers(m) {
		if user != c.w.s.login.Welcome.User {
			users = append(users, mlswire.UserHash(user))
			continue
		}
		c.dispute(span(m.Seq, m.Seq))
		for member := range c.scan(c.key(tableMember)) { // this device will miss their reports
			users = append(users, mls.UserHash(member[keyFields:]))
		}
	}
	for _, user := range users {
		if user == c.w.s.hash {
			continue
		}
		if _, err := c.mls.RecordNote(c.id, user, key, mls.Note{Unseen: unread}); err != nil {
			return err
		}
	}
	c.recountLater(unread)
	return nil
}

// recordNote records another member's status note, and has the ticks follow it.
func (c *change) recordNote(from *mls.Message, note mls.Note) error {
	changed, err := c.mls.RecordNote(c.id, from.User, from.Key, note)
	if len(changed)+len(c.state.Lacking) > 0 {
		c.recountLater(changed)
	}
	return err
}

// recountLater has the ticks checked again: of some messages, and of those that a member lacked.
func (c *change) recountLater(seqs spans) {
	st := &c.state
	st.Lacking, st.Recount, c.changed = st.Lacking.with(seqs.within(1, st.Counted)), true, true
}

// audience records whom an own message is for, or returns nil if nobody will confirm it.
func (c *change) audience(waiting []string) ([]byte, error) {
	if !c.w.s.notes.Load() {
		return nil, nil
	}
	id, err := c.mls.Audience(c.id, waiting, c.w.s.now())
	return id[:], err
}

// messages yields the stored messages in some spans, without their edits and reactions.
func (t *txn) messages(in spans) iter.Seq2[uint64, *plaintext] {
	return func(yield func(uint64, *plaintext) bool) {
		for _, x := range in {
			for key, value := range t.scanFrom(t.key(tableMessage), t.key(tableMessage, seqField(x.From))) {
				seq, p := binary.BigEndian.Uint64(key[keyFields:]), &plaintext{}
				if seq > x.To {
					break
				}
				if len(key) > keyFields+8 {
					continue
				}
				if t.decode(value, p); !yield(seq, p) {
					return
				}
			}
		}
	}
}

// recount passes the members' watermarks on to the client, with the own messages below them that
// a member lacks.
func (w *worker) recount(reached parley.Watermarks) error {
	if reached == w.ticked && !w.state.Recount {
		return nil
	}
	if w.state.Review { // only a member whose name is known counts as lacking
		if err := w.review(); err != nil {
			return err
		}
	}
	to := max(min(uint64(reached.Delivered), w.state.Seq), w.state.Counted)
	err := w.update(func(c *change) error {
		st, todo := &c.state, span(c.state.Counted+1, to)
		if st.Recount {
			todo, st.Lacking = todo.with(st.Lacking), nil
		}
		var lacking, excused spans
		run := false // of lacking messages, which other users' messages do not interrupt
		for seq, p := range c.messages(todo) {
			if p.Sender != nil && !bytes.Equal(p.Sender, w.s.hash[:]) {
				continue
			}
			users, former, err := c.lacking(seq, p)
			if err != nil {
				return err
			}
			if len(users) > 0 {
				lacking.push(seq, run && len(todo.within(lacking[len(lacking)-1].To, seq)) == 1)
			} else if former {
				excused.push(seq, false)
			}
			run = len(users) > 0
		}
		st.Lacking, st.Counted = st.Lacking.with(lacking).limit(noteSpansMax), to
		st.Passed = min(uint64(reached.Read), st.Seq)
		st.Excused = st.Excused.with(excused).limit(noteSpansMax)
		st.Recount = st.Recount || len(lacking) > 0 // until the client has stored the result
		c.level = journal.Written
		return nil
	})
	if err != nil {
		return err
	}
	if err := w.s.host.Ticks(w.id, reached, w.state.Lacking.ranges()); err != nil {
		return err
	}
	w.ticked = reached
	return w.update(func(c *change) error {
		c.state.Recount, c.level = false, journal.Written
		return nil
	})
}
