package backup

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
)

// A restore breaks off at each call in turn, and the power goes. No server opens what there
// is, and the next restore ends it.
func TestRestoreBreaksOffAnywhere(t *testing.T) {
	s := newShop(t)
	b := s.mustBack()
	for calls := 0; ; calls++ {
		disk := vfs.NewCrashableMem()
		_, err := Restore(t.Context(), brokenAfter(s.place, calls), "", disk, "new/data", RestoreOptions{})
		disk = disk.CrashClone(vfs.CrashCloneCfg{})
		if err == nil {
			if calls < 10 {
				t.Errorf("it took %d calls", calls)
			}
			s.check(disk, 5)
			return
		}
		if _, err := disk.Stat("new/data"); err == nil { // else not even the list was read
			if _, err := engine.Open(disk, "new/data", engine.Plain{}, options()); !errors.Is(err, engine.ErrRestoring) {
				t.Fatalf("after %d calls a part of a store was opened: %v", calls, err)
			}
			if _, err := Restore(t.Context(), s.place, "another", disk, "new/data", RestoreOptions{}); err == nil || !strings.Contains(err.Error(), b.ID) {
				t.Fatalf("another backup was put over it: %v", err)
			}
		}
		if _, err := Restore(t.Context(), s.place, "", disk, "new/data", RestoreOptions{}); err != nil {
			t.Fatal(err)
		}
		s.check(disk, 5)
	}
}

func TestRestoreRefuses(t *testing.T) {
	s := newShop(t)
	if _, err := Restore(t.Context(), s.place, "", vfs.NewMem(), "new", RestoreOptions{}); !errors.Is(err, ErrNone) {
		t.Errorf("without a backup: %v", err)
	}
	b := s.mustBack()
	if _, err := Restore(t.Context(), s.place, "2026", vfs.NewMem(), "new", RestoreOptions{}); !errors.Is(err, ErrNone) {
		t.Errorf("one that is not there: %v", err)
	}
	if _, err := Restore(t.Context(), s.place, "", s.disk, "data", RestoreOptions{}); err == nil || !strings.Contains(err.Error(), "not empty") {
		t.Errorf("over a store: %v", err)
	}
	outside := *b
	outside.Files = append([]File{}, b.Files...)
	outside.Files[0].Path = "../outside"
	if err := outside.write(t.Context(), s.place, backups); err != nil {
		t.Fatal(err)
	}
	if _, err := Restore(t.Context(), s.place, "", vfs.NewMem(), "new", RestoreOptions{}); !errors.Is(err, ErrDamaged) {
		t.Errorf("a path that leads out of the folder: %v", err)
	}
}

// Whatever becomes of an object is found, named, and not restored.
func TestDamageIsFound(t *testing.T) {
	s := newShop(t)
	b := s.mustBack()
	s.clock.pass(time.Second)
	s.sound()
	segment := ""
	for i := range b.Files {
		if strings.HasPrefix(b.Files[i].Path, "segments/") {
			segment = b.Files[i].object()
		}
	}
	for _, c := range []struct {
		name   string
		damage func() error
	}{
		{"other bytes", func() error { return s.put(segment, func(b []byte) []byte { b[len(b)/2] ^= 1; return b }) }},
		{"fewer bytes", func() error { return s.put(segment, func(b []byte) []byte { return b[1:] }) }},
		{"gone", func() error { return s.place.Delete(t.Context(), segment) }},
		{"a list of other bytes", func() error {
			return s.put(backups+b.ID, func(b []byte) []byte { return b[:len(b)/2] })
		}},
	} {
		if err := c.damage(); err != nil {
			t.Fatal(err)
		}
		r, err := Verify(t.Context(), s.place, VerifyOptions{Sample: 1})
		if err != nil || len(r.Flaws) != 1 || !strings.Contains(r.Flaws[0], b.ID) {
			t.Errorf("%s: %v, %+v", c.name, err, r)
		}
		disk := vfs.NewMem()
		if _, err := Restore(t.Context(), s.place, "", disk, "new", RestoreOptions{}); err == nil {
			t.Errorf("%s: it was restored", c.name)
		}
	}
	s.mustBack() // which needs nothing of the damaged one
	s.holds("", 5)
}

// A picture that is damaged at the place, or gone, keeps no message from coming back.
func TestRestoreWithoutAPicture(t *testing.T) {
	s := newShop(t)
	b := s.mustBack()
	at := slices.IndexFunc(b.Files, func(f File) bool { return f.Path == "media/2026-03-01/a" })
	picture := b.Files[at].object()
	for _, damage := range []func() error{
		func() error { return s.put(picture, func(b []byte) []byte { b[0] ^= 1; return b }) },
		func() error { return s.place.Delete(t.Context(), picture) },
	} {
		if err := damage(); err != nil {
			t.Fatal(err)
		}
		disk := vfs.NewMem()
		done, err := Restore(t.Context(), s.place, "", disk, "new", RestoreOptions{})
		if err != nil || !slices.Equal(done.Lost, []string{"media/2026-03-01/a"}) {
			t.Fatalf("%+v, %v", done, err)
		}
		if _, err := disk.Stat("new/media/2026-03-01/a"); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("a part of the picture is there: %v", err)
		}
		if _, err := disk.Stat("new/media/2026-03-01/a.json"); err != nil {
			t.Error(err)
		}
		s.holds("", 5)
	}
}

// Two restores into a folder do not meet: the first to end would let a server open what the other
// one is writing.
func TestOneRestoreAtATime(t *testing.T) {
	s := newShop(t)
	s.mustBack()
	disk := vfs.NewMem()
	if _, err := Restore(t.Context(), brokenAfter(s.place, 6), "", disk, "new/data", RestoreOptions{}); err == nil {
		t.Fatal("the place was gone, and all was restored")
	}
	before := tree(t, disk, "new/data")
	lock, err := disk.Lock("new/data/" + lockFile)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Restore(t.Context(), s.place, "", disk, "new/data", RestoreOptions{}); err == nil || !maps.Equal(tree(t, disk, "new/data"), before) {
		t.Errorf("two restored at once: %v", err)
	}
	if err := lock.Close(); err != nil {
		t.Error(err)
	}
	if _, err := Restore(t.Context(), s.place, "", disk, "new/data", RestoreOptions{}); err != nil {
		t.Fatal(err)
	}
	s.check(disk, 5)
}

// A list that was changed is noticed by its own checksum, also where a copy of the place has lost
// those of the object store.
func TestChangedListIsRefused(t *testing.T) {
	s := newShop(t)
	b := s.mustBack()
	pack := func(text []byte) []byte {
		var packed bytes.Buffer
		z := gzip.NewWriter(&packed)
		if _, err := z.Write(text); err != nil || z.Close() != nil {
			t.Fatal(err)
		}
		return packed.Bytes()
	}
	err := s.put(backups+b.ID, func(packed []byte) []byte {
		z, err := gzip.NewReader(bytes.NewReader(packed))
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(z)
		if err != nil {
			t.Fatal(err)
		}
		const sumAndSize = 8
		changed := pack(bytes.Replace(text, []byte("api-keys.json"), []byte("api-keys.jsom"), 1))
		return append(changed[:len(changed)-sumAndSize], packed[len(packed)-sumAndSize:]...)
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Read(t.Context(), s.place, b.ID); !errors.Is(err, ErrDamaged) {
		t.Errorf("it was read: %v", err)
	}
}
