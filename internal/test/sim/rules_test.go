package sim

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/simdisk"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/internal/verify"
)

// TestGuests is TestSimulator with more lives, in which most requests use rules version 2.
func TestGuests(t *testing.T) {
	var mu sync.Mutex
	var sum Figures
	seeds := eachSeed(t, testenv.Depth[uint64](3, 6, 100), func(seed uint64) {
		f, err := Run(Options{Seed: seed, Guests: true, Generations: 6, Steps: 200})
		if err != nil {
			t.Errorf("%v\nrepeat with: PARLEY_SEED=%d go test ./internal/test/sim -run TestGuests", err, seed)
		}
		mu.Lock()
		defer mu.Unlock()
		sum.Add(f)
	})
	t.Logf("%d seeds\n%v", seeds, sum)
	if !t.Failed() && seeds >= 3 && (sum.Erasures == 0 || sum.Resumed == 0 || sum.Upgrades == 0) {
		t.Error("no erasure was finished, none was resumed, or no store was upgraded")
	}
}

// heldAtVersion1 returns a simulation whose store has rules version 1 and some history. Its direct
// conversations with an erased user are still open, so that an upgrade has to close them.
func heldAtVersion1(t *testing.T) *simulation {
	t.Helper()
	s, err := newSimulation(Options{Seed: 1, Guests: true}, &trace{})
	if err != nil {
		t.Fatal(err)
	}
	s.rules = 1
	old, err := chat.OpenAtAnyRules(newMount(s.disk, s.catalogue), dir, s.byHand())
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(writeVersion1(t.Context(), old), old.Close(), s.judge()); err != nil {
		t.Fatal(err)
	}
	s.rules = chat.NewestRules
	if n := upgraded(s.model); n != 0 || len(s.model.Conversations) == 0 {
		t.Fatalf("%d conversations, %d partitions with rules version 2", len(s.model.Conversations), n)
	}
	return s
}

func writeVersion1(ctx context.Context, s *chat.Service) error {
	erased, err := s.Enter(ctx, parley.DefaultTenant, "erased", [16]byte{})
	if err != nil {
		return err
	}
	for i := range 2 * partitions {
		peer, err := s.Login(ctx, parley.DefaultTenant, fmt.Sprint("peer-", i), chat.Device{})
		if err != nil {
			return err
		}
		c, err := s.CreateDirect(ctx, peer.Identity, erased.User)
		if err != nil {
			return err
		}
		d := parley.Draft{Conversation: c, Stream: peer.Stream, Number: 1, Kind: parley.KindText, Body: []byte("hello")}
		if _, err := s.Send(ctx, peer.Identity, d); err != nil {
			return err
		}
	}
	return s.Erase(ctx, erased, false)
}

func liveAndJudge(t *testing.T, s *simulation, p *plan, steps int) {
	t.Helper()
	if err := s.live(p, steps); err != nil {
		t.Fatal(err)
	}
	if err := s.judge(); err != nil {
		t.Fatal(err)
	}
}

// upgraded counts the partitions with rules version 2 or later.
func upgraded(m *verify.Model) (n int) {
	for p := range parley.PartitionID(partitions) {
		n += int(min(m.RulesVersion(p)-1, 1))
	}
	return n
}

// version1 is a machine that claims to know only rules version 1.
type version1 struct{ *chat.Machine }

func (version1) NewestRules() uint32 { return 1 }

// The power goes at each log sync of the start that upgrades a store. The next start completes the upgrade.
func TestPowerCutDuringUpgrade(t *testing.T) {
	halfway := false
	for at := 1; ; at++ {
		s := heldAtVersion1(t)
		opening := s.figures.Opening
		liveAndJudge(t, s, &plan{rng: s.rng, on: true, cut: change{at: at, op: simdisk.Sync, ofLog: true}}, 0)
		if s.figures.Opening == opening {
			break
		}
		// A program that knows only version 1 is kept out as soon as the catalogue has a later one.
		copied := newMount(s.disk.Clone(), s.catalogue.CrashClone(vfs.CrashCloneCfg{}))
		e, err := engine.Open(copied, dir, version1{&chat.Machine{}}, s.byHand().Engine)
		switch {
		case errors.Is(err, engine.ErrNewerRules):
			halfway = true
		case err != nil:
			t.Fatal(err)
		case upgraded(s.model) > 0:
			t.Fatalf("sync %d: the log has a later version, but a program with version 1 opens it", at)
		default:
			if err := e.Close(); err != nil {
				t.Fatal(err)
			}
		}
		liveAndJudge(t, s, &plan{rng: s.rng}, 60)
		if n := upgraded(s.model); n != partitions {
			t.Fatalf("sync %d: %d of %d partitions were upgraded", at, n, partitions)
		}
	}
	if !halfway {
		t.Error("no power cut came after the catalogue recorded the new version")
	}
}

// If only some partitions have version 2, the next start upgrades all of them.
func TestPartialUpgrade(t *testing.T) {
	s := heldAtVersion1(t)
	e, err := engine.Open(newMount(s.disk, s.catalogue), dir, &chat.Machine{}, s.byHand().Engine)
	if err != nil {
		t.Fatal(err)
	}
	err = engine.RequireRules(e, 2)
	if err == nil {
		_, err = e.AppendWait(t.Context(), engine.Command{Partition: 3, Kind: 31, Version: 1, Body: binary.LittleEndian.AppendUint32(nil, 2)})
	}
	if err := errors.Join(err, e.Close(), s.judge()); err != nil || upgraded(s.model) != 1 {
		t.Fatalf("%d partitions were upgraded: %v", upgraded(s.model), err)
	}
	liveAndJudge(t, s, &plan{rng: s.rng}, 100)
	if n := upgraded(s.model); n != partitions {
		t.Errorf("%d of %d partitions were upgraded", n, partitions)
	}
}
