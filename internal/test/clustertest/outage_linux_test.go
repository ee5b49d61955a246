package clustertest

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// TestShardDown takes the majority from shard 0, and in the long form then from another shard.
// It checks the tables in docs/operate/shard-failures.md, and that all devices converge afterwards.
func TestShardDown(t *testing.T) {
	testenv.SkipSlow(t)
	c, shards := newCluster(t), evenShards(testenv.Size(2, 2, 4))
	c.start(c.addNodes(testenv.Size(5, 5, 6), "", "--events", "--shards", fmt.Sprint(len(shards)))...)
	gateways := []*node{c.startGateway(""), c.startGateway("")}
	c.settleShards()
	backend := c.backend(gateways[0].Address)
	events := backend.follow("now")
	l := c.startLoad(len(shards), shards, gateways...)
	outages := []period{c.outage(l, backend, events, shards[0], shards[1])}
	if testenv.Long() {
		outages = append(outages, c.outage(l, backend, events, shards[1], shards[0]))
	}
	c.finish(l)
	for _, p := range outages {
		c.reportLatency(l, p, func(u *user) bool { return u.node != nil })
	}
	c.awaitEvents(events, l)
}

// majorityOf returns two nodes that are the majority of one shard only. It moves replicas and
// leaders so that the other shards need no election without them.
func (c *cluster) majorityOf(id shard.ID) (pair []*node) {
	shards := c.settleShards()
	for _, s := range shards {
		if s.From == id {
			pair = []*node{c.nodeAt(s.Replicas[0]), c.nodeAt(s.Replicas[1])}
		}
	}
	outside := func(address string) bool { return !slices.Contains(pair, c.nodeAt(address)) }
	for _, s := range shards {
		if s.From == id {
			continue
		}
		if slices.Contains(s.Replicas, pair[0].Peer) && slices.Contains(s.Replicas, pair[1].Peer) {
			to := slices.IndexFunc(c.Peers, func(address string) bool { return !slices.Contains(s.Replicas, address) })
			c.mustTool("cluster", "move", fmt.Sprint(s.From), "--from", pair[0].Peer, "--to", c.Peers[to])
		}
		c.leadShard(s.From, s.Replicas[slices.IndexFunc(s.Replicas, outside)])
	}
	c.settleShards()
	return pair
}

// readReceipt has a user read a message in a direct conversation within a range. The function that
// it returns reports whether the sender sees that.
func (c *cluster) readReceipt(reader caller, in shard.Range) func() bool {
	var sender caller
	var direct struct{ ID roomID }
	c.await("a direct conversation in a shard that stays up", func() bool {
		name := nameIn(in, rand.Text())
		sender = c.signIn(reader.address, name)
		reader.must("POST /conversations", `{"kind":"direct","peer":"`+name+`"}`, &direct)
		return in.Has(partitionOf(direct.ID.ConversationID))
	})
	p := sender.say(direct.ID.ConversationID, "hello")
	reader.must(fmt.Sprintf("PUT /conversations/%v/marks", p.room), fmt.Sprintf(`{"read":%d}`, p.seq), nil)
	return func() bool {
		var state struct{ Peer struct{ Read parley.Seq } }
		sender.must(fmt.Sprint("GET /conversations/", p.room), "", &state)
		return state.Peer.Read == p.seq
	}
}

// outage stops the shard down, and probes it and the shard up.
func (c *cluster) outage(l *load, backend caller, events *feed, down, up shard.Range) period {
	t, ctx, address, victims := c.t, c.t.Context(), backend.address, c.majorityOf(down.From)
	name := func(home shard.Range, role string) string { return nameIn(home, fmt.Sprint(role, down.From)) }
	// The homes of ann, cem and eve stay up. Only cem has no conversation in the shard that goes down.
	ann := c.connect(&user{name: name(up, "ann"), address: address})
	bob := c.connect(&user{name: name(down, "bob"), address: c.gateways[1].Address})
	cem, dan, eve := c.signIn(address, name(up, "cem")), c.signIn(address, name(down, "dan")), c.signIn(address, name(up, "eve"))
	owner, annREST := c.signIn(address, name(up, "owner")), caller{c, address, ann.token}
	live := owner.createIn(up, ann.name, bob.name, name(up, "cem"))
	dead := owner.createIn(down, ann.name, bob.name, name(up, "eve"))
	toErase := eve.say(dead, "erased")
	for _, u := range []*user{ann, bob} {
		c.await(u.name+" to see both groups", func() bool { return len(u.Conversations()) == 2 })
	}
	talk := func(from, to *user, room parley.ConversationID) (p place) {
		c.must(from.send(room, nil))
		c.await(to.name+" to receive a message from "+from.name, func() bool {
			p = locked(from, func() place { return from.sends[len(from.sends)-1].place })
			return to.has(p)
		})
		return p
	}
	talk(bob, ann, live)
	showsRead := c.readReceipt(dan, up)
	shown := func(want bool) func() bool {
		return func() bool {
			presences, err := ann.Watch(ctx, live)
			return err == nil && want == showsRead() &&
				want == slices.ContainsFunc(presences, func(p client.Presence) bool { return p.User == bob.name && p.Online })
		}
	}
	c.await("bob's presence and dan's read receipt", shown(true))
	c.flowing(l, l.rooms)
	before := annREST.fullSync("")

	t.Logf("%s shard %d goes down", time.Now().Format("15:04:05.000"), down.From)
	others := period{
		name:  fmt.Sprint("in the other shards while shard ", down.From, " was down"),
		from:  time.Now(),
		rooms: l.roomsOutside(down),
	}
	c.kill(victims...)
	c.must(ann.send(dead, nil))
	waiting, newDevice := locked(ann, func() *send { return ann.sends[len(ann.sends)-1] }), c.openDevice(bob, address)
	c.await("bob's presence and dan's read receipt to be hidden", shown(false))
	var probes sync.WaitGroup
	defer probes.Wait()
	refused := func(u caller, route, body string) {
		probes.Go(func() {
			err := u.call(ctx, route, body, nil)
			if status, ok := errors.AsType[*server.StatusError](err); !ok || status.Code != http.StatusServiceUnavailable {
				t.Errorf("%s while shard %d is down: got %v, want HTTP 503", route, down.From, err)
			}
		})
	}
	refused(annREST, fmt.Sprintf("GET /conversations/%v/messages", dead), "")
	refused(annREST, "GET /conversations", "")
	refused(annREST, "GET /badge", "")
	refused(annREST, "GET /users?q=bob", "")
	refused(dan, "GET /profile", "")
	refused(owner, fmt.Sprintf("POST /conversations/%v/members", live), `{"users":["`+name(down, "dan")+`"]}`)
	refused(backend, "DELETE /admin/users/"+name(up, "eve")+"?messages=true", "")
	if down.From == shard.Meta {
		probes.Go(func() {
			if _, err := c.tool("cluster", "rebalance", "--timeout", "1s"); err == nil {
				t.Error("the plan was changed without shard 0")
			}
		})
	} else {
		c.mustTool("key", "list")
	}
	cem.must("GET /conversations", "", nil)
	cem.must("GET /badge", "", nil)
	p := talk(bob, ann, live)
	c.await("an event of a shard that is up", func() bool { return events.has(p) })
	var partial changes
	c.await("a sync that reaches the shard that is up", func() bool { partial = annREST.sync(before.cursor); return partial.last[live] != 0 })
	if !partial.unavailable || partial.authoritative || partial.last[live] != p.seq {
		t.Errorf("sync while shard %d is down: got %+v, want a partial one with message %d of %v", down.From, partial, p.seq, live)
	}
	c.flowing(l, others.rooms)
	probes.Wait()
	time.Sleep(testenv.Size(0, 0, 15*time.Second))
	others.to = time.Now()

	// A new leader has cached nothing of the shard that is down.
	members, _ := c.Client.Shard(up.From).Members()
	leader, _ := c.Client.Shard(up.From).Leader()
	c.leadShard(up.From, members[slices.IndexFunc(members, func(a string) bool { return a != leader.Address && c.nodeAt(a).started })])
	talk(bob, ann, live)
	talk(ann, bob, live)
	backend.must(fmt.Sprintf("GET /admin/conversations/%v/bans", live), "", nil)
	c.progress(l)
	if locked(ann, func() bool { return waiting.seq != 0 }) || len(newDevice.Conversations()) > 0 {
		t.Fatalf("a send or a login succeeded while shard %d was down", down.From)
	}

	returned := during("", func() {
		c.start(victims...)
		c.await("the message from ann's outbox", func() bool { return bob.has(locked(ann, func() place { return waiting.place })) })
		c.await("bob's new device to sync", func() bool { return len(newDevice.Conversations()) == 2 })
		for _, u := range append([]*user{ann, bob}, l.users...) {
			c.await(u.name+" to be in sync", func() bool { return locked(u, func() bool { return u.synced }) })
		}
		c.flowing(l, l.rooms)
	})
	t.Logf("all devices had converged %v after the nodes were started", returned.to.Sub(returned.from).Round(time.Millisecond))
	c.await("bob's presence and dan's read receipt to return", shown(true))
	c.await("a complete sync after the partial one", func() bool {
		rest := annREST.sync(partial.cursor)
		return !rest.unavailable && rest.last[dead] >= locked(ann, func() parley.Seq { return waiting.seq })
	})
	if !testenv.Long() { // the home resumes an erasure only after 30 seconds
		backend.erase(name(up, "eve"))
	}
	backend.checkDeleted(toErase)
	return others
}
