package logs

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func blocksRead(s *Store) uint64 {
	stats := s.engine.Stats()
	return stats.BlockHits + stats.BlockMisses
}

func TestASecondPassReadsNoBlock(t *testing.T) {
	const cacheSize = 8 << 20
	s, ctx := openOn(t, vfs.NewMem(), "data", quiet(Options{CacheSize: cacheSize})), t.Context()
	lengths := []int{10, 50, 400, 4500} // five eighths of the cache
	for _, n := range lengths {
		add(t, s, fmt.Sprint(n), strings.Repeat(strings.Repeat("x", 1024)+" ", n))
	}
	is(t, s.engine.Checkpoint(ctx), nil)
	pass := func() (all []Record) {
		for _, n := range lengths {
			all = append(all, must(collect(s.Read(ctx, fmt.Sprint(n), Oldest)))...)
		}
		return all
	}
	want := pass()
	before := blocksRead(s)
	for _, r := range pass() {
		clear(r.Data[:cap(r.Data)]) // the caller owns it
	}
	equal(t, reflect.DeepEqual(pass(), want), true)
	equal(t, blocksRead(s), before)

	var entries []Entry
	for i := range 8000 {
		entries = append(entries, Entry{Log: fmt.Sprintf("%0255d", i)})
	}
	is(t, errOf(s.AppendBatch(ctx, entries)), nil)
	is(t, s.engine.Checkpoint(ctx), nil)
	if used := s.cache.size.Load() + s.engine.Stats().RowBytes; used > cacheSize/4*3 {
		t.Errorf("logs and records take %d bytes, more than their share of %d", used, cacheSize)
	}
	is(t, s.Close(), nil)
	equal(t, s.cache.size.Load(), 0)
}

func TestTheCacheReturnsAPageWholeOrNotAtAll(t *testing.T) {
	random, limit := rand.New(rand.NewPCG(1, 2)), int64(0)
	c := recordCache{limit: func() int64 { return limit }, pages: map[pageKey]cachedPage{}}
	defer c.close()
	pages, hits := make([][]Record, 12), 0
	for i := range pages {
		for seq := range uint64(cachedRecordsMin) {
			pages[i] = append(pages[i], Record{seq + 1, time.UnixMicro(int64(i)), bytes.Repeat([]byte{byte(random.Int())}, 50*i*i*i)})
		}
	}
	for step := range 1000 {
		if step%20 == 0 {
			limit = random.Int64N(8*chunkSize) - chunkSize
			c.shrink()
		}
		i := random.IntN(len(pages))
		key := pageKey{from: uint64(i)}
		if got, _ := c.get(nil, key, 2, 7); got != nil {
			equal(t, reflect.DeepEqual(got, pages[i][1:7]), true)
			hits++
		}
		c.put(key, pages[i], cachedRecordsMin*len(pages[i][0].Data))
		equal(t, c.size.Load() <= max(limit, 0), true)
	}
	equal(t, hits > 100, true)
}

func TestNoCacheReturnsARemovedRecord(t *testing.T) {
	o := quiet(Options{})
	o.HeadSize, o.EraseWithin = 64<<10, time.Millisecond
	s, ctx := openOn(t, vfs.Default, t.TempDir(), o), t.Context()
	var removed atomic.Uint64
	check := func() {
		for _, records := range []iter.Seq2[Record, error]{s.Read(ctx, "log", Oldest), s.ReadBackward(ctx, "log", Newest)} {
			gone := removed.Load()
			for r, err := range records {
				if !errors.Is(err, ErrTrimmed) && (err != nil || r.Seq <= gone || string(r.Data) != fmt.Sprint(r.Seq)) {
					t.Errorf("got record %d (%q, %v) after the removal of %d", r.Seq, r.Data, err, gone)
				}
				gone = removed.Load()
			}
		}
	}
	for round, last := 0, uint64(0); round < 12; round++ {
		var words string
		for range 70 {
			last++
			words += fmt.Sprint(last, " ")
		}
		add(t, s, "log", words)
		is(t, s.engine.Checkpoint(ctx), nil)
		check()
		var readers sync.WaitGroup
		var done atomic.Bool
		for range 3 {
			readers.Go(func() {
				for !done.Load() {
					check()
					runtime.Gosched()
				}
			})
		}
		through := last - 30
		err := s.Trim(ctx, "log", through)
		if round%3 == 2 {
			through, err = last, errors.Join(err, s.Delete(ctx, "log"))
		}
		removed.Store(through)
		check()
		done.Store(true)
		readers.Wait()
		is(t, err, nil)
	}
	equal(t, s.cache.size.Load() > 0, true)
}
