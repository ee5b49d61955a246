package member

import (
	"time"

	"github.com/parleychat/parley/internal/peer"
	"github.com/parleychat/parley/internal/replica"
)

// phase is where a member is in its lifecycle.
type phase struct {
	state, detail string
	logged        time.Time // when they last were
	empty         bool      // see peer.Status
	cluster, id   replica.ID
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
		m.opts.Logger.Info("cluster node state", "state", state, "detail", detail)
	}
	p.state, p.detail = state, detail
}

func (m *Member) identify(cluster, id replica.ID) {
	m.server.Identify(cluster)
	m.server.IdentifyMember(0, id)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.phase.cluster, m.phase.id, m.phase.empty = cluster, id, m.phase.empty && cluster == 0
}

func (m *Member) progress(change func(*peer.Progress)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change(&m.phase.progress)
}

// Status returns this node's view of the cluster, without asking the others.
func (m *Member) Status() *peer.Status {
	m.mu.Lock()
	p := m.phase
	m.mu.Unlock()
	status := &peer.Status{Self: m.address, Peers: m.opts.Peers, Empty: p.empty, Cluster: p.cluster}
	if s := m.open.Load(); s != nil {
		s.describe(status)
	}
	if status.Node(m.address) == nil {
		status.Nodes = append(status.Nodes, peer.Node{Address: m.address, ID: p.id, Role: peer.RoleNone, Reachable: true, Release: m.opts.Release, Rules: m.opts.Rules})
	}
	self := status.Node(m.address)
	self.State, self.Detail, self.CertificateExpires = p.state, p.detail, m.opts.Credentials.Expires()
	if p.progress.Total > 0 {
		self.Snapshot = &p.progress
	}
	return status
}

func (s *session) describe(status *peer.Status) {
	g := s.group.Status()
	status.Leader, status.Term, status.Commit, status.Invited = g.LeaderAddress(), g.Term, g.Commit, g.Invited
	for _, x := range g.Members {
		n := peer.Node{Address: x.Address, ID: x.ID, Role: peer.RoleFollower, Reachable: x.Reachable}
		if x.ID == g.Leader {
			n.Role = peer.RoleLeader
		} else if x.Learner {
			n.Role = peer.RoleLearner
		}
		if r := x.Report; r != nil {
			n.Applied, n.Digests, n.Release, n.Rules, n.Suspect, n.Unfit = r.Applied, r.Cuts, r.Release, r.Rules, r.Suspect, r.Unfit
		}
		if err := s.transport.Problem(x.Address); err != nil {
			n.Detail = err.Error()
		}
		status.Nodes = append(status.Nodes, n)
	}
}
