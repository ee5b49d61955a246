package search

import (
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/text/match"
)

func TestRequestWithoutTimeParsesOneMessage(t *testing.T) {
	s := newStore(t)
	c := s.group()
	var sent []parley.Seq
	for range 3 {
		sent = append(sent, s.send(c, "nee**dl**e", parley.Extras{Markdown: true}))
	}
	m, err := match.New("needle")
	s.check(err)
	p := part{Query: Query{By: s.ann, Limit: 10}, Bytes: pageBytesMax}
	for _, want := range slices.Backward(sent) {
		r, err := scan(t.Context(), s.Service, m, p)
		s.check(err)
		if got := seqs(r.Page.Hits); !slices.Equal(got, []parley.Seq{want}) {
			t.Fatalf("found %v, want only %v", got, want)
		}
		p.At = r.At
	}
}

func TestCandidatesBeyondTheLimitAreReadAgain(t *testing.T) {
	s := newStore(t)
	c := s.group()
	hay := strings.Repeat("hay ", 15_000)
	var want []parley.Seq
	for range candidateBytesMax/len(hay) + 3 {
		want = append(want, s.send(c, "needle", parley.Extras{}), s.send(c, "nee**dl**e", parley.Extras{Markdown: true}))
		s.send(c, hay, parley.Extras{Markdown: true})
	}
	slices.Reverse(want)
	if got := seqs(s.hits(Query{By: s.ann, Text: "needle", Limit: hitsMax})); !slices.Equal(got, want) {
		t.Errorf("found %v, want %v", got, want)
	}
}
