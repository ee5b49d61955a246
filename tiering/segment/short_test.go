package segment

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// manyRuns returns a segment with a row and a run for each conversation. The lengths of the runs repeat.
func manyRuns(conversations int, lengths ...int) (s testSegment) {
	rng := rand.New(rand.NewPCG(7, 8))
	for n := range conversations {
		run := testRun{Run: Run{Conversation: conversation(n), First: 5}}
		for range lengths[n%len(lengths)] {
			run.add(rng, 200)
		}
		s.rows, s.runs = append(s.rows, RowEntry{run.key(), text(rng, 100)}), append(s.runs, run)
	}
	return s
}

// rewritten merges one segment into a new one, as the engine does. prepare sets up the writer.
func rewritten(t *testing.T, from *Reader, c *BlockCache, prepare func(*Writer)) *Reader {
	t.Helper()
	fs := vfs.NewMem()
	w, err := Create(fs, "s", 1, 1, WriterOptions{Compress: true})
	noError(t, err)
	prepare(w)
	noError(t, Merge(w, []*Reader{from}, MergeOptions{Concurrency: 4}))
	_, err = w.Finish()
	noError(t, err)
	r, err := OpenWith(fs, "s", ReaderOptions{Cache: c})
	noError(t, err)
	r.ChargeIndex()
	return r
}

func readsBack(r *Reader, run testRun) error {
	found, ok, err := r.Run(run.Partition, run.Conversation)
	if err != nil {
		return err
	} else if !ok || found != run.Run {
		return fmt.Errorf("found run %+v, want %+v", found, run.Run)
	}
	got, err := messages(r, run.Partition, run.Conversation, parley.SeqRange{From: 1, To: 1 << 40})
	if err != nil {
		return err
	}
	return differMessages(got, run.messages)
}

func TestShortBlocksShareOneLimit(t *testing.T) {
	const limit = 100 // entries
	s, c := manyRuns(120, 1, 9, 25), NewBlockCache(2*limit*blockEntrySize)
	full, err := openBytes(t, encode(t, 1, s, WriterOptions{}))
	noError(t, err)
	var all []*Reader
	extra := 0
	for _, step := range []struct {
		inputs []*Reader
		most   int
	}{{[]*Reader{full}, limit * 3 / 4}, {nil, limit}} {
		for range 5 {
			r := rewritten(t, full, c, func(w *Writer) { w.UseShortBlocks(c, step.inputs) })
			all, extra = append(all, r), extra+r.messageBlocks()-full.messageBlocks()
			for _, run := range s.runs {
				noError(t, readsBack(r, run))
			}
		}
		if extra > step.most || extra < step.most-5 {
			t.Errorf("%d more blocks than without short ones, want just under %d", extra, step.most)
		}
	}
	for _, r := range all {
		noError(t, r.Close())
	}
	if n := c.index.Load(); n != 0 {
		t.Errorf("the cache is still charged %d bytes", n)
	}
}

// Runs of this length have compressed blocks of their own, which a merge could copy.
func TestShortBlocksAreNotInherited(t *testing.T) {
	c := NewBlockCache(1 << 20)
	full, err := openBytes(t, encode(t, 1, manyRuns(20, 100), WriterOptions{}))
	noError(t, err)
	short := rewritten(t, full, c, func(w *Writer) { w.UseShortBlocks(c, nil) })
	sealed := rewritten(t, short, c, func(*Writer) {})
	if short.messageBlocks() != 20 || sealed.messageBlocks() != full.messageBlocks() {
		t.Errorf("%d short blocks became %d, want 20 and %d", short.messageBlocks(), sealed.messageBlocks(), full.messageBlocks())
	}
}
