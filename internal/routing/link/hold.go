package link

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/wire"
)

// holder carries requests through an election. It keeps each session's unanswered requests in
// a backlog, and sends them on the next link.
//
// The uplink's outlet is only loaded under a line's lock. When a link ends, the outlet is
// cleared before the lines are visited, so no request is left in flight on an old link.
type holder struct {
	up       *Uplink
	began    time.Time
	deadline atomic.Int64  // when the requests held since the last link ended stop waiting
	bytes    atomic.Int64  // size of all unanswered requests
	resent   atomic.Uint64 // requests that were in flight when a link ended, and were kept

	mu      sync.Mutex    // guards below
	stalled []*line       // lines with waiting requests
	linked  chan struct{} // closed when the next link is up

	sweeping, closed bool // whether run runs, and whether it may
}

const (
	// sessionShare is the inverse of the part of HoldBytesMax that one session may use.
	sessionShare = 8
	// sweepEvery is the interval at which waiting requests are retried or expired.
	sweepEvery = 20 * time.Millisecond
)

func newHolder(l *Uplink) *holder {
	h := &holder{up: l, began: time.Now(), linked: make(chan struct{})}
	h.deadline.Store(int64(l.options.Hold))
	return h
}

func (h *holder) now() time.Duration { return time.Since(h.began) }

// until returns the deadline for a request that cannot be sent on o, which may be nil.
func (h *holder) until(o *outlet) time.Duration {
	if o != nil && o.reason() != nil { // the link has ended, but linkEnded has not run yet
		return h.now() + h.up.options.Hold
	}
	return time.Duration(h.deadline.Load())
}

// edit runs f with the backlog of a line under its lock, and then accounts for the changes.
// It does nothing if the session is over, or has no backlog and create is false.
func (h *holder) edit(s *line, create bool, f func(b *backlog)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.backlog == nil {
		if s.over || !create {
			return
		}
		s.backlog = backlogs.Get().(*backlog)
	}
	b := s.backlog
	before := b.live
	f(b)
	h.bytes.Add(int64(b.live - before))
	if b.live == 0 {
		h.release(s)
		return
	}
	b.compact()
	if b.waiting > 0 && !s.stalled {
		s.stalled = true
		h.mu.Lock()
		h.stalled = append(h.stalled, s)
		if !h.sweeping && !h.closed {
			h.sweeping = true
			h.up.loop.Go(h.run)
		}
		h.mu.Unlock()
	}
}

// release frees the backlog of a line whose lock is held.
func (h *holder) release(s *line) {
	if b := s.backlog; b != nil {
		s.backlog = nil
		for i := b.head; i < len(b.requests); i++ {
			if to := b.requests[i].receiver; to != nil {
				b.requests[i].receiver = nil
				to.Receive(parley.Unavailable, nil)
			}
		}
		h.bytes.Add(-int64(b.live))
		b.recycle()
	}
}

// submit sends requests, or holds them if there is no link or older ones are waiting.
func (h *holder) submit(s *line, requests []*wire.Request, from Origin) {
	var o *outlet
	sent, marks := false, onlyMarks(requests)
	h.edit(s, true, func(b *backlog) {
		limit := h.up.options.HoldBytesMax
		room := min(limit/sessionShare, limit-int(h.bytes.Load())+b.live)
		behind := b.waiting > 0
		for ; len(requests) > 0 && b.live < room; requests = requests[1:] {
			b.add(requests[0], s.note(requests[0]), from)
		}
		o = h.up.out.Load()
		sent = !behind && o != nil && s.announceLocked(o) && b.write(o, s.session)
		if !sent {
			h.hold(s, b, h.until(o))
		}
	})
	if sent && marks && o.stream != nil {
		o.flushSoon()
	} else if sent {
		o.flush()
	}
	for _, r := range requests {
		h.up.giveUp(s.session, r.Id, from)
	}
	if !sent || len(requests) > 0 {
		h.up.gateway.Flush()
	}
}

// hold gives a deadline to the waiting requests that have none, and fails those past theirs.
func (h *holder) hold(s *line, b *backlog, until time.Duration) {
	now := h.now()
	for i := b.next; i < len(b.requests); i++ {
		r := &b.requests[i]
		if r.state != waiting {
			continue
		}
		if r.until == 0 {
			r.until = until
		}
		if r.until <= now {
			h.fail(s, b, i)
		}
	}
}

// fail answers a request with a retryable code.
func (h *holder) fail(s *line, b *backlog, i int) {
	r := &b.requests[i]
	h.up.giveUp(s.session, r.id, Origin{r.receiver, r.uncertain})
	b.remove(i)
}

// linkEnded clears the uplink's outlet, and keeps the requests in flight that can be repeated.
func (h *holder) linkEnded() {
	if h.up.out.Load() == nil { // a failed attempt does not extend the deadline
		return
	}
	until := h.now() + h.up.options.Hold
	h.deadline.Store(int64(until))
	h.up.out.Store(nil)
	h.up.each(func(s *line) {
		h.edit(s, false, func(b *backlog) {
			for i := b.head; i < len(b.requests); i++ {
				r := &b.requests[i]
				if r.state != inFlight {
					continue
				}
				r.uncertain = true
				if r.repeatable && !mutant.On(mutant.GatewayResendsNothing) {
					b.requeue(i)
					h.resent.Add(1)
				} else {
					h.fail(s, b, i)
				}
			}
			h.hold(s, b, until)
		})
	})
}

// linkBegan sends what is waiting, and wakes the callers of await.
func (h *holder) linkBegan() {
	h.sweep()
	h.mu.Lock()
	defer h.mu.Unlock()
	close(h.linked)
	h.linked = make(chan struct{})
}

// await implements Uplink.Await.
func (h *holder) await(ctx context.Context) error {
	for {
		h.mu.Lock()
		linked := h.linked
		h.mu.Unlock()
		o := h.up.out.Load()
		if o != nil && o.reason() == nil {
			return nil
		}
		select {
		case <-linked:
		case <-time.After(h.until(o) - h.now()):
			return parley.Unavailable
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// run sweeps while requests are waiting.
func (h *holder) run() {
	for more := true; more; {
		time.Sleep(sweepEvery)
		h.sweep()
		h.mu.Lock()
		more = len(h.stalled) > 0 && !h.closed
		h.sweeping = more
		h.mu.Unlock()
	}
}

// close ends run after its next sweep.
func (h *holder) close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = true
}

// sweep fails the waiting requests that are past their deadline, and sends the others if it can.
func (h *holder) sweep() {
	h.mu.Lock()
	lines := h.stalled
	h.stalled = nil
	h.mu.Unlock()
	for _, s := range lines {
		s.mu.Lock()
		s.stalled = false
		s.mu.Unlock()
		h.edit(s, false, func(b *backlog) {
			o := h.up.out.Load()
			h.hold(s, b, h.until(o))
			if o != nil && s.announceLocked(o) {
				b.write(o, s.session)
			}
		})
	}
	if o := h.up.out.Load(); o != nil {
		o.flush()
	}
	h.up.gateway.Flush()
}

// reply adds the leader's answer to the uplink's replies, under the client's request ID.
func (h *holder) reply(s *line, alias uint32, item []byte) error {
	_, body, err := cutReply(item)
	if err != nil {
		return err
	}
	code := parley.OK
	if len(body) > 0 && body[0] == errorTag {
		code = codeOf(item)
	}
	id, pass, to := uint32(0), false, Receiver(nil)
	h.edit(s, false, func(b *backlog) {
		i := b.find(alias)
		if i < 0 {
			return
		}
		switch r := &b.requests[i]; {
		case (code == parley.Overloaded || (code == parley.RetryInOrder && b.waiting > 0 && b.next < i)) && r.repeatable && r.until > h.now():
			// All held requests reach a new leader at once, which may be more than its queues take.
			b.requeue(i)
		case r.receiver != nil:
			to = r.receiver
			b.remove(i)
		case code != parley.OK && r.send && r.uncertain && !mutant.On(mutant.GatewayTrustsRefusal):
			// The client knows of one attempt, so it would take a refusal as proof that the
			// message is not stored. After unavailable it checks.
			h.fail(s, b, i)
		default:
			id, pass = r.id, true
			b.remove(i)
		}
	})
	if to != nil {
		to.Receive(code, body)
	}
	if !pass {
		return nil
	}
	if len(item) == 0 || (id == 0 && code == parley.OK) {
		h.up.gateway.Reply(s.session, nil)
		return nil
	}
	h.up.replies = appendReply(h.up.replies, id, body)
	return nil
}

// The Protobuf tags of ServerMessage.reply_to, which is encoded first, and ServerMessage.error.
const (
	replyToTag = 1 << 3
	errorTag   = 2<<3 | 2
)

// cutReply returns the reply_to of an encoded reply, and the fields that follow it.
func cutReply(item []byte) (uint32, []byte, error) {
	if len(item) == 0 {
		return 0, nil, nil
	}
	size, n := binary.Uvarint(item)
	if n <= 0 || size != uint64(len(item)-n) {
		return 0, nil, fmt.Errorf("%w: reply has the wrong length", errFrame)
	}
	body := item[n:]
	if len(body) == 0 || body[0] != replyToTag {
		return 0, body, nil
	}
	id, n := binary.Uvarint(body[1:])
	if n <= 0 {
		return 0, nil, fmt.Errorf("%w: reply has an invalid request ID", errFrame)
	}
	return uint32(id), body[1+n:], nil
}

// appendReply is the inverse of cutReply.
func appendReply(b []byte, id uint32, body []byte) []byte {
	replyTo := make([]byte, 0, 1+binary.MaxVarintLen32)
	if id != 0 {
		replyTo = binary.AppendUvarint(append(replyTo, replyToTag), uint64(id))
	}
	b = binary.AppendUvarint(b, uint64(len(replyTo)+len(body)))
	return append(append(b, replyTo...), body...)
}
