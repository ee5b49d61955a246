package backup

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/access/revocation"
)

func removalAt(at time.Time, value int64) string {
	return (&revocation.Entry{At: at.UnixMicro(), Kind: revocation.Removal, Value: value}).String()
}

func TestPruneDropsDeparturesThatNoBackupNeeds(t *testing.T) {
	s := newShop(t)
	s.grow()
	newest := s.mustBack().Newest
	earlier := newest.Add(-time.Hour)
	kept := []string{removalAt(earlier, 0), removalAt(newest, revocation.Left)}
	s.write("data/"+revocation.File, strings.Join(append(kept, removalAt(earlier, revocation.Left)), "\n"))
	s.mustBack()
	for days, want := range []int{3, 2} {
		now := func() time.Time { return newest.AddDate(0, 0, 1+100*days) }
		if _, err := Prune(t.Context(), s.place, Keep{Last: 2}, PruneOptions{Now: now}); err != nil {
			t.Fatal(err)
		}
		left := s.objects(revocation.Prefix)
		if len(left) != want || !slices.Contains(left, revocation.Prefix+kept[0]) || !slices.Contains(left, revocation.Prefix+kept[1]) {
			t.Errorf("at %v the location has %q, want %d entries", now(), left, want)
		}
	}
}

func TestUploadFollowsATrimmedList(t *testing.T) {
	s := newShop(t)
	sender := noticeSender{store: s.place, fs: s.disk, dir: "data"}
	for _, seconds := range [][]int64{{1, 2, 3}, {3, 4, 5}, {6}} {
		text := ""
		for _, second := range seconds {
			text += "\n" + removalAt(time.Unix(1e9+second, 0), revocation.Left)
		}
		s.write("data/"+revocation.File, text)
		if err := sender.send(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if sent := s.objects(revocation.Prefix); len(sent) != 6 {
		t.Errorf("the location has %q, want 6 entries", sent)
	}
}

func TestACorruptRevocationIsNotUploaded(t *testing.T) {
	s := newShop(t)
	old, intact, original := removalAt(time.Unix(1e9, 0), 0), removalAt(time.Unix(1e9+1, 0), 0), removalAt(time.Unix(1e9+2, 0), 0)
	corrupt := strings.Replace(string(revocation.Lines([]string{original})), "-0-", "-1-", 1)
	s.write("data/"+revocation.File, "\n"+old+corrupt+string(revocation.Lines([]string{intact})))
	noError(t, (&noticeSender{store: s.place, fs: s.disk, dir: "data"}).send(t.Context()))
	if sent := s.objects(revocation.Prefix); !slices.Equal(sent, []string{revocation.Prefix + old, revocation.Prefix + intact}) {
		t.Errorf("the location has %q", sent)
	}
}
