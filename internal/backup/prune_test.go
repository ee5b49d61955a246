package backup

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/tiering/object"
)

func TestKeep(t *testing.T) {
	var ids []string
	for _, at := range []string{
		"2025-06-30T10-00-00", "2025-12-30T10-00-00", "2026-01-31T10-00-00", "2026-02-22T10-00-00", "2026-02-23T10-00-00",
		"2026-02-28T10-00-00", "2026-03-01T08-00-00", "2026-03-01T09-00-00", "2026-03-03T08-00-00", "2026-03-03T09-00-00",
	} {
		ids = append(ids, at+".000-abcdef")
	}
	for _, c := range []struct {
		keep Keep
		want string // indexes of those that stay
	}{
		{Keep{}, "9"},
		{Keep{Last: 3}, "789"},
		{Keep{Daily: 3}, "579"},
		{Keep{Weekly: 3}, "379"},
		{Keep{Monthly: 3}, "259"},
		{Keep{Yearly: 5}, "19"},
		{Keep{Daily: 1, Monthly: 2}, "59"},
		{Keep{Daily: 100}, "01234579"},
	} {
		gone, err := c.keep.choose(ids)
		if err != nil {
			t.Fatal(err)
		}
		stay := ""
		for i, id := range ids {
			if !slices.Contains(gone, id) {
				stay += string(rune('0' + i))
			}
		}
		if stay != c.want || !slices.IsSorted(gone) {
			t.Errorf("%+v keeps %s, want %s", c.keep, stay, c.want)
		}
	}
	if _, err := (Keep{}).choose([]string{"mine"}); err == nil {
		t.Error("a name that is no time was judged by it")
	}
}

// Prune breaks off at each call in turn. What stays is whole each time, and a last one leaves
// nothing that no backup needs.
func TestPruneBreaksOffAnywhere(t *testing.T) {
	s := newShop(t)
	for range 12 {
		s.mustBack()
		s.grow()
		s.clock.pass(24 * time.Hour)
	}
	s.mustBack()
	s.clock.pass(48 * time.Hour)
	o := PruneOptions{Now: s.clock.Now, DryRun: true}
	before := len(s.objects(""))
	dry, err := Prune(t.Context(), s.place, Keep{Daily: 3}, o)
	if err != nil || len(dry.Backups) != 10 || dry.Objects == 0 || len(s.objects("")) != before {
		t.Fatalf("a dry run: %v, %+v, %d objects of %d", err, dry, len(s.objects("")), before)
	}
	o.DryRun = false
	for calls := 0; ; calls++ {
		_, err := Prune(t.Context(), brokenAfter(s.place, calls), Keep{Daily: 3}, o)
		s.sound()
		if err == nil {
			break
		}
	}
	needed := make(map[string]bool)
	all, err := List(t.Context(), s.place)
	if err != nil || len(all) != 3 {
		t.Fatalf("%d backups are left, %v", len(all), err)
	}
	for _, b := range all {
		for i := range b.Files {
			needed[b.Files[i].object()] = true
		}
	}
	if left := s.objects(data); len(left) != len(needed) {
		t.Errorf("%d objects are left, and %d needed", len(left), len(needed))
	}
	s.holds(all[0].ID, s.sent-10)
	s.holds("", s.sent)
}

// withoutEnd is a place that takes files, and no backup.
func withoutEnd(s object.Store) *object.Faulty {
	return &object.Faulty{Store: s, Fault: func(call, name string) object.Fault {
		if call == "put" && strings.HasPrefix(name, backups) {
			return object.Refused
		}
		return object.None
	}}
}

// At each call of Create a whole Prune comes between, while there is much to build upon that is
// old: the last backup, and what two runs have sent that broke off.
func TestPruneBesideCreate(t *testing.T) {
	strict.Test(t)
	for at := 1; ; at++ {
		s := newShop(t)
		s.mustBack()
		for range 2 {
			s.grow()
			s.clock.pass(30 * time.Hour)
			if _, err := s.back(t.Context(), withoutEnd(s.place)); err == nil {
				t.Fatal("it did not break off")
			}
		}
		s.clock.pass(30 * time.Hour)
		calls := 0
		place := &object.Faulty{Store: s.place, Fault: func(string, string) object.Fault {
			if calls++; calls == at {
				if _, err := Prune(t.Context(), s.place, Keep{Last: 1}, PruneOptions{Now: s.clock.Now}); err != nil {
					t.Error(err)
				}
			}
			return object.None
		}}
		if _, err := s.back(t.Context(), serial{place, new(sync.Mutex)}); err != nil {
			t.Fatal(err)
		}
		s.sound()
		if calls < at {
			return
		}
	}
}

// What a run that never ended has sent goes after a week.
func TestOrphansGo(t *testing.T) {
	s := newShop(t)
	if _, err := s.back(t.Context(), withoutEnd(s.place)); err == nil {
		t.Fatal("it made a backup")
	}
	sent := len(s.objects(""))
	s.clock.pass(6 * 24 * time.Hour)
	if _, err := Prune(t.Context(), s.place, Keep{}, PruneOptions{Now: s.clock.Now}); err != nil || len(s.objects("")) != sent {
		t.Errorf("after six days: %v, %d objects of %d", err, len(s.objects("")), sent)
	}
	s.clock.pass(2 * 24 * time.Hour)
	if _, err := Prune(t.Context(), s.place, Keep{}, PruneOptions{Now: s.clock.Now}); err != nil {
		t.Error(err)
	}
	if left := s.objects(""); len(left) > 0 {
		t.Errorf("%q are left", left)
	}
}

// A run takes so long that Prune forgets an earlier one, on which it builds.
func TestPruneBesideALongRun(t *testing.T) {
	strict.Test(t)
	s := newShop(t)
	broken := &object.Faulty{Store: s.place, Fault: func(call, name string) object.Fault {
		if call == "put" && strings.HasPrefix(name, backups) {
			return object.Refused
		}
		return object.None
	}}
	if _, err := s.back(t.Context(), broken); err == nil {
		t.Fatal("a backup was made without its list")
	}
	time.Sleep(time.Millisecond)
	s.write("data/api-keys.json", "[]") // is read, and found to have been sent
	s.clock.pass(partialLife * 3 / 7)
	b, err := s.back(t.Context(), &slowly{Store: s.place, behind: func() {
		s.clock.pass(partialLife * 5 / 7)
		if _, err := Prune(t.Context(), s.place, Keep{}, PruneOptions{Now: s.clock.Now}); err != nil {
			t.Error(err)
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	s.holds(b.ID, 5)
	s.sound()
}

// A file may take longer than Prune leaves what no list names: what was sent before it stays.
func TestPruneBesideALargeFile(t *testing.T) {
	s := newShop(t)
	named := 0 // files that the run has written down
	b, err := s.back(t.Context(), &oneByOne{Store: s.place, second: func(r io.ReaderAt) {
		for began := time.Now(); named == 0 && time.Since(began) < time.Minute; {
			time.Sleep(10 * time.Millisecond) // the run notes the first one
			s.clock.pass(saveEvery)
			if _, err := r.ReadAt(make([]byte, 1), 0); err != nil && !errors.Is(err, io.EOF) {
				t.Error(err)
			}
			for _, name := range s.objects(partials) {
				b, err := read(t.Context(), s.place, partials, strings.TrimPrefix(name, partials))
				if err != nil {
					t.Error(err)
					continue
				}
				named += len(b.Files)
			}
		}
		s.clock.pass(orphanLife + time.Hour)
		if _, err := Prune(t.Context(), s.place, Keep{}, PruneOptions{Now: s.clock.Now}); err != nil {
			t.Error(err)
		}
	}})
	if err != nil || named == 0 {
		t.Fatalf("%d files were written down; %v", named, err)
	}
	s.holds(b.ID, 5)
	s.sound()
}

// oneByOne is a place that takes one file at a time, and something happens while it takes the second.
type oneByOne struct {
	object.Store
	mu     sync.Mutex
	taken  int
	second func(r io.ReaderAt)
}

func (o *oneByOne) Put(ctx context.Context, name string, r io.ReaderAt, size int64, options object.PutOptions) (object.Info, error) {
	if !strings.HasPrefix(name, data) {
		return o.Store.Put(ctx, name, r, size, options)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.taken++; o.taken == 2 {
		o.second(r)
	}
	return o.Store.Put(ctx, name, r, size, options)
}

// slowly is a place where something happens behind the first object that is put.
type slowly struct {
	object.Store
	once   sync.Once
	behind func()
}

func (s *slowly) Put(ctx context.Context, name string, r io.ReaderAt, size int64, o object.PutOptions) (object.Info, error) {
	info, err := s.Store.Put(ctx, name, r, size, o)
	s.once.Do(s.behind)
	return info, err
}
