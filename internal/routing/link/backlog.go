package link

import (
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/routing/requests"
	"github.com/parleychat/parley/wire"
)

// backlog is a copy of a session's unanswered requests, oldest first. A session has one only
// while it has such requests.
type backlog struct {
	items    []byte // the encoded requests
	requests []request
	head     int // requests before this index are answered
	next     int // requests before this index are not waiting
	waiting  int // number of waiting requests

	live, dead int // sizes of the unanswered and the answered requests
}

// request is one entry of a backlog.
type request struct {
	receiver Receiver      // nil if the reply is for the client
	until    time.Duration // when it stops waiting; 0 if it has never been held
	id       uint32        // the client's, which may be 0 or in use twice
	alias    uint32        // its ID on the link
	from, to uint32        // its range in items
	state    requestState

	send       bool
	repeatable bool // executing it twice does no harm
	uncertain  bool // an earlier leader may have executed it
}

type requestState uint8

const (
	waiting requestState = iota
	inFlight
	answered
)

const (
	requestOverhead = 48        // the size of a request struct
	compactAfter    = 16 << 10  // answered bytes that a backlog may always keep
	pooledMax       = 512 << 10 // the largest buffer that is reused
	submitBytesMax  = 256 << 10 // a frame ends after this; the store rejects batches above 1 MiB
)

var backlogs = sync.Pool{New: func() any { return new(backlog) }}

func (r *request) size() int { return int(r.to-r.from) + requestOverhead }

// add appends a waiting request.
func (b *backlog) add(r *wire.Request, alias uint32, o Origin) {
	if b.waiting == 0 {
		b.next = len(b.requests)
	}
	entry := request{id: r.Id, alias: alias, from: uint32(len(b.items)), send: r.Send != nil, repeatable: requests.Repeatable(r)}
	entry.receiver, entry.uncertain = o.Receiver, o.Uncertain
	r.Id = alias
	b.items = wire.AppendRequest(b.items, wire.Binary, r)
	r.Id, entry.to = entry.id, uint32(len(b.items))
	b.requests = append(b.requests, entry)
	b.waiting++
	b.live += entry.size()
}

// write puts the waiting requests on a link, in order, and reports whether none is left.
func (b *backlog) write(o *outlet, session wire.SessionID) bool {
	// A later send that is still in flight is about to fail with retry_in_order, and must be repeated too.
	if slices.ContainsFunc(b.requests[b.next:], func(r request) bool { return r.send && r.state == inFlight }) {
		return false
	}
	for b.waiting > 0 {
		frame, ok := o.begin(kindSubmit, requestBytesMax)
		if !ok {
			return false
		}
		frame = appendU64(frame, uint64(session))
		for n, end := 0, len(frame)+submitBytesMax; b.waiting > 0 && n < wire.RequestsPerFrameMax && len(frame) < end; b.next++ {
			if r := &b.requests[b.next]; r.state == waiting {
				frame = append(frame, b.items[r.from:r.to]...)
				r.state = inFlight
				b.waiting--
				n++
			}
		}
		o.end(frame)
	}
	return true
}

// find returns the index of the request in flight under an alias, or -1.
func (b *backlog) find(alias uint32) int {
	for i := b.head; i < len(b.requests); i++ {
		if r := &b.requests[i]; r.alias == alias && r.state == inFlight {
			return i
		}
	}
	return -1
}

// requeue makes a request in flight wait again.
func (b *backlog) requeue(i int) {
	if b.waiting == 0 || i < b.next {
		b.next = i
	}
	b.requests[i].state = waiting
	b.waiting++
}

// remove marks a request as answered. Indexes stay valid until compact.
func (b *backlog) remove(i int) {
	r := &b.requests[i]
	if r.state == waiting {
		b.waiting--
	}
	r.state, r.receiver = answered, nil
	b.live, b.dead = b.live-r.size(), b.dead+r.size()
	for b.head < len(b.requests) && b.requests[b.head].state == answered {
		b.head++
	}
}

// compact drops the answered requests once they are the larger part.
func (b *backlog) compact() {
	if b.dead < max(b.live, compactAfter) {
		return
	}
	items, requests := b.items[:0], b.requests[:0]
	if cap(items) > max(4*b.live, pooledMax) {
		items = make([]byte, 0, 2*b.live)
	}
	b.next = 0
	for _, r := range b.requests[b.head:] {
		if r.state != answered {
			from := len(items)
			items = append(items, b.items[r.from:r.to]...)
			r.from, r.to = uint32(from), uint32(len(items))
			requests = append(requests, r)
		}
	}
	for b.next < len(requests) && requests[b.next].state != waiting {
		b.next++
	}
	b.items, b.requests, b.head, b.dead = items, requests, 0, 0
}

// recycle empties the backlog and returns it to the pool.
func (b *backlog) recycle() {
	if cap(b.items) <= pooledMax {
		*b = backlog{items: b.items[:0], requests: b.requests[:0]}
		backlogs.Put(b)
	}
}
