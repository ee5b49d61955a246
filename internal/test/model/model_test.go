package model

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley/internal/test/leak"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestMain(m *testing.M) {
	if dir := os.Getenv(serveFolder); dir != "" {
		if err := serve(dir); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	flag.Parse()
	code := m.Run()
	http.DefaultClient.CloseIdleConnections()
	os.Exit(leak.Check(code))
}

// operators are the limits under which worlds live, by their seed.
var operators = []limits{
	{BodyMax: 500, GroupMax: 5, FanoutMax: 50},
	{BodyMax: 1000, GroupMax: 20, FanoutMax: 50, RefuseBlocked: true},
	{BodyMax: 500, GroupMax: 20, FanoutMax: 4},
}

// TestModel plays worlds with one thing after the other, and now and then several at once.
func TestModel(t *testing.T) {
	first, last := testenv.Seeds(t, testenv.Depth[uint64](8, 12, 300))
	lanes := make([][]uint64, 2*len(operators))
	if shards, _ := server.Layout(); shards > 0 { // each lane runs all its nodes
		lanes = lanes[:len(operators)]
	}
	for seed := first; seed <= last; seed++ {
		i := seed % uint64(len(lanes))
		lanes[i] = append(lanes[i], seed)
	}
	var all sync.WaitGroup
	var sum figures
	for i, seeds := range lanes {
		if len(seeds) > 0 {
			all.Go(func() { playAll(t, operators[i%len(operators)], seeds, &sum, first == last) })
		}
	}
	all.Wait()
	t.Log(&sum)
}

// figures are what happened in all worlds.
type figures struct {
	failed, worlds, done, refused, overHTTP, together, kills, compared, lost, backend, erased, hidden atomic.Int64

	searches, hits, splits, replies, pins, votes atomic.Int64
}

// String tells them.
func (f *figures) String() string {
	return fmt.Sprintf("%d worlds: %d requests were granted and %d refused, %d of them over HTTP; %d times several users at once; "+
		"%d servers killed; %d devices compared, old and new; %d times pushes were lost; "+
		"%d requests by the backend; %d users erased; %d hidden actions observed; %d searches with %d hits; %d shards split; "+
		"%d replies, %d pins and %d votes read",
		f.worlds.Load(), f.done.Load(), f.refused.Load(), f.overHTTP.Load(), f.together.Load(), f.kills.Load(), f.compared.Load(), f.lost.Load(),
		f.backend.Load(), f.erased.Load(), f.hidden.Load(), f.searches.Load(), f.hits.Load(), f.splits.Load(),
		f.replies.Load(), f.pins.Load(), f.votes.Load())
}

// failuresMax is after how many worlds that went wrong no more are begun.
const failuresMax = 5

// playAll plays worlds on one server, one after the other.
func playAll(t *testing.T, l limits, seeds []uint64, sum *figures, aloud bool) {
	s := &instance{dir: folder(t), limits: l, tokens: map[string]string{}}
	err := s.prepareCluster()
	if s.cluster != nil {
		defer s.cluster.Close()
	}
	if err == nil {
		err = s.start()
	}
	if err != nil {
		t.Error(err)
		return
	}
	for _, seed := range seeds {
		p := newPlay(s, seed)
		p.aloud, p.sum = aloud, sum
		p.splits = s.cluster != nil && seed == seeds[len(seeds)-1]
		sum.worlds.Add(1)
		err := p.run()
		if aloud {
			t.Log("\n" + strings.Join(p.log, "\n"))
		}
		if err != nil {
			t.Errorf(strict.Marker+"seed %d: %v\n\nthe last that happened:\n%s\n\n"+
				"again: PARLEY_SEED=%d go test ./internal/test/model -run TestModel -v",
				seed, err, strings.Join(p.log[max(0, len(p.log)-15):], "\n"), seed)
			if sum.failed.Add(1) >= failuresMax {
				break
			}
		}
	}
	if err := s.stop(); err != nil {
		t.Error(err)
	}
}

// folder is one in memory where there is such a thing: what a killed process has written is
// there all the same, and no disk is waited for.
func folder(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/dev/shm", "parley-model")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}
