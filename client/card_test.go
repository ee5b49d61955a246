package client

import (
	"errors"
	"math"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

const offer, sold = `{"type":"shop.offer"}`, `{"type":"shop.sold"}`

// greetWithFeatures is greetSynced for a server that has cards and controls.
func (s *server) greetWithFeatures(states ...*wire.State) *remote {
	s.t.Helper()
	e := s.accept()
	e.incarnation = 5
	e.push(&wire.ServerMessage{Welcome: &wire.Welcome{
		User: "ann", Stream: 77, Incarnation: 5, HeartbeatMs: 30_000, BodyMax: 1000, Features: []string{FeatureCards, FeatureControls},
	}})
	e.answerSync(states...)
	return e
}

func (d *device) sendWith(text string, x Extras) Draft {
	d.t.Helper()
	draft, err := d.SendWith(room(1), parley.KindText, []byte(text), x)
	if err != nil {
		d.t.Fatal(err)
	}
	return draft
}

func TestBadCardsAreNotQueued(t *testing.T) {
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, nil))
	s.greetWithFeatures()
	d.untilSynced()
	refused := func(text, card string, want error) {
		t.Helper()
		if _, err := d.SendWith(room(1), parley.KindText, []byte(text), Extras{Card: card}); !errors.Is(err, want) {
			t.Errorf("%.60q: %v, want %v", card, err, want)
		}
	}
	with := func(value string) string { return `{"type":"a.b","x":` + value + `}` }
	for _, card := range []string{
		"null", "[]", "{", "{}", `{"type":1}`, `{"type":"poll"}`, `{"Type":"a.b"}`, `{"type":"location","latitude":1}`, with("\"\xff\""),
		`{"type":"poll","question":"?","options":["a","b"],"anonymus":true}`,
		with(strings.Repeat("[", 16) + strings.Repeat("]", 16)), with(`"` + strings.Repeat("x", parley.CardMax) + `"`),
	} {
		refused("text", card, parley.BadCard)
	}
	refused("", offer, parley.BadCard)
	refused(strings.Repeat("x", 990), offer, parley.TooLarge)
	if drafts := d.Drafts(room(1)); len(drafts) > 0 {
		t.Errorf("queued %v", drafts)
	}
	d.sendWith("text", Extras{Card: with(strings.Repeat("[", 15) + strings.Repeat("]", 15))})
}

func TestLocationMessage(t *testing.T) {
	text, x, err := LocationMessage(Location{Latitude: 0, Longitude: -13.4, Name: "Buoy"})
	if err != nil || text != "Buoy\nhttps://www.openstreetmap.org/?mlat=0&mlon=-13.4" ||
		x.Card != `{"type":"location","latitude":0,"longitude":-13.4,"name":"Buoy"}` {
		t.Errorf("%q, %s, %v", text, x.Card, err)
	}
	for _, l := range []Location{{Latitude: 91}, {Longitude: -181}, {Latitude: math.NaN()}} {
		if _, _, err := LocationMessage(l); !errors.Is(err, parley.BadCard) {
			t.Errorf("%+v: %v", l, err)
		}
	}
}

func TestNoticesAndCardsAreStored(t *testing.T) {
	s, path, id := newServer(t), filepath.Join(t.TempDir(), "s.db"), room(1)
	d := start(t, testOptions(s, wire.JSON, openFile(t, path)))
	e := s.greetWithFeatures(state(1, 0, 1, 0, 0, 0))
	notice := message(1, 1)
	notice.From, notice.Notice, notice.Silent, notice.Card = "shop", true, true, offer
	e.push(push(notice))
	for i, card := range []string{offer, "", sold} {
		if i > 0 {
			a := &wire.Amendment{Conversation: id[:], Seq: 1, Version: uint64(i + 1), Body: &wire.Body{Text: "m1", Card: card}}
			e.push(&wire.ServerMessage{Amendment: a})
		}
		d.until("the card is "+card, func() bool {
			m, _, _ := d.Messages(id, parley.SeqRange{})
			return len(m) == 1 && m[0].Card == card && m[0].Notice && m[0].Silent && m[0].EditedAt.IsZero()
		})
	}
	if v := d.conversation(id); v.Peer() != "bob" || len(v.Members) != 1 || v.Unread() != 1 {
		t.Errorf("after a notice: %+v", v)
	}
	d.sendWith("mine", Extras{Card: offer, MentionsEveryone: true})
	d.stop()

	start(t, testOptions(s, wire.JSON, openFile(t, path)))
	e = s.greetWithFeatures(state(1, 1, 3, 1, 0, 0))
	e.also = func(q *wire.Request) bool { return q.Amendments != nil }
	if q := e.expectSend(77, 1, "mine").Send; q.Card != offer || !q.MentionsEveryone {
		t.Errorf("after a restart: %v", q)
	}
}
