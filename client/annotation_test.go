package client

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

func TestPreviewLinkNeedsTheFetcher(t *testing.T) {
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, nil))
	e := s.greetWithFeatures(state(1, 1, 1, 1, 1, 0))
	d.untilSynced()
	if _, err := d.PreviewLink(t.Context(), room(1), "https://news.example/", PreviewOptions{}); !errors.Is(err, parley.Unsupported) {
		t.Errorf("got %v, want parley.Unsupported", err)
	}
	if features, known := d.Features(); !known || !slices.Equal(features, []string{FeatureCards, FeatureControls}) {
		t.Errorf("features %v, %v", features, known)
	}
	e.quiet()
}

func TestAnnotationsAreStoredAndAnonymized(t *testing.T) {
	naming := func(user string) Message {
		return Message{
			Conversation: room(1), Extras: Extras{Thread: 1, ThreadOnly: true}, Event: &SystemEvent{Seq: 2},
			Annotations: []Annotation{
				{Type: parley.AnnotationVote, Mine: []byte{1, 0}, Count: 1, Tallies: []Tally{{1, []string{user}}}, Incomplete: true},
				{Type: parley.AnnotationThread, Thread: &ThreadSummary{1, 3, timeOf(4), []string{user}, true}},
			},
		}
	}
	m := messageOf(room(1), wireOf(new(naming("bob"))))
	(&erasure{user: "bob", direct: room(1)}).anonymize(&m)
	if !reflect.DeepEqual(m, naming("")) {
		t.Errorf("%+v", m)
	}
}

func TestInvalidPolls(t *testing.T) {
	two := []string{"a", "b"}
	for _, p := range []NewPoll{
		{Options: two},
		{Question: strings.Repeat("é", 301), Options: two},
		{Question: "q", Options: two[:1]},
		{Question: "q", Options: slices.Repeat(two[:1], 13)},
		{Question: "q", Options: []string{"a", ""}},
		{Question: " ", Options: two},
		{Question: "q", Options: []string{"a", " \u200b"}},
		{Question: "q", Options: []string{"a", "a "}},
		{Question: "q", Options: two, MaxChoices: 3},
	} {
		if _, _, err := PollMessage(p); !errors.Is(err, parley.BadCard) {
			t.Errorf("%+v: %v", p, err)
		}
	}
}

func TestOnlyHarmlessLinksAreShown(t *testing.T) {
	const text = "https://bücher.example/ javascript:alert(1) https://bank.example@other.example/"
	for members, want := range map[string]string{
		`"url":"https://bücher.example/","title":"a\u202eb","TITLE":"c"`: "xn--bcher-kva.example ab",
		`"url":"https://bank.example@other.example/"`:                    "other.example ",
		`"url":"https://absent.example/"`:                                "",
		`"url":"https://bank.example"`:                                   "",
		`"url":"javascript:alert(1)"`:                                    "",
		`"url":"https://bücher.example/","title":1`:                      "",
		`"url":"https://bücher.example/","image":"PHN2Zz4="`:             "",
	} {
		m, got := Message{Body: []byte(text), Extras: Extras{Card: `{"type":"link",` + members + "}"}}, ""
		if p := m.Link(); p != nil {
			got = p.Host() + " " + p.Title
		}
		if got != want {
			t.Errorf("%s is shown as %q, want %q", members, got, want)
		}
	}
}

func TestOlderStoreFetchesAnnotations(t *testing.T) {
	s, store, id := newServer(t), NewMemoryStore(), room(1)
	marks := parley.Watermarks{Delivered: 1, Read: 1}
	err := store.Apply(&Changes{
		Meta: &Meta{User: "ann", Incarnation: 5, Amends: true, Metadata: true, Encryption: true},
		Conversations: []Conversation{{
			ID: id, Incarnation: 5, Last: 1, Tail: 1, Counted: 1, Held: []parley.SeqRange{{From: 1, To: 1}},
			Marks: marks, Confirmed: marks, Amended: 3, Settled: 3,
		}},
	})
	if err != nil {
		t.Fatal(err)
	}
	start(t, testOptions(s, wire.Binary, store))
	s.greetWithFeatures(state(1, 1, 1, 1, 1, 0)).expectAmendments(1, 1, 0)
}
