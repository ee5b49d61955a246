package walrepair

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/test/filedamage"
	"github.com/parleychat/parley/wal"
)

var room = parley.ConversationID{1}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(dir string) (*engine.Engine, error) {
	return engine.Open(vfs.Default, dir, engine.Plain{}, engine.Options{
		Partitions: 2, HeadSize: 64 << 10, ScrubEvery: -1, Logger: slog.New(slog.DiscardHandler),
	})
}

// killedStore has five messages, of which the first few are flushed.
func killedStore(t *testing.T, flushed int) (dir string, image filedamage.Image, incarnation parley.Incarnation) {
	dir = t.TempDir()
	e, err := open(dir)
	check(t, err)
	for n := 1; n <= 5; n++ {
		_, err := e.AppendWait(t.Context(), engine.PlainAppend(e, room, 1<<32, parley.Number(n), fmt.Append(nil, "message ", n)))
		check(t, err)
		if n == flushed {
			check(t, e.Checkpoint(t.Context()))
		}
	}
	if _, err := Log(vfs.Default, dir, true); !errors.Is(err, wal.ErrLocked) {
		t.Errorf("a running store: %v", err)
	}
	image, incarnation = filedamage.Read(t, dir), e.Incarnation()
	check(t, e.Close())
	if _, err := Log(vfs.Default, dir, true); !errors.Is(err, ErrIntact) {
		t.Errorf("an intact store: %v", err)
	}
	return dir, image, incarnation
}

func wantMessages(t *testing.T, dir string, want int, old parley.Incarnation) {
	t.Helper()
	e, err := open(dir)
	check(t, err)
	got := 0
	for _, err := range e.Read(t.Context(), e.Partition(parley.DefaultTenant, room), room, parley.SeqRange{From: 1, To: 9}) {
		check(t, err)
		got++
	}
	if got != want || e.Incarnation() == old {
		t.Errorf("%d messages in incarnation %v; want %d, and not %v", got, e.Incarnation(), want, old)
	}
	check(t, e.Close())
}

func corrupt(text string) func(filedamage.Image) {
	return func(image filedamage.Image) {
		for name, content := range image {
			if strings.HasSuffix(name, ".wal") {
				image[name] = bytes.ReplaceAll(content, []byte(text), bytes.ToUpper([]byte(text)))
			}
		}
	}
}

func remove(part string) func(filedamage.Image) {
	return func(image filedamage.Image) {
		maps.DeleteFunc(image, func(name string, _ []byte) bool { return strings.Contains(name, part) })
	}
}

func TestLog(t *testing.T) {
	for name, c := range map[string]struct {
		flushed, kept int
		damage        func(filedamage.Image)
	}{
		"a corrupt frame":                 {2, 3, corrupt("message 4")},
		"a corrupt frame before the cut":  {2, 2, corrupt("message 2")},
		"no log files":                    {2, 2, remove(".wal")},
		"no log files, before a flush":    {0, 0, remove(".wal")},
		"no files at all, before a flush": {0, 0, remove("wal/")},
	} {
		t.Run(name, func(t *testing.T) {
			dir, image, old := killedStore(t, c.flushed)
			c.damage(image)
			image.Write(t, dir)
			for _, confirm := range []bool{false, true} {
				if _, err := open(dir); !errors.Is(err, engine.ErrLogLost) && !errors.Is(err, wal.ErrCorrupt) {
					t.Fatalf("before the loss is accepted: %v", err)
				}
				_, err := Log(vfs.Default, dir, confirm)
				check(t, err)
			}
			wantMessages(t, dir, c.kept, old)
		})
	}
}

func TestInterruptedRun(t *testing.T) {
	for _, failing := range []string{"/INCARNATION", "/wal", "/wal.new"} {
		dir, image, old := killedStore(t, 2)
		corrupt("message 4")(image)
		image.Write(t, dir)
		disk := errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
			last := op.Kind == errorfs.OpRename || failing == "/INCARNATION"
			if last && op.Path == dir+failing {
				return errorfs.ErrInjected
			}
			return nil
		}))
		if _, err := Log(disk, dir, true); !errors.Is(err, errorfs.ErrInjected) {
			t.Fatalf("%s: %v", failing, err)
		}
		if _, err := open(dir); err == nil {
			t.Fatalf("%s: the store opens", failing)
		}
		_, err := Log(vfs.Default, dir, true)
		check(t, err)
		wantMessages(t, dir, 3, old)
	}
}

func TestRefusals(t *testing.T) {
	for want, prepare := range map[string]func(dir string) error{
		"an earlier loss":    func(dir string) error { return os.Rename(dir+"/wal", dir+"/wal.damaged") },
		"lacks the segments": func(dir string) error { return os.WriteFile(dir+"/segments/000000000002.seg", nil, 0o600) },
		"or a link": func(dir string) error {
			return errors.Join(os.Rename(dir+"/wal", dir+"/other"), os.Symlink("other", dir+"/wal"))
		},
	} {
		dir, image, _ := killedStore(t, 2)
		remove(".wal")(image)
		image.Write(t, dir)
		check(t, prepare(dir))
		before := filedamage.Read(t, dir)
		if _, err := Log(vfs.Default, dir, true); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if !maps.EqualFunc(before, filedamage.Read(t, dir), bytes.Equal) {
			t.Errorf("%s: the directory has changed", want)
		}
	}
}
