package engine

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

// Replicas with different options work at random times, through leader changes, power cuts,
// snapshots and failures of the archive.
func TestReplicatedTiersRandom(t *testing.T) {
	firstSeed, lastSeed := testenv.Seeds(t, testenv.Depth[uint64](2, 6, 300))
	for seed := firstSeed; seed <= lastSeed; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c := newTierCluster(t, seed, nil)
			c.send(0, segment.PageMessages, 0)
			for range 120 {
				c.randomStep()
			}
			c.finish()
		})
	}
}

func (c *tierCluster) randomStep() {
	n, conversation := c.nodes[c.rng.IntN(len(c.nodes))], c.rng.IntN(4)
	switch x := c.rng.IntN(20); {
	case x < 6:
		c.send(conversation, 1+c.rng.IntN(15*conversation+1), c.rng.IntN(100))
	case x < 9 && len(c.sent[conversation]) > 0:
		from := 1 + c.rng.IntN(len(c.sent[conversation]))
		c.erase(conversation, from, min(from+c.rng.IntN(4), len(c.sent[conversation])))
	case x < 12:
		c.pass(time.Duration(c.rng.Int64N(int64(3 * day))))
	case x < 13:
		c.elect(n)
	case x < 14:
		n.catchUp()
		n.e.Step(PieceMerge) // a seal that a leader proposes here may be lost
	case x < 15 && n != c.leader:
		n.install(c.nodes[(slices.Index(c.nodes, n)+1)%len(c.nodes)])
	case x < 17:
		n.cutPower(1+c.rng.IntN(60), func() { c.must(n.settle()) })
	default:
		n.fault = func(string, string) object.Fault {
			if other := c.nodes[c.rng.IntN(len(c.nodes))]; other != n && c.rng.IntN(8) == 0 {
				c.elect(other)
				c.must(other.settle())
			}
			return []object.Fault{object.Refused, object.Unanswered, object.None}[min(c.rng.IntN(12), 2)]
		}
		_ = n.settle() // it may fail, but the engine may not
		n.fault = nil
		c.must(n.e.Err())
	}
}

// Followers seal what the leader has logged, one seal at a time, and nothing by their own options.
func TestReplicatedTiersSeals(t *testing.T) {
	c := newTierCluster(t, 1, nil)
	eager, late := c.nodes[2], c.nodes[1]
	c.send(1, segment.PageMessages, 0)
	c.pass(2*day + time.Hour)
	c.must(eager.settle())
	if got := pagesOf(eager); len(got) > 0 {
		t.Fatalf("a follower sealed by its own options: %v", got)
	}
	for range 3 {
		for range mergeWidth + 1 {
			c.send(1, 7, 0)
		}
		c.pass(2 * day)
		c.must(c.leader.settle())
	}
	c.must(late.settle())
	if len(pagesOf(late)) != 3 {
		t.Errorf("three seals made %v", pagesOf(late))
	}
	c.settle()
	c.checkEqual()
}

// Long messages fill a page on a replica that has not erased them yet, and none on one that has.
func TestReplicatedTiersSealIgnoresErasureTiming(t *testing.T) {
	c := newTierCluster(t, 1, nil)
	c.send(0, segment.PageMessages, 0)
	c.send(1, 20, segment.PageBytes/16)
	c.pass(3*day + time.Hour)
	c.must(c.leader.settle())
	c.erase(1, 1, 20)
	c.settle()
	c.checkEqual()
	c.finish()
}

// sealedTierCluster has one page segment on every node, which is due for the archive.
func sealedTierCluster(t *testing.T) *tierCluster {
	t.Helper()
	c := newTierCluster(t, 1, nil)
	c.send(1, 2*segment.PageMessages, 50)
	c.pass(3*day + time.Hour)
	c.settle()
	c.pass(3 * day)
	return c
}

// once has f run before the node's next such call to the archive.
func (n *tierNode) once(call string, f func()) {
	n.fault = func(made, _ string) object.Fault {
		if made == call {
			n.fault = nil
			f()
		}
		return object.None
	}
}

// A leader is deposed before each kind of call to the archive, and goes on after its successor
// has archived and rewritten the segment.
func TestReplicatedTiersDeposedLeader(t *testing.T) {
	for _, call := range []string{"put", "get", "list", "delete"} {
		t.Run(call, func(t *testing.T) {
			c := sealedTierCluster(t)
			old, next := c.leader, c.nodes[1]
			if call == "list" || call == "delete" {
				c.erase(1, 1, 1)
				c.settle()
				c.erase(1, 2, 2)
				c.pass(2 * day)
				c.settle()
				c.pass(tierKeep)
			}
			var before map[string][]byte
			old.once(call, func() {
				c.elect(next)
				c.must(next.settle())
				c.erase(1, 5, 9)
				c.pass(day)
				c.must(next.settle())
				before = objectsIn(t, c.archive)
			})
			if err := old.settle(); before == nil || (err != nil && !errors.Is(err, parley.Unavailable)) {
				t.Fatalf("deposed: %t, error: %v", before != nil, err)
			}
			after := objectsIn(t, c.archive)
			for name, b := range before {
				if !slices.Equal(after[name], b) {
					t.Fatalf("the deposed leader changed or deleted %s", name)
				}
			}
			if call == "put" && len(after) != len(before)+1 {
				t.Errorf("the late upload left %v", slices.Collect(maps.Keys(after)))
			}
			c.finish()
		})
	}
}

// A decision of one term is not logged in another, even by the same node.
func TestReplicatedTiersReelected(t *testing.T) {
	c := sealedTierCluster(t)
	n := c.leader
	n.once("put", func() {
		c.elect(c.nodes[1])
		c.must(c.nodes[1].settle())
		c.elect(n)
	})
	if err := n.settle(); !errors.Is(err, errNotLeader) {
		t.Errorf("an upload of an earlier term ended with %v", err)
	}
	c.finish()
}

// A follower erases a body in its own file, and then gets an object that still has it.
func TestReplicatedTiersErasureSurvivesAdoption(t *testing.T) {
	c := sealedTierCluster(t)
	f := c.nodes[1]
	c.must(c.leader.settle())
	c.erase(1, 3, 4)
	c.pass(day)
	for f.catchUp(); f.e.Step(PieceMerge); {
	}
	if n := f.e.Stats().Erasing; n != 0 {
		t.Fatalf("%d erasures wait before the follower has seen the archive", n)
	}
	c.must(f.settle())
	if s := f.e.Stats(); s.Erasing != 2 || s.Archive.Segments != 1 {
		t.Fatalf("%d erasures wait for %d archived segments", s.Erasing, s.Archive.Segments)
	}
	c.elect(f)
	c.pass(day)
	c.must(f.settle())
	leaving, err := f.e.Leaving()
	if err != nil || len(leaving) != 1 || len(objectsIn(t, c.archive)) != 2 {
		t.Fatalf("after the rewrite, %v is to be deleted: %v", leaving, err)
	}
	c.pass(tierKeep - time.Minute)
	if c.settle(); len(objectsIn(t, c.archive)) != 2 {
		t.Error("the replaced object was deleted before ArchiveKeep")
	}
	c.finish()
}

// A follower keeps its file, and applies, while its archive fails or is the wrong one.
func TestReplicatedTiersUnreachableArchive(t *testing.T) {
	c := sealedTierCluster(t)
	c.must(c.leader.settle())
	f := c.nodes[2]
	for _, fault := range []object.Fault{object.Refused, object.Missing} {
		f.fault = func(string, string) object.Fault {
			c.send(2, 1, 0)
			c.checkReads(f) // in the middle of the call
			return fault
		}
		if err := f.settle(); err == nil || f.e.Err() != nil || f.e.Stats().Pages != 1 {
			t.Fatalf("fault %d: %v, and %d local page segments", fault, err, f.e.Stats().Pages)
		}
	}
	f.fault = nil
	c.must(f.settle())
	if s := f.e.Stats(); s.Pages != 0 || s.Archive.Reads != 0 || s.Archive.Sent != 0 {
		t.Errorf("a follower with the same bytes: %d local page segments, %+v", s.Pages, s.Archive)
	}
	c.finish()
}

// The power is cut at each write while a follower seals and adopts, and while a leader seals,
// uploads and rewrites.
func TestReplicatedTiersPowerCut(t *testing.T) {
	for node := range 2 {
		for write, cut := 1, true; cut; write += testenv.Depth(17, 7, 1) {
			t.Run(fmt.Sprintf("node %d, write %d", node, write), func(t *testing.T) {
				cut = false
				c := newTierCluster(t, 1, nil)
				c.send(1, segment.PageMessages, 0)
				c.pass(6 * day)
				cut = c.nodes[node].cutPower(write, func() {
					for seq := 1; seq <= 2; seq++ {
						c.must(c.leader.settle())
						c.erase(1, seq, seq)
						c.pass(2 * day)
						c.must(c.nodes[node].settle())
					}
				})
				c.elect(c.nodes[node])
				c.finish()
			})
		}
	}
}

// A converted store reads, rewrites and deletes the objects that it had as a standalone one. Its
// snapshot, opened as a standalone store, reads those of the cluster.
func TestReplicatedTiersConversion(t *testing.T) {
	c := newTierCluster(t, 1, func(c *tierCluster) {
		for range 2 {
			c.send(1, segment.PageMessages, 0)
			c.pass(6 * day)
			c.must(c.leader.e.Settle(t.Context()))
		}
		c.erase(1, 1, 1)
		c.pass(2 * day)
		c.must(c.leader.e.Settle(t.Context()))
	})
	c.settle()
	c.checkEqual()
	if leaving, err := c.leader.e.Leaving(); err != nil || len(leaving) != 1 || len(objectsIn(t, c.archive)) != 3 {
		t.Fatalf("%v is to be deleted: %v", leaving, err)
	}
	c.elect(c.nodes[2])
	c.erase(1, 2, 2)
	c.finish()
	if pages := pagesOf(c.leader); !strings.Contains(pages[0], "_") || strings.Contains(pages[1], "_") {
		t.Errorf("want one object of the cluster and one of before, got %v", pages)
	}

	_, err := c.leader.e.Snapshot(t.Context(), "restored")
	c.must(err)
	opts := c.leader.opts
	opts.Replicated, opts.Detached = false, true
	e := open(t, c.leader.disk, "restored", erasing{}, opts)
	defer closeEngine(t, e)
	if got, want := bodies(t, e, room(1)), bodies(t, c.leader.e, room(1)); got != want {
		t.Errorf("the restored store has %q, want %q", got, want)
	}
}

// soleMember commits each proposal at once, on a goroutine.
type soleMember struct {
	tierNode
	proposed chan struct{}
}

func (m *soleMember) Proposed() {
	select {
	case m.proposed <- struct{}{}:
	default:
	}
}

// With the engine's own goroutines, a leader seals and archives without being asked. While an
// upload hangs it takes messages, and it can be closed.
func TestReplicatedTiersInBackground(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		store := &object.Faulty{Store: object.NewMemory(time.Now), StallTime: 100 * day, Fault: func(string, string) object.Fault {
			if hangs.Load() {
				return object.Stalled
			}
			return object.None
		}}
		fs, opts := vfs.NewMem(), Options{SealEvery: time.Minute, SealAfter: 1, Archive: store, ArchiveAfter: 1, EraseWithin: time.Hour}
		if err := Replicate(t.Context(), open(t, fs, testDir, erasing{}, opts), nil, nil); err != nil {
			t.Fatal(err)
		}
		opts.Replicated = true
		e := open(t, fs, testDir, erasing{}, opts)
		defer closeEngine(t, e)
		r, m := ReplicaOf(e), &soleMember{proposed: make(chan struct{}, 1)}
		var feeder sync.WaitGroup
		defer feeder.Wait()
		defer r.Stop()
		r.Start(m)
		r.Elected(2)
		r.Lead(2)
		feeder.Go(func() {
			for index := uint64(2); ; {
				if data := r.Take(2); data != nil && r.Feed(Entry{Index: index, Term: 2, Data: data}) == nil {
					index++
					continue
				}
				select {
				case <-m.proposed:
				case <-r.stopped:
					return
				}
			}
		})
		for round := range 2 {
			for n := range segment.PageMessages {
				send(t, e, room(round), born(1, 1), parley.Number(n+1), "body")
			}
			if err := e.Checkpoint(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Minute)
			if s := e.Stats(); s.Archive.Segments != 1 || s.Pages != round {
				t.Fatalf("round %d: %d page segments are local, and %d archived", round, s.Pages, s.Archive.Segments)
			}
			hangs.Store(true)
		}
		if got := send(t, e, room(2), born(1, 1), 1, "body"); got.Seq != 1 {
			t.Errorf("while an upload hangs: %+v", got)
		}
	})
}

// However damage is met, the replica reports it and makes no snapshot, until it has installed one.
func TestReplicaDamage(t *testing.T) {
	for name, meet := range map[string]func(c *tierCluster, n *tierNode){
		"read": func(c *tierCluster, n *tierNode) {
			if _, err := readAll(c, n.e, room(1), 1); !IsDamage(err) {
				c.Errorf("read: %v", err)
			}
		},
		"merge": func(c *tierCluster, n *tierNode) {
			for range mergeWidth {
				c.send(2, 1, 0)
			}
			c.must(n.settle())
		},
		"scrubber": func(c *tierCluster, n *tierNode) {
			n.e.opts.ScrubEvery = time.Hour
			for range 4 {
				n.e.Step(PieceScrub)
				c.pass(time.Hour)
			}
		},
		"snapshot": func(c *tierCluster, n *tierNode) {
			_, err := n.e.Snapshot(c.Context(), "offered")
			c.must(errors.Join(err, ReplicaOf(n.e).CheckFile(c.Context(), "offered", "wal/000000000001.wal")))
			if err := ReplicaOf(n.e).CheckFile(c.Context(), "offered", "segments/"+segment.FileName(1, 1)); !IsDamage(err) {
				c.Errorf("check: %v", err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newTierCluster(t, 1, nil)
			n := c.nodes[1]
			c.send(1, 10, 0)
			n.catchUp()
			c.must(ReplicaOf(n.e).Damage())
			damageLastBlock(t, n.disk, n.e.segments.current.Load().all[0])
			meet(c, n)
			if err := ReplicaOf(n.e).Damage(); !IsDamage(err) || !strings.Contains(err.Error(), segment.FileName(1, 1)) {
				t.Fatalf("damage: %v", err)
			}
			if _, err := n.e.Snapshot(t.Context(), "refused"); !IsDamage(err) {
				t.Errorf("snapshot: %v", err)
			}
			n.install(c.leader)
			c.must(ReplicaOf(n.e).Damage())
			c.settle()
			c.checkEqual()
		})
	}
}

// damageLastBlock flips a bit in the last block of a segment.
func damageLastBlock(t *testing.T, fs vfs.FS, o *openSegment) {
	t.Helper()
	var last segment.Block
	if err := o.reader.Verify(func(b segment.Block, _ error) { last = b }); err != nil {
		t.Fatal(err)
	}
	flip(t, fs, o.files[0], last.Offset+last.Size/2)
}
