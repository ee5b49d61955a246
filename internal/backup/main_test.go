package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/test/leak"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/tiering/object"
)

func TestMain(m *testing.M) { leak.Main(m) }

// clock is one that tests turn.
type clock struct {
	mu  sync.Mutex
	now time.Time
}

func newClock() *clock { return &clock{now: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)} }

func (c *clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

func (c *clock) pass(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}

// shop is a store that sells nothing but grows, and the place of its backups.
type shop struct {
	t      *testing.T
	disk   *vfs.MemFS
	engine *engine.Engine
	place  *object.Memory
	clock  *clock
	sent   int // messages
}

var shopRoom = parley.ConversationID{1}

func options() engine.Options {
	return engine.Options{Partitions: 2, HeadSize: 64 << 10, ScrubEvery: -1, Logger: slog.New(slog.DiscardHandler)}
}

func openStore(t *testing.T, disk vfs.FS, dir string) *engine.Engine {
	t.Helper()
	e, err := engine.Open(disk, dir, engine.Plain{}, options())
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func newShop(t *testing.T) *shop {
	t.Helper()
	s := &shop{t: t, disk: vfs.NewMem(), clock: newClock()}
	s.place = object.NewMemory(s.clock.Now)
	s.engine = openStore(t, s.disk, "data")
	t.Cleanup(func() {
		if err := s.engine.Close(); err != nil {
			t.Error(err)
		}
	})
	for name, text := range map[string]string{
		"media/key": "secret", "media/partial/x": "half", "media/2026-03-01/a": "a picture", "media/2026-03-01/a.json": "{}",
		"media/2026-03-01/settled": "{}", "media/2026-03-01/empty": "", "api-keys.json": "[]", "dev.key": "secret",
	} {
		s.write("data/"+name, text)
	}
	s.grow()
	return s
}

func (s *shop) write(name, text string) {
	s.t.Helper()
	if err := s.disk.MkdirAll(s.disk.PathDir(name), 0o700); err != nil {
		s.t.Fatal(err)
	}
	f, err := s.disk.Create(name, vfs.WriteCategoryUnspecified)
	if err == nil {
		_, err = f.Write([]byte(text))
	}
	if err != nil || f.Close() != nil {
		s.t.Fatal(err)
	}
}

// grow sends messages that become a segment.
func (s *shop) grow() {
	s.t.Helper()
	for range 5 {
		s.sent++
		r, err := s.engine.AppendWait(s.t.Context(), engine.PlainAppend(s.engine, shopRoom, 1<<32, parley.Number(s.sent), fmt.Append(nil, "message ", s.sent)))
		if err != nil || r[0].Code != parley.OK {
			s.t.Fatal(r, err)
		}
	}
	if err := s.engine.Checkpoint(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
}

// back makes a backup in a place that may fail.
func (s *shop) back(ctx context.Context, place object.Store) (*Backup, error) {
	s.t.Helper()
	if err := s.disk.RemoveAll("snapshot"); err != nil {
		s.t.Fatal(err)
	}
	taken, err := s.engine.Snapshot(s.t.Context(), "snapshot")
	if err != nil {
		s.t.Fatal(err)
	}
	return Create(ctx, place, Source{FS: s.disk, Folder: "snapshot", Snapshot: taken, Data: "data"}, CreateOptions{Now: s.clock.Now})
}

func (s *shop) mustBack() *Backup {
	s.t.Helper()
	b, err := s.back(s.t.Context(), s.place)
	if err != nil {
		s.t.Fatal(err)
	}
	return b
}

// holds restores a backup, and finds as many messages as there were.
func (s *shop) holds(id string, messages int) {
	s.t.Helper()
	s.restored(s.place, id, messages)
}

func (s *shop) restored(place object.Store, id string, messages int) {
	s.t.Helper()
	disk := vfs.NewMem()
	if _, err := Restore(s.t.Context(), place, id, disk, "new/data", RestoreOptions{}); err != nil {
		s.t.Fatal(err)
	}
	s.check(disk, messages)
}

func (s *shop) check(disk vfs.FS, messages int) {
	s.t.Helper()
	defer strict.Check(s.t)
	e := openStore(s.t, disk, "new/data")
	n := 0
	for m, err := range e.Read(s.t.Context(), e.Partition(parley.DefaultTenant, shopRoom), shopRoom, parley.SeqRange{From: 1, To: 1 << 40}) {
		if n++; err != nil || string(engine.PlainBody(m)) != fmt.Sprint("message ", n) {
			s.t.Fatalf("message %d: %q, %v", n, m.Body, err)
		}
	}
	if n != messages {
		s.t.Errorf("%d messages were restored, want %d", n, messages)
	}
	if e.Incarnation() == s.engine.Incarnation() {
		s.t.Error("what was restored bears the old incarnation")
	}
	if err := e.Close(); err != nil {
		s.t.Error(err)
	}
}

// sound verifies the place.
func (s *shop) sound() {
	s.t.Helper()
	defer strict.Check(s.t)
	r, err := Verify(s.t.Context(), s.place, VerifyOptions{Sample: 1})
	if err != nil || len(r.Flaws) > 0 {
		s.t.Fatalf("%v: %q", err, r.Flaws)
	}
}

// objects are the names below a prefix.
func (s *shop) objects(prefix string) (names []string) {
	s.t.Helper()
	for info, err := range s.place.List(s.t.Context(), prefix) {
		if err != nil {
			s.t.Fatal(err)
		}
		names = append(names, info.Name)
	}
	return names
}

// tree is what the files below a folder hold, but for locks.
func tree(t *testing.T, disk vfs.FS, dir string) map[string]string {
	t.Helper()
	all, err := walk(disk, nil, dir, "", false)
	if err != nil {
		t.Fatal(err)
	}
	held := make(map[string]string)
	for _, i := range all {
		f, err := disk.Open(i.at)
		if err != nil {
			t.Fatal(err)
		}
		b, err := io.ReadAll(f)
		if err != nil || f.Close() != nil {
			t.Fatal(err)
		}
		held[i.Path] = string(b)
	}
	return held
}

// brokenAfter is a place that nobody reaches any more after so many calls.
func brokenAfter(s object.Store, calls int) *object.Faulty {
	var mu sync.Mutex
	return &object.Faulty{Store: s, Fault: func(string, string) object.Fault {
		mu.Lock()
		defer mu.Unlock()
		if calls--; calls < 0 {
			return object.Refused
		}
		return object.None
	}}
}

func names(held map[string]string) string {
	return strings.Join(slices.Sorted(maps.Keys(held)), " ")
}

// put changes an object.
func (s *shop) put(name string, change func([]byte) []byte) error {
	r, err := s.place.Get(s.t.Context(), name, 0, -1)
	if err != nil {
		return err
	}
	b, err := io.ReadAll(r)
	if err := errors.Join(err, r.Close()); err != nil {
		return err
	}
	b = change(b)
	_, err = s.place.Put(s.t.Context(), name, bytes.NewReader(b), int64(len(b)), object.PutOptions{})
	return err
}
