package engine

import (
	"io"
	"maps"
	"runtime"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley/internal/test/strict"
)

// A replay gives the same state and the same segments, whatever the number of
// goroutines that share the partitions.
func TestReplayByAnyNumber(t *testing.T) {
	strict.Test(t)
	mem, full := vfs.NewCrashableMem(), make(chan struct{})
	unflushed := hooked(mem, func(op errorfs.Op) error {
		if op.Kind == errorfs.OpCreate && inFolder(op, segmentsDir) {
			<-full // heads wait until the store is closed
		}
		return nil
	})
	opts := Options{Partitions: 7, HeadsMax: 12}
	e := open(t, unflushed, testDir, &notes{}, opts)
	appendAll(t, e, someCommands(e, 1500))
	want := stateHash(e)
	list := listOf(e, 1)
	processors := []int{1, 2, 5}
	var left []*vfs.MemFS
	for range processors {
		left = append(left, mem.CrashClone(vfs.CrashCloneCfg{}))
	}
	close(full)
	closeEngine(t, e)

	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	var first map[string]string
	for i, n := range processors {
		runtime.GOMAXPROCS(n)
		m := &notes{}
		e := open(t, left[i], testDir, m, opts)
		if m.replayed != 1500 {
			t.Errorf("%d processors: %d commands were replayed", n, m.replayed)
		}
		if stateHash(e) != want {
			t.Errorf("%d processors: another state", n)
		}
		if users := listOf(e, 1); !slices.Equal(users, list) {
			t.Errorf("%d processors: another list: %v, want %v", n, users, list)
		}
		closeEngine(t, e)
		segments := filesIn(t, left[i], left[i].PathJoin(testDir, segmentsDir))
		if first == nil {
			first = segments
		}
		if len(segments) < 3 || !maps.Equal(segments, first) {
			t.Errorf("%d processors: other segments: %v, want %v", n, slices.Sorted(maps.Keys(segments)), slices.Sorted(maps.Keys(first)))
		}
	}
}

// filesIn is the files of a folder, by their names.
func filesIn(t *testing.T, fs vfs.FS, dir string) map[string]string {
	t.Helper()
	names, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	files := make(map[string]string)
	for _, name := range names {
		f, err := fs.Open(fs.PathJoin(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		b, err := io.ReadAll(f)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(b)
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
	}
	return files
}
