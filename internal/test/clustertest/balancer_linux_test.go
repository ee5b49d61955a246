package clustertest

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// TestBalancer checks availability at SDK clients behind HAProxy. With -v it prints the times, which depend on the machine.
func TestBalancer(t *testing.T) {
	testenv.LongOnly(t)
	testenv.Require(t, "haproxy", "node", "clients/js/dist/index.js")
	// The cases mostly wait, so more run at once than t.Parallel would allow. All 17 would overload two cores.
	places := make(chan struct{}, 4)
	var cases sync.WaitGroup
	defer cases.Wait()
	run := func(name string, layout balancedLayout, test func(*balanced)) {
		places <- struct{}{}
		cases.Go(func() {
			defer func() { <-places }()
			t.Run(name, func(t *testing.T) {
				b := startBalanced(t, layout)
				test(b)
				b.checkNothingLost()
			})
		})
	}
	layouts := map[string]balancedLayout{"node": {}, "gateway": {gateways: true}, "region": {regions: true}}
	each := func(what string, test func(*balanced)) {
		for _, name := range []string{"gateway", "region", "node"} {
			run(name+" "+what, layouts[name], test)
		}
	}
	each("frozen", freeze((*balanced).front))
	run("node frozen behind gateways", layouts["gateway"], freeze((*balanced).firstLeader))
	each("restarted in turn", restartInTurn)
	run("all nodes down", layouts["gateway"], loseAllNodes)
	each("cut off", loseOne(func(b *balanced, n *node) { b.isolated.Store(&partition{node: n, pid: n.PID()}) }))
	each("rejected", loseOne(func(b *balanced, n *node) { b.isolated.Store(&partition{node: n, pid: n.PID(), rejects: true}) }))
	each("killed", loseOne(func(b *balanced, n *node) { b.kill(n) }))
}

func (b *balanced) firstLeader() *node { return b.nodeAt(b.settleShards()[0].Replicas[0]) }

// front returns a gateway, or else the leader of shard 0.
func (b *balanced) front() *node {
	if len(b.gateways) == 0 {
		return b.firstLeader()
	}
	return b.fronts[0]
}

// loseOne injects a lasting fault into one of the balancer's servers.
func loseOne(inject func(*balanced, *node)) func(*balanced) {
	return func(b *balanced) {
		victim := b.front()
		before := b.attempts.Load()
		inject(b, victim)
		took := b.resumed(time.Now())
		attempts := b.attempts.Load() - before
		b.t.Logf("all users send and receive again after %v, and %d connection attempts", took, attempts)
		if attempts == 0 {
			b.t.Errorf("no user has left %s", victim.Name)
		}
	}
}

func loseAllNodes(b *balanced) {
	before, began := b.attempts.Load(), time.Now()
	b.kill(b.nodes...)
	time.Sleep(25 * time.Second)
	attempts, outage := b.attempts.Load()-before, time.Since(began)
	if attempts > balancedUsers*int64(outage/(3*time.Second)) {
		b.t.Errorf("%d connection attempts in %v, want at most one for each user in 3 seconds", attempts, outage)
	}
	b.start(b.nodes...)
	b.t.Logf("%d connection attempts in %v; all users send and receive again %v after the start",
		attempts, outage.Round(time.Second), b.resumed(time.Now()))
}

// restartInTurn restarts every process under REST requests that nobody retries.
func restartInTurn(b *balanced) {
	writer := b.signIn(b.address, "writer")
	ctx, stop := context.WithCancel(b.t.Context())
	var calling sync.WaitGroup
	defer calling.Wait()
	defer stop()
	var total, failed atomic.Int64
	repeat := func(client *http.Client, method, path, token, body string, done *atomic.Int64) {
		calling.Go(func() {
			for timing.Sleep(ctx, time.Duration(len(b.rooms))*75*time.Millisecond) { // within the user's rate limit
				total.Add(1)
				done.Add(1)
				if err := server.Request(b.t.Context(), client, method, "http://"+b.address+"/v1"+path, token, body, nil); err != nil {
					failed.Add(1)
					b.t.Logf("%s %s %s: %v", time.Now().Format("15:04:05.000"), method, path, err)
				}
			}
		})
	}
	b.mustTool("cluster", "set", "--events=true")
	backend := b.backend(b.address)
	const poll = "/admin/events?cursor=now&types=member.*&wait=3"
	b.await("the event feed", func() bool { return backend.call(ctx, "GET /admin/events?cursor=now", "", nil) == nil })
	repeat(web, http.MethodGet, poll, backend.token, "", new(atomic.Int64))
	last := make(map[string]*atomic.Int64) // the sequence number that each room must end with
	for _, r := range evenShards(len(b.rooms)) {
		at := writer.say(writer.createIn(r, "owner"), "first")
		path := fmt.Sprintf("/conversations/%v/messages", at.room)
		last[path] = new(atomic.Int64)
		last[path].Store(int64(at.seq))
		for _, client := range []*http.Client{web, server.Web} { // with and without keep-alive
			repeat(client, http.MethodPost, path, writer.token, `{"text":"hello"}`, last[path])
		}
		repeat(server.Web, http.MethodGet, path+"?limit=1", writer.token, "", new(atomic.Int64))
	}
	for _, n := range b.processes() {
		b.terminate(n)
		b.start(n)
		b.settleShards()
	}
	b.resumed(time.Now())
	stop()
	calling.Wait()
	b.t.Logf("%d of %d REST requests failed", failed.Load(), total.Load())
	if failed.Load() > 0 {
		b.t.FailNow()
	}
	for path, want := range last {
		var page struct{ Last int64 }
		if writer.must("GET "+path+"?limit=1", "", &page); page.Last != want.Load() {
			b.t.Errorf("%s ends at message %d, want %d", path, page.Last, want.Load())
		}
	}
}
