package budget

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/tiering/segment"
)

const mib = 1 << 20

// simulate has each store try to load its demand of rows in every tick, and evict above its limit.
func simulate(stores []*account, ticks int, total int64, demand func(i int) int64) (used int64) {
	for range ticks {
		used = 0
		for i, a := range stores {
			u := a.Usage
			u.Rows = min(u.Rows+demand(i), a.RowLimit)
			u.RowsRead += uint64(demand(i) / 256)
			a.read(u)
			a.Grant, used = Grant{}, used+u.Rows
		}
		shareRows(stores, total)
	}
	return used
}

func TestRowsAreSharedByNeed(t *testing.T) {
	const total = 1024 * mib
	stores := make([]*account, 256)
	for i := range stores {
		stores[i] = &account{}
	}
	only := func(busy int) func(int) int64 {
		return func(i int) int64 {
			if i == busy {
				return 100 * mib
			}
			return 0
		}
	}
	if simulate(stores, 20, total, only(7)); stores[7].Rows < total/10*9 {
		t.Errorf("a busy store beside 255 empty ones has %d MiB", stores[7].Rows/mib)
	}
	if used := simulate(stores, 200, total, func(int) int64 { return mib }); used > total/16*17 || stores[0].Rows < total/256/10*9 {
		t.Errorf("256 busy stores use %d MiB, and one of them %d KiB", used/mib, stores[0].Rows>>10)
	}
	used := simulate(stores, 120, total, only(9))
	if used > total/16*17 || stores[9].Rows < total/10*7 || stores[0].Rows < total/floorPart/256 {
		t.Errorf("a busy store beside 255 full, idle ones has %d of %d MiB, and an idle one %d KiB",
			stores[9].Rows/mib, used/mib, stores[0].Rows>>10)
	}
}

func TestHeadsAreSharedByNeed(t *testing.T) {
	type head struct {
		open, closed          int64
		leads, closes, refuse bool
	}
	for name, heads := range map[string][]head{
		"within the budget":           {{open: 64, leads: true}, {open: 30, leads: true}},
		"the largest is closed":       {{open: 10, leads: true}, {open: 60, leads: true, closes: true}, {open: 50, leads: true}},
		"a follower waits":            {{open: 60}, {open: 50, leads: true}},
		"until it is urgent":          {{open: 64, closes: true}, {open: 60}, {open: 30, leads: true}},
		"only the large ones refuse":  {{open: 1, closed: 400, refuse: true}, {open: 5}},
		"waiting heads close nothing": {{open: 60, closed: 200, leads: true}},
	} {
		var stores []*account
		for _, h := range heads {
			stores = append(stores, &account{Usage: Usage{OpenHead: h.open, ClosedHeads: h.closed, Leads: h.leads}})
		}
		shareHeads(stores, 100)
		for i, a := range stores {
			if a.CloseHead != heads[i].closes || a.Refuse != heads[i].refuse {
				t.Errorf("%s: store %d gets %+v", name, i, a.Grant)
			}
		}
	}
}

func TestTurnsAreLimitedForEachKind(t *testing.T) {
	n := New(vfs.NewMem(), "", Limits{})
	var release func()
	for range cap(n.turns[LongMerge]) {
		release, _ = n.Turn(t.Context(), LongMerge)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, ok := n.Turn(ended, LongMerge); ok {
		t.Error("a long merge got a turn beyond the limit")
	}
	other, _ := n.Turn(t.Context(), Merge)
	other()
	release()
	release, _ = n.Turn(t.Context(), LongMerge)
	release()
}

func TestReadersAreLimited(t *testing.T) {
	r := &New(vfs.NewMem(), "", Limits{}).Readers
	var started, done sync.WaitGroup
	var ran atomic.Int32
	proceed := make(chan struct{})
	started.Add(readersMax)
	for range 3 * readersMax {
		done.Add(1)
		r.Go(func(*segment.Finder) {
			defer done.Done()
			if ran.Add(1) <= readersMax {
				started.Done()
			}
			<-proceed
		})
	}
	if started.Wait(); ran.Load() != readersMax {
		t.Errorf("%d jobs run at once", ran.Load())
	}
	close(proceed)
	done.Wait()
}
