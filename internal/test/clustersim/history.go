package clustersim

import (
	"slices"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// history is what the members of one shard have said about themselves, which must be consistent
// at all times, and what is planned for the shard.
type history struct {
	leaders  map[uint64]replica.ID // by term
	votes    map[ballot]replica.ID
	states   map[uint64]state      // by the index of the cut
	terms    map[replica.ID]uint64 // the highest that each member has reported or voted in
	versions map[replica.ID]uint64 // of each member's list
	members  *replica.Members      // the newest list
	commit   uint64
	origin   engine.Split // that made it; zero for shard 0

	change   change
	released [nodesMax]bool // the node's removal was requested at some time
	cutsDue  int
}

type ballot struct {
	voter replica.ID
	term  uint64
}

// state is what all replicas must have at a cut.
type state struct {
	digest uint64
	owned  shard.Range
}

func newHistory() history {
	return history{
		leaders: make(map[uint64]replica.ID), votes: make(map[ballot]replica.ID), states: make(map[uint64]state),
		terms: make(map[replica.ID]uint64), versions: make(map[replica.ID]uint64), members: &replica.Members{},
	}
}

func (h *history) lists(n *node) bool {
	return h.members.At(n.address) != nil || slices.Contains(h.members.Invited, n.address)
}

func (p *member) checkStart() {
	w := p.w
	if got := p.engine.Incarnation(); got != w.incarnation {
		w.fail("%v has incarnation %v, but the cluster's is %v", p, got, w.incarnation)
	}
	if term, before := p.group.Status().Term, p.history().terms[p.id]; term < before {
		w.fail("%v has forgotten a term or a vote: it starts in term %d after term %d", p, term, before)
	}
	if r := p.report(); r != nil {
		p.version = r.Members.Version
		if r.Suspect {
			w.event(p, "starts as a suspect")
		}
	}
	p.checkRange()
}

// checkVote notes a vote in the member's shard.
func (p *member) checkVote(voter, candidate replica.ID, term uint64) {
	votes, b := p.history().votes, ballot{voter, term}
	if other := votes[b]; other != 0 && other != candidate {
		p.w.fail("member %v of shard %d has voted for %v and for %v in term %d", voter, p.shard, other, candidate, term)
	}
	votes[b] = candidate
	p.history().terms[voter] = max(p.history().terms[voter], term)
}

// checkRange verifies that each boundary comes from one entry of one log, and that the member's
// range ends at the last of its splits. A partition therefore has one owner.
func (p *member) checkRange() {
	w, own := p.w, engine.Owned(p.engine)
	want := allPartitions
	for _, s := range engine.Splits(p.engine) {
		h := &w.histories[s.At]
		if h.origin == (engine.Split{}) {
			h.origin = s
			w.reached(stepSplit)
			if w.event(p, "splits", s.Parent, s.At); s.Parent.From != 0 {
				w.counts["splits of a child"]++
			}
		}
		switch {
		case s.Parent != want || s != h.origin:
			w.fail("%v has the split %+v of the partitions %v, and another member %+v", p, s, want, h.origin)
		case s.At <= p.shard:
			want.From = s.At
		case want != own: // else it has yet to finish this one
			want.To = s.At
		}
	}
	if own != want || own.From != p.shard {
		w.fail("%v owns the partitions %v, but its splits leave it %v", p, own, want)
	}
	p.end, w.shards = own.To, w.shards.With(own)
}

// observe checks what is new about a member.
func (p *member) observe() {
	w, n, h := p.w, p.node, p.history()
	if engine.Owned(p.engine).To != p.end {
		p.checkRange()
	}
	if cut := engine.ReplicaOf(p.engine).Cut(); cut.Index != p.cut && n != w.network.victim {
		got := state{cut.Digest, cut.Range}
		if k := len(cut.Splits); k > 0 && cut.Splits[k-1].Index == cut.Index {
			got.owned = cut.Splits[k-1].Parent // it narrows at this cut
		}
		if other, ok := h.states[cut.Index]; ok && other != got {
			w.fail("%v has diverged: its digest and range at entry %d are %v, and another's %v", p, cut.Index, got, other)
		}
		p.cut, h.states[cut.Index] = cut.Index, got
	}
	s := p.group.Status()
	if s == p.status {
		return
	}
	p.status, h.commit = s, max(h.commit, s.Commit)
	if s.Leader != 0 {
		if other := h.leaders[s.Term]; other != 0 && other != s.Leader {
			w.fail("term %d of shard %d has the leaders %v and %v", s.Term, p.shard, other, s.Leader)
		}
		h.leaders[s.Term] = s.Leader
		p.checkVote(s.Leader, s.Leader, s.Term)
	}
	if s.Term > p.seenTerm && p.seenTerm > 0 && w.faulty {
		w.duringElection(n)
	}
	p.seenTerm = s.Term
	r := p.report()
	if r == nil {
		return
	}
	h.terms[p.id] = max(h.terms[p.id], r.Term)
	h.versions[p.id] = max(h.versions[p.id], r.Members.Version)
	if r.Members.Version >= h.members.Version {
		if r.Members.Version > h.members.Version {
			w.reached(stepMembers)
		}
		h.members = r.Members
	}
	if m := h.members.Find(p.id); n.behind[p.shard] && n.onDisk == nil &&
		!n.badSegment[p.shard] && !r.Suspect && r.Applied >= n.catchUpTo[p.shard] &&
		m != nil && !m.Learner && r.Members == h.members {
		mark(&n.behind, w.shards.Owner(p.shard), false)
		w.event(p, "recoveries from damage")
	}
}

// checkServedRules runs when a leader begins to serve.
func (p *member) checkServedRules() {
	for at := p.serves.From; at < p.serves.To; at++ {
		p.engine.View(at, func(v *engine.View) {
			if version := rules.VersionOf(v.Find(rules.VersionKey)); version < chat.OldestRules {
				p.w.fail("%v serves partition %d under rules version %d", p, at, version)
			}
		})
	}
}

// checkRules runs before a leader enables the rules version that its status allows.
func (p *member) checkRules(version int) {
	w := p.w
	for _, m := range p.group.Status().Members {
		if n := w.nodes[m.Address[0]-'a']; n.release < version {
			w.fail("%v enables rules version %d, but %v knows only version %d", p, version, n, n.release)
		}
	}
	if version > w.rules {
		w.rules = version
		w.event(p, "rules upgrades", version)
	}
}

// stableVoters returns the number of members if all are voters, the intact ones know that, and no
// change is under way. Otherwise it returns 0.
func (h *history) stableVoters() int {
	if h.change != (change{}) || len(h.members.Invited) > 0 {
		return 0
	}
	for _, m := range h.members.Members {
		if m.Learner || h.versions[m.ID] != h.members.Version {
			return 0
		}
	}
	return len(h.members.Members)
}

// settled reports whether a leader serves each shard, all members run and are intact, and no
// other node has a replica.
func (w *world) settled() bool {
	for _, r := range w.shards {
		h := &w.histories[r.From]
		members := w.members(r.From, func(p *member) bool { return h.members.Find(p.id) != nil && p.node.stopAt == 0 && p.end == r.To })
		if p := w.leader(r.From); p == nil || p.serves != r || len(members) == 0 || h.stableVoters() != len(members) {
			return false
		}
		if slices.ContainsFunc(w.nodes, func(n *node) bool {
			return n.wanted && !n.leaving && (!n.alive() || (n.members[r.From] != nil && !h.lists(n)))
		}) {
			return false
		}
	}
	return w.impaired() == 0
}
