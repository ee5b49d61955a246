package chat

import (
	"context"
	"errors"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Acknowledgement raises one member's watermarks in one conversation.
type Acknowledgement struct {
	Conversation parley.ConversationID
	parley.Watermarks

	Thread parley.Seq       // if set, Read applies only to the thread with this root
	Scope  parley.ReadScope // otherwise: what Read does to unread threads
}

// Acknowledge raises a user's watermarks: Delivered up to which some device of
// his holds every message, Read up to which he has seen them. Marks beyond the
// last message count up to it; lower ones than before change nothing. If some are
// refused, the others are raised all the same. The error is the first that a
// retry may fix, or else the first refusal.
func (s *Service) Acknowledge(ctx context.Context, id parley.Identity, acks ...Acknowledgement) error {
	acks = highest(acks)
	var first error
	for tries := 0; ; tries++ {
		again, err := s.acknowledge(ctx, id, acks)
		first = preferRetryable(first, err)
		switch {
		case len(again) == 0:
			return first
		case tries == acknowledgeTries:
			return parley.Unavailable
		}
		acks = again
	}
}

// preferRetryable chooses which of two errors to report: the first, unless only the next is worth a retry.
// Clients drop all marks of a request after a final error.
func preferRetryable(first, next error) error {
	if first == nil || next != nil && isFinal(first) && !isFinal(next) {
		return next
	}
	return first
}

// isFinal reports whether err is a refusal that a retry would only repeat.
func isFinal(err error) bool {
	code, ok := errors.AsType[parley.Code](err)
	return ok && !code.Retry()
}

// highest has one mark for each conversation, thread and scope, as high as all for it together, in the order of
// the first ones. A mark may be looked up by reading all that is unread, and none is raised
// before all are looked up: equal ones would read the same again.
func highest(acks []Acknowledgement) []Acknowledgement {
	out, places := make([]Acknowledgement, 0, len(acks)), make(map[Acknowledgement]int, len(acks))
	for _, a := range acks {
		key := Acknowledgement{Conversation: a.Conversation, Thread: a.Thread, Scope: a.Scope}
		at, ok := places[key]
		if !ok {
			places[key] = len(out)
			out = append(out, a)
			continue
		}
		out[at].Delivered, out[at].Read = max(out[at].Delivered, a.Delivered), max(out[at].Read, a.Read)
	}
	return out
}

// acknowledgeTries is how often a mark is looked up again, since messages are being
// deleted meanwhile.
const acknowledgeTries = 20

// acknowledge returns those marks that must be looked up again.
func (s *Service) acknowledge(ctx context.Context, id parley.Identity, acks []Acknowledgement) (again []Acknowledgement, err error) {
	var first error
	refused := func(err error) { first = preferRetryable(first, err) }
	var cmds []engine.Command
	var asked []Acknowledgement // of each of cmds
	for _, a := range acks {
		if a.Thread != 0 {
			refused(s.markThread(ctx, id, a))
			a.Thread, a.Read = 0, 0
		}
		l, code, err := s.look(ctx, id, a)
		if err != nil {
			return nil, err
		}
		if code != parley.OK {
			refused(code)
			continue
		}
		if err := s.read(ctx, &l); err != nil {
			return nil, err
		}
		if l.raises {
			cmds = append(cmds, l.command(id, rules.AppendMark(nil, l.Mark)))
			asked = append(asked, a)
		}
		if watcher := s.watcher.Load(); l.onlyThreads && watcher != nil {
			defer (*watcher)(id, a.Conversation) // once it is applied
		}
	}
	if len(cmds) == 0 {
		return nil, first
	}
	results, err := s.engine.AppendWait(ctx, cmds...)
	if err != nil {
		return nil, err
	}
	for i := range results {
		if results[i].Code == parley.Unavailable {
			again = append(again, asked[i])
		} else if err := refusal(&results[i]); err != nil {
			refused(err)
		}
	}
	return again, first
}

// lookup is a mark on its way: what the row knows of it, and what the log must
// still say.
type lookup struct {
	rules.Mark
	partition parley.PartitionID
	version   parley.Version // of the conversation
	raises    bool           // else it is no news

	// onlyThreads says that it clears threads without raising the read watermark. That gives no event,
	// so Service.Acknowledge must report it to the watcher.
	onlyThreads bool

	// recount says that messages behind the one read were deleted: it must be looked up
	// how many, in the range.
	recount parley.SeqRange

	// rest is what to read, from 0 if the facts are known: always the message
	// marked read, for its ordinal.
	rest parley.SeqRange
	side side
}

// side says where the reader's own messages are that must be counted, if any.
type side uint8

const (
	before side = iota + 1 // from his present mark to the one read: added to mark.own
	behind                 // behind the one read: taken from mark.own
)

// asks reports whether the log must be read for the facts.
func (l *lookup) asks() bool { return l.rest.From != 0 || l.recount.From != 0 }

func (l *lookup) command(id parley.Identity, body []byte) engine.Command {
	return engine.Command{Partition: l.partition, Kind: rules.KindMark, Version: rules.CommandVersion, Tenant: id.Tenant, Body: body}
}

// lookBackMax bounds the messages in memory that are looked through for a
// mark's facts while a partition waits.
const lookBackMax = 256

// look finds a mark's facts as far as memory has them. It may wait for the row.
func (s *Service) look(ctx context.Context, id parley.Identity, a Acknowledgement) (l lookup, code parley.Code, err error) {
	l.partition = s.engine.Partition(id.Tenant, a.Conversation)
	l.Conversation, l.User, l.Scope = a.Conversation, id.User, a.Scope
	if !a.Conversation.IsChannel() {
		err = s.engine.Look(ctx, l.partition, a.Conversation, func(v *engine.View, at *engine.Conversation) {
			code = l.find(v, at, id.Tenant, a.Watermarks)
		})
		return l, code, err
	}
	code = parley.NotMember
	err = s.lookPlace(ctx, id, a.Conversation, func(m rules.Member, last parley.Seq) {
		if m.Role() == 0 {
			return
		}
		if code = parley.OK; l.compare(m, last, a.Watermarks, false) {
			l.ask(m)
		}
	})
	return l, code, err
}

// find finds a mark's facts as far as memory has them: how many messages count
// up to the one read, and how many of those are the reader's own. Both are
// about messages that stand already, so whatever is applied between the look and
// the mark does not change them. Where memory does not know whether the user follows a
// channel, it is parley.Unavailable.
func (l *lookup) find(v *engine.View, at *engine.Conversation, tenant parley.TenantID, marks parley.Watermarks) parley.Code {
	row, ok := rules.RowOf(at, tenant)
	if !ok {
		return parley.NotMember
	}
	m, known := placeIn(v, row, l.Conversation, l.User)
	switch {
	case !known:
		return parley.Unavailable
	case m.None():
		return parley.NotMember
	}
	kept := row.Kind() != parley.Channel && row.Present() < int(rules.SettingsIn(v).FanoutMax)
	if l.compare(m, at.Last(), marks, kept) && !l.countBack(v, at) {
		l.ask(m)
	}
	return parley.OK
}

// compare holds marks to those that stand; kept says that delivered ones are. It reports
// whether the facts of an older message than the last must be found, and leaves those of
// the last.
func (l *lookup) compare(m rules.Member, last parley.Seq, marks parley.Watermarks, kept bool) (older bool) {
	l.version = m.Row.Version()
	if m.Flag(rules.FlagBlocks) {
		return false
	}
	l.Delivered = min(marks.Delivered, last)
	l.raises = kept && l.Delivered > m.Delivered()
	if l.Scope != parley.ReadFlat && !m.Row.HasThreads() { // older rules know no scope, and a later reply is above the mark
		l.Scope = parley.ReadFlat
	}
	if read := min(marks.Read, last); read <= m.Read() {
		if l.Scope == parley.ReadAll && m.UnreadThreadsUpTo(read) {
			l.raises, l.onlyThreads, l.Read = true, true, read
		}
		return false
	}
	l.raises, l.Read = true, min(marks.Read, last)
	l.Ordinal, l.Own = m.Row.Ordinal(), m.Own()
	if l.Read < last && m.Gone() > 0 {
		l.Deletions = m.Row.Deletions()
		l.recount = parley.SeqRange{From: l.Read + 1, To: m.Row.NewestDeleted()}
	}
	return l.Read < last
}

// ask has the log read for the facts.
func (l *lookup) ask(m rules.Member) {
	l.Ordinal, l.Own = 0, m.Own()
	l.rest = parley.SeqRange{From: l.Read, To: l.Read}
	switch {
	case m.LastOwn() <= l.Read:
	case m.LastOwn()-l.Read < l.Read-m.Read():
		l.rest.To, l.side = m.LastOwn(), behind
	default:
		// Each message is counted in this way at most once for a member, for
		// his mark is behind it then.
		l.rest.From, l.Own, l.side = m.Read()+1, m.OwnAtRead(), before
	}
}

// countBack takes the messages behind the one read from the facts of the last,
// if they are few and in memory.
func (l *lookup) countBack(v *engine.View, at *engine.Conversation) bool {
	left := at.Last() - l.Read
	if left > lookBackMax {
		return false
	}
	v.Newest(at, func(m engine.Message) bool {
		if m.Kind == rules.KindSend && rules.CountsAsUnread(m.Body) {
			l.Ordinal--
			if from, _, _, _ := rules.SendOf(m.Body); from == l.User {
				l.Own--
			}
		}
		left--
		return left > 0
	})
	return left == 0
}

// deletedLookMax bounds the messages that are looked through for those that were deleted:
// who has so many unread is not told his count to the last one.
const deletedLookMax = 1 << 18

// deletedIn is how many messages of a range, not the user's own, counted before they were
// deleted for everyone.
func (s *Service) deletedIn(ctx context.Context, p parley.PartitionID, c parley.ConversationID, r parley.SeqRange, but parley.UserID) (n uint32, err error) {
	return s.deletedBy(ctx, p, c, r, func(author parley.UserID) bool { return author != but })
}

// deletedBy is deletedIn for the authors that a function accepts.
func (s *Service) deletedBy(
	ctx context.Context, p parley.PartitionID, c parley.ConversationID, r parley.SeqRange, counts func(parley.UserID) bool,
) (n uint32, err error) {
	if r.Len() > deletedLookMax {
		r.From = r.To - deletedLookMax + 1
	}
	for block := r.From / rules.AmendedTogether; block <= r.To/rules.AmendedTogether && err == nil; block++ {
		err = s.engine.Look(ctx, p, rules.AmendmentsOf(c, block*rules.AmendedTogether), func(_ *engine.View, at *engine.Conversation) {
			if at == nil {
				return
			}
			list, _ := rules.DecodeAmendments(at.Row()) // CheckConversation has read it
			for i := range list {
				if counts(list[i].Author) {
					n += list[i].GoneIn(r, block*rules.AmendedTogether)
				}
			}
		})
	}
	return n, err
}

// read completes the facts from the log.
func (s *Service) read(ctx context.Context, l *lookup) (err error) {
	if l.recount.From != 0 {
		if l.Gone, err = s.deletedIn(ctx, l.partition, l.Conversation, l.recount, l.User); err != nil {
			return err
		}
	}
	if l.rest.From == 0 {
		return nil
	}
	for m, err := range s.engine.Read(ctx, l.partition, l.Conversation, l.rest) {
		if err != nil {
			return err
		}
		if m.Seq == l.Read {
			l.Ordinal = m.Ordinal
		}
		if m.Kind != rules.KindSend {
			continue
		}
		from, _, _, _ := rules.SendOf(m.Body)
		switch {
		case from != l.User || !rules.CountsAsUnread(m.Body):
		case l.side == before:
			l.Own++
		case l.side == behind && m.Seq > l.Read:
			l.Own--
		}
	}
	return nil
}
