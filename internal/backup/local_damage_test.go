package backup

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestALostAttachmentStaysInTheBackups(t *testing.T) {
	const file, record = "media/2026-03-01/a", "media/2026-03-01/a.json"
	for name, c := range map[string]struct {
		deleted, emptied []string
		want             string
	}{
		"the file is deleted":   {deleted: []string{file}, want: "a picture{}"},
		"the record is deleted": {deleted: []string{record}, want: "a picture{}"},
		"the file is emptied":   {emptied: []string{file}, want: "a picture{}"},
		"the record is emptied": {emptied: []string{record}, want: "a picture{}"},
		"both are deleted":      {deleted: []string{file, record}},
	} {
		s := newShop(t)
		s.mustBack()
		var err error
		for _, path := range c.deleted {
			err = errors.Join(err, s.disk.Remove("data/"+path))
		}
		for _, path := range c.emptied {
			s.write("data/"+path, "")
		}
		for range 2 {
			s.clock.pass(time.Hour)
			s.mustBack()
		}
		disk := vfs.NewMem()
		if _, failed := Restore(t.Context(), s.place, "", disk, "new", RestoreOptions{}); errors.Join(err, failed) != nil {
			t.Fatal(err, failed)
		}
		if got := tree(t, disk, "new"); got[file]+got[record] != c.want {
			t.Errorf("%s: restored %q and %q", name, got[file], got[record])
		}
	}
}

func TestAnOlderLogIsNotShipped(t *testing.T) {
	for _, since := range []int{0, 1, 2} { // it ends before the shipped log, with it, or after it
		s := newShop(t)
		own := s.mustBack().Incarnation
		old := vfs.NewMem()
		err := s.engine.Close()
		if _, failed := vfs.Clone(s.disk, old, "data", "data"); errors.Join(err, failed) != nil {
			t.Fatal(err, failed)
		}
		s.engine = openStore(t, s.disk, "data")
		s.grow()
		s.sendLog(s.place)
		shipped := s.objects(logs)
		if err := s.engine.Close(); err != nil {
			t.Fatal(err)
		}

		s.engine, s.sent = openStore(t, old, "data"), 5 // it has no note of the shipping
		for range since {
			s.grow()
		}
		if ahead, err := Ahead(t.Context(), s.place, old, "data", own, nil); !ahead {
			t.Errorf("after %d rounds, the location is not ahead: %v", since, err)
		}
		err = SendLog(t.Context(), s.place, old, "data", LogOptions{Once: true, Logger: slog.New(slog.DiscardHandler)})
		if err == nil || !strings.Contains(err.Error(), "lacks") || !slices.Equal(s.objects(logs), shipped) {
			t.Errorf("after %d rounds: %v, with the pieces %v", since, err, s.objects(logs))
		}
	}
}
