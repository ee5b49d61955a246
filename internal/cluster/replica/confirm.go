package replica

import (
	"slices"

	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
)

// A leader is confirmed when a majority of its voters is still in its term at some time after the
// call, because a later leader needs the vote of one of them. That is what the heartbeats of raft's
// ReadIndex establish. Here the nodes ask each other instead, for all their groups in one request,
// and answer from the term that each group publishes before it sends anything in it. No group takes
// part, so none wakes. Whatever does not succeed in this way is left to ReadIndex.

const (
	// After how many beats a request counts as lost, and a round is left to ReadIndex.
	requestBeats = 2
	roundBeats   = 3

	// questionsMax limits a request.
	questionsMax = 1 << 14
)

// round is the calls of Term.Confirm that share their questions. It is guarded by Node.mu.
type round struct {
	term    *Term
	members *Members
	calls   []func(error)
	began   uint64
	sent    bool // later calls need another round
	needed  int  // answers of yes
	spare   int  // how many may be no
	over    bool
}

// question asks whether a node's member of a shard is in a term.
type question struct {
	shard  shard.ID
	member ID
	term   uint64
	round  *round // not sent
}

// confirm reports false if the call is left to ReadIndex. It accepts a nil receiver.
func (n *Node) confirm(t *Term, f func(error)) bool {
	if n == nil {
		return false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if t.calls >= confirmsMax {
		return false
	}
	if k := len(t.rounds); k == 0 || (t.rounds[k-1].sent && !mutant.On(mutant.ReplicaConfirmJoinsLate)) {
		if !n.begin(t) {
			return false
		}
	}
	r := t.rounds[len(t.rounds)-1]
	r.calls = append(r.calls, f)
	t.calls++
	return true
}

// begin queues the questions of a new round, if enough voters are up.
func (n *Node) begin(t *Term) bool {
	g := t.group
	if g.listed == nil || !g.listed.votes(g.id) {
		return false
	}
	var room [MembersMax]*link
	links, voters := room[:0], 0
	for _, m := range g.listed.Members {
		l := n.link(m.Address)
		if !m.Learner {
			voters++
		}
		if !m.Learner && m.ID != g.id && l != nil && l.up {
			links = append(links, l)
		}
	}
	needed := voters / 2
	if needed == 0 || len(links) < needed {
		return false
	}
	r := &round{term: t, members: g.listed, began: n.now, needed: needed, spare: len(links) - needed}
	for _, l := range links {
		l.queued = append(l.queued, question{g.opts.Shard, g.listed.At(l.address).ID, t.Number, r})
	}
	t.rounds, n.rounds = append(t.rounds, r), append(n.rounds, r)
	n.signal()
	return true
}

// Poll sends the questions that wait, and ends the rounds that are decided.
func (n *Node) Poll() {
	var ended []*round
	n.mu.Lock()
	for _, l := range n.links {
		if len(l.queued) > 0 {
			n.ask(l)
		}
	}
	for _, r := range n.rounds {
		if !r.over && (r.needed <= 0 || r.spare < 0 || n.now-r.began >= roundBeats) {
			t := r.term
			r.over, t.calls, ended = true, t.calls-len(r.calls), append(ended, r)
			t.rounds = slices.DeleteFunc(t.rounds, func(x *round) bool { return x == r })
		}
	}
	n.rounds = slices.DeleteFunc(n.rounds, func(r *round) bool { return r.over })
	n.mu.Unlock()
	for _, r := range ended { // nothing changes a round that is over
		for _, f := range r.calls {
			if r.needed <= 0 {
				f(nil)
			} else {
				r.term.readIndex(f)
			}
		}
	}
}

// ask sends a request unless one is in flight, so a slow node gets fewer and delays no other.
func (n *Node) ask(l *link) {
	l.queued = slices.DeleteFunc(l.queued, func(q question) bool { return q.round.over || q.round.needed <= 0 })
	if len(l.queued) == 0 || (l.asked != nil && n.now-l.askedAt < requestBeats) {
		return
	}
	k := min(len(l.queued), questionsMax)
	l.asked, l.queued = l.queued[:k:k], l.queued[k:]
	for _, q := range l.asked {
		r, g := q.round, q.round.term.group
		// The leader's own answer, and its list of voters, must also be from after the last call.
		if !r.sent && (g.listed != r.members || g.published.Load() != q.term) {
			r.needed, r.spare = MembersMax, -1
		}
		r.sent = true
	}
	n.serial++
	l.serial, l.askedAt = n.serial, n.now
	n.opts.Transport.Send(l.address, &Message{Address: n.opts.Address, From: n.epoch.Boot, To: ID(l.serial), request: l.asked})
}

func (n *Node) answer(m *Message) {
	answers := make([]byte, len(m.request))
	for i, q := range m.request {
		if g := n.groups[q.shard]; g != nil && g.id == q.member && (g.published.Load() == q.term || mutant.On(mutant.ReplicaConfirmIgnoresTerm)) {
			answers[i] = 1
		}
	}
	n.opts.Transport.Send(m.Address, &Message{Address: n.opts.Address, From: m.From, To: m.To, answers: answers})
}

func (n *Node) answered(l *link, m *Message) {
	outdated := (m.From != n.epoch.Boot || uint64(m.To) != l.serial) && !mutant.On(mutant.ReplicaConfirmOldAnswer)
	if len(m.answers) != len(l.asked) || outdated {
		return
	}
	for i, q := range l.asked {
		switch r := q.round; {
		case r.over:
		case m.answers[i] == 1:
			r.needed--
		default:
			r.spare--
		}
	}
	l.asked = nil
	n.signal()
}

// abandon returns the calls of a term that has ended. It accepts a nil receiver.
func (n *Node) abandon(t *Term) (calls []func(error)) {
	if n == nil {
		return nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, r := range t.rounds {
		r.over, calls = true, append(calls, r.calls...)
	}
	t.rounds, t.calls = nil, confirmsMax // it takes no more
	return calls
}
