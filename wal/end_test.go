package wal

import (
	"errors"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley/internal/base/logend"
)

func TestLostNewestFile(t *testing.T) {
	fs := vfs.NewCrashableMem()
	l := open(t, fs, Options{})
	write(t, l, body(1))
	rotate(t, l)
	newest := fileName(2)
	unused := readFolder(t, fs)[newest]
	write(t, l, body(2))
	for name, content := range map[string][]byte{"deleted": nil, "emptied": {}, "older": unused} {
		cut := fs.CrashClone(vfs.CrashCloneCfg{})
		err := cut.Remove(cut.PathJoin(testDir, newest))
		if content != nil {
			err = errors.Join(err, writeWhole(cut, cut.PathJoin(testDir, newest), content))
		}
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			_, _, scanErr := Scan(cut, testDir, 1, nil)
			_, err := Open(cut, testDir, small(Options{}))
			if !errors.Is(scanErr, ErrShort) || !errors.Is(err, ErrShort) || !strings.Contains(err.Error(), newest) {
				t.Fatalf("%s: Scan: %v; Open: %v", name, scanErr, err)
			}
		}
	}
}

func TestEndMarkIsSyncedOnceForAFile(t *testing.T) {
	syncs := 0
	fs := hooked(vfs.NewMem(), func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSyncData && strings.HasSuffix(op.Path, logend.Name) {
			syncs++
		}
		return nil
	})
	l := open(t, fs, Options{Manual: true})
	syncs = 0
	for lsn := range LSN(20) {
		write(t, l, body(lsn+1))
	}
	if syncs != 1 {
		t.Errorf("%d syncs", syncs)
	}
	closeLog(t, l)
	if m, err := logend.Read(fs, testDir); m != (logend.Mark{Record: 20, File: 1}) {
		t.Errorf("after Close, the mark is %+v (%v)", m, err)
	}
}
