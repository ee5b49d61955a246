package replica

import (
	"context"
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
)

// Term is one period in which this member leads.
type Term struct {
	Number uint64
	group  *Group
	done   chan struct{}

	// Set before done is closed; see End.
	last  uint64
	ended time.Time

	// Owned by Poll.
	began     uint64        // the tick of the election
	elected   bool          // the feeder was told
	announced bool          // so will Options.Elected be
	entry     []byte        // taken from the engine, and not yet accepted by raft
	asked     []func(error) // wait for the round of heartbeats in flight
	round     uint64
	cutAt     uint64 // when the head may next be closed for a member
	committed uint64 // the last entry when learners were last looked at

	progress progress

	membersProposed uint64      // the newest version of the list of members that was proposed
	splitting       atomic.Bool // the members must not change

	// Guarded by Node.mu.
	rounds []*round // unfinished, oldest first
	calls  int      // in them

	mu      sync.Mutex // guards below
	waiting []func(error)
	over    bool
}

// Begin lets the engine take commands, and reports false if the term is already over. Call
// it when nothing that was started in an earlier term can append any more.
func (t *Term) Begin() bool { return t.group.replica.Lead(t.Number) }

// Done is closed when this member has learnt that it no longer leads.
func (t *Term) Done() <-chan struct{} { return t.done }

// confirmsMax limits the callers that wait for a confirmation.
const confirmsMax = 1 << 16

// Confirm calls f with nil once a majority has confirmed that this member was still the
// leader at some time after the call. What it reads from then on includes everything that was
// acknowledged before the call. All calls that arrive during one round trip share the next, also
// with those of the node's other groups. f must not wait.
func (t *Term) Confirm(f func(error)) {
	if mutant.On(mutant.ReplicaReadUnconfirmed) || !t.group.opts.Node.confirm(t, f) {
		t.readIndex(f)
	}
}

// readIndex is Confirm with a round of raft's heartbeats.
func (t *Term) readIndex(f func(error)) {
	t.mu.Lock()
	over, full := t.over, len(t.waiting) >= confirmsMax
	if !over && !full && !mutant.On(mutant.ReplicaReadUnconfirmed) {
		t.waiting, f = append(t.waiting, f), nil
	}
	t.mu.Unlock()
	switch {
	case f == nil:
		t.group.signal()
	case over:
		f(engine.ErrDeposed)
	case full:
		f(parley.Overloaded)
	default:
		f(nil)
	}
}

// Wait is Confirm for callers that can wait.
func (t *Term) Wait(ctx context.Context) error {
	confirmed := make(chan error, 1)
	t.Confirm(func(err error) { confirmed <- err })
	select {
	case err := <-confirmed:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// ask starts a round of heartbeats if callers wait and none is in flight.
func (t *Term) ask() {
	if len(t.asked) > 0 {
		return
	}
	t.mu.Lock()
	t.asked, t.waiting = t.waiting, nil
	t.mu.Unlock()
	if len(t.asked) > 0 {
		t.round++
		t.group.raft.ReadIndex(t.request())
	}
}

// askAgain repeats the round in flight, whose answers may be those of a member that was removed.
func (t *Term) askAgain() {
	if t != nil && len(t.asked) > 0 {
		t.group.raft.ReadIndex(t.request())
	}
}

func (t *Term) request() []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, t.Number), t.round)
}

// confirmed ends a round. There is no index to wait for: only this member has acknowledged
// anything since it was elected, and it applies a command before it does so.
func (t *Term) confirmed(request []byte) {
	if t == nil || string(request) != string(t.request()) {
		return
	}
	for _, f := range t.asked {
		f(nil)
	}
	t.asked = nil
}

// lead begins and ends terms as raft's state changes, and proposes what the engine has.
func (g *Group) lead() {
	s := g.raft.BasicStatus()
	if g.term != nil && (s.RaftState != raft.StateLeader || s.GetTerm() != g.term.Number) {
		g.resign()
		g.election = election{heard: g.now, at: g.now + 10 + g.random.Uint64N(10)}
	}
	if s.RaftState != raft.StateLeader {
		return
	}
	if g.term == nil {
		g.term = &Term{Number: s.GetTerm(), group: g, began: g.now, done: make(chan struct{})}
		for _, p := range g.peers {
			p.acked, p.spare = 0, false
		}
		g.expectClocks()
	}
	t := g.term
	if !t.elected && g.applied.Term == t.Number && !g.waitsForClocks(t) {
		t.elected = true
		g.feeder.add(step{elected: t})
	}
	if t.elected && !t.announced && g.members.voters() >= g.members.VotersMin {
		t.announced = true
		g.feeder.add(step{serves: t})
	}
	t.ask()
	for !g.storage.full() {
		if t.entry == nil {
			t.entry = g.replica.Take(t.Number)
		}
		if t.entry == nil || g.raft.Propose(t.entry) != nil { // refused during a transfer, which may fail
			return
		}
		g.replica.Recycle(t.entry) // raft has made a copy; see TestRaftCopiesProposals
		t.entry = nil
	}
}

func (g *Group) resign() {
	t := g.term
	if t == nil {
		return
	}
	g.term, t.last, t.ended = nil, g.Committed(), time.Now()
	close(t.done) // before anything fails because of it
	g.feeder.add(step{resigned: true})
	t.mu.Lock()
	t.asked, t.waiting, t.over = append(t.asked, t.waiting...), nil, true
	t.mu.Unlock()
	for _, f := range append(t.asked, g.opts.Node.abandon(t)...) {
		f(engine.ErrDeposed)
	}
}
