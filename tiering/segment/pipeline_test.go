package segment

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/parleychat/parley"
)

func TestConcurrencyDoesNotChangeTheFile(t *testing.T) {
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
	want := encode(t, 1, s, WriterOptions{Compress: true})
	for _, n := range []int{-1, 2, 4, 1000} {
		if !bytes.Equal(encode(t, 1, s, WriterOptions{Compress: true, Concurrency: n}), want) {
			t.Errorf("the file differs with concurrency %d", n)
		}
	}
}
