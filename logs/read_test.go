package logs

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestWhereReadsStart(t *testing.T) {
	s, ctx := inMemory(t), t.Context()
	add(t, s, "log", "a b c d")
	is(t, s.Trim(ctx, "log", 1), nil)
	for from, want := range map[uint64][2]string{
		Oldest: {"2b 3c 4d", ""},
		3:      {"3c 4d", "3c 2b"},
		5:      {"", "4d 3c 2b"},
		Newest: {"4d", "4d 3c 2b"},
	} {
		equal(t, [2]string{text(s.Read(ctx, "log", from)), text(s.ReadBackward(ctx, "log", from))}, want)
		equal(t, text(s.ReadBackward(ctx, "missing", from)), "")
	}
	is(t, errOf(collect(s.Read(ctx, "log", 1))), ErrTrimmed)
	for _, from := range []uint64{Oldest, 1, Newest} {
		equal(t, text(s.Read(ctx, "missing", from)), "")
	}
	for log, from := range map[string]uint64{"log": 6, "missing": 2} {
		is(t, errOf(collect(s.Read(ctx, log, from))), ErrBeyondEnd)
		is(t, errOf(collect(s.Follow(ctx, log, from))), ErrBeyondEnd)
	}
}

func TestATrimReachesRunningLoops(t *testing.T) {
	s, ctx := inMemory(t), t.Context()
	for log, c := range map[string]struct {
		records iter.Seq2[Record, error]
		want    error
	}{
		"read":     {s.Read(ctx, "read", Oldest), ErrTrimmed},
		"follow":   {s.Follow(ctx, "follow", Oldest), ErrTrimmed},
		"backward": {s.ReadBackward(ctx, "backward", Newest), nil},
	} {
		add(t, s, log, "a b c")
		next, stop := iter.Pull2(c.records)
		defer stop()
		_, err, _ := next()
		is(t, err, nil)
		is(t, s.Delete(ctx, log), nil)
		r, err, _ := next()
		is(t, err, c.want)
		equal(t, r.Seq, 0)
	}
}

func TestABatchOfAllSizes(t *testing.T) {
	s, ctx := openOn(t, vfs.NewMem(), "data", quiet(Options{})), t.Context()
	log := strings.Repeat("\xff", MaxNameSize)
	var entries []Entry
	for i, size := range slices.Concat(make([]int, 5000), []int{MaxRecordSize, batchBytes - 300, MaxRecordSize, 1, MaxRecordSize, 2}) {
		entries = append(entries, Entry{Log: log, Data: bytes.Repeat([]byte{byte(i)}, size), IfLast: new(uint64(i))})
	}
	must(s.AppendBatch(ctx, entries))
	same := func(r Record, e Entry) bool { return r.Seq == *e.IfLast+1 && bytes.Equal(r.Data, e.Data) }
	for range 2 {
		backward := must(collect(s.ReadBackward(ctx, log, Newest)))
		slices.Reverse(backward)
		equal(t, slices.EqualFunc(backward, entries, same), true)
		equal(t, slices.EqualFunc(must(collect(s.Read(ctx, log, Oldest))), entries, same), true)
		is(t, s.engine.Checkpoint(ctx), nil)
	}
}

func TestListOfSeveralPages(t *testing.T) {
	fs := vfs.NewMem()
	s := openOn(t, fs, "data", quiet(Options{}))
	var want []string
	var entries []Entry
	for i := range 3 * listPage {
		want = append(want, fmt.Sprintf("%05d", i))
		entries = append(entries, Entry{Log: want[i]})
	}
	must(s.AppendBatch(t.Context(), entries[:2*listPage]))
	is(t, s.Close(), nil)
	s = openOn(t, fs, "data", quiet(Options{}))
	must(s.AppendBatch(t.Context(), entries[listPage:]))
	is(t, s.Delete(t.Context(), want[0]), nil)
	equal(t, slices.Equal(names(t, s), want[1:]), true)
}

func TestFollowersMissNothingAndDelayNoWriter(t *testing.T) {
	strict.Test(t)
	s, ctx := inMemory(t), t.Context()
	const total = 2000
	data := func(seq uint64) []byte { return fmt.Appendf(nil, "%500d", seq) }
	written := make(chan struct{})
	var group sync.WaitGroup
	follow := func(stalls bool) {
		want := uint64(1)
		for r, err := range s.Follow(ctx, "log", Oldest) {
			if err != nil || r.Seq != want || !bytes.Equal(r.Data, data(want)) {
				t.Errorf("got record %d and error %v, want record %d", r.Seq, err, want)
				return
			}
			if stalls {
				<-written
			}
			if want == total {
				return
			}
			want++
		}
		t.Error("Follow ended without an error")
	}
	for i := range uint64(total) {
		if i%400 < 2 {
			group.Go(func() { follow(i%2 == 1) })
		}
		must(s.Append(ctx, "log", data(i+1)))
	}
	close(written)
	group.Wait()
}

func TestWhatEndsAWaitingFollower(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		s := inMemory(t)
		cancelled, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		for _, ctx := range []context.Context{cancelled, t.Context()} {
			go func() {
				records, err := collect(s.Follow(ctx, "log", Oldest))
				if len(records) != 2 {
					t.Errorf("got %v, want one record from before the deletion and one from after it", records)
				}
				ended <- err
			}()
		}
		add(t, s, "log", "a")
		synctest.Wait()
		is(t, s.Delete(t.Context(), "log"), nil)
		add(t, s, "log", "b")
		synctest.Wait()
		cancel()
		is(t, <-ended, context.Canceled)
		is(t, s.Close(), nil)
		is(t, <-ended, ErrClosed)
		equal(t, len(s.machine.followers.waiting), 0)
	})
}
