package clustertest

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// fleet is three nodes with a shard for each partition, and a gateway. Each shard has one conversation.
type fleet struct {
	*cluster
	rooms []fleetRoom // by shard
}

type fleetRoom struct {
	id    parley.ConversationID
	owner *user
	last  parley.Seq
}

// fleetPatience allows for a thousand shards on a small machine.
var fleetPatience = testenv.Timeout(15 * time.Minute)

// TestFleet founds PARLEY_FLEET_SHARDS (24, in a search 240) shards. While they rest, it kills one node, pauses another
// and restarts all. It prints how long each step takes until every conversation has an acknowledgement.
func TestFleet(t *testing.T) {
	testenv.LongOnly(t)
	shards, err := strconv.Atoi(cmp.Or(os.Getenv("PARLEY_FLEET_SHARDS"), testenv.Depth("24", "24", "240")))
	f := &fleet{cluster: newCluster(t)}
	f.must(err)
	f.rooms = make([]fleetRoom, shards)
	nodes := f.AddNodes(3, "--partitions", fmt.Sprint(shards), "--shards", fmt.Sprint(shards))
	gateway := f.AddGateway()
	for _, p := range append(slices.Clone(nodes), gateway) {
		p.Cleanup(t)
	}
	f.timed("founded", func() {
		f.launch(nodes...)
		f.until("the plan", func() bool { r := f.plan(); return r != nil && !r.Pending && len(r.Shards) == shards })
	})
	f.must(gateway.Start())
	f.timed("a conversation in each shard", func() { f.createRooms(gateway) })
	f.timed("each node leads a third", f.spreadLeaders)
	f.sendToAll("first messages", time.Now(), nil)
	f.awaitRest()
	f.reportIdle()

	killed := f.busiest()
	led := f.ledBy(killed)
	began := time.Now()
	f.must(killed.Signal(os.Kill))
	f.sendToAll("node killed", began, led)
	killed.Kill()
	f.timed("node restarted, and all rest", func() { f.launch(killed); f.awaitRest() })
	for _, id := range led {
		f.leadShard(id, killed.Peer)
	}
	f.sendToAll("leaders returned", time.Now(), nil)
	f.awaitRest()

	paused := f.busiest()
	led, began = f.ledBy(paused), time.Now()
	f.must(paused.Pause())
	f.sendToAll("node silent", began, led)
	f.timed("node resumed, and all rest", func() { f.must(paused.Resume()); f.awaitRest() })

	nodes.Kill()
	began = time.Now()
	f.launch(nodes...)
	f.sendToAll("all nodes started from disk", began, nil)
	f.timed("all rest", f.awaitRest)
}

func (f *fleet) launch(nodes ...*server.Process) {
	for _, n := range nodes {
		f.cluster.launch(n)
	}
}

func (f *fleet) timed(what string, run func()) {
	began := time.Now()
	run()
	f.t.Logf("%d shards: %s in %v", len(f.rooms), what, time.Since(began).Round(time.Millisecond))
}

func (f *fleet) until(what string, done func() bool) {
	f.t.Helper()
	for began := time.Now(); !done(); time.Sleep(min(25*time.Millisecond+time.Since(began)/20, time.Second)) {
		if f.t.Failed() || time.Since(began) > fleetPatience {
			f.t.Fatalf("gave up waiting for %s", what)
		}
	}
}

// createRooms gives each user a few, so that no rate limit delays a message.
func (f *fleet) createRooms(gateway *server.Process) {
	var users []*user
	for i := range (len(f.rooms) + 7) / 8 {
		users = append(users, f.connect(&user{name: fmt.Sprint("user-", i), address: gateway.Address}))
	}
	var mu sync.Mutex
	var creating sync.WaitGroup
	missing := len(f.rooms)
	ctx, cancel := context.WithTimeout(f.t.Context(), fleetPatience)
	defer cancel()
	for _, u := range users {
		creating.Go(func() {
			for ctx.Err() == nil {
				room, err := u.CreateGroup(ctx, "room")
				if err != nil {
					timing.Sleep(ctx, 100*time.Millisecond)
					continue
				}
				mu.Lock()
				if r := &f.rooms[shard.Partition(parley.DefaultTenant, room.ID, len(f.rooms))]; r.owner == nil {
					r.id, r.owner = room.ID, u
					missing--
					if missing == 0 {
						cancel()
					}
				}
				mu.Unlock()
			}
		})
	}
	if creating.Wait(); missing > 0 {
		f.t.Fatalf("%d shards have no conversation", missing)
	}
}

// sendToAll sends one message to every conversation at once. Each must follow the last one there.
func (f *fleet) sendToAll(what string, began time.Time, lost []shard.ID) {
	sends := make([]*send, len(f.rooms))
	for i, r := range f.rooms {
		f.must(r.owner.send(r.id, nil))
		sends[i] = locked(r.owner, func() *send { return r.owner.sends[len(r.owner.sends)-1] })
	}
	var all, others []time.Duration
	for i := range f.rooms {
		r, s := &f.rooms[i], send{}
		f.until("an acknowledgement", func() bool { s = locked(r.owner, func() send { return *sends[i] }); return s.seq != 0 })
		if r.last != 0 && s.seq != r.last+1 {
			f.t.Errorf(strict.Marker+"%s: shard %d has acknowledged message %d after %d", what, i, s.seq, r.last)
		}
		r.last, all = s.seq, append(all, s.returned.Sub(began).Round(time.Millisecond))
		if !slices.Contains(lost, shard.ID(i)) {
			others = append(others, all[i])
		}
	}
	slices.Sort(all)
	f.t.Logf("%d shards: %s: all conversations acknowledged in %v (median %v); the node led %d shards, and the others took %v",
		len(f.rooms), what, all[len(all)-1], all[len(all)/2], len(lost), slices.Max(append(others, 0)))
}

func (f *fleet) awaitRest() {
	f.until("all shards to rest with three voters", func() bool {
		survey := f.Client.Survey(f.t.Context(), peer.ScopeAll)
		for id := range f.rooms {
			s, err := survey.Status(shard.ID(id))
			if err != nil {
				return false
			}
			if h := s.Health(); h.Working != 3 || h.Cause != "" || !s.Resting {
				return false
			}
		}
		return true
	})
}

func (f *fleet) ledBy(n *server.Process) (led []shard.ID) {
	for id := range shard.ID(len(f.rooms)) {
		if leader, _ := f.Client.Shard(id).Leader(); leader.Address == n.Peer {
			led = append(led, id)
		}
	}
	return led
}

func (f *fleet) spreadLeaders() {
	for id := range shard.ID(len(f.rooms)) {
		if leader, _ := f.Client.Shard(id).Leader(); leader.Address != f.Nodes[id%3].Peer {
			f.leadShard(id, f.Nodes[id%3].Peer)
		}
	}
}

func (f *fleet) busiest() *server.Process {
	return slices.MaxFunc(f.Nodes, func(a, b *server.Process) int { return len(f.ledBy(a)) - len(f.ledBy(b)) })
}

// reportIdle prints what the nodes use in all.
func (f *fleet) reportIdle() {
	// The fields of /proc/PID/stat, counted from the one after the name.
	const user, system, resident = 11, 12, 21
	sum := func(field int) (n float64) {
		for _, p := range f.Nodes {
			stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.PID()))
			f.must(err)
			_, after, _ := strings.Cut(string(stat), ") ")
			x, err := strconv.ParseFloat(strings.Fields(after)[field], 64)
			f.must(err)
			n += x
		}
		return n
	}
	const period, ticksPerSecond = 10 * time.Second, 100
	before := sum(user) + sum(system)
	time.Sleep(period)
	f.t.Logf("%d shards: the idle nodes use %.3f cores and %.0f MiB", len(f.rooms),
		(sum(user)+sum(system)-before)/ticksPerSecond/period.Seconds(), sum(resident)*float64(os.Getpagesize())/(1<<20))
}
