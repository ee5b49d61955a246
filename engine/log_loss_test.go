package engine

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestSegmentsWithoutCatalogueAndLog(t *testing.T) {
	fs := vfs.NewMem()
	e := open(t, fs, testDir, Plain{}, Options{})
	send(t, e, room(1), 1, 1, "flushed")
	closeEngine(t, e)
	if err := errors.Join(fs.RemoveAll(fs.PathJoin(testDir, logDir)), fs.RemoveAll(fs.PathJoin(testDir, catalogueDir))); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		refused(t, fs, testDir, ErrCorrupt, catalogueDir)
	}
}
