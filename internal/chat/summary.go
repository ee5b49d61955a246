package chat

import (
	"bytes"
	"context"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// A summary is what waited for a user when all of his conversations were looked at. One that
// did not change since adds what it did then, so the next badge asks the others alone. Who
// has few conversations has none: they are asked as fast.
type summary struct {
	at    int64   // microseconds since 1970: what was stamped before was seen
	waits []Waits // those that add something, or will when a mute ends; in the order of ids
}

// summaryMin is how many conversations must have been asked in vain for a summary to be made.
const summaryMin = 500

// Waiting tells what waits for the user in each of his conversations where something does,
// now or when a mute ends, and in each channel.
func (s *Service) Waiting(ctx context.Context, by parley.Identity) ([]Waits, error) {
	timeline := s.timeline()
	seen := s.engine.Floor()
	lines, err := s.engine.Conversations(ctx, by.User)
	if err != nil {
		return nil, err
	}
	var was summary
	if len(lines) >= summaryMin {
		timeline ^= parley.Incarnation(s.blocksOf(ctx, by.User).digest()) // a summary holds for one set of blocks
		if was, err = s.summaryOf(by.User, timeline); err != nil {
			return nil, err
		}
	}
	all, now, settled := make([]Waits, 0, len(was.waits)), s.now(), 0
	var ask []parley.ConversationID
	for i := range lines {
		d := dueOf(lines[i])
		if d.Left {
			continue
		}
		if d.until <= was.at {
			w, ok := was.take(d.Conversation)
			if ok && (w.Until.IsZero() || now.Before(w.Until)) {
				all = append(all, w)
			}
			if !ok || w.Until.IsZero() || now.Before(w.Until) {
				continue
			}
		}
		if d.until <= seen {
			settled++
		}
		ask = append(ask, d.Conversation)
	}
	asked, err := s.WaitingIn(ctx, by, ask)
	all = append(all, asked...)
	if err == nil && settled >= summaryMin {
		slices.SortFunc(all, func(a, b Waits) int { return bytes.Compare(a.Conversation[:], b.Conversation[:]) })
		s.engine.KeepSummary(by.User, encodeSummary(timeline, seen, all))
	}
	return all, err
}

// take is what a conversation adds, where it is there. They are asked for in the order of ids.
func (s *summary) take(c parley.ConversationID) (Waits, bool) {
	for len(s.waits) > 0 {
		w := s.waits[0]
		d := bytes.Compare(w.Conversation[:], c[:])
		if d > 0 {
			break
		}
		s.waits = s.waits[1:]
		if d == 0 {
			return w, true
		}
	}
	return Waits{}, false
}

func (s *Service) summaryOf(u parley.UserID, timeline parley.Incarnation) (summary, error) {
	b, err := s.engine.Summary(u)
	return decodeSummary(b, timeline), err
}

// A summary's bytes: version (1), incarnation (8), at (8), then each: conversation (16),
// unread (varint), mentions (1), flags (1), where it is muted until (8), and with addsThreads their number (1)
// and that of their unread replies (varint), and with addsBlocked the unread messages of blocked users (varint).
const (
	summaryVersion     = 1
	summaryWithReplies = 2 // the version if an entry has addsThreads or addsBlocked; version 1 lacked the number of replies

	addsConversation = 1 << 0
	addsLater        = 1 << 1 // it is muted
	addsThreads      = 1 << 2
	addsBlocked      = 1 << 3
)

func encodeSummary(i parley.Incarnation, at int64, waits []Waits) []byte {
	b := rules.AppendU64(rules.AppendU64([]byte{summaryVersion}, uint64(i)), uint64(at))
	for k := range waits {
		w := &waits[k]
		if w.Adds == (Badge{}) && w.Until.IsZero() {
			continue
		}
		flags := byte(w.Adds.Conversations) * addsConversation
		if !w.Until.IsZero() {
			flags |= addsLater
		}
		if w.Adds.Threads > 0 {
			flags |= addsThreads
			b[0] = summaryWithReplies
		}
		if w.Adds.UnreadBlocked > 0 {
			flags |= addsBlocked
			b[0] = summaryWithReplies
		}
		b = append(rules.AppendVarint(append(b, w.Conversation[:]...), w.Adds.Unread), byte(w.Adds.Mentions), flags)
		if !w.Until.IsZero() {
			b = rules.AppendU64(b, uint64(w.Until.UnixMicro()))
		}
		if w.Adds.Threads > 0 {
			b = rules.AppendVarint(append(b, byte(w.Adds.Threads)), w.Adds.Replies)
		}
		if w.Adds.UnreadBlocked > 0 {
			b = rules.AppendVarint(b, w.Adds.UnreadBlocked)
		}
	}
	return b
}

// decodeSummary reads a summary. One that is not whole, of another version or of another
// incarnation is none.
func decodeSummary(b []byte, i parley.Incarnation) summary {
	d := rules.Decoder{Rest: b}
	version := d.U8()
	if (version != summaryVersion && version != summaryWithReplies) || parley.Incarnation(d.U64()) != i {
		return summary{}
	}
	s := summary{at: int64(d.U64()), waits: make([]Waits, 0, len(d.Rest)/20)}
	for len(d.Rest) > 0 && !d.Bad {
		w := Waits{Conversation: d.Conversation()}
		w.Adds.Unread, w.Adds.Mentions = d.Varint(), int(d.U8())
		flags := d.U8()
		w.Adds.Conversations = int(flags & addsConversation)
		if flags&addsLater != 0 {
			w.Until = rules.TimeOf(int64(d.U64()))
		}
		if flags&addsThreads != 0 {
			w.Adds.Threads, w.Adds.Replies = int(d.U8()), d.Varint()
			d.Bad = d.Bad || version != summaryWithReplies
		}
		if flags&addsBlocked != 0 {
			w.Adds.UnreadBlocked = d.Varint()
		}
		s.waits = append(s.waits, w)
	}
	if d.Bad {
		return summary{}
	}
	return s
}
