package segment

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
)

// history is segments as a store makes them: of each conversation the sequences
// go on from one to the next, and each run names the one before.
func history(rng *rand.Rand, n int) []testSegment {
	const conversations = 30
	type state struct {
		next    parley.Seq
		segment uint64
	}
	var of [conversations]state
	segments := make([]testSegment, n)
	for id := range segments {
		s := &segments[id]
		for c := range of {
			k := Key{parley.PartitionID(c % 4), parley.ConversationID{byte(c)}}
			if rng.IntN(2) == 0 {
				s.rows = append(s.rows, RowEntry{k, randomBytes(rng, rng.IntN(900))})
			}
			if rng.IntN(3) == 0 {
				continue
			}
			r := testRun{Run: Run{k.Partition, k.Conversation, of[c].segment, of[c].next + 1}}
			for range 1 + rng.IntN(20) + 300*(rng.IntN(20)/19) {
				r.add(rng, rng.IntN(400))
			}
			of[c].segment = uint64(id + 1)
			of[c].next += parley.Seq(len(r.messages))
			s.runs = append(s.runs, r)
		}
		slices.SortFunc(s.rows, func(a, b RowEntry) int { return a.Compare(b.Key) })
		slices.SortFunc(s.runs, func(a, b testRun) int { return a.key().Compare(b.key()) })
	}
	return segments
}

// mergeModel is what must come of it.
func mergeModel(inputs []testSegment) (s testSegment) {
	rows, runs := map[Key]RowEntry{}, map[Key]testRun{}
	for _, in := range inputs {
		for _, r := range in.rows {
			rows[r.Key] = r
		}
		for _, r := range in.runs {
			if old, ok := runs[r.key()]; ok {
				old.messages = append(slices.Clone(old.messages), r.messages...)
				r = old
			}
			runs[r.key()] = r
		}
	}
	for _, r := range rows {
		s.rows = append(s.rows, r)
	}
	for _, r := range runs {
		s.runs = append(s.runs, r)
	}
	slices.SortFunc(s.rows, func(a, b RowEntry) int { return a.Compare(b.Key) })
	slices.SortFunc(s.runs, func(a, b testRun) int { return a.key().Compare(b.key()) })
	return s
}

// mergeFiles merges the named segments, which have the ids first to id.
func mergeFiles(fs vfs.FS, to string, id, first uint64, o WriterOptions, m MergeOptions, names ...string) error {
	w, err := Create(fs, to, id, first, o)
	if err != nil {
		return err
	}
	var inputs []*Reader
	for _, name := range names {
		r, e := Open(fs, name)
		if e != nil {
			return e
		}
		defer func() { _ = r.Close() }()
		inputs = append(inputs, r)
	}
	if err := Merge(w, inputs, m); err != nil {
		return errors.Join(err, w.Abort())
	}
	_, err = w.Finish()
	return err
}

// Merges of merges come to the same as the model, packed or not.
func TestMergeAgainstModel(t *testing.T) {
	strict.Test(t)
	for seed := range uint64(6) {
		rng := rand.New(rand.NewPCG(seed, 3))
		all := history(rng, 4)
		fs := vfs.NewMem()
		for i, s := range all {
			write(t, fs, FileName(uint64(i+1), uint64(i+1)), uint64(i+1), uint64(i+1), s, both[rng.IntN(2)])
		}
		paced := 0
		pace := MergeOptions{Pace: func(n int) error {
			if n <= 0 {
				t.Errorf("paced %d bytes", n)
			}
			paced += n
			return nil
		}}
		o := both[rng.IntN(2)]
		err := errors.Join(
			mergeFiles(fs, FileName(1, 2), 2, 1, both[rng.IntN(2)], pace, FileName(1, 1), FileName(2, 2)),
			mergeFiles(fs, FileName(1, 4), 4, 1, o, pace, FileName(1, 2), FileName(3, 3), FileName(4, 4)),
		)
		if err != nil {
			t.Fatal(err)
		}
		r, err := Open(fs, FileName(1, 4))
		if err != nil {
			t.Fatal(err)
		}
		want := mergeModel(all)
		got, err := readAll(r)
		if err == nil {
			err = differ(got, want)
		}
		if err == nil {
			err = checkRows(rng, r, want.rows)
		}
		if err == nil {
			_, err = Verify(fs, FileName(1, 4), nil)
		}
		if err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
		if o == both[0] && r.info.Raw < 1<<20 && paced < int(r.info.Raw) {
			t.Errorf("seed %d: paced %d bytes for a segment of %d", seed, paced, r.info.Size)
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}
}

// What does not fit together is not put together.
func TestMergeRefused(t *testing.T) {
	run := func(previous uint64, first parley.Seq) testSegment {
		return testSegment{runs: []testRun{{Run{Previous: previous, First: first}, []Message{{Body: []byte("x")}}}}}
	}
	stop := errors.New("stop")
	for _, c := range []struct {
		what     string
		ids      [2]uint64 // of the second
		id       uint64    // of the output
		second   testSegment
		pace     func(int) error
		word     string
		stopping bool
	}{
		{what: "a gap", ids: [2]uint64{2, 2}, id: 2, second: run(1, 3), word: "continues with sequence 3, expected 2"},
		{what: "twice the same", ids: [2]uint64{2, 2}, id: 2, second: run(1, 1), word: "continues with sequence 1"},
		{what: "another before it", ids: [2]uint64{2, 2}, id: 2, second: run(0, 2), word: "links to previous segment 0, expected 1"},
		{what: "a segment between", ids: [2]uint64{3, 3}, id: 3, second: run(1, 2), word: "begins with ID 3, expected 2"},
		{what: "another output", ids: [2]uint64{2, 2}, id: 3, second: run(1, 2), word: "ends with ID 2, expected 3"},
		{what: "a pace that stops", ids: [2]uint64{2, 2}, id: 2, second: run(1, 2), pace: func(int) error { return stop }, stopping: true},
		{what: "nothing", ids: [2]uint64{2, 2}, id: 2, second: run(1, 2)},
	} {
		fs := vfs.NewMem()
		write(t, fs, "a", 1, 1, run(0, 1), WriterOptions{})
		write(t, fs, "b", c.ids[1], c.ids[0], c.second, WriterOptions{})
		err := mergeFiles(fs, "to", c.id, 1, WriterOptions{}, MergeOptions{Pace: c.pace}, "a", "b")
		switch {
		case c.stopping:
			if !errors.Is(err, stop) {
				t.Errorf("%s: %v", c.what, err)
			}
		case c.word == "":
			if err != nil {
				t.Errorf("%s: %v", c.what, err)
			}
		case !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), c.word):
			t.Errorf("%s: %v, want ErrCorrupt with %q", c.what, err, c.word)
		}
	}
}

// A conversation of many blocks is not packed again, and is whole all the same.
func TestMergeCopiesBlocks(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 5))
	fs := vfs.NewMem()
	var all []testSegment
	for id := range uint64(3) {
		quiet, loud := testRun{Run: Run{Previous: id, First: parley.Seq(5*id) + 1}}, testRun{Run: Run{Partition: 1, Previous: id, First: parley.Seq(1000*id) + 1}}
		for range 5 {
			quiet.add(rng, 50)
		}
		for range 1000 {
			loud.add(rng, 200)
		}
		s := testSegment{runs: []testRun{quiet, loud}}
		all = append(all, s)
		write(t, fs, FileName(id+1, id+1), id+1, id+1, s, WriterOptions{Compress: true})
	}
	w, err := Create(fs, "to", 3, 1, WriterOptions{Compress: true})
	if err != nil {
		t.Fatal(err)
	}
	var inputs []*Reader
	for id := range uint64(3) {
		r, err := OpenWith(fs, FileName(id+1, id+1), ReaderOptions{Cache: NewBlockCache(1 << 20)}) // as an engine does
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = r.Close() }()
		inputs = append(inputs, r)
	}
	if err := Merge(w, inputs, MergeOptions{}); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Finish(); err != nil {
		t.Fatal(err)
	}
	if w.copied < 9 {
		t.Errorf("%d blocks copied of %d", w.copied, w.info.Blocks)
	}
	r, err := Open(fs, "to")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	want := mergeModel(all)
	got, err := readAll(r)
	if err == nil {
		err = differ(got, want)
	}
	for _, run := range want.runs {
		if err == nil {
			err = checkRun(rng, r, run)
		}
	}
	if err == nil {
		_, err = Verify(fs, "to", nil)
	}
	if err != nil {
		t.Error(err)
	}
}

// The filter of a merge takes no more than those of its inputs, though each
// conversation has a row and a run in all of them.
func TestMergeFilterBounded(t *testing.T) {
	rng := rand.New(rand.NewPCG(6, 6))
	fs := vfs.NewMem()
	var readers []*Reader
	held := 0
	for id := uint64(1); id <= 8; id++ {
		var s testSegment
		for n := range 300 {
			r := testRun{Run: Run{Conversation: conversation(n), Previous: id - 1, First: parley.Seq(id)}}
			r.add(rng, 20)
			s.rows = append(s.rows, RowEntry{Key: r.key(), Image: []byte{byte(n)}})
			s.runs = append(s.runs, r)
		}
		write(t, fs, FileName(id, id), id, id, s, WriterOptions{})
		r, err := Open(fs, FileName(id, id))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = r.Close() }()
		readers, held = append(readers, r), held+len(r.filter)
	}
	w, err := Create(fs, "to", 8, 1, WriterOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if err := Merge(w, readers, MergeOptions{}); err != nil {
		t.Fatal(err)
	}
	if got := len(w.filter.whole); got > held+held/8 {
		t.Errorf("a filter of %d bytes in memory, those of the inputs have %d", got, held)
	}
	if _, err := w.Finish(); err != nil {
		t.Fatal(err)
	}
	r, err := Open(fs, "to")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	for n := range 300 {
		if !r.MayHave(0, conversation(n)) {
			t.Fatalf("the filter lacks conversation %d", n)
		}
	}
	if bits := 8 * len(r.filter); bits > 2*bitsPerKey*300+8*lineSize {
		t.Errorf("a filter of %d bits for 300 keys", bits)
	}
}

// What a merge allocates does not grow with what it merges.
func TestMergeAllocates(t *testing.T) {
	rng := rand.New(rand.NewPCG(6, 6))
	fs := vfs.NewMem()
	const conversations = 4000
	var readers []*Reader
	for id := uint64(1); id <= 2; id++ {
		var s testSegment
		for n := range conversations {
			r := testRun{Run: Run{Conversation: conversation(n), Previous: id - 1, First: parley.Seq(id)}}
			r.add(rng, 20)
			s.rows = append(s.rows, RowEntry{Key: r.key(), Image: []byte{byte(n)}})
			s.runs = append(s.runs, r)
		}
		write(t, fs, FileName(id, id), id, id, s, WriterOptions{})
		r, err := Open(fs, FileName(id, id))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = r.Close() }()
		readers = append(readers, r)
	}
	allocated := testing.AllocsPerRun(1, func() {
		w, err := Create(fs, "to", 2, 1, WriterOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if err := Merge(w, readers, MergeOptions{}); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Finish(); err != nil {
			t.Fatal(err)
		}
	})
	if allocated > conversations/10 {
		t.Errorf("%.0f allocations for %d messages and %d rows", allocated, 2*conversations, 2*conversations)
	}
}

// A merge with a segment of pages has the runs that fill one there, whole, and the others
// with the rows; what goes on behind a page that left is put together again.
func TestMergeWithPages(t *testing.T) {
	for seed := range uint64(6) {
		rng := rand.New(rand.NewPCG(seed, 4))
		all := history(rng, 8)
		fs := vfs.NewMem()
		for i, s := range all {
			write(t, fs, FileName(uint64(i+1), uint64(i+1)), uint64(i+1), uint64(i+1), s, both[rng.IntN(2)])
		}
		rest := split(t, fs, mergeModel(all[:4]), 4, 1, both[rng.IntN(2)], FileName(1, 1), FileName(2, 2), FileName(3, 3), FileName(4, 4))
		split(t, fs, mergeModel(append([]testSegment{rest}, all[4:]...)), 8, 1, both[rng.IntN(2)], FileName(1, 4), FileName(5, 5), FileName(6, 6), FileName(7, 7), FileName(8, 8))
	}
}

// split merges segments into two, and holds both to the model, of which it returns what
// has not filled a page.
func split(t *testing.T, fs vfs.FS, model testSegment, id, first uint64, o WriterOptions, names ...string) testSegment {
	t.Helper()
	name := "pages-" + FileName(id-3, id)
	pages, err := Create(fs, name, id, id-3, o)
	if err == nil {
		err = mergeFiles(fs, FileName(first, id), id, first, o, MergeOptions{Pages: pages}, names...)
	}
	if err == nil {
		_, err = pages.Finish()
	}
	if err != nil {
		t.Fatal(err)
	}
	full := func(r testRun) bool {
		size := 0
		for i := range r.messages {
			size += len(r.messages[i].Body)
		}
		return len(r.messages) >= PageMessages || size >= PageBytes
	}
	rest := testSegment{rows: model.rows, runs: slices.DeleteFunc(slices.Clone(model.runs), full)}
	gone := testSegment{runs: slices.DeleteFunc(slices.Clone(model.runs), func(r testRun) bool { return !full(r) })}
	if len(gone.runs) == 0 || len(rest.runs) == 0 {
		t.Fatalf("%d runs fill a page, %d do not", len(gone.runs), len(rest.runs))
	}
	for name, want := range map[string]testSegment{FileName(first, id): rest, name: gone} {
		if _, err := Verify(fs, name, nil); err != nil {
			t.Error(err)
		}
		r, err := Open(fs, name)
		if err != nil {
			t.Fatal(err)
		}
		got, err := readAll(r)
		if err == nil {
			err = differ(got, want)
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		_ = r.Close()
	}
	return rest
}
