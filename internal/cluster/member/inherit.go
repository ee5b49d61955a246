package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
)

// errNewID ends an attempt to join, because the member has been given another ID.
var errNewID = errors.New("the member has taken its parent's ID")

// inheritID returns errNewID if the shard has a voter that this node's replica of its parent never
// made; see replica.Group.PassID. It returns nil only if the member cannot inherit an ID later
// either, because joining under its own removes that voter.
func (m *Member) inheritID(ctx context.Context, own replica.ID) error {
	lower := slices.DeleteFunc(slices.Clone(m.host.Members()), func(x *Member) bool { return x.id >= m.id })
	if len(lower) == 0 || m.Store() != nil {
		return nil
	}
	listed, err := m.listedVoter(ctx)
	if err != nil || listed == 0 || listed == own {
		return err
	}
	related := false // one of the replicas so far has the ID, and may pass it down to the parent
	for _, parent := range lower {
		p, g := parent.currentPhase(), parent.Group()
		related = related || p.id == listed
		switch {
		case p.state == peer.StateStopped:
		case g == nil && (related || p.id == 0):
			return fmt.Errorf("it waits for this node's replica of shard %d", parent.id)
		case g != nil && g.ID() == listed:
			if passed, err := g.PassID(m.id); passed || err != nil || g.Err() != nil {
				return cmp.Or(err, errNewID) // also starts again if the parent has stopped meanwhile
			}
			if m.id < parent.end() {
				return fmt.Errorf("it waits for this node's replica of shard %d to reach the split", parent.id)
			}
		}
	}
	return nil
}

// listedVoter returns the ID of the shard's voter at this node's address, or 0. Shard.Status would
// show this member's present ID instead, and wait for nodes that do not answer.
func (m *Member) listedVoter(ctx context.Context) (replica.ID, error) {
	members, _ := m.shard.Members()
	if l, ok := m.shard.Leader(); ok {
		members = []string{l.Address}
	}
	var newest *peer.Status
	for _, a := range m.shard.Ask(ctx, members) {
		if a.Err == nil && a.Status.Range.To != 0 && (newest == nil || a.Status.Commit > newest.Commit) {
			newest = a.Status
		}
	}
	if newest == nil {
		return 0, fmt.Errorf("no running replica of shard %d answers", m.id)
	}
	if n := newest.Node(m.host.address); n != nil && n.Role == peer.RoleFollower {
		return n.ID, nil
	}
	return 0, nil
}
