package segment

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
)

func TestConcurrencyDoesNotChangeTheFile(t *testing.T) {
	strict.Test(t)
	rng := rand.New(rand.NewPCG(1, 2))
	var s testSegment
	for p, messages := range []int{1, 3000, 5, 40, 2000} {
		run := testRun{Run: Run{Partition: parley.PartitionID(p), First: 1}}
		for range messages {
			run.add(rng, 200)
		}
		run.add(rng, 3*blockTarget)
		s.runs = append(s.runs, run)
	}
	for _, copies := range []bool{false, true} {
		input, err := openBytes(t, encode(t, 1, s, WriterOptions{Compress: copies}))
		if err != nil {
			t.Fatal(err)
		}
		merge := func(concurrency int) []byte {
			fs := vfs.NewMem()
			w, err := Create(fs, "to", 1, 1, WriterOptions{Compress: true})
			if err == nil {
				err = Merge(w, []*Reader{input}, MergeOptions{Concurrency: concurrency})
			}
			if err == nil {
				_, err = w.Finish()
			}
			if err != nil {
				t.Fatal(err)
			}
			if (w.copied > 0) != copies {
				t.Errorf("compressed input %v: %d blocks were copied", copies, w.copied)
			}
			return fileBytes(t, fs, "to")
		}
		want := merge(0)
		for _, n := range []int{-1, 2, 4, 1000} {
			if !bytes.Equal(merge(n), want) {
				t.Errorf("compressed input %v: the file differs with concurrency %d", copies, n)
			}
		}
	}
}
