package replica_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// cluster is members with real goroutines and files, which exchange encoded messages in memory.
type cluster struct {
	t       *testing.T
	dir     string
	fs      vfs.FS   // of the groups
	members sync.Map // *member by address, while it runs
	leader  atomic.Pointer[leader]
}

type member struct {
	address string
	engine  *engine.Engine
	group   *replica.Group
}

type leader struct {
	address string
	term    *replica.Term
}

func (c *cluster) Send(address string, m *replica.Message) {
	b, err := m.Append(nil)
	if err == nil {
		m, err = replica.Decode(b, m.Cluster, m.Address)
	}
	if err != nil {
		c.t.Error(err)
	} else if to := c.member(address); to != nil {
		to.group.Receive(m)
	}
}

func (c *cluster) member(address string) *member {
	m, _ := c.members.Load(address)
	found, _ := m.(*member)
	return found
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

var quiet = slog.New(slog.DiscardHandler)

func (c *cluster) openEngine(address string, replicated bool) *engine.Engine {
	e, err := engine.Open(vfs.Default, filepath.Join(c.dir, address), &chat.Machine{}, engine.Options{
		Partitions: 2, HeadSize: 64 << 10, ReserveBytes: 1, Replicated: replicated, Logger: quiet,
	})
	c.must(err)
	return e
}

func (c *cluster) start(address string) {
	e := c.openEngine(address, true)
	g, err := replica.Open(c.fs, filepath.Join(c.dir, address), e, replica.Options{
		Address: address, Transport: c, Logger: quiet,
		Elected: func(t *replica.Term) {
			if t.Begin() {
				c.leader.Store(&leader{address, t})
			}
		},
	})
	c.must(err)
	c.members.Store(address, &member{address, e, g})
}

func (c *cluster) stop(address string) {
	if m := c.member(address); m != nil {
		c.members.Delete(address)
		c.must(errors.Join(m.group.Close(), m.engine.Close()))
	}
}

// join repeats a request to join at every member, and installs a snapshot of the leader.
func (c *cluster) join(address string) {
	data := filepath.Join(c.dir, address)
	id, err := replica.Identify(vfs.Default, data, rand.Reader)
	c.must(err)
	testenv.Eventually(c.t, address+" to join", func() bool {
		for _, m := range c.members.Range {
			m, result := m.(*member), make(chan error, 1)
			m.group.Join(id, address, func(err error) { result <- err })
			if <-result != nil {
				continue
			}
			incoming := filepath.Join(data, replica.Incoming)
			c.must(os.RemoveAll(incoming))
			_, err := m.engine.Snapshot(c.t.Context(), incoming)
			return err == nil && m.group.Committed() == engine.ReplicaOf(m.engine).Cut().Index
		}
		return false
	})
	c.must(replica.Install(vfs.Default, data))
	c.start(address)
}

// set stores a value through whichever member leads, and returns that member.
func (c *cluster) set(key string) (l *leader) {
	testenv.Eventually(c.t, "a leader to store "+key, func() bool {
		l = c.leader.Load()
		if l == nil || c.member(l.address) == nil {
			return false
		}
		return engine.ValuesOf(c.member(l.address).engine).Set(c.t.Context(), engine.Value{Key: key, Value: []byte(key)}) == nil
	})
	return l
}

func (c *cluster) awaitValues(n int) {
	defer strict.Check(c.t)
	for address, m := range c.members.Range {
		testenv.Eventually(c.t, fmt.Sprintf("%d values on %s", n, address), func() bool {
			list, err := engine.ValuesOf(m.(*member).engine).List("key-", "", 1000)
			c.must(errors.Join(err, m.(*member).group.Err()))
			return len(list) == n
		})
	}
}

func TestLifecycle(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		c, addresses := &cluster{t: t, dir: t.TempDir(), fs: vfs.Default}, []string{"a", "b", "c"}
		stopAll := func() {
			for _, address := range addresses {
				c.stop(address)
			}
		}
		defer stopAll()
		e := c.openEngine("a", false)
		incarnation := e.Incarnation()
		c.must(replica.Found(t.Context(), vfs.Default, filepath.Join(c.dir, "a"), e, addresses, true, rand.Reader,
			func(set func(string, []byte) error) error { return set("key-imported", []byte("x")) }))
		c.start("a")
		if err := engine.ValuesOf(c.member("a").engine).Set(t.Context(), engine.Value{Key: "early"}); !errors.Is(err, parley.Unavailable) {
			t.Fatalf("a founder without a majority returned %v", err)
		}
		c.join("b")
		c.join("c")
		for _, address := range addresses {
			testenv.Eventually(c.t, "three voters on "+address, func() bool {
				m := c.member(address).group.Status().Members
				return len(m) == 3 && !m[1].Learner && !m[2].Learner
			})
		}

		var writers sync.WaitGroup
		for w := range 8 {
			writers.Go(func() {
				for i := range 15 { // together several heads
					c.set(fmt.Sprintf("key-%d-%d", w, i))
				}
			})
		}
		writers.Wait()
		first := c.set("key-first")
		c.awaitValues(122)

		c.stop(first.address)
		if err := first.term.Wait(context.Background()); !errors.Is(err, engine.ErrDeposed) {
			t.Errorf("a stopped leader confirmed a read with %v", err)
		}
		for _, m := range c.members.Range {
			m.(*member).group.Unreachable(first.address)
		}
		if second := c.set("key-second"); second.term.Number <= first.term.Number {
			t.Errorf("term %d follows term %d", second.term.Number, first.term.Number)
		}
		c.start(first.address)
		c.awaitValues(123)

		stopAll()
		for _, address := range addresses {
			c.start(address)
		}
		last := c.set("key-third")
		c.awaitValues(124)
		for _, address := range addresses {
			if got := c.member(address).engine.Incarnation(); got != incarnation {
				t.Errorf("%s has incarnation %v, want %v", address, got, incarnation)
			}
			if address != last.address {
				c.stop(address)
			}
		}

		// Without a majority nothing is acknowledged, and a group that stops ends what waits.
		m, result := c.member(last.address), make(chan error, 1)
		go func() { result <- engine.ValuesOf(m.engine).Set(context.Background(), engine.Value{Key: "lost"}) }()
		time.Sleep(20 * time.Millisecond) // it is in flight by then
		c.must(m.group.Close())
		if err := <-result; !errors.Is(err, parley.Unavailable) {
			t.Errorf("a write without a majority returned %v", err)
		}
	})
}
