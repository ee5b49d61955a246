package send

import (
	"context"
	"fmt"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/streaming"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/routing/runs"
	"github.com/parleychat/parley/wire"
)

// submission is the sends and acknowledgements of one socket read while they pass through the
// log. It is reused with its reply messages, so a warm one allocates nothing.
type submission struct {
	path    *Path
	replies *work.Replier
	batch   *chat.Batch
	second  int64 // the Unix time, if there is a rate limit

	session  wire.SessionID
	who      parley.Identity
	entries  []entry
	finished chan struct{} // closed after the replies; usually nil

	draft parley.Draft // the send that is being added
	bytes int          // of the bodies in the batch

	done      wire.Done
	doneReply wire.ServerMessage
}

// entry is one request, and the commands of the batch that decide its reply.
type entry struct {
	id           uint32
	send         bool // otherwise an acknowledgement
	first, count int
}

// A submission that has grown beyond these is not reused, so that a burst does not hold memory forever.
const (
	reuseBytesMax    = 64 << 10
	reuseCommandsMax = 256 // of about 250 bytes each
)

func newSubmission(p *Path) *submission {
	s := &submission{path: p, replies: p.opts.Replies}
	s.batch = p.opts.Service.NewBatch(s.complete)
	if p.rate != nil {
		s.batch.Allows = func(c parley.ConversationID) bool { return p.rate.allows(c, s.second) }
	}
	s.doneReply.Done = &s.done
	return s
}

func (s *submission) reusable() bool {
	return s.bytes <= reuseBytesMax && s.batch.Len() <= reuseCommandsMax
}

// release ends the use of s.
func (s *submission) release() {
	if s.finished != nil {
		close(s.finished)
		s.finished = nil
	}
	reusable := s.reusable()
	s.batch.Reset()
	s.entries, s.bytes = s.entries[:0], 0
	s.path.inFlight.Add(-1)
	if reusable {
		s.path.free.Put(s)
	}
}

func (s *submission) addSend(q *wire.Request, mentions []parley.UserID) error {
	if err := convert.Draft(&s.draft, q.Send); err != nil {
		return err
	}
	s.draft.Mentions = mentions
	return s.addDraft(q.Id)
}

// addDraft copies s.draft into the batch.
func (s *submission) addDraft(id uint32) error {
	at, err := s.batch.Send(s.who, &s.draft)
	s.bytes += len(s.draft.Body) + len(s.draft.Metadata) + len(s.draft.Card)
	s.draft.Body, s.draft.Metadata, s.draft.Card = nil, "", ""
	if err != nil {
		return err
	}
	s.entries = append(s.entries, entry{id: id, send: true, first: at, count: 1})
	return nil
}

// addMarks adds each mark as a command of its own. A rejected mark determines the reply, but
// does not stop the others.
func (s *submission) addMarks(q *wire.Request) error {
	marks := q.Acknowledge.Marks
	if len(marks) == 0 {
		return fmt.Errorf("%w: acknowledge request has no marks", parley.BadRequest)
	}
	first := s.batch.Len()
	for _, m := range marks {
		a, err := convert.Acknowledgement(m)
		if err != nil {
			return err
		}
		s.batch.Acknowledge(s.who, a)
	}
	s.entries = append(s.entries, entry{id: q.Id, first: first, count: len(marks)})
	return nil
}

// append passes s to the log; the caller must not use it again. It returns false if it has
// replied with errors instead.
func (s *submission) append() bool {
	if s.batch.Len() == 0 {
		s.release()
		return true
	}
	s.path.backlog.Add(s.batch.Asked, s.batch.Len())
	err := s.batch.Append()
	if err != nil {
		s.path.backlog.Done(s.batch.Asked, s.batch.Len(), false)
		s.refuseAll(err)
		s.release()
	}
	return err == nil
}

// complete replies to a batch that is durable and applied. The applier calls it and flushes
// afterwards. If no command needed the log, Append calls it.
func (s *submission) complete(b *chat.Batch) {
	replies, idle := s.replies, b.Idle()
	s.path.backlog.Done(b.Asked, b.Len(), !idle)
	if err := b.Err(); err != nil {
		s.refuseAll(err)
	} else {
		for rest := s.replyToRun(s.entries); len(rest) > 0; rest = s.replyToRun(rest[1:]) {
			if e := &rest[0]; e.send {
				s.replyToSend(e)
			} else {
				s.replyToMarks(e)
			}
		}
	}
	s.release()
	if idle {
		replies.Flush()
	}
}

func (s *submission) refuseAll(err error) {
	for i := range s.entries {
		s.replies.Refuse(s.session, s.entries[i].id, err)
	}
}

// receiptBuffers are shared by all submissions, so that the applier finds one in the CPU cache.
var receiptBuffers = sync.Pool{New: func() any { return new([]byte) }}

// replyToRun sends the receipts of the new messages with which entries begin, and returns the other entries.
func (s *submission) replyToRun(entries []entry) []entry {
	if len(entries) == 0 || !entries[0].send {
		return entries
	}
	buffer := receiptBuffers.Get().(*[]byte)
	items := (*buffer)[:0]
	for ; len(entries) > 0 && entries[0].send && entries[0].id != 0; entries = entries[1:] {
		o := s.batch.Outcome(entries[0].first)
		if o.Code != parley.OK || o.Repeat {
			break
		}
		items = runs.AppendReceipt(items, entries[0].id, uint64(o.Seq), uint64(o.Version), o.At)
	}
	if len(items) > 0 {
		if err := s.path.opts.Runs.ReplyEncoded(s.session, items); err != nil {
			s.replies.Failed(err)
		}
	}
	*buffer = items
	receiptBuffers.Put(buffer)
	return entries
}

// replyToSend replies to a send that replyToRun has left.
func (s *submission) replyToSend(e *entry) {
	o := s.batch.Outcome(e.first)
	switch {
	case o.Code == parley.RetryInOrder:
		s.replies.Refuse(s.session, e.id, &chat.OrderError{Expected: o.Expected})
	case o.Code == parley.SlowMode:
		s.replies.Refuse(s.session, e.id, &chat.SlowModeError{RetryAfter: o.RetryAfter})
	case o.Code == parley.TooLarge && o.Expected != 0:
		s.replies.Refuse(s.session, e.id, rules.TooLong(int(o.Expected)))
	case o.Code == parley.NotAllowed:
		s.replies.Refuse(s.session, e.id, actions.ExplainChannelSend(s.batch.Draft(e.first).Conversation, o.Code))
	case o.Code == parley.BadRequest:
		d := s.batch.Draft(e.first)
		s.replies.Refuse(s.session, e.id, chat.ExplainBadSend(&d))
	case o.Code == parley.TooLarge && s.batch.Draft(e.first).Streaming:
		s.replies.Refuse(s.session, e.id, streaming.ErrTooMany)
	case o.Code == parley.TooLarge && s.batch.Draft(e.first).Thread != 0:
		s.replies.Refuse(s.session, e.id, chat.ErrThreadFull)
	case o.Code == parley.NumberReused && len(s.batch.Draft(e.first).Mentions) > 0: // an erased user's name may have a new user
		s.queueRepeat(e)
	case o.Code == parley.NumberReused && s.batch.Draft(e.first).Card != "": // it may be stored without its link preview
		s.queueRepeat(e)
	case o.Code != parley.OK:
		s.replies.Refuse(s.session, e.id, o.Code)
	case o.Repeat:
		s.queueRepeat(e)
	default: // a send without an ID gets no receipt
		s.replies.Reply(s.session, 0, nil)
	}
}

func (s *submission) replyToMarks(e *entry) {
	code := parley.OK
	for i := e.first; i < e.first+e.count; i++ {
		o := s.batch.Outcome(i)
		if o.Facts {
			s.queueMarks(e)
			return
		}
		if code == parley.OK || o.Code.Retry() { // a final error must not hide that a mark has to be sent again
			code = o.Code
		}
	}
	switch {
	case code != parley.OK:
		s.replies.Refuse(s.session, e.id, code)
	case s.replies.Replicated() && s.batch.Idle():
		s.replies.ReplyUnlogged(s.session, e.id, &wire.ServerMessage{Done: &wire.Done{}})
	default:
		s.replies.Reply(s.session, e.id, &s.doneReply)
	}
}

// queueRepeat has a worker read the receipt of a duplicate send. The worker also compares the
// whole body, of which the applier knows only a hash.
func (s *submission) queueRepeat(e *entry) {
	s.path.repeats.Add(1)
	service, d := s.path.opts.Service, s.batch.Draft(e.first)
	convert.Detach(&d.Body, &d.Extras)
	s.queue(e, func(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
		first, err := service.Repeated(ctx, j.Who, &d, false, 0)
		return convert.Sent(first.Seq, first.At), err
	})
}

// queueMarks has a worker run an acknowledgement that must read older messages. Repeating the
// marks that were already applied is harmless.
func (s *submission) queueMarks(e *entry) {
	service, marks := s.path.opts.Service, make([]chat.Acknowledgement, e.count)
	for i := range marks {
		marks[i] = s.batch.Acknowledgement(e.first + i)
	}
	s.queue(e, func(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
		return work.Done(service.Acknowledge(ctx, j.Who, marks...))
	})
}

func (s *submission) queue(e *entry, h work.Handler) {
	if err := s.path.opts.Pool.Enqueue(work.Job{Session: s.session, Who: s.who, Request: &wire.Request{Id: e.id}, Handle: h}); err != nil {
		s.replies.Refuse(s.session, e.id, err)
	}
}
