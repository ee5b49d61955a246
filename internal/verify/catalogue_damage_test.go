package verify_test

import (
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/verify"
)

// A flipped bit in the catalogue's log, manifest or a table is reported with the name of that file.
func TestDamagedCatalogueFileIsNamed(t *testing.T) {
	x := newSmall(t)
	tables := x.copy()
	catalogue(t, tables, func(*pebble.DB) {}) // opening flushes the log to a table
	tables = tables.CrashClone(vfs.CrashCloneCfg{})
	desc, err := pebble.Peek(tables.PathJoin(dir, "catalogue"), tables)
	if err != nil {
		t.Fatal(err)
	}
	for path, disk := range map[string]*vfs.MemFS{
		files(t, x.disk, "catalogue", ".log")[0]: x.disk,
		files(t, tables, "catalogue", ".sst")[0]: tables,
		desc.ManifestFilename:                    tables,
	} {
		fs := disk.CrashClone(vfs.CrashCloneCfg{})
		file(t, fs, path, func(b []byte) []byte { b[20] ^= 1; return b })
		if said := judge(fs); !strings.Contains(said, path+" is corrupt") {
			t.Errorf("%s: %q", path, said)
		}
	}
}

// Without its last write the catalogue is still usable, because the WAL has the records.
func TestTornCatalogueLogIsNoted(t *testing.T) {
	fs := newSmall(t).copy()
	path := files(t, fs, "catalogue", ".log")[0]
	file(t, fs, path, func(b []byte) []byte { return b[:len(b)-1] })
	r, err := verify.Folder(fs, dir, nil)
	if err != nil || len(r.Flaws) > 0 || !strings.Contains(strings.Join(r.Notes, "\n"), path) {
		t.Errorf("%+v, %v", r, err)
	}
}
