package e2ee

import (
	"bytes"
	"cmp"
	"errors"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/internal/mls/mlswire"
	"github.com/parleychat/parley/wire"
)

// Direct notes pass between a member and a former member of a group, who share no MLS group. They are
// signed, and wait on the server. See docs/reference/protocol-encryption.md.

// directPauseMax is the longest pause between two readings of the direct notes: one may have failed, or its hint was dropped.
const directPauseMax = time.Hour

// followDirectNotes runs for the whole session. It reads the direct notes at its start, and after each hint, import or sync.
func (s *session) followDirectNotes() {
	if s.await(s.ctx, s.published) != nil || s.await(s.ctx, s.synced) != nil || !s.notes.Load() {
		return
	}
	if len(s.e.pinned()) > 0 {
		signal(s.directHint)
	}
	var after int64
	var retry <-chan time.Time
	for pause := answerEvery; ; {
		select {
		case <-s.directHint:
		case <-s.imported:
			after = 0
		case <-retry:
			pause = min(2*pause, directPauseMax)
		case <-s.ctx.Done():
			return
		}
		var err error
		after, err = s.readDirectNotes(after)
		s.report("read direct notes", mls.DeviceScope, err)
		switch {
		case permanent(err): // the server has none
			return
		case err != nil:
			retry = time.After(pause)
		default:
			retry, pause = time.After(directPauseMax), answerEvery
		}
	}
}

// readDirectNotes handles the notes after a time, and returns the time up to which all are done with.
func (s *session) readDirectNotes(after int64) (done int64, err error) {
	var postponed error // of the first request that must be looked at again
	done = after
	for q, more := (&wire.GetDirectNotes{After: after}), true; more; {
		page, err := call(s, &wire.Request{DirectNotes: q}, (*wire.ServerMessage).GetDirectNotes)
		if err != nil {
			return done, err
		}
		if (page.More || len(page.Notes) > 0) && page.Last <= q.After {
			return done, later(0, "the direct notes do not advance")
		}
		q = &wire.GetDirectNotes{After: max(q.After, page.Last)}
		for _, n := range page.Notes {
			switch err := s.readDirectNote(n); {
			case !n.Answer:
				postponed = cmp.Or(postponed, err)
			case err != nil: // its later parts must wait too
				return done, err
			default:
				q.Delete = append(q.Delete, n.At)
			}
		}
		more = len(q.Delete) > 0 || page.More
		if postponed == nil && len(q.Delete) == 0 {
			done = q.After
		}
	}
	return done, postponed
}

// readDirectNote returns an error only if the note should be tried again.
func (s *session) readDirectNote(n *wire.DirectNote) error {
	id, ok := encryptable(n.Conversation)
	if !ok || id.IsDirect() || s.e.since(id) == 0 {
		return nil
	}
	w := s.worker(id)
	err := w.do(s.ctx, func() error {
		if err := w.open(); err != nil {
			return err
		}
		if n.Answer {
			return w.readDirectAnswer(n)
		}
		return w.answerDirectRequest(n)
	})
	switch {
	case errors.Is(err, parley.OverQuota):
		return errors.Join(errPatience, later(0, "the recipient has yet to read earlier answers"))
	case permanent(err):
		return nil
	}
	return err
}

func (s *session) sendDirectNote(q *wire.SendDirectNote) error {
	_, err := call(s, &wire.Request{SendDirectNote: q}, (*wire.ServerMessage).GetDone)
	return err
}

func (c *change) signNote(to mls.UserHash, note *wire.Note) ([]byte, error) {
	payload, err := (&wire.Content{Type: wire.ContentType_CONTENT_NOTE, Note: note}).MarshalVT()
	if err != nil {
		return nil, err
	}
	return c.mls.SignNote(c.id, to, payload)
}

// openDirectNote pins the sender's device list, and returns the sender and the note. Both are nil unless
// the note is valid, and from a device in the pinned list.
func (c *change) openDirectNote(n *wire.DirectNote) (*mls.Message, *wire.Note, error) {
	s, user := c.w.s, mls.UserHash(mlswire.UserHash(n.From))
	if user == s.hash {
		return nil, nil, nil
	}
	result, err := c.pin(n.From, n.List, s.now())
	if err != nil {
		return nil, nil, err
	}
	if c.followPin(user, result) {
		s.followUsers(c.txn, []mls.UserHash{user})
		c.nameNotices(user, n.From)
	}
	var signed mls.SignedNote
	err = c.guard(n.Data, func() (err error) {
		signed, err = c.mls.OpenNote(c.id, n.Data)
		return err
	})
	if err != nil && !rejected(err) {
		return nil, nil, err
	}
	content := parseContent(signed.Payload)
	if err != nil || !signed.Listed || signed.From.User != user || content.GetType() != wire.ContentType_CONTENT_NOTE {
		return nil, nil, nil
	}
	return &mls.Message{User: user, Device: signed.From.Device, Key: signed.From.Key}, content.Note, nil
}

// nameNotices keeps the notices about a user who is in no member list. Without a name they would be deleted.
func (c *change) nameNotices(user mls.UserHash, name string) {
	p := c.people()
	for i := range p.Notices {
		if n := &p.Notices[i]; bytes.Equal(n.Hash, user[:]) {
			n.User, n.Hash = name, nil
		}
	}
	c.put(c.key(tablePeople), p)
}
