package engine

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// growing is a store in manual mode whose clock advances only with its messages.
type growing struct {
	*Engine
	t    *testing.T
	now  time.Time
	sent int
}

const growingRooms = 3

func openGrowing(t *testing.T, fs vfs.FS, growth int) *growing {
	g := &growing{t: t, now: time.Unix(1_800_000_000, 0)}
	g.Engine = open(t, fs, testDir, Plain{}, Options{Manual: true, HeadGrowth: growth, Now: func() time.Time { return g.now }})
	return g
}

func growingBody(i int) string { return fmt.Sprintf("%-7000d%d", i, i) }

func (g *growing) pass(d time.Duration) {
	g.now = g.now.Add(d)
	g.Step(PieceRoom)
	for g.Step(PieceLog) || g.Step(PieceApply) || g.Step(PieceFlush) || g.Step(PieceMerge) {
	}
}

// fill sends until so many more log files have begun.
func (g *growing) fill(files int, pause time.Duration) {
	for files > 0 {
		g.pass(pause)
		before := g.head.file
		send(g.t, g.Engine, room(1+g.sent%growingRooms), born(1, 1), parley.Number(1+g.sent/growingRooms), growingBody(g.sent))
		g.sent++
		if g.head.file != before {
			files--
		}
	}
	g.pass(0)
}

// check reads everything back, and expects at least the acknowledged messages.
func (g *growing) check(acknowledged int) {
	g.t.Helper()
	defer strict.Check(g.t)
	for r := range growingRooms {
		all, err := readAll(g.t, g.Engine, room(1+r), 1)
		if err != nil || len(all)*growingRooms+r < acknowledged {
			g.t.Fatalf("conversation %d has %d of the %d messages: %v", r, len(all), acknowledged, err)
		}
		for i, m := range all {
			if string(PlainBody(m)) != growingBody(i*growingRooms+r) {
				g.t.Fatalf("conversation %d: message %d has the wrong body", r, m.Seq)
			}
		}
	}
}

func TestHeadsGrowUnderSustainedLoad(t *testing.T) {
	for _, test := range []struct {
		name          string
		growth        int
		pause         time.Duration
		free, flushes uint64
	}{
		{"default", 0, 0, 0, 12},
		{"twofold", 2, 0, 0, 7},
		{"fourfold", 4, 0, 0, 4},
		{"above the limit", 100, 0, 0, 4},
		{"light load", 4, growWithin / 4, 0, 12},
		{"little disk space", 4, 0, 513 << 20, 12},
	} {
		g := openGrowing(t, vfs.NewMem(), test.growth)
		g.diskFree.Store(test.free)
		g.fill(13, test.pause)
		if got := g.Stats().Flushes; got != test.flushes {
			t.Errorf("%s: %d flushes, want %d", test.name, got, test.flushes)
		}
		g.check(g.sent)
		closeEngine(t, g.Engine)
	}
}

func TestGrownHeadsShrinkAfterTheLoad(t *testing.T) {
	fs := vfs.NewCrashableMem()
	g := openGrowing(t, fs, 4)
	defer closeEngine(t, g.Engine)
	shrinks := func(g *growing) {
		t.Helper()
		if s := g.Stats(); g.head.extra == 0 || s.CheckpointDebt != int64(g.head.extra+1)*int64(g.opts.HeadSize) {
			t.Fatalf("the head has %d extra files, and a checkpoint debt of %d", g.head.extra, s.CheckpointDebt)
		}
		g.pass(shrinkAfter)
		g.pass(time.Second)
		if files := g.Stats().Log.Files; files > 3 || len(g.slabs.free) > 0 {
			t.Errorf("%d log files and %d sizes of blocks are kept", files, len(g.slabs.free))
		}
	}
	for range 2 {
		g.fill(10, 0)
		restarted := openGrowing(t, fs.CrashClone(vfs.CrashCloneCfg{}), 4)
		shrinks(restarted)
		restarted.check(g.sent)
		closeEngine(t, restarted.Engine)
		shrinks(g)
		g.check(g.sent)
	}
}

func TestGrownHeadDoesNotDelayErasure(t *testing.T) {
	g := openGrowing(t, vfs.NewMem(), 4)
	defer closeEngine(t, g.Engine)
	g.fill(4, 0)
	log := g.log.(*localLog)
	log.Renew()
	g.fill(1, 0)
	if !log.Renewed() {
		t.Error("the old log files are still there")
	}
}

// The power is cut at random while heads grow, and at every operation of the wide merge.
func TestCrashWithGrownHeads(t *testing.T) {
	strict.Test(t)
	type crash struct {
		fs           *vfs.MemFS
		acknowledged int
	}
	var crashes []crash
	var g *growing
	fs, rng := vfs.NewCrashableMem(), rand.New(rand.NewPCG(testenv.FirstSeed(t), 1))
	g = openGrowing(t, hooked(fs, func(op errorfs.Op) error {
		if inFolder(op, catalogueDir) || !changesDisk(op) || g == nil || g.sent < growingRooms {
			return nil
		}
		if g.merges.runs > 0 || rng.IntN(testenv.Depth(600, 300, 30)) == 0 {
			keep := vfs.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(91), RNG: rand.New(rand.NewPCG(rng.Uint64(), 2))}
			crashes = append(crashes, crash{fs.CrashClone(keep), g.sent})
		}
		return nil
	}), 4)
	g.fill(72, 0)
	all := g.segments.current.Load().all
	if s := g.Stats(); s.Merges != 1 || all[0].level != wideMergeLevel || all[0].id < 16 || s.MergedBytes > s.FlushedBytes/2 {
		t.Errorf("%d merges made %+v, want one that compresses", s.Merges, all[0].listed)
	}
	g.check(g.sent)
	closeEngine(t, g.Engine)
	for i, c := range crashes {
		after := &growing{t: t, Engine: open(t, c.fs, testDir, Plain{}, Options{HeadGrowth: 1 + i%headGrowthMax})}
		after.check(c.acknowledged)
		if err := after.Settle(t.Context()); err != nil {
			t.Error(err)
		}
		after.check(c.acknowledged)
		closeEngine(t, after.Engine)
	}
	t.Logf("%d power cuts", len(crashes))
}
