package replica_test

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/strict"
)

// stepped is a cluster in manual mode on disks in memory, whose nodes host several shards.
type stepped struct {
	*testing.T
	random io.Reader
	clock  time.Time
	nodes  []*host
	sent   map[parley.ConversationID]int // how many messages were acknowledged
	drop   func(to *host) bool           // loses messages; may be nil
}

const steppedPartitions = 8

type host struct {
	c       *stepped
	address string
	shards  map[shard.ID]*hosted
	ready   []shard.ID // children that are to be opened

	ships      bool // see replica.Options
	stateHangs bool // writes of the state files do not finish
	logHangs   bool // nor do those of the log

	mu     sync.Mutex // guards below, because the catalogue writes on goroutines of its own
	disk   *vfs.MemFS
	cutIn  int        // writes until the power is cut; 0: never
	remain *vfs.MemFS // what that cut left
}

type hosted struct {
	host   *host
	id     shard.ID
	engine *engine.Engine
	group  *replica.Group
	term   *replica.Term
}

func shardDir(id shard.ID) string {
	if id == 0 {
		return "data"
	}
	return fmt.Sprintf("data/shards/%d", id)
}

// newStepped returns a cluster of voters whose first node leads.
func newStepped(t *testing.T, addresses ...string) *stepped {
	t.Helper()
	c := &stepped{T: t, clock: time.Unix(1e9, 0), random: rand.NewChaCha8([32]byte{}), sent: map[parley.ConversationID]int{}}
	for _, address := range addresses {
		c.nodes = append(c.nodes, &host{c: c, address: address, disk: vfs.NewCrashableMem(), shards: map[shard.ID]*hosted{}})
	}
	first := c.nodes[0]
	c.must(replica.Found(t.Context(), first.disk, "data", first.openEngine(0, false), addresses, false, c.random, nil))
	first.open(0)
	for _, h := range c.nodes[1:] {
		c.join(h, 0)
	}
	c.await("all to vote", func() bool {
		return !slices.ContainsFunc(c.leader(0).group.Status().Members, func(m replica.MemberStatus) bool { return m.Learner })
	})
	return c
}

// clone starts a copy of a cluster that is closed.
func (c *stepped) clone() *stepped {
	next := &stepped{T: c.T, clock: c.clock, random: c.random, sent: maps.Clone(c.sent)}
	for _, h := range c.nodes {
		copied := &host{c: next, address: h.address, disk: h.disk.CrashClone(vfs.CrashCloneCfg{}), shards: map[shard.ID]*hosted{}}
		next.nodes = append(next.nodes, copied)
		copied.start()
	}
	return next
}

func (c *stepped) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *stepped) close() {
	for _, h := range c.nodes {
		h.stop()
	}
}

func (h *host) beforeWrite(op errorfs.Op) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	// Pebble removes files in the background, at any moment.
	if h.cutIn > 0 && op.Kind.ReadOrWrite() == errorfs.OpIsWrite && op.Kind != errorfs.OpFileClose &&
		(op.Kind != errorfs.OpRemove || !strings.Contains(op.Path, "catalogue")) {
		h.cutIn--
		if h.cutIn == 0 {
			random := rand.New(rand.NewPCG(uint64(len(op.Path)), uint64(op.Kind)))
			h.remain = h.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: random})
		}
	}
	return nil
}

func (h *host) fs() vfs.FS { return errorfs.Wrap(h.disk, errorfs.InjectorFunc(h.beforeWrite)) }

func (h *host) openEngine(id shard.ID, replicated bool) *engine.Engine {
	e, err := engine.Open(h.fs(), shardDir(id), engine.Plain{}, engine.Options{
		Partitions: steppedPartitions, HeadSize: 64 << 10, Replicated: replicated, Manual: true, Random: h.c.random, Logger: quiet,
		MergeRaw: true, Now: func() time.Time { return h.c.clock },
	})
	h.c.must(err)
	return e
}

func (h *host) open(id shard.ID) {
	s := &hosted{host: h, id: id, engine: h.openEngine(id, true)}
	var err error
	s.group, err = replica.Open(h.fs(), shardDir(id), s.engine, replica.Options{
		Address: h.address, Transport: s, Manual: true, Ships: h.ships, Random: h.c.random, Logger: quiet,
		ChildDir: shardDir, ChildReady: func(id shard.ID) { h.ready = append(h.ready, id) },
		Elected: func(t *replica.Term) {
			if t.Begin() {
				s.term = t
			}
		},
	})
	h.c.must(err)
	h.shards[id] = s
}

// start opens all shards that the disk has.
func (h *host) start() {
	for id := range shard.ID(steppedPartitions) {
		if _, err := h.disk.Stat(shardDir(id)); err == nil {
			h.open(id)
		}
	}
}

func (h *host) stop() {
	for _, s := range h.shards {
		s.close()
	}
	h.ready = nil
}

func (s *hosted) close() {
	delete(s.host.shards, s.id)
	s.host.c.must(errors.Join(s.group.Close(), s.engine.Close()))
}

func (s *hosted) Send(address string, m *replica.Message) {
	c := s.host.c
	for _, h := range c.nodes {
		if to := h.shards[s.id]; h.address == address && to != nil && (c.drop == nil || !c.drop(h)) {
			to.group.Receive(m)
		}
	}
}

func (c *stepped) all() (all []*hosted) {
	for _, h := range c.nodes {
		for _, id := range slices.Sorted(maps.Keys(h.shards)) {
			all = append(all, h.shards[id])
		}
	}
	return all
}

func (s *hosted) step() bool {
	return s.group.Poll() || (!s.host.logHangs && s.group.StepLog()) || (!s.host.stateHangs && s.group.StepState()) || s.group.StepFeed() ||
		s.engine.Step(engine.PieceApply) || s.engine.Step(engine.PieceLoad) || s.engine.Step(engine.PieceFlush)
}

// step does some work on every replica, and opens new children.
func (c *stepped) step() (worked bool) {
	for _, s := range c.all() {
		worked = s.step() || worked
	}
	for _, h := range c.nodes {
		for _, id := range h.ready {
			worked = true
			if h.shards[id] == nil {
				h.open(id)
			}
		}
		h.ready = nil
	}
	return worked
}

// await returns how many ticks have passed. Time passes only while there is no work.
func (c *stepped) await(what string, done func() bool) (ticks int) {
	c.Helper()
	for !done() {
		if c.step() {
			continue
		}
		for _, s := range c.all() {
			s.group.Tick()
		}
		ticks++
		if ticks > 2000 {
			for _, s := range c.all() {
				c.Logf("%s, shard %d: %v", s.host.address, s.id, s.group.Err())
			}
			c.Fatalf("gave up waiting for %s", what)
		}
	}
	return ticks
}

func (c *stepped) pass(ticks int) {
	began := -1
	c.await("time to pass", func() bool {
		if !c.step() {
			began++
		}
		return began >= ticks
	})
}

// leading returns the leader of a partition, or nil.
func (c *stepped) leading(p parley.PartitionID) *hosted {
	for _, s := range c.all() {
		if s.term == nil || !engine.Owned(s.engine).Has(p) {
			continue
		}
		select {
		case <-s.term.Done():
		default:
			return s
		}
	}
	return nil
}

func (c *stepped) leader(p parley.PartitionID) *hosted {
	c.Helper()
	c.await(fmt.Sprintf("a leader of partition %d", p), func() bool { return c.leading(p) != nil })
	return c.leading(p)
}

// ask returns the result of an asynchronous request.
func (c *stepped) ask(request func(done func(error))) (result error) {
	c.Helper()
	answered := false
	request(func(err error) { result, answered = err, true })
	c.await("an answer", func() bool { return answered })
	return result
}

// repeat makes a request to the leader until it is no longer pending.
func (c *stepped) repeat(id shard.ID, request func(g *replica.Group, done func(error))) {
	c.Helper()
	err := replica.ErrPending
	for ; errors.Is(err, replica.ErrPending) || errors.Is(err, replica.ErrNotLeader); c.pass(1) {
		err = c.ask(func(done func(error)) { request(c.leader(id).group, done) })
	}
	c.must(err)
}

func (c *stepped) join(h *host, id shard.ID) {
	self, err := replica.Identify(h.disk, shardDir(id), c.random)
	c.must(err)
	c.repeat(id, func(g *replica.Group, done func(error)) { g.Join(self, h.address, done) })
	h.install(id, c.leader(id).snapshot())
}

// snapshot returns a disk with the directory "snapshot".
func (s *hosted) snapshot() vfs.FS {
	c, copied := s.host.c, vfs.NewMem()
	engine.ReplicaOf(s.engine).Drive = c.step
	_, err := s.engine.Snapshot(c.Context(), "snapshot")
	engine.ReplicaOf(s.engine).Drive = nil
	c.must(err)
	_, err = vfs.Clone(s.host.disk, copied, "snapshot", "snapshot")
	c.must(errors.Join(err, s.host.disk.RemoveAll("snapshot")))
	return copied
}

func (h *host) install(id shard.ID, snapshot vfs.FS) {
	if s := h.shards[id]; s != nil {
		s.close()
	}
	_, err := vfs.Clone(snapshot, h.disk, "snapshot", shardDir(id)+"/"+replica.Incoming, vfs.CloneSync)
	h.c.must(errors.Join(err, replica.Install(h.disk, shardDir(id))))
	h.open(id)
}

func text(id parley.ConversationID, n int) []byte {
	return fmt.Appendf(nil, "<message %d in %d>", n, id[0])
}

// talk sends a message to each of some conversations, which cover all partitions.
func (c *stepped) talk() {
	c.Helper()
	defer strict.Check(c)
	for i := range byte(24) {
		id := parley.ConversationID{i}
		e := c.leader(shard.Partition(parley.DefaultTenant, id, steppedPartitions)).engine
		n := c.sent[id] + 1
		b := &engine.Batch{Commands: []engine.Command{engine.PlainAppend(e, id, 1, parley.Number(n), text(id, n))}}
		c.must(c.ask(func(done func(error)) {
			b.Done = func(b *engine.Batch) { done(b.Err) }
			c.must(e.Append(b))
		}))
		if r := b.Results[0]; r.Code != parley.OK || r.Seq != parley.Seq(n) {
			c.Fatalf("message %d of conversation %d got %+v", n, i, r)
		}
		c.sent[id] = n
	}
}

// check reads every conversation on every replica, and compares the digests.
func (c *stepped) check() {
	c.Helper()
	defer strict.Check(c)
	for _, s := range c.all() {
		engine.ReplicaOf(s.engine).CloseHead()
	}
	c.pass(20)
	for _, s := range c.all() {
		c.must(s.group.Err())
		got, want := engine.ReplicaOf(s.engine).Cut(), engine.ReplicaOf(c.leader(s.id).engine).Cut()
		if got.Digest != want.Digest || got.Range != want.Range {
			c.Fatalf("%s is at %+v, and the leader at %+v", s.host.address, got, want)
		}
		for id, want := range c.sent {
			p, got := s.engine.Partition(parley.DefaultTenant, id), 0
			var failed error
			for m, err := range s.engine.Read(c.Context(), p, id, parley.SeqRange{From: 1, To: 1000}) {
				failed = err
				if err == nil && slices.Equal(engine.PlainBody(m), text(id, got+1)) {
					got++
				}
			}
			if owns := engine.Owned(s.engine).Has(p); (owns && (got != want || failed != nil)) || (!owns && !errors.Is(failed, engine.ErrForeign)) {
				c.Fatalf("%s, shard %d: read %d of %d messages in partition %d: %v", s.host.address, s.id, got, want, p, failed)
			}
		}
	}
}
