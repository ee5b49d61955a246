package link

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// cutter dials, and cuts what it has dialled.
type cutter struct {
	path string
	mu   sync.Mutex
	conn net.Conn
}

func (c *cutter) dial(ctx context.Context) (net.Conn, error) {
	conn, err := dialer(c.path)(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.conn = conn
	return conn, err
}

func (c *cutter) cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.conn != nil {
		_ = c.conn.Close()
	}
}

// crowd are users of one gateway who come, ask and go until over is set.
type crowd struct {
	t      *testing.T
	l      *Uplink
	s      *sockets
	over   *atomic.Bool
	serial atomic.Uint64
}

// login tries until the store is there.
func (c *crowd) login(name string) (who parley.Identity) {
	testenv.Eventually(c.t, "a login", func() (ok bool) {
		var err error
		who, _, _, err = c.l.Authenticate(context.Background(), name, &wire.Device{})
		return err == nil
	})
	return who
}

// use has one session after the other at one place, and leaves the last.
func (c *crowd) use(place wire.SessionID, name string) {
	for {
		who := c.login(name)
		if rand.N(4) == 0 {
			c.l.Ended(0, who, parley.DeviceID{})
			continue
		}
		session := wire.SessionID(c.serial.Add(1))<<32 | place
		c.l.Opened(session, who, parley.DeviceID{})
		asked := uint32(0)
		for range rand.N(50) {
			requests := make([]*wire.Request, 1+rand.N(3))
			for i := range requests {
				asked++
				requests[i] = &wire.Request{Id: asked, Sync: &wire.Sync{}}
			}
			c.l.Submit(session, who, requests)
		}
		c.answered(session, int(asked))
		if c.over.Load() {
			return
		}
		c.l.Ended(session, who, parley.DeviceID{})
	}
}

// answered waits until each request has had its one answer.
func (c *crowd) answered(session wire.SessionID, asked int) {
	defer strict.Check(c.t)
	testenv.Eventually(c.t, "all answers", func() bool { return under(&c.s.mu, func() bool { return len(c.s.replies[session]) >= asked }) })
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	of := make(map[uint32]int)
	for _, m := range c.s.replies[session] {
		of[m.ReplyTo]++
	}
	if len(of) != asked || len(c.s.replies[session]) != asked {
		c.t.Errorf("session %x: %d answers to %d of %d requests", session, len(c.s.replies[session]), len(of), asked)
	}
}

// Links are cut at any moment while sessions come, ask and go. Every request has one
// answer, and in the end the store knows those who are there, and nobody else.
func TestLinksCutUnderLoad(t *testing.T) {
	strict.Test(t)
	path := socketPath(t)
	p := startProcess(t, path, HubOptions{UserSessionsMax: 1000}, nil)
	defer p.stop()
	answer := done(p.hub)
	p.store.answer = func(session wire.SessionID, r *wire.Request) {
		if r.Id%3 > 0 {
			answer(session, r)
			return
		}
		late := &wire.Request{Id: r.Id} // also behind the end of the link
		time.AfterFunc(rand.N(3*time.Millisecond), func() { answer(session, late) })
	}
	const gateways, places, users = 2, 8, 4
	var over atomic.Bool
	var all sync.WaitGroup
	for range gateways {
		c := &cutter{path: path}
		l, s := startUplink(t, c.dial, UplinkOptions{})
		crowd := &crowd{t: t, l: l, s: s, over: &over}
		for i := range places {
			all.Go(func() { crowd.use(wire.SessionID(i), fmt.Sprint("user", i%users)) })
		}
		all.Go(func() {
			for range 100 {
				time.Sleep(rand.N(20 * time.Millisecond))
				c.cut()
			}
			over.Store(true)
		})
	}
	all.Wait()
	testenv.Eventually(t, "who is there, and nobody else", func() bool {
		for i := range users {
			u := userOf(fmt.Sprint("user", i))
			if n := gateways * places / users; len(p.hub.people.of(u)) != n || under(&p.store.mu, func() int { return p.store.here[u] }) != n {
				return false
			}
		}
		return true
	})
	for owed := range p.hub.owed.all {
		testenv.Eventually(t, "no answer is owed", func() bool { return owed.Load() == 0 })
	}
}

// A side that reads slowly, and steadily, is not silent: the link holds.
func TestSlowIsNotSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := net.Pipe()
		o := newOutlet(here)
		var running sync.WaitGroup
		running.Go(o.run)
		b, _ := o.begin(kindBeat, always)
		o.end(append(b, make([]byte, 8<<20)...))
		o.flush()
		part := make([]byte, 64<<10)
		for n := 0; n < 8<<20; n += len(part) {
			time.Sleep(100 * time.Millisecond)
			if _, err := io.ReadFull(there, part); err != nil {
				t.Fatalf("after %d bytes: %v", n, err)
			}
		}
		if err := o.reason(); err != nil {
			t.Error(err)
		}
		o.finish(net.ErrClosed)
		running.Wait()
	})
}
