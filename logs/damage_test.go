package logs

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/logend"
	"github.com/parleychat/parley/internal/test/filedamage"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wal"
)

func TestEachFileIsDamaged(t *testing.T) {
	dir := t.TempDir()
	s := openOn(t, vfs.Default, dir, tiny(Options{}))
	add(t, s, "log", "a")
	is(t, s.Close(), nil)
	s = openOn(t, vfs.Default, dir, tiny(Options{}))
	add(t, s, "log", "b")
	older := filedamage.Read(t, dir)
	is(t, s.engine.Checkpoint(t.Context()), nil)
	add(t, s, "log", "c")
	testenv.Eventually(t, "the idle log to mark its end", func() bool {
		next, err := wal.Inspect(vfs.Default, filepath.Join(dir, "wal"), nil, nil)
		return err == nil && must(logend.Read(vfs.Default, filepath.Join(dir, "wal"))).Record == uint64(next-1)
	})
	images := map[string]filedamage.Image{"kill": filedamage.Read(t, dir)}
	is(t, s.Close(), nil)
	images["stop"] = filedamage.Read(t, dir)

	for after, image := range images {
		for _, c := range image.Cases(older) {
			t.Run(fmt.Sprint(after, " ", c), func(t *testing.T) {
				dir := t.TempDir()
				c.Write(t, dir)
				s, err := open(vfs.Default, dir, tiny(Options{}))
				if err != nil { // the refusal must have destroyed nothing
					is(t, err, ErrCorrupt)
					is(t, os.WriteFile(filepath.Join(dir, c.File), image[c.File], 0o600), nil)
					s = openOn(t, vfs.Default, dir, tiny(Options{}))
				}
				defer func() { is(t, s.Close(), nil) }()
				equal(t, text(s.Read(t.Context(), "log", 1)), "1a 2b 3c")
			})
		}
	}
}
