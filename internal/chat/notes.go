package chat

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// noteLife is how long a note is kept: the 90 days for which devices resend messages, and a margin.
const noteLife = 100 * 24 * time.Hour

// SendNote adds an MLS private message for the members' devices to the group log. It is no message
// of the conversation: it has no sequence and causes no event. Every member may send one. A retry
// is stored again.
func (g Groups) SendNote(ctx context.Context, by parley.Identity, c parley.ConversationID, data []byte) error {
	if len(data) > rules.NoteMax {
		return fmt.Errorf("%w: note is %d bytes, the limit is %d", parley.TooLarge, len(data), rules.NoteMax)
	}
	n := rules.Note{Conversation: c, From: by.User, Data: data}
	if err := g.member(ctx, by, c, func(m rules.Member) { n.Delivered = m.Delivered() }); err != nil {
		return err
	}
	if !isCiphertext(data) {
		return errCiphertext
	}
	return g.Service.appendTo(ctx, by, c, rules.KindNote, n.AppendTo(nil))
}

// noteLife returns how many microseconds a note is kept.
func (g Groups) noteLife() int64 {
	return int64(rules.ShorterLife(seconds(noteLife), g.Service.retention)) * 1e6
}

func (g Groups) noteIndex(ctx context.Context, t parley.TenantID, c parley.ConversationID) (x rules.NoteIndex, err error) {
	e := g.Service.engine
	err = e.Look(ctx, e.Partition(t, c), rules.GroupLogOf(c), func(_ *engine.View, log *engine.Conversation) { x = rules.NoteIndexIn(log) })
	return x, err
}

// showNote omits a note that is too old, or is waiting to be erased from the disk.
func (r *logReader) showNote(ctx context.Context, m *engine.Message) (GroupEntry, bool, error) {
	d := rules.Decoder{Rest: m.Body}
	e, n := entryOf(m), d.Note()
	if d.Bad {
		return e, false, errEntry(r.c, m.Seq)
	}
	if !r.wants.Notes || !r.belongedAfter(e.After) || m.Time < r.Service.safeNow()-r.noteLife() {
		return e, false, nil
	}
	if r.index.Entry == 0 {
		var err error
		r.index, err = r.noteIndex(ctx, r.by.Tenant, r.c)
		if err != nil {
			return e, false, err
		}
	}
	if m.Seq < r.index.Entry || slices.Contains(r.index.Erased, n.From) {
		return e, false, nil
	}
	e.From, e.Note, e.Delivered, e.Data = n.From, true, n.Delivered, bytes.Clone(n.Data)
	return e, true, nil
}

// SweepNotes has the oldest of a conversation's expired notes erased from the disk. Call it after
// SendNote. It nearly always reads only memory, because it lets expired notes gather for a
// hundredth of their life.
func (g Groups) SweepNotes(ctx context.Context, t parley.TenantID, c parley.ConversationID) error {
	s, life := g.Service, g.noteLife()
	before := s.safeNow() - life
	index, err := g.noteIndex(ctx, t, c)
	if err != nil || index.Entry == 0 || index.At >= before-life/100 {
		return err
	}
	sweep, scanned := rules.NoteErasure{Conversation: c}, 0
	want := parley.SeqRange{From: index.Entry, To: index.Entry + logScanMax - 1}
	for m, err := range s.engine.Read(ctx, s.engine.Partition(t, c), rules.GroupLogOf(c), want) {
		if err != nil {
			return err
		}
		sweep.Next = rules.NoteCursor{Entry: m.Seq, At: m.Time}
		if m.Time >= before || scanned > logScanBytesMax {
			break
		}
		scanned += len(m.Body)
		if m.Kind == rules.KindNote && !m.Erased {
			sweep.Add(m.Seq)
		}
	}
	return s.append(ctx, s.engine.Partition(t, c), t, rules.KindEraseNotes, sweep.AppendTo(nil))
}

// eraseNotes erases the notes of a user who is being erased, in a range of a group log.
func (g Groups) eraseNotes(ctx context.Context, who parley.Identity, c parley.ConversationID, r parley.SeqRange) error {
	if r.Empty() {
		return nil
	}
	index, err := g.noteIndex(ctx, who.Tenant, c)
	if err != nil || index.Entry == 0 {
		return err
	}
	r.From = max(r.From, index.Entry)
	e, erasure := g.Service.engine, rules.NoteErasure{Conversation: c, User: who.User}
	for m, err := range e.Read(ctx, e.Partition(who.Tenant, c), rules.GroupLogOf(c), r) {
		if err != nil {
			return err
		}
		if d := (rules.Decoder{Rest: m.Body}); m.Kind == rules.KindNote && !m.Erased && d.Note().From == who.User {
			erasure.Add(m.Seq)
		}
	}
	if len(erasure.Entries) == 0 {
		return nil
	}
	return g.Service.appendSome(ctx, []engine.Command{g.command(who, c, rules.KindEraseNotes, erasure.AppendTo(nil))})
}
