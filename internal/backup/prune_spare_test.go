package backup

import (
	"errors"
	"testing"
	"time"
)

func TestPruneSparesTheSeriesBeforeALoss(t *testing.T) {
	s := newShop(t)
	s.mustBack()
	s.clock.pass(time.Minute)
	s.mustBack()
	if err := errors.Join(s.engine.Close(), s.disk.Remove("data/INCARNATION")); err != nil {
		t.Fatal(err)
	}
	s.engine = openStore(t, s.disk, "data")
	s.clock.pass(time.Minute)
	s.mustBack()
	for _, want := range []int{2, 1} {
		_, err := Prune(t.Context(), s.place, Keep{Last: 1}, PruneOptions{Log: time.Hour, Now: s.clock.Now})
		if left := s.objects(backups); err != nil || len(left) != want {
			t.Errorf("%v are left, want %d: %v", left, want, err)
		}
		s.clock.pass(time.Hour)
	}
}

func TestPruneReadsTheOnlyBackupThatStays(t *testing.T) {
	s := newShop(t)
	good := s.mustBack()
	s.grow()
	s.clock.pass(time.Minute)
	for _, name := range s.objects(data + s.mustBack().ID) {
		if err := s.put(name, func(b []byte) []byte { return make([]byte, len(b)) }); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := Prune(t.Context(), s.place, Keep{Last: 1}, PruneOptions{Now: s.clock.Now}); !errors.Is(err, ErrDamaged) {
		t.Errorf("got %v", err)
	}
	s.holds(good.ID, 5)
}
