package search

import (
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
)

func TestImportedMessagesAreFoundByTheirOriginalDate(t *testing.T) {
	s := newStore(t)
	c := s.group()
	year := func(y int) time.Time { return time.Date(y, time.January, 1, 0, 0, 0, 0, time.UTC) }
	var live, of2021, of2019 parley.Seq
	// An import can follow newer messages.
	for _, m := range []struct {
		seq      *parley.Seq
		imported time.Time
	}{{&live, time.Time{}}, {&of2021, year(2021)}, {&of2019, year(2019)}} {
		*m.seq = s.send(c, "hello", parley.Extras{Imported: m.imported})
		s.say(c, chunk, always("other"))
	}
	for _, q := range []struct {
		since, until time.Time
		want         []parley.Seq
	}{
		{year(2019), year(2020), []parley.Seq{of2019}},
		{time.Time{}, year(2022), []parley.Seq{of2021, of2019}},
		{year(2020), time.Time{}, []parley.Seq{live, of2021}},
		{year(2022), time.Time{}, []parley.Seq{live}},
	} {
		if got := seqs(s.hits(Query{By: s.ann, Text: "hello", Since: q.since, Until: q.until})); !slices.Equal(got, q.want) {
			t.Errorf("from %v to %v: found %v, want %v", q.since, q.until, got, q.want)
		}
	}
}

// send sends one text from bob.
func (s *store) send(c parley.ConversationID, text string, x parley.Extras) parley.Seq {
	s.t.Helper()
	s.numbers[c]++
	r, err := s.Send(s.t.Context(), s.bob, parley.Draft{
		Conversation: c, Stream: s.stream, Number: s.numbers[c], Kind: parley.KindText, Body: []byte(text), Extras: x,
	})
	s.check(err)
	return r.Seq
}
