package resize

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/shard"
)

// ErrDown is the error of Shrink if a shard has no reachable leader, and Cluster.Size shows that no node
// is about to be stopped. Otherwise it is never returned: a node that does not answer may hold replicas.
var ErrDown = errors.New("the cluster is down")

// Shrunk lists the nodes that Shrink has changed.
type Shrunk struct {
	Retired    []string `json:"retired"`
	Readmitted []string `json:"readmitted"` // they had been retired, and are among the peers
}

const pollEvery = 200 * time.Millisecond

// shrinker is one call of Shrink.
type shrinker struct {
	Cluster
	patience time.Duration
	progress func(step, detail string)
}

// Shrink makes Peers the only nodes that hold replicas. It retires all others that match Only, and
// returns once no shard lists them. It lets the peers that were retired in again. It is idempotent,
// and waits for a leader, or repeats a failed request, for at most patience.
func (c Cluster) Shrink(ctx context.Context, patience time.Duration, progress func(step, detail string)) (Shrunk, error) {
	s, done := shrinker{c, patience, progress}, Shrunk{Retired: []string{}, Readmitted: []string{}}
	r, err := s.await(ctx)
	switch {
	case ctx.Err() != nil:
		return done, ctx.Err()
	case err != nil && c.Size > 0 && c.Size <= len(c.Peers):
		return done, fmt.Errorf("%w: %w", ErrDown, err)
	case err != nil:
		return done, fmt.Errorf("cannot retire nodes until every shard has a reachable leader: %w", err)
	}
	s.Peers = slices.Concat(c.Peers, s.exempt(r))
	if err := s.check(r); err != nil {
		return done, err
	}
	for _, address := range c.Peers {
		if r.retired(address) {
			if err := s.persist(ctx, func(ctx context.Context) error { return s.readmit(ctx, r, address) }); err != nil {
				return done, fmt.Errorf("add %s again: %w", address, err)
			}
			done.Readmitted = append(done.Readmitted, address)
		}
	}
	done.Retired = append(done.Retired, s.leaving(r)...)
	if len(done.Retired) == 0 {
		return done, nil
	}
	if err := s.retireAll(ctx, done.Retired); err != nil {
		return done, err
	}
	s.awaitDeletion(ctx, done.Retired)
	return done, nil
}

// persist repeats an attempt until it succeeds or is refused, or the patience is exhausted.
func (s shrinker) persist(ctx context.Context, attempt func(context.Context) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, s.patience)
	defer cancel()
	for {
		last := attempt(ctx)
		if _, refused := errors.AsType[controlapi.RefusedError](last); last == nil || refused {
			return last
		}
		if err == nil || ctx.Err() == nil { // an attempt that was cut short knows less
			err = last
		}
		if !timing.Sleep(ctx, pollEvery) {
			return err
		}
	}
}

// await returns a report in which every shard has a leader.
func (s shrinker) await(ctx context.Context) (r report, err error) {
	err = s.persist(ctx, func(ctx context.Context) (err error) {
		r, err = s.plan(ctx, nil)
		if i := slices.IndexFunc(r.Shards, func(s placement.State) bool { return len(s.Replicas) == 0 }); err == nil && i >= 0 {
			return fmt.Errorf("shard %d has no leader", r.Shards[i].From)
		}
		return err
	})
	return r, err
}

func (s shrinker) mayRetire(address string) bool {
	matches, _ := path.Match(s.Only, address) // a bad pattern matches nothing
	return (s.Only == "" || matches) && !slices.Contains(s.Peers, address)
}

// exempt returns the nodes that remain in service although they are not among the peers.
func (s shrinker) exempt(r report) (addresses []string) {
	for _, n := range r.Nodes {
		inService := !n.Drained && (!n.Down || r.holds(n.Address))
		if inService && !s.mayRetire(n.Address) && !slices.Contains(s.Peers, n.Address) {
			addresses = append(addresses, n.Address)
		}
	}
	return addresses
}

// hosting returns those of some nodes that answer and have a replica.
func (s shrinker) hosting(ctx context.Context, addresses []string) (found []string) {
	for _, a := range s.Client.Ask(ctx, addresses) {
		if a.Err == nil && !a.Status.Empty && len(a.Status.Node(a.Status.Self).Shards) > 0 {
			found = append(found, a.Address)
		}
	}
	return found
}

// leaving returns the nodes that are not retired completely, in the order for that: first those
// without replicas, which would otherwise receive some, then the dead ones, and the leader last.
func (s shrinker) leaving(r report) (addresses []string) {
	for _, n := range r.Nodes {
		addresses = append(addresses, n.Address)
	}
	for _, state := range r.Shards {
		addresses = append(addresses, state.Joining...)
	}
	rank := func(address string) int {
		switch n, _ := r.node(address); {
		case !r.holds(address):
			return 0
		case n.Down || slices.Contains(r.Shards[0].Down, address):
			return 1
		case address != r.Shards[0].Replicas[0]:
			return 2
		}
		return 3
	}
	slices.SortFunc(addresses, func(a, b string) int { return cmp.Or(rank(a)-rank(b), strings.Compare(a, b)) })
	return slices.DeleteFunc(slices.Compact(addresses), func(address string) bool {
		return !s.mayRetire(address) || (r.retired(address) && !r.holds(address))
	})
}

// check says why the peers alone could not keep a shard that has a voter on another node.
func (s shrinker) check(r report) error {
	for _, state := range r.Shards {
		if !slices.ContainsFunc(state.Replicas, func(address string) bool { return !slices.Contains(s.Peers, address) }) {
			continue
		}
		need := r.planned(state)
		if s.allVote(r) {
			need = min(need, len(s.Peers))
		}
		leader, _ := r.node(state.Replicas[0])
		var unfit []string
		able, up := 0, 0
		for _, address := range s.Peers {
			switch n, listed := r.node(address); {
			case !listed:
				unfit = append(unfit, address+" is not a node of the cluster, or does not vote yet")
			case n.Region != leader.Region && !r.Regions.Spread:
				unfit = append(unfit, address+" is in another region")
			case !n.Down && !slices.Contains(state.Down, address):
				able, up = able+1, up+1
			default:
				unfit = append(unfit, address+" is down")
				if slices.Contains(state.Replicas, address) {
					able++
				}
			}
		}
		if need > len(s.Peers) {
			unfit = append(unfit, fmt.Sprintf(`run "parley cluster rebalance --set-replicas %d" first`, len(s.Peers)))
		}
		why := strings.Join(append([]string{""}, unfit...), "; ")
		if able < need {
			return fmt.Errorf("shard %d needs %d replicas, but only %d of the remaining nodes can hold one%s", state.From, need, able, why)
		} else if up <= need/2 {
			return fmt.Errorf("shard %d would have no majority, with %d of %d voters reachable%s", state.From, up, need, why)
		}
	}
	return nil
}

// planned returns the number of replicas that a shard has after the pending steps.
func (r report) planned(s placement.State) int {
	n := len(s.Replicas)
	for _, step := range r.Steps {
		switch {
		case step.Shard != s.From:
		case step.Action == placement.Add:
			n++
		case step.Action == placement.Remove && slices.Contains(s.Replicas, step.Node):
			n--
		}
	}
	return n
}

// readmit deletes the record first, so that a node that is not running yet joins when it starts.
func (s shrinker) readmit(ctx context.Context, r report, address string) error {
	if !r.holds(address) {
		if _, err := s.plan(ctx, &placement.Change{Remove: address, Pause: r.Paused}); err != nil {
			return err
		}
	}
	if err := s.admit(ctx, r, address); !errors.Is(err, errUnreached) {
		return err
	}
	return nil
}

func (s shrinker) retireAll(ctx context.Context, leaving []string) error {
	for _, address := range leaving {
		s.progress("retiring "+address, "")
		if err := s.persist(ctx, func(ctx context.Context) error { return s.retire(ctx, address) }); err != nil {
			return fmt.Errorf("retire %s: %w", address, err)
		}
	}
	for {
		r, err := s.await(ctx)
		if err != nil {
			return fmt.Errorf("wait for the replicas to move, which the cluster goes on with: %w", err)
		}
		left := s.leaving(r)
		switch i := slices.IndexFunc(left, func(address string) bool { return !r.retired(address) || !r.Pending }); {
		case len(left) == 0:
			return nil
		case i >= 0:
			return fmt.Errorf("%s was added meanwhile; run the command again", left[i])
		case r.Paused:
			return errors.New("the plan was paused; run the command again to resume it")
		case len(r.Steps) > 0:
			s.progress("moving replicas", r.describe())
		}
		timing.Sleep(ctx, pollEvery)
	}
}

func (r report) describe() string {
	text := fmt.Sprintf("%d steps remain; %v", len(r.Steps), r.Steps[0])
	if i := slices.IndexFunc(r.Shards, func(s placement.State) bool { return s.Problem != "" }); i >= 0 {
		text += fmt.Sprintf("; shard %d: %s", r.Shards[i].From, r.Shards[i].Problem)
	}
	return text
}

// retire records a node as retired, which begins to move its replicas. If all nodes vote and no
// spare can take the replica, it removes the voter first.
func (s shrinker) retire(ctx context.Context, address string) error {
	r, err := s.await(ctx)
	if err != nil {
		return err
	}
	if only := r.Shards[0]; s.allVote(r) && r.holds(address) && (r.planned(only) > len(s.Peers) || slices.Contains(only.Joining, address)) {
		return cmp.Or(s.Client.Shard(shard.Meta).Remove(ctx, address), errors.New("the leader still reports it as a member"))
	}
	_, err = s.plan(ctx, &placement.Change{Add: address, Drain: address}) // the plan may not list it
	return err
}

// awaitDeletion gives the retired nodes time to delete their replicas, so that their disks keep no
// messages. One that misses it does so at its next start.
func (s shrinker) awaitDeletion(ctx context.Context, retired []string) {
	for end := time.Now().Add(s.patience); len(s.hosting(ctx, retired)) > 0 && time.Now().Before(end); {
		s.progress("waiting for the retired nodes to delete their replicas", "")
		timing.Sleep(ctx, pollEvery)
	}
}
