package route

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/routing/link"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

// shardError is a shard's error reply.
type shardError struct{ reply *wire.Error }

func (e shardError) Error() string { return e.reply.Message }
func (e shardError) Unwrap() error { return parley.Code(e.reply.Code) }

// decode returns the reply that a link.Receiver got, or its error.
func decode(code parley.Code, reply []byte) (*wire.ServerMessage, error) {
	m := new(wire.ServerMessage)
	switch err := m.UnmarshalVT(reply); {
	case err != nil:
		return nil, parley.Unavailable
	case m.Error != nil:
		return nil, shardError{m.Error}
	case code != parley.OK:
		return nil, code
	}
	return m, nil
}

// retryAfter is the least that a client is asked to wait, in milliseconds.
const retryAfter = 200

// reply answers a request with m, or with err if that is set.
func (r *Router) reply(s *session, id uint32, m *wire.ServerMessage, err error) {
	if e, ok := errors.AsType[shardError](err); ok {
		m = &wire.ServerMessage{Error: e.reply}
	} else if err != nil {
		code, ok := errors.AsType[parley.Code](err)
		if !ok {
			code = parley.Unavailable
		}
		m = &wire.ServerMessage{Error: &wire.Error{Code: uint32(code), Name: code.String()}}
		if code.Retry() {
			m.Error.RetryAfterMs = retryAfter + rand.Uint32N(retryAfter)
		} else {
			m.Error.Message = err.Error()
		}
	} else if id == 0 {
		r.sockets.Reply(s.id, nil)
		return
	}
	m.ReplyTo = id
	r.sockets.Reply(s.id, m)
}

// join collects the replies to the parts of a request. The code that sends the parts counts as
// one of them, and so does a held part while it is divided further.
type join struct {
	router  *Router
	session *session
	id      uint32

	mu      sync.Mutex // guards below
	pending int
	err     error
}

func (j *join) add() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.pending++
}

// done ends a part, and reports whether it was the last. An error that a retry may cure wins,
// so that the client repeats the request.
func (j *join) done(err error) (last bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if code, _ := errors.AsType[parley.Code](err); err != nil && (j.err == nil || code.Retry()) {
		j.err = err
	}
	j.pending--
	return j.pending == 0
}

// ackJoin is an acknowledgement with marks in several shards. A warm one does not allocate.
type ackJoin struct {
	join
	owners  []*member // of the marks that are not sent yet
	part    wire.Acknowledge
	request wire.Request
	success wire.Done
	reply   wire.ServerMessage
}

var ackJoins = sync.Pool{New: func() any {
	j := new(ackJoin)
	j.request.Acknowledge, j.reply.Done = &j.part, &j.success
	return j
}}

func (r *Router) acknowledge(t *table, s *session, from link.Origin, q *wire.Request) {
	j, ok := from.Receiver.(*ackJoin)
	if !ok {
		j = ackJoins.Get().(*ackJoin)
		j.router, j.session, j.id, j.pending, j.err = r, s, q.Id, 1, nil
		from.Receiver = j
	}
	marks := q.Acknowledge.Marks
	j.owners = j.owners[:0]
	for _, mark := range marks {
		j.owners = append(j.owners, t.conversation(s.who, mark.Conversation))
	}
	for first, m := range j.owners {
		if m == nil {
			continue
		}
		for i := first; i < len(marks); i++ {
			if j.owners[i] == m {
				j.part.Marks, j.owners[i] = append(j.part.Marks, marks[i]), nil
			}
		}
		j.add()
		m.uplink.Forward(s.link, from, &j.request)
		clear(j.part.Marks)
		j.part.Marks = j.part.Marks[:0]
	}
	if j.finish(nil) {
		r.sockets.Flush()
	}
}

// Receive implements link.Receiver.
func (j *ackJoin) Receive(code parley.Code, reply []byte) {
	var err error
	if code != parley.OK {
		_, err = decode(code, reply)
	}
	j.finish(err)
}

func (j *ackJoin) finish(err error) (last bool) {
	last = j.done(err)
	if last {
		j.router.reply(j.session, j.id, &j.reply, j.err)
		j.router, j.session = nil, nil
		ackJoins.Put(j)
	}
	return last
}

// watchJoin is a watch request. Its fields are guarded by join.mu.
type watchJoin struct {
	join
	presences wire.Presences
	users     map[string]int // index in presences
	hints     [][]byte       // presence hints that have overtaken the reply
	answered  bool
}

// discard is the link.Receiver of a request whose reply does not matter.
type discard struct{}

// Receive implements link.Receiver.
func (discard) Receive(parley.Code, []byte) {}

// partOf returns the conversations that a shard owns.
func (t *table) partOf(m *member, who parley.Identity, conversations [][]byte) (part [][]byte) {
	for _, c := range conversations {
		if t.conversation(who, c) == m {
			part = append(part, c)
		}
	}
	return part
}

// watch sends each shard within a range its conversations, or an empty list if it had some.
func (r *Router) watch(t *table, within shard.Range, s *session, from link.Origin, q *wire.Request) {
	j, ok := from.Receiver.(*watchJoin)
	if !ok && from.Receiver == nil {
		j = &watchJoin{join: join{router: r, session: s, id: q.Id, pending: 1}, users: map[string]int{}}
		s.watching.Store(j)
	}
	for _, m := range t.members {
		part := &wire.Request{Id: q.Id, Watch: &wire.Watch{Conversations: t.partOf(m, s.who, q.Watch.Conversations)}}
		empty := len(part.Watch.Conversations) == 0
		switch {
		case !within.Has(m.id) || (empty && len(m.uplink.Watched(s.link)) == 0):
		case j == nil || (empty && !m.uplink.Linked()):
			part.Id = 1
			m.uplink.Forward(s.link, link.Origin{Receiver: discard{}}, part)
		default:
			j.add()
			m.uplink.Forward(s.link, link.Origin{Receiver: j}, part)
		}
	}
	if j != nil && j.finish(nil) {
		r.sockets.Flush()
	}
}

// Receive implements link.Receiver. A shard without a link makes the reply degraded: its uplink
// sends the part again on the next link, and the leader answers with a hint.
func (j *watchJoin) Receive(code parley.Code, reply []byte) {
	m, err := decode(code, reply)
	j.mu.Lock()
	if code != parley.OK && len(reply) == 0 {
		j.presences.Degraded, err = true, nil
	}
	j.presences.Degraded = j.presences.Degraded || m.GetPresences().GetDegraded()
	for _, p := range m.GetPresences().GetPresences() {
		if i, ok := j.users[p.User]; !ok {
			j.users[p.User], j.presences.Presences = len(j.presences.Presences), append(j.presences.Presences, p)
		} else if !p.Hidden { // one shared conversation is enough to see a user
			j.presences.Presences[i] = p
		}
	}
	j.mu.Unlock()
	j.finish(err)
}

func (j *watchJoin) finish(err error) (last bool) {
	if !j.done(err) {
		return false
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.router.reply(j.session, j.id, &wire.ServerMessage{Presences: &j.presences}, j.err)
	for _, hint := range j.hints {
		_ = j.router.sockets.HintEncoded([]wire.SessionID{j.session.id}, hint) // it was accepted before
	}
	j.answered = true
	j.session.watching.CompareAndSwap(j, nil)
	return true
}

const (
	// presencesTag is the Protobuf tag of ServerMessage.presences.
	presencesTag = 9<<3 | 2
	// hintsMax limits watchJoin.hints. The newest are kept.
	hintsMax = 64
)

// HintEncoded implements link.Gateway. One shard's part of a watch reply may wait for another's,
// and is then older than a hint. So such hints are repeated after the reply.
func (m *member) HintEncoded(sessions []wire.SessionID, item []byte) error {
	if _, n := binary.Uvarint(item); n > 0 && n < len(item) && item[n] == presencesTag && !mutant.On(mutant.RouteWatchOvertaken) {
		for _, id := range sessions {
			if s := m.router.session(id); s != nil {
				s.watching.Load().keep(item)
			}
		}
	}
	return m.Sockets.HintEncoded(sessions, item)
}

func (j *watchJoin) keep(hint []byte) {
	if j == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.hints) == hintsMax {
		j.hints = slices.Delete(j.hints, 0, 1)
	}
	if !j.answered {
		j.hints = append(j.hints, bytes.Clone(hint))
	}
}
