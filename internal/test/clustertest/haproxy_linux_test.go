package clustertest

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/test/server"
)

// balancedLayout is a cluster of three nodes behind HAProxy.
type balancedLayout struct {
	gateways bool // the balancer uses three gateways instead of the nodes
	regions  bool // four shards, and a region for each node
}

// balanced is a cluster whose users all connect through HAProxy, and talk in one room of each shard.
type balanced struct {
	*cluster
	*load
	address  string
	fronts   []*node      // the balancer's servers
	attempts atomic.Int64 // connections that the users have opened
}

const (
	balancedUsers = 6
	talkEvery     = 500 * time.Millisecond
)

func startBalanced(t *testing.T, layout balancedLayout) *balanced {
	c, shards := newUnwatchedCluster(t), 1
	if layout.regions {
		shards = 4
	}
	for i, n := range c.addNodes(3, "") {
		if layout.regions {
			n.Args = append(n.Args, "--shards", fmt.Sprint(shards), "--region", []string{"eu", "us", "ap"}[i])
		}
	}
	c.start(c.nodes...)
	b := &balanced{cluster: c, fronts: c.nodes}
	if layout.gateways {
		for range 3 {
			c.startGateway("")
		}
		b.fronts = c.gateways
	}
	c.await("all shards", func() bool { return len(c.settleShards()) == shards })
	b.startHAProxy()
	b.startTalking(shards)
	return b
}

// startHAProxy uses the configuration in the manual, with other addresses.
func (b *balanced) startHAProxy() {
	page, err := os.ReadFile("../../../docs/operate/cluster.md")
	b.must(err)
	b.address = server.FreeAddress()
	addresses := []string{b.address, b.fronts[0].Address, b.fronts[1].Address, b.fronts[2].Address}
	parts := regexp.MustCompile(`\S*:\d+`).Split(regexp.MustCompile("(?m)^defaults\n[^`]*").FindString(string(page)), -1)
	if len(parts) != len(addresses)+1 {
		b.t.Fatalf("the manual's HAProxy configuration has %d addresses, want %d", len(parts)-1, len(addresses))
	}
	for i, address := range addresses {
		parts[i] += address
	}
	file := filepath.Join(b.Dir, "haproxy.cfg")
	b.must(os.WriteFile(file, []byte(strings.Join(parts, "")), 0o600))
	binary, err := exec.LookPath("haproxy")
	if err != nil {
		binary = "/usr/sbin/haproxy" // not on an ordinary user's PATH in Debian
	}
	p := &server.Process{Name: "haproxy", Binary: binary, Args: []string{"-db", "-n", "256", "-f", file}, Address: b.address}
	p.Cleanup(b.t)
	b.must(p.Launch())
	b.must(p.AwaitReady())
}

// startTalking connects users with the SDK's default backoff. They do so in turn, so each server gets its share.
func (b *balanced) startTalking(shards int) {
	ctx, cancel := context.WithCancel(b.t.Context())
	b.load = &load{cancel: cancel}
	b.t.Cleanup(b.running.Wait)
	counter := b.listen("127.0.0.1:0", func(conn net.Conn) {
		b.attempts.Add(1)
		forward(conn, b.address, func() {})
	})
	over := evenShards(shards)
	var names []string
	for i := range balancedUsers {
		u := &user{name: nameIn(over[i%shards], fmt.Sprint("user", i)), address: b.address}
		u.token = b.token(b.fronts[0].Address, u.name)
		device, err := client.Open(client.Options{
			URL: "ws://" + counter.Addr().String() + "/ws", Token: func(context.Context) (string, error) { return u.token, nil },
			Logger: slog.New(slog.DiscardHandler), CatchUpMax: 1 << 20,
		})
		b.must(err)
		b.t.Cleanup(func() { b.must(device.Close()) })
		b.users, names = append(b.users, b.record(u, device)), append(names, u.name)
	}
	owner := b.signIn(b.address, "owner")
	for _, r := range over {
		b.rooms = append(b.rooms, owner.createIn(r, names...))
	}
	for _, u := range b.users {
		b.await(u.name+" to see the rooms", func() bool { return len(u.Conversations()) == shards })
		b.running.Go(func() {
			for timing.Sleep(ctx, talkEvery) {
				for _, room := range b.rooms {
					if err := u.send(room, nil); err != nil {
						b.t.Errorf("%s: %v", u.name, err)
						return
					}
				}
			}
		})
	}
	b.resumed(time.Now().Add(3 * time.Second)) // by then the servers have seen several health checks
}

// resumed waits until each user's first message to each room after a time is acknowledged, and has
// reached all users. It returns how long after that time the last did.
func (b *balanced) resumed(after time.Time) (took time.Duration) {
	b.t.Helper()
	for _, from := range b.users {
		for _, room := range b.rooms {
			var first send
			b.await("an acknowledgement for "+from.name, func() bool {
				return locked(from, func() bool {
					for _, s := range from.sends {
						if s.room == room && s.called.After(after) {
							first = *s
							break
						}
					}
					return first.seq != 0
				})
			})
			for _, to := range b.users {
				b.await(to.name+" to hear from "+from.name, func() bool {
					arrived := locked(to, func() time.Time { return to.arrived[first.place] })
					took = max(took, arrived.Sub(after), first.returned.Sub(after))
					return !arrived.IsZero()
				})
			}
		}
	}
	return took.Round(100 * time.Millisecond)
}

// checkNothingLost stops the users, and compares what they sent and received with what a new device reads.
func (b *balanced) checkNothingLost() { b.checkStored(b.load, b.drainLoad(b.load)) }
