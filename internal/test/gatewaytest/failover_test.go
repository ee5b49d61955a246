package gatewaytest

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// user sends numbered messages with the Go SDK, and checks those that it receives.
type user struct {
	*client.Client
	name string

	mu          sync.Mutex // guards below
	sent, acked int
	lastAck     time.Time
	pause       time.Duration  // the longest between two acknowledgements
	received    map[string]int // the last number of each sender
	online      bool
}

// window is the number of messages that a user keeps in flight.
const window = 8

func (d *deployment) open(name string) *client.Client {
	c, err := client.Open(client.Options{
		URL: "ws://" + d.balancer + "/ws", Logger: slog.New(slog.DiscardHandler), CatchUpMax: 1 << 20,
		Token: func(ctx context.Context) (string, error) { return server.DevToken(ctx, d.balancer, name) },
	})
	d.must(err)
	d.t.Cleanup(func() { d.must(c.Close()) })
	return c
}

func (d *deployment) connect(name string) *user {
	c := d.open(name)
	u := &user{Client: c, name: name, received: make(map[string]int)}
	var reading sync.WaitGroup
	reading.Go(func() {
		for e := range c.Events(d.t.Context()) {
			if err := u.handle(e); err != nil {
				d.t.Errorf("%s: %v", name, err)
				return
			}
		}
	})
	d.t.Cleanup(reading.Wait)
	testenv.Eventually(d.t, name+" to connect", func() bool { return u.is(func() bool { return u.online }) })
	return u
}

func (u *user) is(f func() bool) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return f()
}

func (u *user) handle(e client.Event) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch e := e.(type) {
	case client.Connection:
		if u.online && !e.Online {
			return fmt.Errorf("the socket was closed: %w", e.Err)
		}
		u.online = e.Online
	case client.DraftChanged:
		if e.Draft.Status == client.Failed {
			return fmt.Errorf("a message failed with %w", e.Draft.Code)
		}
		u.acked++
		if u.acked > 1 {
			u.pause = max(u.pause, time.Since(u.lastAck))
		}
		u.lastAck = time.Now()
	case client.Received:
		for _, m := range e.Messages {
			if m.Kind != parley.KindText {
				continue
			}
			u.received[m.From]++
			if m.Text() != strconv.Itoa(u.received[m.From]) {
				return strict.Errorf("message %d of %s is %q", u.received[m.From], m.From, m.Text())
			}
		}
	case client.Restored, client.Stopped:
		return fmt.Errorf("unexpected event %#v", e)
	}
	return nil
}

// talk sends until ctx ends.
func (u *user) talk(ctx context.Context, t *testing.T, room parley.ConversationID) {
	for n := 1; ctx.Err() == nil; time.Sleep(2 * time.Millisecond) {
		if u.is(func() bool { return u.sent-u.acked >= window }) {
			continue
		}
		if _, err := u.SendText(room, strconv.Itoa(n)); err != nil {
			t.Errorf("%s: %v", u.name, err)
			return
		}
		u.mu.Lock()
		u.sent, n = n, n+1
		u.mu.Unlock()
	}
}

// progress waits for messages sent after the call, and returns the longest pause since the last call.
func (d *deployment) progress(users []*user) (pause time.Duration) {
	for _, u := range users {
		u.mu.Lock()
		goal := u.sent + 4*window
		u.mu.Unlock()
		testenv.Eventually(d.t, "acknowledgements for "+u.name, func() bool { return u.is(func() bool { return u.acked >= goal }) })
		u.mu.Lock()
		pause, u.pause = max(pause, u.pause), 0
		u.mu.Unlock()
	}
	return pause
}

// The leader is lost while users talk through the load balancer. Their sockets stay open, and
// everyone receives every message once and in order. With -v it prints the pauses.
func TestFailoverBehindHAProxy(t *testing.T) {
	testenv.Require(t, "haproxy")
	d := deploy(t)
	users := []*user{d.connect("ann"), d.connect("bob"), d.connect("cem"), d.connect("dee")}
	room, err := users[0].CreateGroup(t.Context(), "failover", "bob", "cem", "dee")
	d.must(err)
	ctx, stop := context.WithCancel(t.Context())
	var talking sync.WaitGroup
	defer talking.Wait()
	defer stop()
	for _, u := range users {
		talking.Go(func() { u.talk(ctx, t, room.ID) })
	}

	signals := []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM, syscall.SIGSTOP}
	rounds := testenv.Size(1, 1, testenv.Depth(1, 1, 5)*len(signals))
	for round := range rounds {
		leader, signal := d.leader(), signals[round%len(signals)]
		d.progress(users)
		d.must(leader.Signal(signal))
		if signal != syscall.SIGSTOP {
			<-leader.Ended()
		}
		_, err := server.DevToken(t.Context(), d.balancer, "eve") // a REST request, which may be in flight when the leader goes
		pause := d.progress(users)
		t.Logf("leader %v: longest pause in acknowledgements %v; error of a REST request: %v", signal, pause.Round(time.Millisecond), err)
		if signal == syscall.SIGSTOP {
			d.must(leader.Resume())
		} else if round+1 < rounds {
			d.must(leader.Start())
		}
	}
	stop()
	talking.Wait()

	defer strict.Check(t)
	for _, reader := range users {
		for _, writer := range users {
			testenv.Eventually(d.t, fmt.Sprintf("%s to have all messages of %s", reader.name, writer.name), func() bool {
				return t.Failed() || reader.is(func() bool { return reader.received[writer.name] == writer.sent })
			})
		}
	}
	device, stored := d.open("ann"), &user{received: make(map[string]int)}
	testenv.Eventually(d.t, "a new device to sync", func() bool { return len(device.Conversations()) == 1 })
	for from := parley.Seq(1); ; {
		page, err := device.History(t.Context(), room.ID, parley.SeqRange{From: from, To: from + 99})
		d.must(err)
		if len(page) == 0 {
			break
		}
		d.must(stored.handle(client.Received{Messages: page}))
		from = page[len(page)-1].Seq + 1
	}
	for _, u := range users {
		if stored.received[u.name] != u.sent {
			t.Errorf("a new device reads %d of %s's %d messages", stored.received[u.name], u.name, u.sent)
		}
	}
	for _, g := range d.Gateways {
		if links, err := g.Metric("parley_uplink_links_total"); err != nil || links == 1 {
			t.Errorf("%s did not follow the leader: %v links, %v", g.Name, links, err)
		}
	}
}
