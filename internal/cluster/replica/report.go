package replica

import (
	"fmt"
	"reflect"
	"slices"
	"sync"

	"github.com/parleychat/parley/internal/base/mutant"
)

// peer is what is known of another node.
type peer struct {
	address string
	heard   uint64  // the tick of its last message
	report  *Report // its last; nil if there was none
	current bool    // its node has been up since that report, and has lost no replica
	refused uint64  // when its node last said that it does not run; 0 after a message
	heldAt  uint64  // see awaitsShipping
	acked   uint64  // its last entry in this member's term as the leader
	spare   bool    // a majority had that entry before it; see hurry.go
	wiped   bool    // another node has since asked to join at its address
	fork    *fork   // nil unless its history contradicts this member's
}

func (g *Group) peer(id ID) *peer {
	if g.peers[id] == nil {
		g.peers[id] = &peer{}
	}
	return g.peers[id]
}

// alive returns the report of a member that was heard recently, or else nil. Followers seldom hear
// each other, so they also rely on their nodes.
func (g *Group) alive(id ID) *Report {
	if p := g.peer(id); g.now-p.heard < electionTicks || (g.term == nil && p.current) {
		return p.report
	}
	return nil
}

func (g *Group) ownReport() *Report {
	term := g.storage.writer.durable.Load().Term // a suspect relies on this member never returning to an earlier one
	r := &Report{
		Term: term, Last: g.storage.tail, Applied: g.fed(),
		Cuts: slices.Clone(g.cuts), Members: g.members, Rules: g.opts.Rules, Shipped: g.shipping.shipped.Load(), Release: g.opts.Release,
		Suspect: g.isSuspect(), WantsCut: g.wantsCut(), Unfit: g.unfit(), Splits: reportSplits(g.replica.Cut().Splits),
		History: g.history.tip(), Epoch: g.opts.Node.epochFor(g), Resting: g.Resting(),
	}
	if g.rest.calm {
		r.Calm = ID(g.rest.state.leader)
	}
	g.reportProgress(r)
	return g.reportClock(r)
}

// progressTicks is how often a member reports if only its log has grown, and nodes watch each other.
const progressTicks = 4 * reportTicks

// onlyAdvances reports whether an earlier report, which may be nil, differs only in the position in the log.
func (r *Report) onlyAdvances(earlier *Report) bool {
	if earlier == nil {
		return false
	}
	same := *r
	same.Last.Index, same.Applied = earlier.Last.Index, earlier.Applied
	same.History = earlier.History
	return reflect.DeepEqual(&same, earlier)
}

func (g *Group) report() {
	r := g.ownReport()
	due := r.Calm != 0 || r.Suspect || g.now%progressTicks == 0
	if !reflect.DeepEqual(r, g.sent) {
		due = due || !r.onlyAdvances(g.sent)
		g.sent, g.encodeSent = r, sync.OnceValues(r.marshal)
	}
	for _, m := range g.members.Members {
		if m.ID != g.id && (due || !g.peer(m.ID).current) && g.peer(m.ID).fork == nil {
			g.transmit(&Message{To: m.ID, report: g.sent, encode: g.encodeSent, MayWait: true})
		}
	}
	g.reportForks()
	for id, p := range g.peers {
		if g.members.Find(id) == nil && g.now-p.heard > 10*electionTicks {
			delete(g.peers, id)
		}
	}
}

func (g *Group) reported(from ID, r *Report) {
	g.peer(from).report = r
	g.hearClock(from, r)
	g.heardCalm(from, r)
	switch {
	case r.Members.Version >= g.members.Version && r.Members.Find(g.id) == nil:
		g.stop(fmt.Errorf("%w: it was removed", r.Members.notMember()))
	case r.Members.Version <= g.members.Version && g.members.Find(from) == nil: // it has not heard of its removal
		g.transmit(&Message{To: from, report: g.ownReport()})
	case r.Suspect:
		g.followSuspect(from, r.Term)
	}
}

// divergedTicks is how long a member that differs from another waits for a majority that agrees with it.
const divergedTicks = 30 * electionTicks

// compareDigests stops a member whose state is not that of a majority.
func (g *Group) compareDigests() error {
	for _, own := range slices.Backward(g.cuts) {
		agree, others := 1, []ID(nil)
		for _, m := range g.members.Members {
			r := g.peer(m.ID).report
			if r == nil || m.Learner {
				continue
			}
			if i := slices.IndexFunc(r.Cuts, func(d Digest) bool { return d.Index == own.Index }); i >= 0 && r.Cuts[i] == own {
				agree++
			} else if i >= 0 {
				others = append(others, m.ID)
			}
		}
		switch {
		case (agree >= g.members.quorum() && len(others) < g.members.quorum()) || mutant.On(mutant.ReplicaDigestIgnored):
			g.disputed = 0
			return nil
		case len(others) == 0:
			continue
		case g.disputed == 0:
			g.disputed = g.now
		}
		if len(others) < g.members.quorum() && g.now-g.disputed < divergedTicks {
			return nil
		}
		return fmt.Errorf("%w: its digest at entry %d is %v, unlike that of %v; "+
			"keep a copy of its data directory for a bug report, and empty it %s",
			ErrDiverged, own.Index, own.Sum, others, emptyOnlyIf)
	}
	return nil
}
