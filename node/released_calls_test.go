package node

import (
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/base/child"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/compat"
	"github.com/parleychat/parley/tiering/object"
)

// TestReleasedCalls checks the calls between shards against their golden bytes. During a rolling
// upgrade they pass between releases, and gob drops a field whose name the receiver does not know.
func TestReleasedCalls(t *testing.T) {
	t.Parallel()
	bodies := make(map[string]reflect.Type)
	for _, peers := range peersOfTwoShards(t) {
		for name, handler := range reflect.ValueOf(peers).Elem().FieldByName("handlers").Seq2() {
			bodies[name.String()+" request"], bodies[name.String()+" response"] = typeIn(handler, "in"), typeIn(handler, "out")
		}
	}
	for _, name := range declaredCalls(t) {
		if bodies[name+" request"] == nil {
			t.Errorf("no shard serves the call %q; enable its feature in peersOfTwoShards", name)
		}
	}
	if err := compat.CheckCalls(bodies); err != nil {
		t.Error(err)
	}
}

// typeIn returns the reflect.Type that an unexported field holds.
func typeIn(v reflect.Value, field string) reflect.Type {
	held := v.FieldByName(field).Elem()
	return reflect.NewAt(held.Type().Elem(), held.UnsafePointer()).Interface().(reflect.Type)
}

// peersOfTwoShards returns the peers of the leaders of a node that has stopped, so they no longer change.
func peersOfTwoShards(t *testing.T) (peers []*shard.Peers) {
	port, err := child.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	address := fmt.Sprint("127.0.0.1:", port)
	c := ReplicaConfig{ClusterListen: address, Peers: []string{address}, Shards: 2}
	c.Config = Config{Data: t.TempDir(), Listen: "127.0.0.1:0", Dev: true, Logger: slog.New(slog.DiscardHandler)}
	c.Chat.Engine.Partitions, c.Chat.Engine.HeadSize, c.Chat.Engine.ReserveBytes = 4, 1<<20, 1<<20
	c.Media.Store = object.NewMemory(time.Now)
	r, err := OpenReplica(c)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}()
	for deadline := time.Now().Add(3 * time.Minute); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		first, second := r.leaderOf(shard.Meta), r.leaderOf(2)
		if first != nil && second != nil && first.peers.Own().To == 2 {
			return []*shard.Peers{first.peers, second.peers, r.calls.Peers()}
		}
	}
	t.Fatal("the node does not lead two shards")
	return nil
}

// declaredCalls finds the names of calls in the source code, to notice one that is served only with some option.
func declaredCalls(t *testing.T) (names []string) {
	declaration := regexp.MustCompile(`shard\.Method\[.*\]\{Name: "([^"]+)"[,}]`)
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		if err != nil || (slices.Contains([]string{".git", "bin", "node_modules", "test", "testdata"}, d.Name()) && d.IsDir()) {
			return fs.SkipDir // an error is for a directory that another package's test has removed
		}
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		source, err := os.ReadFile(path)
		for _, match := range declaration.FindAllSubmatch(source, -1) {
			names = append(names, string(match[1]))
		}
		return err
	})
	if err != nil || len(names) == 0 {
		t.Fatalf("found %d calls in the source code: %v", len(names), err)
	}
	return names
}
