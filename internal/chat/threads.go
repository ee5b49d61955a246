package chat

import (
	"context"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// ThreadPage is a page of the replies that its summary counts.
type ThreadPage struct {
	Version parley.Version  // of the conversation, when the page was read
	Root    *parley.Message // nil if the reader cannot see it
	Summary parley.ThreadSummary
	Replies []parley.Message // the oldest first
	More    bool             // the range has further replies in the direction of the request
}

// threadPageUsual is the size of a page of replies or roots without a limit.
const threadPageUsual = 50

func threadPageLimit(limit int) int {
	if limit <= 0 {
		return threadPageUsual
	}
	return min(limit, PageMax)
}

func checkRoot(c parley.ConversationID, sees *sight, root parley.Seq) error {
	switch {
	case c.IsChannel():
		return errNoThreads
	case root == 0 || root > sees.last:
		return errNoRoot(root)
	}
	return nil
}

// Thread returns a thread's first replies within a range, or with backward its last, to a user or the backend.
// Its cost does not depend on the length of the conversation.
func (s *Service) Thread(
	ctx context.Context, by parley.Identity, c parley.ConversationID, root parley.Seq, want parley.SeqRange, limit int, backward bool,
) (ThreadPage, error) {
	p, err := s.newPicker(ctx, by, c)
	if err != nil {
		return ThreadPage{}, err
	}
	if err := checkRoot(c, &p.sees, root); err != nil {
		return ThreadPage{}, err
	}
	summary, replies, err := p.threadIndex(ctx, root, want)
	if err != nil {
		return ThreadPage{}, err
	}
	if err := p.pick(ctx, root, func(*parley.Message) bool { return true }); err != nil {
		return ThreadPage{}, err
	}
	if backward {
		slices.Reverse(replies)
	}
	roots := len(p.picked)
	for len(replies) > 0 && len(p.picked)-roots < threadPageLimit(limit) && (len(p.picked) == roots || !p.full()) {
		if err := p.pick(ctx, replies[0], notDeleted); err != nil {
			return ThreadPage{}, err
		}
		replies = replies[1:]
	}
	page := ThreadPage{Version: p.sees.version, Summary: summary, Replies: p.picked[roots:], More: len(replies) > 0}
	if backward {
		slices.Reverse(page.Replies)
	}
	if roots > 0 {
		page.Root = &p.picked[0]
	}
	if err := loadNamed(ctx, s, p.picked, Named); err != nil {
		return ThreadPage{}, err
	}
	return page, DirectoryOf(s).Load(ctx, summary.Authors...)
}

// threadIndex returns a thread's summary, and those of its replies that are within a range.
func (p *picker) threadIndex(
	ctx context.Context, root parley.Seq, want parley.SeqRange,
) (summary parley.ThreadSummary, replies []parley.Seq, _ error) {
	o, err := p.overlayAt(ctx, root)
	if err != nil {
		return summary, nil, err
	}
	err = o.look(ctx, rules.ThreadOf(p.c, root), func(row []byte) error {
		t := rules.Thread(row)
		readable := func(r rules.ThreadReply) bool { return r.Seq <= p.sees.last && o.showsReply(r) }
		summary = t.Summary(o.reader, readable)
		for i := t.Search(want.From); i < t.Len(); i++ {
			if reply := t.Reply(i); reply.Seq <= want.To && readable(reply) {
				replies = append(replies, reply.Seq)
			}
		}
		return nil
	})
	return summary, replies, err
}

// Threads returns the roots that have replies for a user or the backend, the newest root first. The first page has
// the cursor 0. A call searches a limited part of the conversation, so a page can be empty although more follow.
func (s *Service) Threads(ctx context.Context, by parley.Identity, c parley.ConversationID, cursor uint64, limit int) (MessageList, error) {
	p, err := s.newPicker(ctx, by, c)
	if err != nil || !p.sees.threads || len(p.sees.belongs) == 0 {
		return MessageList{Version: p.sees.version}, err
	}
	start := p.sees.last
	if cursor != 0 {
		start = min(start, parley.Seq(cursor))
	}
	hasReplies := func(m *parley.Message) bool { return m.Summary != nil && m.Summary.Replies > 0 }
	roots := 0 // that were read
	for seq := start; seq >= max(p.sees.belongs[0].From, 1); seq-- {
		if len(p.picked) == threadPageLimit(limit) || p.full() || roots == PageMax || start-seq == amendmentBlocksMax*rules.AmendedTogether {
			return p.list(ctx, uint64(seq))
		}
		o, err := p.overlayAt(ctx, seq)
		if err == nil && o.hasThread(seq) {
			roots++
			err = p.pick(ctx, seq, hasReplies)
		}
		if err != nil {
			return MessageList{}, err
		}
	}
	return p.list(ctx, 0)
}

func (o *overlay) hasThread(seq parley.Seq) bool {
	a := o.stored(seq)
	return a != nil && a.HasThread()
}

// showsReply reports whether the reader can see a reply that is in a thread's row.
func (o *overlay) showsReply(r rules.ThreadReply) bool {
	return inIntervals(o.belongs, r.Seq) && !o.hides(r.Seq) && !o.timers.Over(r.Seq, r.At, o.now, o.service.retention)
}

// summary returns the reader's summary of a root. It is nil if a former member or a blocker must not learn of the thread.
func (o *overlay) summary(ctx context.Context, root parley.Seq) (*parley.ThreadSummary, error) {
	var summary parley.ThreadSummary
	err := o.look(ctx, rules.ThreadOf(o.c, root), func(row []byte) error {
		summary = rules.Thread(row).Summary(o.reader, o.showsReply)
		return nil
	})
	if err != nil || (summary.Replies == 0 && o.until != rules.CountMax) {
		return nil, err
	}
	return &summary, nil
}
