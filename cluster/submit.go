package cluster

import (
	"fmt"
	"time"
	"unsafe"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/internal/timing"
	"github.com/parleychat/parley/wire"
)

// submission is the sends and acknowledgements of one read of a session, on
// their way through the log. It is used again, and so are the answers in it: a
// warm one allocates nothing.
type submission struct {
	router *Router
	batch  *chat.Batch
	second int64 // since 1970, where sends are bounded

	// Set by Submit, read when the batch is done.
	session wire.SessionID
	entries []entry
	over    chan struct{} // closed when the requests are answered; mostly nil

	draft parley.Draft // what Submit is adding
	bytes int          // of the bodies in the batch

	// Answers, each with its reply around it.
	sent      wire.Sent
	sentReply wire.ServerMessage
	done      wire.Done
	doneReply wire.ServerMessage
	who       parley.Identity
}

// entry is a request in a submission, with the outcomes that decide its answer.
type entry struct {
	id    uint32
	send  bool // else an acknowledgement
	first int  // outcome in the batch
	count int
}

// A submission that has carried more is not kept, so that a burst of large
// messages, or of many marks, does not hold memory for ever.
const (
	keptBytesMax    = 64 << 10
	keptCommandsMax = 256 // each takes about 250 bytes besides
)

func (r *Router) newSubmission() *submission {
	s := &submission{router: r}
	s.batch = r.service.NewBatch(s.complete)
	if r.opts.ConversationRate > 0 {
		s.batch.Allows = func(c parley.ConversationID) bool { return r.pace.allows(c, s.second) }
	}
	s.sentReply.Sent = &s.sent
	s.doneReply.Done = &s.done
	return s
}

// take is a submission to fill, nil where too many are on their way.
func (r *Router) take() *submission {
	if r.live.Add(1) > int64(r.opts.SubmissionsMax) {
		r.live.Add(-1)
		return nil
	}
	if s, ok := r.free.Get().(*submission); ok {
		return s
	}
	return r.newSubmission()
}

// begin is a submission for requests of a session, nil where too many are on their way.
func (r *Router) begin(session wire.SessionID, who parley.Identity) *submission {
	s := r.take()
	if s != nil {
		s.session, s.who, s.batch.Origin, s.batch.Asked = session, who, uint64(session), timing.Now()
		if r.opts.ConversationRate > 0 {
			s.second = time.Now().Unix()
		}
	}
	return s
}

func (r *Router) put(s *submission) {
	if s.over != nil {
		close(s.over)
		s.over = nil
	}
	keep := s.isSmall()
	s.batch.Reset()
	s.entries = s.entries[:0]
	s.bytes = 0
	r.live.Add(-1)
	if keep {
		r.free.Put(s)
	}
}

// isSmall reports whether it may be used again.
func (s *submission) isSmall() bool {
	return s.bytes <= keptBytesMax && s.batch.Len() <= keptCommandsMax
}

// Submit takes the requests that one read of a session brought, in order. It
// neither waits nor keeps anything of them. Each is answered once by
// Sockets.Reply: at once, by the applier, or by a worker.
func (r *Router) Submit(session wire.SessionID, who parley.Identity, requests []*wire.Request) {
	r.counters.requests.Add(uint64(len(requests)))
	s := r.begin(session, who)
	now := false // something was answered here
	for _, q := range requests {
		if err := r.route(s, session, who, q); err != nil {
			r.refuse(session, q.Id, err)
			now = true
		}
	}
	if s != nil && r.hand(s) {
		now = true
	}
	if r.releaseHeld(session, who) {
		now = true
	}
	if now {
		r.sockets.Flush()
	}
}

// route sends a request on its way. An error is its answer.
func (r *Router) route(s *submission, session wire.SessionID, who parley.Identity, q *wire.Request) error {
	if q.Send == nil && q.Acknowledge == nil {
		return r.routeOther(session, who, q)
	}
	if s == nil {
		r.counters.overloadedSubmissions.Add(1)
		return parley.Overloaded
	}
	switch {
	case q.Send == nil:
		return s.addMarks(q)
	case r.opts.Hook != nil:
		return moderated{r, session, who, q.Id}.send(q.Send)
	case len(q.Send.Media) > 0 || r.held.has(session):
		return r.hold(session, q)
	}
	return s.addSend(q)
}

// routeOther sends on its way what is no traffic of messages.
func (r *Router) routeOther(session wire.SessionID, who parley.Identity, q *wire.Request) error {
	j := job{session: session, who: who, request: q}
	switch {
	case q.Edit != nil && r.opts.Hook != nil: // first, or a request with a second field would avoid the hook
		return moderated{r, session, who, q.Id}.edit(q.Edit)
	case q.Typing != nil:
		return r.typing(session, who, q)
	case q.Watch != nil:
		j.turn = r.watches.ask(session, who)
	}
	return r.queue(j)
}

func (s *submission) addSend(q *wire.Request) error {
	if err := draftOf(&s.draft, q.Send); err != nil {
		return err
	}
	if err := s.router.extrasOf(&s.draft.Extras, s.who, q.Send); err != nil {
		return err
	}
	return s.addDraft(q.Id)
}

// addDraft adds s.draft to the batch, as the send with a request ID.
func (s *submission) addDraft(id uint32) error {
	at, err := s.batch.Send(s.who, &s.draft)
	s.bytes += len(s.draft.Body) + len(s.draft.Metadata)
	s.draft.Body, s.draft.Metadata = nil, ""
	if err != nil {
		return err
	}
	s.entries = append(s.entries, entry{id: id, send: true, first: at, count: 1})
	return nil
}

// addMarks adds the marks of an acknowledgement, each for itself: one that is
// refused does not hold up the others, and is the answer.
func (s *submission) addMarks(q *wire.Request) error {
	marks := q.Acknowledge.Marks
	if len(marks) == 0 {
		return fmt.Errorf("%w: acknowledge request has no marks", parley.BadRequest)
	}
	first := s.batch.Len()
	for _, m := range marks {
		a, err := acknowledgementOf(m)
		if err != nil {
			return err
		}
		s.batch.Acknowledge(s.who, a)
	}
	s.entries = append(s.entries, entry{id: q.Id, first: first, count: len(marks)})
	return nil
}

// hand appends the batch. It reports whether its requests were refused instead.
func (r *Router) hand(s *submission) (refused bool) {
	if s.batch.Len() == 0 {
		r.put(s)
		return false
	}
	err := s.batch.Append()
	if err == nil {
		return false // s is the applier's, or done with
	}
	s.refuseAll(err)
	r.put(s)
	return true
}

// complete answers the requests of a batch that is durable and applied. The
// applier calls it, and then Delivered; or Append does, if the batch is idle.
func (s *submission) complete(b *chat.Batch) {
	r, idle := s.router, b.Idle()
	if err := s.batch.Err(); err != nil {
		s.refuseAll(err)
	} else {
		for i := range s.entries {
			s.answer(&s.entries[i])
		}
	}
	r.put(s)
	if idle {
		r.sockets.Flush()
	}
}

func (s *submission) refuseAll(err error) {
	for i := range s.entries {
		s.router.refuse(s.session, s.entries[i].id, err)
	}
}

func (s *submission) answer(e *entry) {
	if e.send {
		s.answerSend(e)
		return
	}
	refusal := parley.OK
	for i := e.first; i < e.first+e.count; i++ {
		o := s.batch.Outcome(i)
		if o.Facts {
			s.queueMarks(e)
			return
		}
		if refusal == parley.OK {
			refusal = o.Code
		}
	}
	if refusal != parley.OK {
		s.router.refuse(s.session, e.id, refusal)
		return
	}
	if s.router.opts.Leadership != nil && s.batch.Idle() {
		s.router.replyUnlogged(s.session, e.id, &wire.ServerMessage{Done: &wire.Done{}})
		return
	}
	s.router.reply(s.session, e.id, &s.doneReply)
}

// queueMarks has a worker carry out an acknowledgement for which the log must be
// read. The marks of it that were raised do no harm there.
func (s *submission) queueMarks(e *entry) {
	q := &wire.Acknowledge{Marks: make([]*wire.Mark, e.count)}
	for i := range q.Marks {
		a := s.batch.Acknowledgement(e.first + i)
		q.Marks[i] = &wire.Mark{Conversation: a.Conversation[:], Delivered: uint64(a.Delivered), Read: uint64(a.Read)}
	}
	r := s.router
	if err := r.enqueue(job{session: s.session, who: s.who, request: &wire.Request{Id: e.id, Acknowledge: q}}); err != nil {
		r.refuse(s.session, e.id, err)
	}
}

func (s *submission) answerSend(e *entry) {
	r := s.router
	o := s.batch.Outcome(e.first)
	switch {
	case o.Code == parley.RetryInOrder:
		r.refuse(s.session, e.id, &chat.OrderError{Expected: o.Expected})
	case o.Code == parley.BadRequest:
		d := s.batch.Draft(e.first)
		r.refuse(s.session, e.id, chat.ExplainBadSend(&d))
	case o.Code != parley.OK:
		r.refuse(s.session, e.id, o.Code)
	case o.Repeat:
		// The first receipt is in the conversation; and there the whole body is
		// compared, of which apply knows a hash.
		r.queueRepeat(s.session, s.who, e.id, s.batch.Draft(e.first))
	default:
		s.sent.Seq, s.sent.Version, s.sent.At = uint64(o.Seq), uint64(o.Version), o.At
		r.reply(s.session, e.id, &s.sentReply)
	}
}

// reply answers a request. Success is not told to one that wants no answer.
func (r *Router) reply(session wire.SessionID, id uint32, m *wire.ServerMessage) {
	if id == 0 {
		r.sockets.Reply(session, nil)
		return
	}
	m.ReplyTo = id
	r.sockets.Reply(session, m)
}

// draftOf reads a send. The draft's body is the request's own memory.
func draftOf(d *parley.Draft, s *wire.Send) error {
	c, err := conversationOf(s.Conversation)
	if err != nil {
		return err
	}
	if s.Kind < wire.Kind_KIND_TEXT || s.Kind > wire.Kind_KIND_CIPHERTEXT {
		return fmt.Errorf("%w: clients cannot send messages of kind %d", parley.BadRequest, s.Kind)
	}
	body := s.Data
	if s.Kind == wire.Kind_KIND_TEXT {
		if len(s.Data) > 0 {
			return fmt.Errorf("%w: a text message must not have data", parley.BadRequest)
		}
		body = unsafe.Slice(unsafe.StringData(s.Text), len(s.Text)) // the batch copies it
	} else if s.Text != "" {
		return fmt.Errorf("%w: a message of kind %d must use data, not text", parley.BadRequest, s.Kind)
	}
	d.Conversation, d.Stream, d.Number = c, parley.StreamID(s.Stream), parley.Number(s.Number)
	d.Kind, d.Body = parley.Kind(s.Kind), body
	return nil
}

// extrasOf reads what a send has besides its body.
func (r *Router) extrasOf(x *parley.Extras, who parley.Identity, s *wire.Send) (err error) {
	if err := chat.CheckExtras(len(s.Mentions), len(s.Media)); err != nil { // before each is looked up
		return err
	}
	*x = parley.Extras{ReplyTo: parley.Seq(s.ReplyTo), Forwarded: s.Forwarded, Metadata: s.Metadata}
	if len(s.Mentions) > 0 {
		if x.Mentions, err = r.service.Users(who.Tenant, s.Mentions); err != nil {
			return err
		}
	}
	for _, id := range s.Media {
		m, err := mediaOf(id)
		if err != nil {
			return err
		}
		x.Media = append(x.Media, m)
	}
	return nil
}

func acknowledgementOf(m *wire.Mark) (chat.Acknowledgement, error) {
	c, err := conversationOf(m.Conversation)
	return chat.Acknowledgement{
		Conversation: c,
		Watermarks:   parley.Watermarks{Delivered: parley.Seq(m.Delivered), Read: parley.Seq(m.Read)},
	}, err
}

func conversationOf(b []byte) (parley.ConversationID, error) {
	if len(b) != len(parley.ConversationID{}) {
		return parley.ConversationID{}, fmt.Errorf("%w: conversation ID is %d bytes, must be 16", parley.BadRequest, len(b))
	}
	return parley.ConversationID(b), nil
}
