package engine

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A server looks for erasures once an hour, and need not run as long.
func TestShortRunsOfAServerEraseTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, opts := vfs.NewMem(), Options{HeadSize: 64 << 10, MergeRaw: true}
		e := open(t, fs, testDir, erasing{}, opts)
		send(t, e, room(1), born(1, 1), 1, "secret")
		erase(t, e, room(1), 1, 1)
		closeEngine(t, e)
		time.Sleep(7 * day)
		e = open(t, fs, testDir, erasing{}, opts)
		time.Sleep(10 * time.Second)
		closeEngine(t, e)
		if found := filesWith(t, fs, testDir, "secret"); len(found) > 0 {
			t.Errorf("the erased message is still in %v", found)
		}
	})
}

// slowSegments takes longer to create a segment than Close waits for an ordinary merge.
type slowSegments struct{ vfs.FS }

func (s slowSegments) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if s.PathBase(s.PathDir(name)) == segmentsDir {
		time.Sleep(2 * closeWait)
	}
	return s.FS.Create(name, c)
}

func TestCloseWaitsForOverdueRewritesOfAnyLength(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, opts := vfs.NewMem(), Options{HeadSize: 64 << 10, MergeRaw: true}
		opts.SetEmbedded()
		for n := range 6 {
			e := open(t, fs, testDir, erasing{}, opts)
			send(t, e, room(n), born(1, 1), 1, "secret")
			erase(t, e, room(n), 1, 1)
			closeEngine(t, e)
		}
		time.Sleep(7 * day)
		closeEngine(t, open(t, slowSegments{fs}, testDir, erasing{}, opts))
		if found := filesWith(t, fs, testDir, "secret"); len(found) > 0 {
			t.Errorf("erased messages are still in %v", found)
		}
	})
}
