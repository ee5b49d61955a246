package placement

import (
	"context"
	"fmt"

	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/shard"
)

// Peers is the Cluster that a client of the cluster ports reaches.
type Peers struct{ *peer.Client }

// State implements Cluster.
func (p Peers) State(ctx context.Context, id shard.ID) (State, error) {
	return stateOf(p.Shard(id).LedStatus(ctx))
}

func stateOf(status *peer.Status, err error) (State, error) {
	if err != nil {
		return State{}, err
	} else if status.Leader != status.Self {
		return State{}, fmt.Errorf("shard %d has no leader", status.Range.From)
	}
	s := State{Shard: Shard{status.Range, []string{status.Leader}}}
	if u := status.Usage; u != nil {
		s.Bytes, s.Commands = u.Bytes, u.Commands
	}
	for _, n := range status.Nodes {
		if n.State == peer.StateStopped {
			s.Failed = append(s.Failed, n.Address)
		} else if !n.Reachable {
			s.Silent = append(s.Silent, n.Address)
		}
		switch n.Role {
		case peer.RoleLeader:
		case peer.RoleFollower:
			s.Replicas = append(s.Replicas, n.Address)
			notRunning := n.State != "" && n.State != peer.StateRunning
			if !n.Reachable || n.Unfit || notRunning {
				s.Down = append(s.Down, n.Address)
			}
		default:
			s.Joining = append(s.Joining, n.Address)
			if n.State == peer.StateSnapshot && n.Snapshot != nil {
				s.Copied, s.Total = n.Snapshot.Done, n.Snapshot.Total
			}
		}
	}
	return s, nil
}

// Observe implements Cluster.
func (p Peers) Observe(ctx context.Context, addresses []string) Observation {
	return p.Observation(p.Survey(ctx, peer.ScopeLeaders, addresses...))
}

// Observation returns what a survey has found.
func (p Peers) Observation(survey *peer.Survey) Observation {
	o := Observation{Machines: make(map[string]Machine, len(survey.Nodes))}
	for _, a := range survey.Nodes {
		if a.Err != nil || a.Status.Self != a.Address {
			continue
		}
		own := a.Status.Node(a.Address)
		m := Machine{Zone: own.Zone, Region: own.Region, Release: own.Release, Rules: own.Rules}
		if x := a.Status.Machine; x != nil {
			m.Started, m.DiskFree, m.DiskSize = x.Started, x.DiskFree, x.DiskSize
		}
		o.Machines[a.Address] = m
	}
	o.Shards = States(p.Map(), func(id shard.ID) (State, error) { return stateOf(survey.Status(id)) })
	return o
}

// Do implements Cluster.
func (p Peers) Do(ctx context.Context, step Step, rate int64) error {
	switch s := p.Shard(step.Shard); step.Action {
	case Split:
		return s.Split(ctx, step.At)
	case Add:
		return s.Invite(ctx, step.Node, rate)
	case Remove:
		return s.Remove(ctx, step.Node)
	default:
		return s.Transfer(ctx, step.Node)
	}
}
