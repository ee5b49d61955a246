package backup

import (
	"context"
	"io"
	"maps"
	"path"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/tiering/object"
)

// What comes back is the snapshot, byte for byte, and what lies beside the store without its
// secrets.
func TestRestoreGivesBackWhatWas(t *testing.T) {
	s := newShop(t)
	b := s.mustBack()
	disk := vfs.NewMem()
	if _, err := Restore(t.Context(), s.place, "", disk, "new/data", RestoreOptions{}); err != nil {
		t.Fatal(err)
	}
	want := tree(t, s.disk, "snapshot")
	want["media/2026-03-01/a"], want["media/2026-03-01/a.json"], want["media/2026-03-01/empty"], want["api-keys.json"] = "a picture", "{}", "", "[]"
	want[notesFile] = tree(t, s.disk, "data")[notesFile]
	if got := tree(t, disk, "new/data"); !maps.Equal(got, want) {
		t.Errorf("restored %s, want %s", names(got), names(want))
	}
	if all, err := List(t.Context(), s.place); err != nil || len(all) != 1 || all[0].ID != b.ID || all[0].Size() != b.Size() {
		t.Errorf("list: %v, %v", all, err)
	}
	s.check(disk, 5)
	s.sound()
}

func TestOnlyWhatIsNewIsSent(t *testing.T) {
	s := newShop(t)
	first := s.mustBack()
	s.clock.pass(time.Hour)
	s.grow()
	second := s.mustBack()
	sent := make(map[string]bool)
	for _, f := range second.Files {
		if f.Run == second.ID {
			sent[f.Path] = true
		}
	}
	for _, f := range first.Files {
		if sent[f.Path] && !strings.HasPrefix(f.Path, "wal/") && !strings.HasPrefix(f.Path, "catalogue/") {
			t.Errorf("%s was sent again", f.Path)
		}
	}
	if !sent["segments/000000000002.seg"] {
		t.Errorf("the new segment was not sent, but %v", sent)
	}
	s.holds(first.ID, 5)
	s.holds(second.ID, 10)
}

// The place goes away at each call in turn. Nothing that was there is harmed, no half of a
// backup is shown, and the next run makes a whole one.
func TestCreateBreaksOffAnywhere(t *testing.T) {
	s := newShop(t)
	s.mustBack()
	s.grow()
	for calls := 0; ; calls++ {
		s.clock.pass(partialLife) // else each run would read what all those before have sent
		before := len(s.objects(backups))
		_, err := s.back(t.Context(), brokenAfter(s.place, calls))
		if after := len(s.objects(backups)); err == nil {
			if after != before+1 || calls < 5 {
				t.Errorf("%d backups became %d, after %d calls", before, after, calls)
			}
			break
		} else if after != before {
			t.Fatalf("a backup is there that failed after %d calls: %v", calls, err)
		}
		s.sound()
	}
	s.sound()
	s.clock.pass(time.Second)
	s.mustBack()
	s.holds("", s.sent)
}

// A run that fails, or is stopped, writes down what it has sent: the next one does not send it
// again.
func TestNextRunGoesOn(t *testing.T) {
	s := newShop(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	put := 0
	place := &object.Faulty{Store: s.place, Fault: func(call, name string) object.Fault {
		if call == "put" && strings.HasPrefix(name, data) {
			if put++; put == 6 {
				stop()
			}
		}
		return object.None
	}}
	if _, err := s.back(ctx, serial{place, new(sync.Mutex)}); err == nil {
		t.Fatal("it was stopped, and made a backup")
	}
	s.clock.pass(time.Second)
	s.mustBack()
	digests := make(map[string]int)
	for _, name := range s.objects(data) {
		digests[path.Base(name)]++
	}
	again := 0
	for _, n := range digests {
		again += n - 1
	}
	if len(digests) < 8 || again > 1 { // the one that was on its way
		t.Errorf("%d of %d objects were sent twice", again, len(digests))
	}
	s.holds("", 5)
}

// What the place has lost, or has only a part of, is sent again.
func TestLostObjectsAreSentAgain(t *testing.T) {
	s := newShop(t)
	s.mustBack()
	all := s.objects(data)
	for i, name := range all {
		err := s.place.Delete(t.Context(), name)
		if i%2 == 0 {
			_, err = s.place.Put(t.Context(), name, strings.NewReader("short"), 5, object.PutOptions{})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	s.clock.pass(time.Second)
	b := s.mustBack()
	s.holds(b.ID, 5)
}

// serial is a place to which one object at a time is sent.
type serial struct {
	object.Store
	mu *sync.Mutex
}

func (s serial) Put(ctx context.Context, name string, r io.ReaderAt, size int64, o object.PutOptions) (object.Info, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Store.Put(ctx, name, r, size, o)
}

// The newest backup is the one that was made last, whatever the clock says.
func TestClockGoesBack(t *testing.T) {
	s := newShop(t)
	for range 3 {
		s.mustBack()
		s.grow()
		s.clock.pass(-time.Hour)
	}
	s.mustBack()
	s.holds("", s.sent)
}

// A file that is swept away meanwhile is none of the backup's; one of the store is missed.
func TestFilesThatGo(t *testing.T) {
	s := newShop(t)
	gone := false
	place := &object.Faulty{Store: s.place, Fault: func(call, name string) object.Fault {
		if call == "put" && strings.HasPrefix(name, partials) && !gone { // after all were listed
			gone = true
			if err := s.disk.Remove("data/media/2026-03-01/a"); err != nil {
				t.Error(err)
			}
		}
		return object.None
	}}
	b, err := s.back(t.Context(), place)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range b.Files {
		if f.Path == "media/2026-03-01/a" {
			t.Error("the backup names a file that is gone")
		}
	}
	s.grow()
	gone = false
	place.Fault = func(call, name string) object.Fault {
		if call == "put" && strings.HasPrefix(name, partials) && !gone {
			gone = true
			if err := s.disk.Remove("snapshot/segments/000000000002.seg"); err != nil {
				t.Error(err)
			}
		}
		return object.None
	}
	s.clock.pass(time.Second)
	if _, err := s.back(t.Context(), place); err == nil {
		t.Error("a backup lacks a segment")
	}
}

func TestPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file, began := strings.NewReader(strings.Repeat("x", 10_000)), time.Now()
		r := paced{file, t.Context(), newPace(1000)}
		for at := int64(0); at < 10_000; at += 1000 {
			if _, err := r.ReadAt(make([]byte, 1000), at); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); took < 9*time.Second || took > 10*time.Second {
			t.Errorf("10,000 bytes at 1,000 a second took %v", took)
		}
	})
}
