// Package coordinator brings back shards that have lost their majority permanently. It runs in the
// operator's command, and keeps no state: each run finds out from the nodes what is left to do.
package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// survey is what all reachable nodes have.
type survey struct {
	nodes  []peer.Inventory // by address
	shards []group          // by partition
	placed bool
	store  parley.Incarnation // see peer.Survivor
	term   uint64             // the highest term, version of a membership or fence
}

// group is the replicas of one shard.
type group struct {
	shard.Range
	copies []held
}

// held is a replica with the address of its node.
type held struct {
	peer.Survivor
	node string
}

// each calls f for all items, some at a time.
func each[T any](items []T, f func(int, T) error) error {
	failures, turns := make([]error, len(items)), make(chan struct{}, 32)
	var calls sync.WaitGroup
	for i, item := range items {
		turns <- struct{}{}
		calls.Go(func() {
			failures[i] = f(i, item)
			<-turns
		})
	}
	calls.Wait()
	return errors.Join(failures...)
}

// look asks the given nodes, and all that they name. Every node that runs must answer, because each
// must store the fences, and any may have the best replica.
func look(ctx context.Context, c *peer.Client, addresses []string) (*survey, error) {
	answers, failures, running := map[string]peer.Result{}, map[string]error{}, map[string]bool{}
	for len(addresses) > 0 {
		results, errs := make([]peer.Result, len(addresses)), make([]error, len(addresses))
		_ = each(addresses, func(i int, address string) error {
			results[i], errs[i] = c.Order(ctx, address, peer.Order{})
			return nil
		})
		named := map[string]bool{}
		for i, r := range results {
			failures[addresses[i]] = errs[i]
			if r.Inventory == nil || r.Inventory.Cluster == 0 {
				continue
			}
			answers[r.Inventory.Address] = r
			for _, n := range r.Inventory.Nodes {
				named[n.Address], running[n.Address] = true, true
			}
			for _, x := range r.Survivors {
				for _, m := range cmp.Or(x.Members, &replica.Members{}).Members {
					named[m.Address] = true
				}
			}
		}
		addresses = slices.DeleteFunc(slices.Sorted(maps.Keys(named)), func(a string) bool { _, asked := failures[a]; return asked })
	}
	var silent error
	for _, address := range slices.Sorted(maps.Keys(failures)) {
		switch err := failures[address]; {
		case errors.Is(err, peer.ErrIncompatible):
			return nil, fmt.Errorf("%s cannot take part in a recovery; upgrade or stop it first: %w", address, err)
		case err != nil && running[address]:
			return nil, fmt.Errorf("other nodes reach %s, but this command does not: %w", address, err)
		default:
			silent = errors.Join(silent, err)
		}
	}
	if len(answers) == 0 {
		return nil, errors.Join(errors.New("no node of the cluster answers"), silent)
	}
	return merge(answers)
}

func merge(answers map[string]peer.Result) (*survey, error) {
	s, copies, partitions := &survey{}, map[shard.ID][]held{}, 0
	var ranges []shard.Range
	for _, address := range slices.Sorted(maps.Keys(answers)) {
		n := answers[address].Inventory
		s.nodes = append(s.nodes, *n)
		if n.Cluster != s.nodes[0].Cluster {
			return nil, fmt.Errorf("%w: %s and %s belong to different clusters; check --peers", peer.ErrOtherCluster, address, s.nodes[0].Address)
		}
		s.placed, ranges = s.placed || n.Placed, append(ranges, n.Map...)
		if len(n.Map) > 0 {
			partitions = n.Map.Partitions()
		}
		for _, f := range n.Fences {
			s.term, ranges = max(s.term, f.Term), append(ranges, f.Range)
		}
		for _, x := range answers[address].Survivors {
			copies[x.From] = append(copies[x.From], held{x, address})
			if x.Members == nil {
				continue
			}
			s.placed, s.term, partitions = s.placed || x.Members.Placed, max(s.term, x.Term, x.Members.Version), x.Partitions
			s.store = x.Store
			if !x.Fenced { // its fence has the range, and it may be the child of a discarded split
				ranges = append(ranges, x.Range)
			}
		}
	}
	if partitions == 0 {
		return nil, errors.New("no node that answers has an open replica; restore the cluster from a backup")
	}
	for _, r := range shard.NewMap(partitions).With(ranges...) {
		s.shards = append(s.shards, group{r, copies[r.From]})
	}
	return s, nil
}

// leader returns the replica that leads in the newest term, or nil.
func (g *group) leader() (l *held) {
	for i := range g.copies {
		if x := &g.copies[i]; x.Leader == x.node && (l == nil || x.Term > l.Term) {
			l = x
		}
	}
	return l
}

// members returns the newest membership, or nil.
func (g *group) members() (newest *replica.Members) {
	for _, x := range g.copies {
		if x.Members != nil && (newest == nil || x.Members.Version > newest.Version) {
			newest = x.Members
		}
	}
	return newest
}

// alive says why a shard without a reachable leader is not lost, or returns nil.
func (g *group) alive() error {
	for _, x := range g.copies {
		if x.Leader != "" {
			return fmt.Errorf("%s follows the leader %s", x.node, x.Leader)
		} else if x.State == peer.StateStarting {
			return fmt.Errorf("%s is still opening its replica", x.node)
		}
	}
	voters, running, intact := 0, 0, 0
	for _, m := range cmp.Or(g.members(), &replica.Members{}).Members {
		if m.Learner {
			continue
		}
		own := slices.IndexFunc(g.copies, func(x held) bool { return x.ID == m.ID && x.State != peer.StateStopped })
		voters++
		if own < 0 && !slices.ContainsFunc(g.copies, func(x held) bool { return slices.Contains(x.Hears, m.ID) }) {
			continue
		}
		running++
		if own < 0 || !g.copies[own].Suspect {
			intact++
		}
	}
	if voters > 0 && (running == voters || intact > voters/2) && !mutant.On(mutant.RecoveryIgnoresMajority) {
		return fmt.Errorf("%d of its %d voters run, so it can elect a leader", running, voters)
	}
	return nil
}

// best returns the usable replica with the most complete log, or nil. One that has missed a split
// would also claim the partitions of another shard.
func (g *group) best() (best *held) {
	for i := range g.copies {
		if x := &g.copies[i]; x.Members != nil && x.Range == g.Range && (best == nil || best.Before(&x.Holding)) {
			best = x
		}
	}
	return best
}
