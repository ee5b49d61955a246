package engine

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/store/budget"
	"github.com/parleychat/parley/internal/test/testenv"
)

// soleVoter commits each entry of its replica at once.
type soleVoter struct {
	*Engine
	proposed chan struct{}
	renewals atomic.Int32
}

func (s *soleVoter) Flushed(ReplicaCut) {}
func (s *soleVoter) Renew()             { s.renewals.Add(1) }
func (s *soleVoter) Renewed() bool      { return true }
func (s *soleVoter) Proposed() {
	select {
	case s.proposed <- struct{}{}:
	default:
	}
}

// budgeted opens replicas that share a budget.
func budgeted(t *testing.T, fs vfs.FS, n int, limits budget.Limits, o Options) (*budget.Node, []*soleVoter) {
	t.Helper()
	node, all := budget.New(fs, "/", limits), make([]*soleVoter, n)
	for i := range all {
		dir := fmt.Sprint("shard", i)
		if err := Replicate(t.Context(), open(t, fs, dir, Plain{}, Options{Partitions: o.Partitions, HeadSize: 1 << 20}), nil, nil); err != nil {
			t.Fatal(err)
		}
		o.Replicated, o.Budget = true, node
		s := &soleVoter{Engine: open(t, fs, dir, Plain{}, o), proposed: make(chan struct{}, 1)}
		r, stop := ReplicaOf(s.Engine), make(chan struct{})
		r.Start(s)
		r.Elected(2)
		r.Lead(2)
		var feeding sync.WaitGroup
		feeding.Go(func() {
			for index := uint64(2); ; {
				if data := r.Take(2); data != nil {
					_ = r.Feed(Entry{Index: index, Term: 2, Data: data}) // Close reports it
					index++
					continue
				}
				select {
				case <-s.proposed:
				case <-stop:
					return
				}
			}
		})
		t.Cleanup(func() {
			close(stop)
			feeding.Wait()
			closeEngine(t, s.Engine)
		})
		all[i] = s
	}
	return node, all
}

// tendUntil repeats the node's tick until something is true.
func tendUntil(t *testing.T, node *budget.Node, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(testenv.Patience); !done(); time.Sleep(time.Millisecond) {
		if node.Tend(); time.Now().After(deadline) {
			t.Fatalf("timed out: %s", what)
		}
	}
}

func TestRowMemoryMovesToTheBusyReplica(t *testing.T) {
	t.Parallel()
	const rows, total = 1500, 256 << 10
	node, stores := budgeted(t, vfs.NewMem(), 4, budget.Limits{Rows: total, Blocks: 1 << 20}, Options{})
	for _, s := range stores[2:] {
		for i := range rows {
			send(t, s.Engine, room(i), born(1, 1), 1, fmt.Sprint("in ", i))
			if i%20 == 0 {
				node.Tend()
			}
		}
		if err := s.Checkpoint(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := s.Stats().RowBytes; got < total/2 {
			t.Errorf("the only busy replica of 4 keeps %d of %d bytes of rows", got, total)
		}
	}
	tendUntil(t, node, "the rows fit the budget", func() bool { return stores[2].Stats().RowBytes+stores[3].Stats().RowBytes <= total/16*17 })

	var readers sync.WaitGroup
	for part := range 8 {
		readers.Go(func() {
			for i := part; i < rows; i += 8 {
				all, err := readAll(t, stores[2].Engine, room(i), 1)
				if err != nil || len(all) != 1 || string(PlainBody(all[0])) != fmt.Sprint("in ", i) {
					t.Errorf("conversation %d has %d messages: %v", i, len(all), err)
				}
			}
		})
	}
	readers.Wait()
	if stores[2].Stats().Loads == 0 {
		t.Error("no row was loaded by the node's readers")
	}
	var cached, limit int64
	for _, s := range stores {
		cached, limit = cached+s.Stats().BlockBytes, limit+s.Stats().BlockMax
	}
	if cached == 0 || limit != 1<<20 {
		t.Errorf("the replicas report %d of %d bytes of cached blocks", cached, limit)
	}
}

func TestIdleReplicaFlushesItsHead(t *testing.T) {
	t.Parallel()
	node, stores := budgeted(t, vfs.NewMem(), 2, budget.Limits{Rows: 1 << 20}, Options{})
	little, much := stores[0], stores[1]
	send(t, little.Engine, room(1), born(1, 1), 1, "little")
	for n := range parley.Number(10) {
		send(t, much.Engine, room(1), born(1, 1), n+1, strings.Repeat("x", idleHeadMin/10))
	}
	tendUntil(t, node, "the head is flushed", func() bool { return much.Stats().Flushes > 0 && much.member.Usage().OpenHead == 0 })
	for range 3 * idleTicks {
		node.Tend()
	}
	if got := little.Stats().Applied; got != 1 {
		t.Errorf("a replica with one small message has applied %d commands", got)
	}
	if all, err := readAll(t, much.Engine, room(1), 1); err != nil || len(all) != 10 {
		t.Errorf("read %d of 10 messages: %v", len(all), err)
	}
}

func TestReplicaObeysItsGrant(t *testing.T) {
	t.Parallel()
	node, stores := budgeted(t, vfs.NewMem(), 1, budget.Limits{Rows: 1 << 20}, Options{})
	s, grant := stores[0], budget.Grant{RowLimit: 1 << 20, Part: 1}
	node.Leave(&s.member) // the test makes the grants
	send(t, s.Engine, room(1), born(1, 1), 1, "first")
	grant.Refuse, grant.CloseHead = true, true
	s.member.Tend(grant)
	if _, err := s.AppendWait(t.Context(), PlainAppend(s.Engine, room(1), born(1, 1), 2, nil)); !errors.Is(err, parley.Overloaded) {
		t.Errorf("a replica that is to refuse answers %v", err)
	}
	tendUntil(t, node, "the leader closes its head", func() bool { return s.Stats().Flushes == 1 })
	ReplicaOf(s.Engine).Resign()
	tendUntil(t, node, "the follower asks for a cut", func() bool { s.member.Tend(grant); return s.renewals.Load() > 0 })
}

// It is not parallel, because it measures the process.
func TestIdleReplicaCostsLittle(t *testing.T) {
	const replicas = 24
	measure := func() (heap, goroutines int) {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc), runtime.NumGoroutine()
	}
	heap, goroutines := measure()
	node, stores := budgeted(t, vfs.NewMem(), replicas, budget.Limits{Rows: 1 << 30, Blocks: 64 << 20}, Options{Partitions: 256})
	for _, s := range stores {
		send(t, s.Engine, room(1), born(1, 1), 1, "hello")
	}
	tendUntil(t, node, "the background work ends", func() bool { return runtime.NumGoroutine()-goroutines <= 6*replicas })
	if now, _ := measure(); (now-heap)/replicas > 1<<20 && !underRace { // the race build keeps off-heap memory on the heap
		t.Errorf("an idle replica takes %d KiB of heap, with its files", (now-heap)/replicas>>10)
	}
}
