package e2ee

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/wire"
)

const offer, sold = `{"type":"shop.offer"}`, `{"type":"shop.sold"}`

func (d *device) sayWith(id parley.ConversationID, text string, x client.Extras) parley.Seq {
	d.t.Helper()
	draft, err := d.SendWith(id, parley.KindText, []byte(text), x)
	check(d.t, err)
	return d.sent(draft)
}

func (d *device) showsCard(id parley.ConversationID, seq parley.Seq, text, card string) {
	d.t.Helper()
	eventually(d.t, func() string {
		m := d.awaitMessage(id, seq)
		return unless(m.Text() == text && m.Card == card, "%s shows %q with %q, want %q with %q", d.user, m.Text(), m.Card, text, card)
	})
}

func TestTextEditsTheCaption(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	for _, encrypted := range []bool{true, false} {
		id := ann.newGroup(encrypted, "bob")
		draft, err := ann.SendWith(id, parley.KindDocument, []byte(`{"files":[{"name":"a.pdf"}]}`), client.Extras{})
		check(t, err)
		seq := ann.sent(draft)
		check(t, ann.EditWith(w.ctx, id, seq, client.MessageChange{Text: "Paid"}))
		eventually(t, func() string {
			body := string(bob.awaitMessage(id, seq).Body)
			return unless(body == `{"caption":"Paid","files":[{"name":"a.pdf"}]}`, "the body is %s", body)
		})
	}
}

func TestCardsAreEditedAndForwarded(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	for _, encrypted := range []bool{true, false} {
		id := ann.newGroup(encrypted, "bob")
		seq := ann.sayWith(id, "20?", client.Extras{Card: offer})
		bob.showsCard(id, seq, "20?", offer)
		for _, step := range []struct {
			change     client.MessageChange
			text, card string
		}{
			{client.MessageChange{Text: "15?"}, "15?", offer},
			{client.MessageChange{Card: new(sold)}, "15?", sold},
			{client.MessageChange{Text: "15"}, "15", sold},
			{client.MessageChange{Card: new("")}, "15", ""},
			{client.MessageChange{Text: "10?", Card: new(offer)}, "10?", offer},
		} {
			check(t, ann.EditWith(w.ctx, id, seq, step.change))
			ann.showsCard(id, seq, step.text, step.card)
			bob.showsCard(id, seq, step.text, step.card)
		}
		fails(t, "removing the text", ann.EditText(w.ctx, id, seq, ""), parley.BadCard)
		fails(t, "a card without a type", ann.EditWith(w.ctx, id, seq, client.MessageChange{Card: new(`{"a":1}`)}), parley.BadCard)

		forward := func(seq parley.Seq) parley.Seq {
			draft, err := ann.Forward(w.ctx, id, seq, id)
			check(t, err)
			return ann.sent(draft)
		}
		text, place, err := client.LocationMessage(client.Location{Latitude: 52.5, Longitude: 13.4})
		check(t, err)
		bob.showsCard(id, forward(seq), "10?", "")
		bob.showsCard(id, forward(ann.sayWith(id, text, place)), text, place.Card)
		for _, part := range []string{offer, sold, "latitude"} {
			if ann.line.carried(part) == encrypted {
				t.Errorf("encrypted is %v, and %s was sent in the clear: %[1]v", encrypted, part)
			}
		}
	}
}

func TestCardsSurviveLinkAndBackup(t *testing.T) {
	w := newWorld(t)
	ann := w.device("ann")
	id := ann.group()
	one, two := ann.sayWith(id, "one", client.Extras{Card: offer, MentionsEveryone: true, Markdown: true}), ann.say(id, "two")
	check(t, ann.EditWith(w.ctx, id, two, client.MessageChange{Card: new(sold)}))
	shows := func(d *device) {
		t.Helper()
		ann.stop() // so that nothing is resent
		d.showsCard(id, one, "one", offer)
		d.showsCard(id, two, "two", sold)
		if m := d.awaitMessage(id, one); !m.MentionsEveryone || !m.Markdown {
			t.Error("the mention or the Markdown mark is lost")
		}
		d.stop()
	}
	code := ann.enableBackup()
	shows(ann.link(w.device("ann")))
	shows(w.device("ann").restoreWith(code))
}

func TestMalformedCardIsOmitted(t *testing.T) {
	for card, kept := range map[string]bool{offer: true, `{"type":"later"}`: true, "[": false, `{"type":"location"}`: false} {
		c := &wire.Content{Type: wire.ContentType_CONTENT_MESSAGE, Kind: wire.Kind_KIND_TEXT, Text: "text", Card: card}
		if err := checkContent(c); err != nil || (cardOf(c) != "") != kept {
			t.Errorf("%s is shown as %q: %v", card, cardOf(c), err)
		}
	}
}
