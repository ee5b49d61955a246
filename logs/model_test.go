package logs

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// modelLog is what a log must contain.
type modelLog struct {
	records []string // including trimmed ones
	trimmed int
	listed  bool
}

// modelClient changes logs of its own. After a power cut, each must be between its two states.
type modelClient struct {
	t            *testing.T
	id           int
	random       *rand.Rand
	acknowledged map[string]modelLog // before the cut
	attempted    map[string]modelLog // including the call that the cut interrupted
}

// TestPowerCuts cuts the power while clients write. The seed decides their calls, but not the scheduling of goroutines.
func TestPowerCuts(t *testing.T) {
	strict.Test(t)
	first, last := testenv.Seeds(t, testenv.Depth[uint64](2, 4, 200))
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint("PARLEY_SEED=", seed), func(t *testing.T) { runModel(t, seed) })
	}
}

func runModel(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	clients := make([]modelClient, 12)
	for i := range clients {
		clients[i] = modelClient{t: t, id: i, attempted: map[string]modelLog{}}
	}
	disk, o := vfs.NewCrashableMem(), tiny(Options{EraseWithin: time.Second})
	s := openOn(t, disk, "data", o)
	for range 6 {
		var off atomic.Bool
		var calls atomic.Int64
		var group sync.WaitGroup
		cutAt := 1 + random.Int64N(600)
		loss := vfs.CrashCloneCfg{UnsyncedDataPercent: 50 * random.IntN(3), RNG: rand.New(rand.NewPCG(seed, random.Uint64()))}
		for i := range clients {
			c := &clients[i]
			c.random = rand.New(rand.NewPCG(seed, random.Uint64()))
			c.acknowledged = maps.Clone(c.attempted)
			group.Go(func() {
				for c.step(s); !off.Load(); c.step(s) {
					c.acknowledged = maps.Clone(c.attempted)
					if calls.Add(1) == cutAt {
						off.Store(true)
						disk = disk.CrashClone(loss)
					}
				}
			})
		}
		group.Wait()
		is(t, s.Close(), nil)
		s = openOn(t, disk, "data", o)
		listed := names(t, s)
		for _, c := range clients {
			for name := range c.attempted {
				c.checkRecovered(s, name, slices.Contains(listed, name))
			}
		}
	}
}

func (c *modelClient) name() string { return fmt.Sprint(c.id, "/", c.random.IntN(1+c.random.IntN(40))) }

func (c *modelClient) data() []byte {
	return []byte(strings.Repeat(fmt.Sprintf("%016x", c.random.Uint64()), 1+c.random.IntN(80)))
}

func (c *modelClient) appended(name string, data []byte, r Result) {
	defer strict.Check(c.t)
	l := c.attempted[name]
	l.records, l.listed = append(l.records, string(data)), true
	c.attempted[name] = l
	if r.Err != nil || r.Seq != uint64(len(l.records)) {
		c.t.Errorf("append to %s: got %v, want sequence %d", name, r, len(l.records))
	}
}

func (c *modelClient) step(s *Store) {
	ctx, name := c.t.Context(), c.name()
	l := c.attempted[name]
	var err error
	switch c.random.IntN(12) {
	case 0:
		through := c.random.IntN(len(l.records) + 3)
		err = s.Trim(ctx, name, uint64(through))
		l.trimmed = max(l.trimmed, min(through, len(l.records)))
		c.attempted[name] = l
	case 1:
		err = s.Delete(ctx, name)
		c.attempted[name] = modelLog{records: l.records, trimmed: len(l.records)}
	case 2, 3, 4:
		c.race(s, name, uint64(len(l.records)))
	case 5, 6, 7:
		entries := make([]Entry, c.random.IntN(11))
		for i := range entries {
			entries[i] = Entry{Log: []string{name, c.name()}[i%2], Data: c.data()}
		}
		var results []Result
		results, err = s.AppendBatch(ctx, entries)
		for i, e := range entries {
			c.appended(e.Log, e.Data, results[i])
		}
	case 8:
		c.checkRecords(s, name)
	default:
		data := c.data()
		seq, err := s.Append(ctx, name, data)
		c.appended(name, data, Result{seq, err})
	}
	if err != nil {
		c.t.Error(err)
	}
}

// race makes two concurrent appends that require the same sequence.
func (c *modelClient) race(s *Store, name string, last uint64) {
	defer strict.Check(c.t)
	data := [2][]byte{c.data(), c.data()}
	var results [2]Result
	var group sync.WaitGroup
	for i := range results {
		group.Go(func() { results[i].Seq, results[i].Err = s.AppendIf(c.t.Context(), name, last, data[i]) })
	}
	group.Wait()
	loser := slices.IndexFunc(results[:], func(r Result) bool { return errors.Is(r.Err, ErrConflict) })
	if loser < 0 {
		c.t.Errorf("two appends to %s after %d: got %v, want one conflict", name, last, results)
		return
	}
	c.appended(name, data[1-loser], results[1-loser])
}

func (c *modelClient) checkRecords(s *Store, name string) {
	defer strict.Check(c.t)
	l := c.attempted[name]
	backward := must(collect(s.ReadBackward(c.t.Context(), name, Newest)))
	slices.Reverse(backward)
	same := func(r Record, want string) bool { return string(r.Data) == want && l.records[r.Seq-1] == want }
	for _, got := range [][]Record{must(collect(s.Read(c.t.Context(), name, Oldest))), backward} {
		if !slices.EqualFunc(got, l.records[l.trimmed:], same) {
			c.t.Errorf("the %d records of %s are not the model's %d to %d", len(got), name, l.trimmed+1, len(l.records))
		}
	}
}

// checkRecovered checks a log after a power cut, and adopts the outcome of the interrupted call.
func (c *modelClient) checkRecovered(s *Store, name string, listed bool) {
	defer strict.Check(c.t)
	before, after := c.acknowledged[name], c.attempted[name]
	last := int(must(s.Last(c.t.Context(), name)))
	trimmed := last - len(must(collect(s.Read(c.t.Context(), name, Oldest))))
	switch {
	case last < len(before.records) || last > len(after.records):
		c.t.Fatalf("%s ends at %d, want %d to %d", name, last, len(before.records), len(after.records))
	case trimmed != before.trimmed && trimmed != after.trimmed:
		c.t.Fatalf("%s is trimmed through %d, want %d or %d", name, trimmed, before.trimmed, after.trimmed)
	case listed != before.listed && listed != after.listed, !listed && trimmed < last:
		c.t.Fatalf("%s: listed is %v", name, listed)
	}
	c.attempted[name] = modelLog{after.records[:last], trimmed, listed}
	c.checkRecords(s, name)
}
