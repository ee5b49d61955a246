package client

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

func TestCreateRetriesWithTheSameKey(t *testing.T) {
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, nil))
	e := s.greetSynced(77, 5)
	d.untilSynced()
	isCreate := func(q *wire.Request) bool { return q.Create != nil }
	create := func() error { _, err := d.CreateGroup(t.Context(), "garden", "bob"); return err }
	done := make(chan error, 1)
	go func() { done <- create() }()
	first := e.expect("create", isCreate)
	e.cut()
	e = s.greetSynced(78, 5)
	second := e.expect("create", isCreate)
	e.refuse(second, parley.Unavailable, 0)
	third := e.expect("create", isCreate)
	e.answer(third, &wire.ServerMessage{State: state(1, 0, 1, 0, 0, 0)})
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	key := first.Create.Key
	if key == "" || second.Create.Key != key || third.Create.Key != key {
		t.Errorf("keys %q, %q, %q", key, second.Create.Key, third.Create.Key)
	}
	if q := e.exchange(create, &wire.ServerMessage{State: state(2, 0, 1, 0, 0, 0)}); q.Create.Key == key {
		t.Errorf("another call used the key %q again", key)
	}
}

func TestMetadataSurvivesRestarts(t *testing.T) {
	const order, theirs, ours = `{"order":7}`, `{"n":1}`, ` {"n": "ü"}`
	s := newServer(t)
	path := filepath.Join(t.TempDir(), "s.db")
	d := start(t, testOptions(s, wire.Binary, openFile(t, path)))
	st, m, system := state(1, 0, 1, 0, 0, 0), message(1, 1), message(1, 2)
	st.Metadata, st.ExternalId, m.Metadata = order, "order-7", theirs
	system.From, system.Kind, system.Event = "", wire.Kind_KIND_SYSTEM, &wire.Event{Type: wire.EventType_EVENT_DESCRIBED, ByOperator: true}
	s.greetSynced(77, 5, st).push(push(m), push(system))
	d.untilReceived(room(1), "1:m1 2:")
	draft, err := d.SendWith(room(1), parley.KindText, []byte("hi"), Extras{Metadata: ours})
	if err != nil {
		t.Fatal(err)
	}
	d.stop()

	d = start(t, testOptions(s, wire.Binary, openFile(t, path)))
	if v := d.conversation(room(1)); v.Metadata != order || v.ExternalID != "order-7" {
		t.Errorf("conversation %+v", v)
	}
	e := s.greetSynced(78, 5, st)
	q := e.expectSend(77, 1, "hi")
	e.sent(q, 3)
	if sent := d.untilStatus(draft.ID, Sent); q.Send.Metadata != ours || sent.Metadata != "" {
		t.Errorf("sent %q, and the draft keeps %q", q.Send.Metadata, sent.Metadata)
	}
	got, _, err := d.Messages(room(1), parley.SeqRange{})
	if err != nil || len(got) != 3 || got[0].Metadata != theirs || !got[1].Event.ByOperator || got[2].Metadata != ours {
		t.Fatalf("messages %+v, %v", got, err)
	}
	if id := got[2].ID().String(); id != "00000000-0000-8000-8000-000000000002" {
		t.Errorf("message ID %s", id)
	}
}

func TestBadMetadataIsRejectedOffline(t *testing.T) {
	d := start(t, testOptions(newServer(t), wire.Binary, nil))
	full := `{"a":"` + strings.Repeat("x", parley.MetadataMax-8) + `"}`
	for metadata, want := range map[string]error{
		full + " ": parley.TooLarge, " ": parley.BadRequest, "[]": parley.BadRequest, "null": parley.BadRequest,
		"{": parley.BadRequest, "{}{}": parley.BadRequest, "{\"a\":\"\xff\"}": parley.BadRequest,
	} {
		_, send := d.SendWith(room(1), parley.KindText, []byte("x"), Extras{Metadata: metadata})
		_, create := d.Create(t.Context(), NewConversation{Metadata: metadata})
		for _, err := range []error{send, create, d.Describe(t.Context(), room(1), GroupChange{Metadata: &metadata})} {
			if !errors.Is(err, want) {
				t.Errorf("metadata %.20q: %v, want %v", metadata, err, want)
			}
		}
	}
	if _, err := d.SendWith(room(1), parley.KindText, []byte("x"), Extras{Metadata: full}); err != nil || len(d.Drafts(room(1))) != 1 {
		t.Errorf("the largest metadata: %v; %d drafts", err, len(d.Drafts(room(1))))
	}
}

// An older SDK dropped the metadata of the states that it synced.
func TestOlderStoreSyncsEverythingOnce(t *testing.T) {
	s, store := newServer(t), NewMemoryStore()
	if err := store.Apply(&Changes{Meta: &Meta{User: "ann", Incarnation: 5, Amends: true, Cursor: []byte("old")}}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"", "cursor 0"} {
		d := start(t, testOptions(s, wire.Binary, store))
		if q := s.greet(77, 5).answerSync(); string(q.Cursor) != want {
			t.Errorf("cursor %q, want %q", q.Cursor, want)
		}
		d.untilSynced()
		d.stop()
	}
}

func TestPictureRef(t *testing.T) {
	id := parley.MediaID{1, 15: 2}
	if got, ok := ParsePictureRef(PictureRef(id)); !ok || got != id {
		t.Errorf("%s parses as %v, %v", PictureRef(id), got, ok)
	}
	for _, other := range []string{"", "media:", "media:x", id.String(), "https://example.org/a.png"} {
		if _, ok := ParsePictureRef(other); ok {
			t.Errorf("%q parses", other)
		}
	}
}

func TestHistoryOptionsAreSent(t *testing.T) {
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, nil))
	e := s.greetSynced(77, 5)
	d.untilSynced()
	create := func() error {
		_, err := d.Create(t.Context(), NewConversation{Title: "ticket", OpenHistory: true})
		return err
	}
	if q := e.exchange(create, &wire.ServerMessage{State: state(1, 0, 1, 0, 0, 0)}); !q.Create.OpenHistory {
		t.Errorf("Create sent %v", q)
	}
	add := func() error { return d.AddMembersWithHistory(t.Context(), room(1), "bob") }
	if q := e.exchange(add, &wire.ServerMessage{Done: &wire.Done{}}); !q.ChangeMembers.ShareHistory {
		t.Errorf("AddMembersWithHistory sent %v", q)
	}
}
