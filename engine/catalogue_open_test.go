package engine

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley"
)

// storeFiles returns the contents of every file of the store in testDir, by path.
func storeFiles(t *testing.T, fs vfs.FS) map[string]string {
	t.Helper()
	files := make(map[string]string)
	for _, folder := range []string{"", logDir, segmentsDir, catalogueDir} {
		for _, name := range names(t, fs, testDir, folder) {
			path := fs.PathJoin(testDir, folder, name)
			if info, err := fs.Stat(path); err != nil || info.IsDir() || name == lockFile {
				continue
			}
			f, err := fs.Open(path)
			if err != nil {
				t.Fatal(err)
			}
			b, err := io.ReadAll(f)
			if err := errors.Join(err, f.Close()); err != nil {
				t.Fatal(err)
			}
			files[path] = string(b)
		}
	}
	return files
}

func overwrite(t *testing.T, fs vfs.FS, path string, b []byte) {
	t.Helper()
	f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.Write(b)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		t.Fatal(err)
	}
}

// restarted returns the disk that a power failure leaves of a store with a catalogue table, a catalogue log, and
// recycled WAL files. Conversation 1 has the messages 1 to 4.
func restarted(t *testing.T) *vfs.MemFS {
	t.Helper()
	fs := vfs.NewCrashableMem()
	fill(t, fs, testDir, 1)
	e := open(t, fs, testDir, Plain{}, Options{Manual: true})
	for range 3 {
		extend(t, e, 1)
		for e.Step(PieceLog) { // prepares the next file from one that was trimmed
		}
		e.log.(*localLog).Rotate()
	}
	defer closeEngine(t, e)
	return fs.CrashClone(vfs.CrashCloneCfg{})
}

// A flipped bit in any catalogue file is either harmless or refused. A refusal names the file and changes nothing.
func TestDamagedCatalogue(t *testing.T) {
	disk := restarted(t)
	desc, err := pebble.Peek(disk.PathJoin(testDir, catalogueDir), disk)
	if err != nil {
		t.Fatal(err)
	}
	manifest, refusals := desc.ManifestFilename, make(map[string]int)
	for path, content := range storeFiles(t, disk) {
		for _, kind := range []string{".log", ".sst", manifest} {
			if !strings.Contains(path, kind) {
				continue
			}
			for at := 5; at < len(content); at += len(content)/12 + 1 {
				fs, b := disk.CrashClone(vfs.CrashCloneCfg{}), []byte(content)
				b[at] ^= 4
				overwrite(t, fs, path, b)
				before := storeFiles(t, fs)
				e, err := Open(fs, testDir, Plain{}, testOptions(Options{Manual: true}))
				if err == nil {
					if got := bodies(t, e, room(1)); got != "1 2 3 4" || kind == manifest {
						t.Errorf("byte %d of %s: opened with %q", at, path, got)
					}
					_ = e.Close() // it may find the damage
					continue
				}
				refusals[kind]++
				if said := err.Error(); !errors.Is(err, ErrCorrupt) || !strings.Contains(said, path+" is corrupt") || strings.Contains(said, ".wal") {
					t.Errorf("byte %d of %s: %v", at, path, err)
				}
				if !maps.Equal(before, storeFiles(t, fs)) {
					t.Errorf("byte %d of %s: the refused start changed files", at, path)
				}
			}
		}
	}
	if len(refusals) != 3 {
		t.Errorf("refusals by kind of file: %v", refusals)
	}
}

func TestTornManifestOpens(t *testing.T) {
	disk := restarted(t)
	for path, content := range storeFiles(t, disk) {
		if !strings.Contains(path, "MANIFEST") {
			continue
		}
		header := "\x01\x02\x03\x04\x00\x04\x01" // of a record of 1024 bytes
		for _, tail := range []string{header[:3], header + "short", header + strings.Repeat("\x00", 1024), strings.Repeat("\x00", 100)} {
			fs := disk.CrashClone(vfs.CrashCloneCfg{})
			overwrite(t, fs, path, []byte(content+tail))
			closeEngine(t, open(t, fs, testDir, Plain{}, Options{Manual: true}))
		}
	}
}

func TestOpenOnFullDisk(t *testing.T) {
	disk := restarted(t)
	before := storeFiles(t, disk)
	disk.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: 1 << 30, UsedBytes: 1 << 30})
	refused(t, disk, testDir, syscall.ENOSPC, "0 bytes free", "free some disk space")
	if !maps.Equal(before, storeFiles(t, disk)) {
		t.Error("the refused start changed files")
	}
	disk.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: 1 << 30, AvailBytes: 1 << 30})
	closeEngine(t, open(t, disk, testDir, Plain{}, Options{}))
}

// A replay that has to flush does not wait for disk space.
func TestReplayOnFullDisk(t *testing.T) {
	mem := vfs.NewCrashableMem()
	e := open(t, mem, testDir, Plain{}, Options{Manual: true})
	for n := range 100 {
		send(t, e, room(n), 1, 1, "x")
	}
	left := mem.CrashClone(vfs.CrashCloneCfg{})
	closeEngine(t, e)
	full := hooked(left, func(op errorfs.Op) error {
		if op.Kind == errorfs.OpCreate && inFolder(op, segmentsDir) {
			return syscall.ENOSPC
		}
		return nil
	})
	if _, err := Open(full, testDir, Plain{}, testOptions(Options{HeadRowsMax: 8, HeadsMax: 2})); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("open: %v", err)
	}
}

// The number is part of the marker's name. Raising it prevents a rollback to earlier releases.
func TestPebbleFormatIsPinned(t *testing.T) {
	fs := vfs.NewMem()
	fill(t, fs, testDir, 1)
	if all := strings.Join(names(t, fs, testDir, catalogueDir), " ") + " "; !strings.Contains(all, ".024 ") {
		t.Errorf("no marker of format version 24 in %s", all)
	}
}

// Clients get a new incarnation when sequences may be used again, and only then. Backups and the archive keep theirs.
func TestTornWriteChangesIncarnation(t *testing.T) {
	fs := vfs.NewCrashableMem()
	e := open(t, fs, testDir, Plain{}, Options{Manual: true})
	store := e.Incarnation()
	seen := map[parley.Incarnation]bool{store: true}
	crash := func(damage bool) (changed bool) {
		left, before := fs.CrashClone(vfs.CrashCloneCfg{}), e.Incarnation()
		closeEngine(t, e)
		fs = left
		for path, content := range storeFiles(t, fs) {
			if damage && strings.Contains(content, "acknowledged") {
				overwrite(t, fs, path, bytes.ReplaceAll([]byte(content), []byte("acknowledged"), []byte("acknowledgeD")))
			}
		}
		e = open(t, fs, testDir, Plain{}, Options{Manual: true})
		return e.Incarnation() != before
	}
	for range 2 {
		send(t, e, room(2), 1, parley.Number(len(seen)), "the end mark covers the first frame of a file")
		if r := send(t, e, room(1), 1, 1, "acknowledged"); r.Seq != 1 || r.Repeat {
			t.Fatalf("%+v", r)
		}
		if !crash(true) || seen[e.Incarnation()] {
			t.Error("a message was dropped, but the incarnation is not new")
		}
		seen[e.Incarnation()] = true
		if crash(false) {
			t.Error("a crash without a torn write changed the incarnation")
		}
	}
	if now, err := ReadIncarnation(fs, testDir); now != store || err != nil {
		t.Errorf("the store's incarnation changed from %d to %d: %v", store, now, err)
	}
	closeEngine(t, e)
	overwrite(t, fs, fs.PathJoin(testDir, tearFile), []byte("damaged"))
	refused(t, fs, testDir, ErrCorrupt, tearFile)
}
