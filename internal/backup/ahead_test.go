package backup

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/object"
)

func TestAhead(t *testing.T) {
	s := newShop(t)
	own := s.mustBack().Incarnation
	want := func(when string, disk vfs.FS, of parley.Incarnation, want bool) {
		t.Helper()
		latest, err := Read(t.Context(), s.place, "")
		got, failed := Ahead(t.Context(), s.place, disk, "data", of, latest)
		if err := errors.Join(err, failed); err != nil || got != want {
			t.Errorf("%s: got %v, %v; want %v", when, got, err, want)
		}
	}
	copied := func() vfs.FS {
		to := vfs.NewMem()
		err := to.MkdirAll("data", 0o700)
		for _, name := range []string{notesFile, logNotesFile, offerFile} {
			err = errors.Join(err, vfs.CopyAcrossFS(s.disk, "data/"+name, to, "data/"+name))
		}
		if err != nil {
			t.Fatal(err)
		}
		return to
	}
	s.sendLog(s.place)
	old := copied()
	want("a current copy", old, own+1, false)

	// A crash keeps no note that is written after an upload.
	var crashed vfs.FS
	crashing := &object.Faulty{Store: s.place, Fault: func(call, name string) object.Fault {
		if call == "put" && (strings.HasPrefix(name, logs) || strings.HasPrefix(name, backups)) {
			crashed = copied()
		}
		return object.None
	}}
	s.grow()
	s.sendLog(crashing)
	want("a crash during the upload of the log", crashed, own, false)
	want("a rollback behind the log", old, own, true)
	want("a copy behind the log", old, own+1, true)

	old = copied()
	s.grow()
	s.clock.pass(time.Second)
	if _, err := s.back(t.Context(), crashing); err != nil {
		t.Fatal(err)
	}
	want("a crash during the upload of a manifest", crashed, own, false)
	want("a rollback behind a backup", old, own, true)
	want("a restored directory", vfs.NewMem(), own+1, false)

	s.clock.pass(time.Second)
	later := Backup{ID: s.clock.Now().Format(idTime), Format: format, Time: s.clock.Now(), Incarnation: own + 1}
	if err := later.write(t.Context(), s.place, backups); err != nil {
		t.Fatal(err)
	}
	want("a copy that has taken the location over", old, own+1, false)
	want("a copy from before a restore", old, own+2, true)
}

func TestListGoesOnAfterACorruptManifest(t *testing.T) {
	s := newShop(t)
	intact, name := s.mustBack(), backups+s.mustBack().ID
	if _, err := s.place.Put(t.Context(), name, strings.NewReader("x"), 1, object.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	all, err := List(t.Context(), s.place)
	if len(all) != 1 || all[0].ID != intact.ID || !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "delete the object "+name) {
		t.Errorf("%d backups, %v", len(all), err)
	}
}
