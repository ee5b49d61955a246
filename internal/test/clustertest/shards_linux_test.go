package clustertest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/shard"
)

// evenShards returns the map of a cluster that was split into a power of two.
func evenShards(count int) shard.Map {
	var boundaries []parley.PartitionID
	for i := 1; i < count; i++ {
		boundaries = append(boundaries, parley.PartitionID(i*partitions/count))
	}
	return shard.NewMap(partitions, boundaries...)
}

func partitionOf(room parley.ConversationID) parley.PartitionID {
	return shard.Partition(parley.DefaultTenant, room, partitions)
}

// nameIn returns the name of a user whose home is in a range.
func nameIn(home shard.Range, prefix string) string {
	for i := 0; ; i++ {
		if name := fmt.Sprint(prefix, "-", i); home.Has(chat.HomePartition(parley.DefaultTenant, name, partitions)) {
			return name
		}
	}
}

// tool runs a command of parley against the cluster, and returns its standard output.
func (c *cluster) tool(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*patience)
	defer cancel()
	return c.Run(ctx, args...)
}

func (c *cluster) mustTool(args ...string) string {
	c.t.Helper()
	if args[0] == "cluster" {
		args = append(args, "--timeout", patience.String())
	}
	out, err := c.tool(args...)
	c.must(err)
	return out
}

// plan returns the placement controller's report, or nil if it does not answer.
func (c *cluster) plan() *placement.Report {
	if r, err := c.Plan(c.t.Context()); err == nil {
		return r
	}
	return nil
}

// settleShards waits until the plan is complete, every shard has three working voters and all
// processes are ready.
func (c *cluster) settleShards() (shards []placement.State) {
	c.t.Helper()
	c.await("the shards to settle", func() bool {
		r := c.plan()
		if r == nil || r.Pending ||
			slices.ContainsFunc(r.Shards, func(s placement.State) bool { return len(s.Replicas) != 3 || len(s.Down)+len(s.Joining) > 0 }) {
			return false
		}
		shards = r.Shards
		return !slices.ContainsFunc(c.processes(), func(n *node) bool {
			n.healthy.Store(c.ready(n))
			return !n.healthy.Load()
		})
	})
	return shards
}

// leadShard makes the node at an address the leader of a shard.
func (c *cluster) leadShard(id shard.ID, address string) {
	c.t.Helper()
	c.await(fmt.Sprintf("%s to lead shard %d", address, id), func() bool {
		ctx, cancel := context.WithTimeout(c.t.Context(), 10*time.Second)
		defer cancel()
		_ = c.Client.Shard(id).Transfer(ctx, address) // the next line shows the result
		leader, _ := c.Client.Shard(id).Leader()
		return leader.Address == address
	})
}

func (c *cluster) nodeAt(address string) *node { return c.nodes[slices.Index(c.Peers, address)] }

// join starts nodes, and makes them places for replicas.
func (c *cluster) join(nodes []*node) {
	c.start(nodes...)
	for _, n := range nodes {
		c.mustTool("cluster", "add", "--spare", n.Peer)
	}
}

// flowing waits until a new message in each room has reached all users of working processes.
func (c *cluster) flowing(l *load, rooms []parley.ConversationID) {
	c.t.Helper()
	began := time.Now()
	c.progress(l)
	for _, room := range rooms {
		for _, u := range l.users {
			if u.node != nil && !u.node.broken.Load() {
				c.await(fmt.Sprintf("%s to receive a new message in partition %d", u.name, partitionOf(room)), func() bool {
					return slices.ContainsFunc(l.acknowledged(began, time.Now()), func(s sent) bool { return s.room == room && u.has(s.place) })
				})
			}
		}
	}
}

func (u *user) has(p place) bool { return locked(u, func() bool { return u.received[p] != "" }) }

// sent is a copy of an acknowledged send.
type sent struct {
	send
	by *user
}

// acknowledged returns the sends that began in a period and have been acknowledged.
func (l *load) acknowledged(from, to time.Time) (all []sent) {
	for _, u := range l.users {
		u.mu.Lock()
		for _, s := range slices.Backward(u.sends) {
			if s.called.Before(from) {
				break
			} else if s.seq != 0 && s.called.Before(to) {
				all = append(all, sent{*s, u})
			}
		}
		u.mu.Unlock()
	}
	return all
}

// period is a part of a test, for which latencies are reported.
type period struct {
	name     string
	from, to time.Time
	rooms    []parley.ConversationID // nil for all
}

// during returns the period in which f runs.
func during(name string, f func()) period {
	from := time.Now()
	f()
	return period{name: name, from: from, to: time.Now()}
}

// reportLatency logs the times from send to acknowledgement, and to delivery to each other user, among
// the users that count. A conversation pauses for no longer than the maximum. Call it after check.
func (c *cluster) reportLatency(l *load, p period, counts func(*user) bool) (fastest time.Duration) {
	var acks, deliveries []time.Duration
	var slowest sent
	for _, s := range l.acknowledged(p.from, p.to) {
		if !counts(s.by) || (p.rooms != nil && !slices.Contains(p.rooms, s.room)) {
			continue
		}
		acks = append(acks, s.returned.Sub(s.called))
		if s.returned.Sub(s.called) > slowest.returned.Sub(slowest.called) {
			slowest = s
		}
		for _, u := range l.users {
			if u != s.by && counts(u) {
				deliveries = append(deliveries, locked(u, func() time.Time { return u.arrived[s.place] }).Sub(s.called))
			}
		}
	}
	if len(deliveries) == 0 {
		c.t.Fatalf("%s: nothing was delivered", p.name)
	}
	describe := func(d []time.Duration) string {
		slices.Sort(d)
		at := func(percent int) time.Duration { return d[(len(d)-1)*percent/100].Round(time.Millisecond) }
		return fmt.Sprintf("p50 %v, p99 %v, max %v", at(50), at(99), at(100))
	}
	c.t.Logf("%s (%v, %d sends): acknowledged in %s (sent at %s, partition %d); delivered in %s",
		p.name, p.to.Sub(p.from).Round(100*time.Millisecond),
		len(acks), describe(acks), slowest.called.Format("15:04:05.000"), partitionOf(slowest.room), describe(deliveries))
	return deliveries[0]
}

// roomsOutside returns the rooms that are in none of the ranges.
func (l *load) roomsOutside(ranges ...shard.Range) []parley.ConversationID {
	return slices.DeleteFunc(slices.Clone(l.rooms), func(room parley.ConversationID) bool {
		return slices.ContainsFunc(ranges, func(r shard.Range) bool { return r.Has(partitionOf(room)) })
	})
}
