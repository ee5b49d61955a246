package wal

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/walsize"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// elasticLog appends as a replica does: a refused record waits for the next file.
type elasticLog struct {
	*Log
	t     *testing.T
	ready chan struct{}
}

func openElastic(t *testing.T, fs vfs.FS, dir string, idle time.Duration, o Options) (l elasticLog, replayed [][]byte) {
	t.Helper()
	l = elasticLog{t: t, ready: make(chan struct{}, 1)}
	o.FileSize, o.FilesMax, o.SealAfter, o.Logger = 4<<20, 64, time.Millisecond, slog.New(slog.DiscardHandler)
	o.Elastic = &walsize.Log{IdleAfter: idle, Ready: func() {
		select {
		case l.ready <- struct{}{}:
		default:
		}
	}}
	o.Replay = func(g Group) error {
		for _, record := range g.Records() {
			replayed = append(replayed, slices.Clone(record))
		}
		return nil
	}
	var err error
	l.Log, err = Open(fs, dir, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l, replayed
}

func (l elasticLog) write(body []byte) LSN {
	l.t.Helper()
	for {
		lsn, err := l.AppendWait(l.t.Context(), Record{Body: body})
		switch {
		case err == nil:
			return lsn
		case !errors.Is(err, ErrFull):
			l.t.Fatal(err)
		case l.opts.Manual:
			if !l.Step() {
				l.t.Fatalf("no file is prepared for %d bytes", len(body))
			}
			continue
		}
		select {
		case <-l.ready:
		case <-time.After(testenv.Patience):
			l.t.Fatalf("no file is prepared for %d bytes", len(body))
		}
	}
}

// held returns the bytes of the files and of their buffers, and the open descriptors.
func (l elasticLog) held() (disk, buffers, descriptors int) {
	l.mu.Lock() // the preparer changes a file without it, once the file has left these lists
	defer l.mu.Unlock()
	for _, b := range l.spare {
		buffers += len(b)
	}
	for _, f := range slices.Concat([]*file{l.current, l.next}, l.full, l.free) {
		if f == nil {
			continue
		}
		disk, buffers = disk+f.size, buffers+len(f.buffer)
		if f.handle != nil {
			descriptors++
		}
	}
	return disk, buffers, descriptors
}

func (l elasticLog) await(what string, done func(disk, buffers, descriptors int) bool) {
	l.t.Helper()
	testenv.Await(l.t, func() error {
		disk, buffers, descriptors := l.held()
		if !done(disk, buffers, descriptors) {
			return fmt.Errorf("%s: %d bytes of files, %d of buffers, %d descriptors", what, disk, buffers, descriptors)
		}
		return nil
	})
}

func TestElasticLogGrowsAndShrinks(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l, _ := openElastic(t, vfs.Default, dir, 20*time.Millisecond, Options{})
	l.await("new", func(disk, _, _ int) bool { return disk == 2*fileSizeMin })
	var written [][]byte
	for i := range 60 {
		written = append(written, bytes.Repeat([]byte{byte(i)}, []int{1<<20 - 4, 300, 70_000}[i%3]))
		l.write(written[i])
	}
	if n := l.Stats().Refused; n != 0 {
		t.Errorf("%d waits for a larger file count as refusals", n)
	}
	l.await("idle", func(_, buffers, descriptors int) bool { return buffers == 2*fileSizeMin && descriptors == 2 })
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	l, replayed := openElastic(t, vfs.Default, dir, 20*time.Millisecond, Options{})
	if !slices.EqualFunc(replayed, written, bytes.Equal) {
		t.Fatalf("replayed %d records that differ from the %d written", len(replayed), len(written))
	}
	l.Trim(l.write([]byte("last")))
	l.await("trimmed", func(disk, _, _ int) bool { return disk <= 3*fileSizeMin })
}

// The preparer may move on to the file for a refused record before that is appended again.
func TestElasticLogShrinksAfterAnEarlyRotation(t *testing.T) {
	t.Parallel()
	l, _ := openElastic(t, vfs.NewMem(), "wal", 0, Options{Manual: true})
	idle := func() {
		for l.Step() {
		}
		for l.shrink(); l.Step(); {
		}
	}
	l.write(make([]byte, 1<<20-4))
	body := make([]byte, 100_000)
	for err := error(nil); !errors.Is(err, ErrFull); {
		_, err = l.Append([]Record{{Body: body}})
	}
	idle()
	l.write(body)
	if idle(); l.current.size != fileSizeMin || l.next.size != fileSizeMin {
		t.Errorf("an idle log writes to files of %d and %d bytes", l.current.size, l.next.size)
	}
}

// Files are grown, recycled, abandoned and removed in any order, and a power cut loses no durable record.
func TestElasticLogSurvivesCrashes(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	random := rand.New(rand.NewPCG(1, 2))
	fs, from := vfs.NewCrashableMem(), LSN(1)
	var kept [][]byte
	for round := range 30 {
		l, replayed := openElastic(t, fs, "wal", 0, Options{Manual: true, From: from})
		if !slices.EqualFunc(replayed, kept, bytes.Equal) {
			t.Fatalf("round %d: replayed %d records that differ from the %d durable ones", round, len(replayed), len(kept))
		}
		for range 40 {
			body := bytes.Repeat([]byte{byte(random.Uint32())}, 1<<random.IntN(18))
			last := l.write(body)
			kept = append(kept, body)
			switch random.IntN(12) {
			case 0:
				l.Trim(last - 1)
				from, kept = last, kept[len(kept)-1:]
			case 1:
				l.shrink()
			case 2:
				l.Renew()
			}
			for range random.IntN(3) {
				l.Step()
			}
		}
		fs = fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: random.IntN(100), RNG: random})
		_ = l.Close()
	}
}

// The limit on files must not become a much lower limit on bytes.
func TestElasticLogThatIsNeverTrimmedNeedsFewFiles(t *testing.T) {
	t.Parallel()
	l, _ := openElastic(t, vfs.NewMem(), "wal", 0, Options{Manual: true})
	for range 4000 {
		l.write(make([]byte, 2000))
	}
	if files := l.Stats().Files; files > 16 {
		t.Errorf("8 MB are in %d files", files)
	}
}
