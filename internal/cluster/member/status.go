package member

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// phase is where a member is in its lifecycle.
type phase struct {
	state, detail string
	logged        time.Time // when they last were
	id            replica.ID
	progress      peer.Progress
}

// detailInterval limits how often the details of one state are logged.
const detailInterval = 10 * time.Second

func (m *Member) enter(state, detail string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := &m.phase
	if state != p.state || time.Since(p.logged) >= detailInterval {
		p.logged = time.Now()
		m.logger.Info("cluster node state", "state", state, "detail", detail)
	}
	p.state, p.detail = state, detail
}

func (m *Member) identify(id replica.ID) {
	m.host.server.IdentifyMember(m.id, id)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.phase.id = id
}

func (m *Member) progress(change func(*peer.Progress)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change(&m.phase.progress)
}

// Status returns this node's view of a shard, without asking the others. For shard 0, the node's
// own entry lists all its replicas.
func (h *Host) Status(id shard.ID) *peer.Status {
	var status *peer.Status
	if m := h.Member(id); m != nil {
		status = m.Status()
	} else {
		p := phase{state: peer.StateSpare}
		if h.data.marked().Cluster == 0 && !h.Placed() {
			p = phase{state: peer.StateJoining, detail: "it is waiting for the cluster's leader"}
			if _, led := h.client.Shard(id).Leader(); led && !h.listedIn(id) {
				p.detail = fmt.Sprintf("%s is not a member of cluster %v; run `parley cluster add %[1]s`", h.address, h.client.Cluster())
			}
		}
		status = h.describe(id, p, nil)
	}
	if self := status.Node(h.address); id == shard.Meta {
		status.Fences = h.fencing.all()
		for _, m := range h.Members() {
			self.Shards = append(self.Shards, m.hosted())
		}
	}
	return status
}

func (m *Member) hosted() peer.Hosted {
	h := peer.Hosted{Range: shard.Range{From: m.id}, State: m.currentPhase().state, Role: peer.RoleNone}
	if s := m.open.Load(); s != nil {
		g := s.group.Status()
		h.Range = engine.Owned(s.store.Engine())
		for _, x := range g.Members {
			if x.Address == m.host.address {
				h.Role = roleOf(x.Member, g.Leader)
			}
		}
	}
	return h
}

func roleOf(m replica.Member, leader replica.ID) string {
	switch {
	case m.ID == leader:
		return peer.RoleLeader
	case m.Learner:
		return peer.RoleLearner
	}
	return peer.RoleFollower
}

// Status returns the member's view of its shard.
func (m *Member) Status() *peer.Status {
	return m.host.describe(m.id, m.currentPhase(), m.open.Load())
}

func (m *Member) currentPhase() phase {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.phase
}

func (h *Host) describe(id shard.ID, p phase, s *session) *peer.Status {
	status := &peer.Status{
		Self:    h.address,
		Peers:   h.opts.Peers,
		Empty:   h.empty.Load(),
		Hold:    h.holds(),
		Cluster: h.data.marked().Cluster,
		Range:   shard.Range{From: id},
	}
	if s != nil {
		s.describe(status, h.server.Node())
	}
	if status.Node(h.address) == nil {
		status.Nodes = append(status.Nodes, peer.Node{
			Address: h.address, ID: p.id, Role: peer.RoleNone, Reachable: true, Release: h.opts.Release, Rules: h.opts.Rules,
		})
	}
	self := status.Node(h.address)
	self.State, self.Detail, self.CertificateExpires = p.state, p.detail, h.opts.Credentials.Expires()
	if h.opts.Note != nil {
		if note := h.opts.Note(); note != "" {
			self.Detail = strings.TrimPrefix(self.Detail+"; "+note, "; ")
		}
	}
	if h.opts.Breaches != nil {
		self.Breaches = h.opts.Breaches()
	}
	if h.opts.Failing != nil {
		self.Failing = h.opts.Failing()
	}
	self.Relayed = h.client.Relayed()
	self.Zone, self.Region = h.opts.Zone, h.opts.Region
	if p.progress.Total > 0 {
		self.Snapshot = &p.progress
	}
	return status
}

func (s *session) describe(status *peer.Status, node *replica.Node) {
	g := s.group.Status()
	status.Range = engine.Owned(s.store.Engine())
	status.Leader, status.Term, status.Commit, status.Invited = g.LeaderAddress(), g.Term, g.Commit, g.Invited
	status.Resting = g.Resting
	var stuck []replica.ID
	for _, x := range g.Members {
		if x.ID == g.Leader && x.Report != nil {
			stuck = x.Report.Stuck
		}
	}
	for _, x := range g.Members {
		n := peer.Node{Address: x.Address, ID: x.ID, Role: roleOf(x.Member, g.Leader), Reachable: x.Reachable}
		if r := x.Report; r != nil {
			n.Applied, n.Digests, n.Release, n.Rules, n.Suspect, n.Unfit = r.Applied, r.Cuts, r.Release, r.Rules, r.Suspect, r.Unfit
			n.Clock = r.Clock
			if x.Reachable {
				n.Fault, n.Stuck = r.Fault, slices.Contains(stuck, x.ID)
			}
		}
		if x.ID == g.Self && n.Fault == "" {
			n.Fault = s.fault(g)
		}
		if c, ok := node.Clock(x.Address); ok {
			n.Clock = c
		}
		if err := s.transport.Problem(x.Address); err != nil {
			n.Detail = err.Error()
		}
		status.Nodes = append(status.Nodes, n)
	}
}

// fault returns what keeps the replica from taking writes, and is missing from its group's reports.
func (s *session) fault(g *replica.Status) replica.Fault {
	if g.Blocked() {
		return replica.FaultStalled
	}
	if store, ok := s.store.(interface{ Refusal() peer.Cause }); ok {
		return store.Refusal()
	}
	return ""
}
