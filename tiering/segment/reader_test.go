package segment

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
)

// messages collects a range.
func messages(r *Reader, p parley.PartitionID, c parley.ConversationID, want parley.SeqRange) ([]Message, error) {
	var all []Message
	for m, err := range r.Messages(p, c, want) {
		if err != nil {
			return nil, err
		}
		m.Body = bytes.Clone(m.Body)
		all = append(all, m)
	}
	return all, nil
}

// Whatever the shape of rows and runs, each row and each range of each
// conversation is what a slice says it is; on any file system, with a cache and
// without.
func TestReadAgainstSlices(t *testing.T) {
	cache := NewBlockCache(1 << 20)
	for seed := range uint64(5) {
		for _, o := range both {
			rng := rand.New(rand.NewPCG(seed, 1))
			s := spread(rng)
			disks := map[vfs.FS]string{vfs.NewMem(): "s"}
			if seed%4 == 0 { // it is slower by far
				disks[vfs.Default] = t.TempDir() + "/s"
			}
			for disk, path := range disks {
				info := write(t, disk, path, 42, 40, s, o)
				for _, c := range []*BlockCache{nil, cache} {
					r, err := OpenWith(disk, path, ReaderOptions{Cache: c})
					if err != nil {
						t.Fatal(err)
					}
					if err := checkSegment(rng, r, info, s); err != nil {
						t.Errorf("seed %d, %+v, %T, cache %v: %v", seed, o, disk, c != nil, err)
					}
					if err := r.Close(); err != nil {
						t.Fatal(err)
					}
				}
			}
		}
	}
	if s := cache.Stats(); s.Blocks != 0 || s.Bytes != 0 || s.Hits == 0 || s.Misses == 0 {
		t.Errorf("after all was closed the cache has %+v", s)
	}
}

func checkSegment(rng *rand.Rand, r *Reader, info Info, s testSegment) error {
	if r.Info() != info || info.Runs != uint32(len(s.runs)) || info.Rows != uint32(len(s.rows)) || info.ID != 42 || info.First != 40 {
		return strict.Errorf("info %+v, written %+v of %d rows and %d runs", r.Info(), info, len(s.rows), len(s.runs))
	}
	all, err := readAll(r)
	if err != nil {
		return err
	}
	if err := differ(all, s); err != nil {
		return strict.Errorf("all: %w", err)
	}
	if err := checkRows(rng, r, s.rows); err != nil {
		return err
	}
	for _, run := range s.runs {
		if err := checkRun(rng, r, run); err != nil {
			return err
		}
	}
	return nil
}

func checkRows(rng *rand.Rand, r *Reader, rows []RowEntry) error {
	var buf []byte
	for _, row := range rows {
		var ok bool
		var err error
		buf, ok, err = r.Row(row.Partition, row.Conversation, buf)
		if !ok || err != nil || !bytes.Equal(buf, row.Image) || !r.MayHave(row.Partition, row.Conversation) {
			return fmt.Errorf("row of %v: %d bytes, %v, %w, want %d", row.Key, len(buf), ok, err, len(row.Image))
		}
	}
	for range 4 {
		var keys []Key
		var want []int
		for i, row := range rows {
			if rng.IntN(3) == 0 {
				continue
			}
			if rng.IntN(3) == 0 {
				absent := row.Key
				absent.Conversation[15] = 0xff
				if rng.IntN(2) == 0 {
					keys, want = append(keys, row.Key, absent), append(want, i, -1)
					continue
				}
			}
			keys, want = append(keys, row.Key), append(want, i)
		}
		last := -1
		err := r.Rows(keys, func(i int, image []byte) error {
			for last++; last < i; last++ {
				if want[last] >= 0 {
					return fmt.Errorf("row %d was passed over", want[last])
				}
			}
			if want[i] < 0 || !bytes.Equal(image, rows[want[i]].Image) {
				return fmt.Errorf("key %d gave %d bytes, want those of row %d", i, len(image), want[i])
			}
			return nil
		})
		for last++; err == nil && last < len(want); last++ {
			if want[last] >= 0 {
				err = fmt.Errorf("row %d was passed over", want[last])
			}
		}
		if err != nil {
			return fmt.Errorf("%d rows: %w", len(keys), err)
		}
	}
	return nil
}

func checkRun(rng *rand.Rand, r *Reader, run testRun) error {
	got, ok, err := r.Run(run.Partition, run.Conversation)
	if err != nil || !ok || got != run.Run {
		return fmt.Errorf("run %+v, %v, %w; want %+v", got, ok, err, run.Run)
	}
	n := uint64(len(run.messages))
	last := run.First + parley.Seq(n) - 1
	ranges := []parley.SeqRange{
		{From: 0, To: 1 << 60}, {From: run.First, To: run.First}, {From: last, To: last},
		{From: last + 1, To: last + 10}, {From: 0, To: run.First - 1}, {From: run.First + 1, To: run.First},
	}
	for range 6 {
		from := run.First + parley.Seq(rng.Uint64N(n))
		ranges = append(ranges, parley.SeqRange{From: from, To: from + parley.Seq(rng.Uint64N(n+3))})
	}
	for _, want := range ranges {
		var model []Message
		for _, m := range run.messages {
			if want.Contains(m.Seq) {
				model = append(model, m)
			}
		}
		got, err := messages(r, run.Partition, run.Conversation, want)
		if err == nil {
			err = differMessages(got, model)
		}
		if err != nil {
			return fmt.Errorf("%v of %v+%d: %w", want, run.First, n, err)
		}
	}
	return nil
}

func TestAbsent(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	r, err := openBytes(t, encode(t, 1, small(rng), WriterOptions{}))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	for _, k := range []Key{
		{0, parley.ConversationID{1}},
		{1, parley.ConversationID{}},
		{1, parley.ConversationID{1, 1}},
		{2, parley.ConversationID{1}},
		{300, parley.ConversationID{2}},
		{4000, parley.ConversationID{1}},
	} {
		if _, ok, err := r.Run(k.Partition, k.Conversation); ok || err != nil {
			t.Errorf("run of %v: %v, %v", k, ok, err)
		}
		if _, ok, err := r.Row(k.Partition, k.Conversation, nil); ok || err != nil {
			t.Errorf("row of %v: %v, %v", k, ok, err)
		}
		if got, err := messages(r, k.Partition, k.Conversation, parley.SeqRange{To: 1 << 60}); len(got) > 0 || err != nil {
			t.Errorf("messages of %v: %d, %v", k, len(got), err)
		}
	}
}

func TestEmpty(t *testing.T) {
	r, err := openBytes(t, encode(t, 3, testSegment{}, WriterOptions{Compress: true}))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	if want := (Info{ID: 3, First: 1, Size: headerSize + footerSize}); r.Info() != want {
		t.Errorf("info %+v, want %+v", r.Info(), want)
	}
	if s, err := readAll(r); len(s.runs)+len(s.rows) > 0 || err != nil {
		t.Errorf("%+v, %v", s, err)
	}
	if _, ok, err := r.Run(0, parley.ConversationID{}); ok || err != nil {
		t.Errorf("run: %v, %v", ok, err)
	}
	if r.MayHave(0, parley.ConversationID{}) {
		t.Error("an empty segment may have a conversation")
	}
}

// A reader may stop wherever he likes, also between two blocks.
func TestStopEarly(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 1))
	run := testRun{Run: Run{First: 1}}
	for range 200 {
		run.add(rng, 500)
	}
	r, err := openBytes(t, encode(t, 1, testSegment{runs: []testRun{run}}, WriterOptions{}))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	for n := range 200 {
		seen := 0
		for range r.Messages(0, parley.ConversationID{}, parley.SeqRange{From: 1, To: 200}) {
			if seen++; seen > n {
				break
			}
		}
		if seen != n+1 {
			t.Fatalf("saw %d, wanted to stop at %d", seen, n+1)
		}
	}
	for range r.All() {
		break
	}
}

func TestNames(t *testing.T) {
	for ids, name := range map[[2]uint64]string{
		{1, 1}:                         "000000000001.seg",
		{1, 8}:                         "000000000001-000000000008.seg",
		{1234567890123, 1234567890123}: "1234567890123.seg",
		{5, 1234567890123}:             "000000000005-1234567890123.seg",
	} {
		if got := FileName(ids[0], ids[1]); got != name {
			t.Errorf("FileName(%d) = %q, want %q", ids, got, name)
		}
		if first, id, ok := ParseFileName(name); first != ids[0] || id != ids[1] || !ok {
			t.Errorf("ParseFileName(%q) = %d, %d, %v", name, first, id, ok)
		}
		again := EditionName(ids[0], ids[1], 12)
		if first, id, ok := ParseFileName(again); again != strings.TrimSuffix(name, ".seg")+".12.seg" || first != ids[0] || id != ids[1] || !ok {
			t.Errorf("ParseFileName(%q) = %d, %d, %v", again, first, id, ok)
		}
	}
	for _, name := range []string{
		"", ".seg", "1.seg", "000000000000.seg", "000000000001", "000000000001.seg.aside", "+00000000001.seg", "0x0000000001.seg",
		"0000000000001.seg", "000000000002-000000000001.seg", "000000000001-000000000001.seg", "000000000001-.seg", "-000000000001.seg",
		"000000000001-000000000002-000000000003.seg", "000000000001.0.seg", "000000000001.01.seg", "000000000001.65536.seg", "000000000001.1.2.seg", "000000000001..seg",
	} {
		if first, id, ok := ParseFileName(name); ok {
			t.Errorf("ParseFileName(%q) = %d, %d", name, first, id)
		}
	}
}

func TestMissing(t *testing.T) {
	for disk, path := range map[vfs.FS]string{vfs.NewMem(): "s", vfs.Default: t.TempDir() + "/s"} {
		if _, err := Open(disk, path); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("open of nothing: %v", err)
		}
		if _, err := Create(disk, path+"/none/s", 1, 1, WriterOptions{}); disk == vfs.Default && !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("creation in a folder that is not there: %v", err)
		}
	}
}

// An unfinished segment is none.
func TestAbort(t *testing.T) {
	for disk, path := range map[vfs.FS]string{vfs.NewMem(): "s", vfs.Default: t.TempDir() + "/s"} {
		w, err := Create(disk, path, 1, 1, WriterOptions{})
		if err != nil {
			t.Fatal(err)
		}
		run := testRun{Run: Run{First: 1}}
		run.add(rand.New(rand.NewPCG(1, 1)), 100)
		if err := errors.Join(w.Run(run.Run), w.Add(run.messages[0]), w.Abort()); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(disk, path); !errors.Is(err, ErrCorrupt) {
			t.Errorf("open: %v, want ErrCorrupt", err)
		}
	}
}
