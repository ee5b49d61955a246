package sim

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/verify"
)

// inspect reads a disk as package verify does, which must find nothing wrong. A
// store that was never whole has a model in which nothing has happened.
func inspect(left vfs.FS) (*verify.Report, error) {
	if _, err := left.Stat(dir + "/INCARNATION"); err != nil {
		return &verify.Report{Model: verify.NewModel()}, nil
	}
	report, err := verify.Folder(left, dir, nil)
	if err != nil {
		return nil, err
	}
	if len(report.Flaws) > 0 {
		return nil, fmt.Errorf("verify: %d flaws, the first: %s", len(report.Flaws), report.Flaws[0])
	}
	return report, nil
}

// compare holds the node to the model, and both to what the clients were told.
func (w *world) compare(s *chat.Service, m *verify.Model) error {
	ctx := context.Background()
	for _, id := range sortedIDs(m.Conversations) {
		conv := m.Conversations[id]
		for _, u := range slices.Concat(w.users, w.guests.users[:]) {
			marks, reads := marksOf(conv, u.User)
			if !reads {
				continue
			}
			st, err := s.State(ctx, u, id)
			if err != nil {
				return fmt.Errorf("%v for %v: %w", id, u.User, err)
			}
			if int(st.Last) != len(conv.Messages) && !st.Blocked || st.Unread() != conv.CountUnread(u.User) || st.Marks != marks {
				return fmt.Errorf("%v for %v: node has last %d, unread %d, marks %v; the model %d, %d, %v",
					id, u.User, st.Last, st.Unread(), st.Marks, len(conv.Messages), conv.CountUnread(u.User), marks)
			}
		}
	}
	for _, r := range w.rooms {
		if err := w.compareRoom(ctx, s, m, r); err != nil {
			return err
		}
	}
	return w.guests.compare(ctx, s, m)
}

// marksOf are the watermarks of a member, or of who follows the channel.
func marksOf(conv *verify.Conversation, u parley.UserID) (marks parley.Watermarks, reads bool) {
	if who := conv.Members[u]; who != nil && who.Role != 0 {
		return parley.Watermarks{Delivered: who.Delivered, Read: who.Read}, true
	}
	if who := conv.Followers[u]; who != nil && who.Follows() {
		return parley.Watermarks{Delivered: who.Read, Read: who.Read}, true
	}
	return marks, false
}

func (w *world) compareRoom(ctx context.Context, s *chat.Service, m *verify.Model, r *room) error {
	if err := w.compareReceipts(m, r); err != nil {
		return err
	}
	conv := m.Conversations[r.id]
	for u := range w.users {
		box := r.boxes[u]
		if box == nil {
			continue
		}
		if n := len(box.drafts); n > 0 && box.drafts[n-1].seq > 0 {
			got, err := s.Sent(ctx, w.users[u], r.id, box.stream, parley.Number(n))
			if err != nil || got.Seq != box.drafts[n-1].seq || string(got.Body) != box.drafts[n-1].body && !got.Deleted {
				return fmt.Errorf("%v: number %d of user %d: read back as %d, %w", r.id, n, u, got.Seq, err)
			}
		}
	}
	if err := w.readRoom(ctx, s, r, len(conv.Messages)); err != nil {
		return err
	}
	for u, told := range r.told {
		marks, reads := marksOf(conv, w.users[u].User)
		if reads && (marks.Read < told.Read || marks.Delivered < told.Delivered && !r.channel) { // a channel keeps one mark
			return fmt.Errorf("%v: marks %v of user %d fell to %v", r.id, told, u, marks)
		}
	}
	return w.compareAmended(ctx, s, r)
}

// compareReceipts finds every message of a room that was acknowledged where its receipt says.
func (w *world) compareReceipts(m *verify.Model, r *room) error {
	conv := m.Conversations[r.id]
	if conv == nil {
		return fmt.Errorf("conversation %v was acknowledged and is gone", r.id)
	}
	for u, box := range r.boxes {
		if box == nil {
			continue
		}
		for i, d := range box.drafts {
			if d.seq == 0 {
				continue
			}
			number := parley.Number(i + 1)
			if seq := conv.Find(w.users[u].User, box.stream, number); seq != d.seq {
				return fmt.Errorf("%v: number %d of user %d was acknowledged as %d and stands at %d", r.id, number, u, d.seq, seq)
			}
		}
	}
	return nil
}

// readRoom reads all messages of a room: they are dense, and what was acknowledged
// stands where it must, with its body.
func (w *world) readRoom(ctx context.Context, s *chat.Service, r *room, count int) error {
	due := make(map[parley.Seq]string)
	for _, box := range r.boxes {
		for _, d := range box.drafts {
			if d.seq > 0 {
				due[d.seq] = d.body
			}
		}
	}
	e, read := s.Engine(), parley.Seq(0)
	all := parley.SeqRange{From: 1, To: 1 << 40}
	for m, err := range e.Read(ctx, e.Partition(parley.DefaultTenant, r.id), r.id, all) {
		if err != nil {
			return fmt.Errorf("room %d: %w", r.name, err)
		}
		a := r.amended[m.Seq]
		if m.Erased && a != nil && a.dying {
			due[m.Seq] = ""
			w.figures.Erased++
		}
		if read++; m.Seq != read || !strings.HasSuffix(string(m.Body), due[m.Seq]) {
			return fmt.Errorf("room %d: sequence %d is read where %d was due, or another message stands there", r.name, m.Seq, read)
		}
	}
	if int(read) != count {
		return fmt.Errorf("room %d: %d messages are read of %d", r.name, read, count)
	}
	return nil
}

// lastOf is the last sequence of a conversation.
func lastOf(c *verify.Conversation) parley.Seq { return parley.Seq(len(c.Messages)) }

func sortedIDs(m map[parley.ConversationID]*verify.Conversation) []parley.ConversationID {
	return slices.SortedFunc(maps.Keys(m), func(a, b parley.ConversationID) int { return bytes.Compare(a[:], b[:]) })
}
