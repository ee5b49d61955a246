package chat

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// All pages of a listing together look at each conversation once, also where the lines do
// not tell which is newer, and the first looks at no more than it needs where they do.
func TestListingLooksOnce(t *testing.T) {
	const n = 5000
	rng := rand.New(rand.NewPCG(1, 1))
	for _, anHour := range []int{n, 30} {
		stands := make(map[parley.ConversationID]int64)
		l := newListing(place{at: math.MaxInt64})
		for i := range n {
			hour := uint32(i / anHour)
			id := parley.ConversationID{byte(i), byte(i >> 8)}
			id[15] = 1
			stands[id] = int64(hour)*rules.HourMicros + rng.Int64N(rules.HourMicros)
			l.dues.all = append(l.dues.all, dueOf(engine.Listed{Conversation: id, Hour: hour}))
		}
		l.dues.order()
		var told []place
		looked := 0
		for more := true; more; {
			var page []place
			var err error
			page, more, err = l.page(100, func(some []due, places []place) error {
				looked += len(some)
				for i := range some {
					places[i] = place{stands[some[i].Conversation], some[i].Conversation}
				}
				return nil
			})
			if err != nil || len(page) != 100 {
				t.Fatalf("a page of %d, %v", len(page), err)
			}
			if told = append(told, page...); len(told) == 100 && anHour < n && looked > 200 {
				t.Errorf("%d conversations were looked at for the first page", looked)
			}
		}
		if looked != n || len(told) != n || !slices.IsSortedFunc(told, func(a, b place) int { return b.compare(&a) }) {
			t.Errorf("%d in an hour: %d of %d told, looked %d times", anHour, len(told), n, looked)
		}
	}
}

// Listings that nobody goes on with are forgotten, the oldest first.
func TestListingsAreBounded(t *testing.T) {
	var x listings
	l := newListing(place{})
	l.found.all = make([]place, listingLinesMin)
	cursor := func(i int) []byte { return fmt.Append(nil, i) }
	for i := range listingsMax + 10 {
		x.keep(parley.UserID{1}, cursor(i), l)
	}
	for i, want := range map[int]*listing{9: nil, 10: l, listingsMax + 9: l} {
		if x.take(parley.UserID{2}, cursor(i)) != nil || x.take(parley.UserID{1}, cursor(i)) != want {
			t.Errorf("listing %d", i)
		}
	}
	if want := (listingsMax - 2) * listingLinesMin; len(x.all) != listingsMax-2 || x.lines != want {
		t.Errorf("%d listings of %d lines are kept, want %d", len(x.all), x.lines, want)
	}
}
