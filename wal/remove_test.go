package wal

import (
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// A file that cannot be removed may hold erased text, so the log must not forget it.
func TestFailedRemovalIsRetried(t *testing.T) {
	for _, during := range []string{"renewal", "recycling"} {
		t.Run(during, func(t *testing.T) {
			mem, broken := vfs.NewMem(), false
			l := open(t, hooked(mem, func(op errorfs.Op) error {
				if broken && (op.Kind == errorfs.OpRemove || op.Kind == errorfs.OpStat || op.Kind == errorfs.OpFileSync) {
					return syscall.EIO
				}
				return nil
			}), Options{FilesMax: 5, Manual: true})
			defer closeLog(t, l)
			steps := func() {
				for l.Step() {
				}
			}
			for _, text := range []string{"a secret", "second"} {
				write(t, l, text)
				steps()
				if !l.Rotate() {
					t.Fatal("no other file is ready")
				}
			}
			l.Trim(1)
			if during == "renewal" {
				l.Renew()
			}
			broken = true
			steps()
			broken = false
			if filesWith(t, mem, "a secret") != 1 {
				t.Fatal("the removal did not fail")
			}

			l.Renew()
			steps()
			write(t, l, "third")
			l.Trim(2)
			steps()
			if n := filesWith(t, mem, "a secret"); n > 0 || !l.Renewed() {
				t.Errorf("%d files have the trimmed record; Renewed is %v", n, l.Renewed())
			}
			if _, err := Inspect(mem, testDir, nil, nil); err != nil {
				t.Error(err)
			}
		})
	}
}
