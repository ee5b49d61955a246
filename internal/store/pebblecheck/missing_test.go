package pebblecheck

import (
	"errors"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/test/filedamage"
)

func TestOlderManifestAndMissingMarker(t *testing.T) {
	dir := t.TempDir()
	db, err := pebble.Open(dir, &pebble.Options{})
	if err != nil {
		t.Fatal(err)
	}
	older := filedamage.Read(t, dir)
	if err := errors.Join(db.Set([]byte("a"), nil, nil), db.Flush(), db.Set([]byte("b"), nil, nil), db.Close()); err != nil {
		t.Fatal(err)
	}
	image := filedamage.Read(t, dir)
	for name := range older {
		if strings.HasSuffix(name, ".log") {
			delete(image, name) // Pebble keeps it only for recycling
		}
	}
	image.Write(t, dir)
	if _, err := Manifest(vfs.Default, dir); err != nil {
		t.Fatalf("the intact store: %v", err)
	}
	refused := 0
	for _, c := range image.Cases(older) {
		if strings.HasPrefix(c.File, "marker.manifest") || (strings.HasPrefix(c.File, "MANIFEST") && c.Kind == filedamage.Older) {
			c.Write(t, dir)
			if _, err := Manifest(vfs.Default, dir); errors.As(err, new(*CorruptError)) {
				refused++
			}
		}
	}
	if refused != 2 {
		t.Errorf("%d of 2 stores were refused", refused)
	}
}
