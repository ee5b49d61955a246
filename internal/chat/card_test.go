package chat

import (
	"errors"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

func TestTextEditThatRacesTheFirstCardKeepsIt(t *testing.T) {
	const card = `{"type":"shop.offer"}`
	w, ctx := open(t, Options{}), t.Context()
	ann := w.user("ann")
	c, backend := w.group(ann), parley.Identity{Tenant: ann.Tenant}
	for _, editor := range []parley.Identity{ann.Identity, backend} {
		seq := w.say(ann, c, "first").Seq
		seen, err := w.targetFor(ctx, editor, c, seq)
		w.check(err)
		w.check(w.Revise(ctx, backend, c, seq, Revision{Card: new(card)}))
		if err := w.storeEdit(ctx, editor, &seen, rules.KindEdit, []byte("second"), ""); !errors.Is(err, errEditedMeanwhile) {
			t.Errorf("the outdated edit gives %v, want another try", err)
		}
		w.check(w.Revise(ctx, editor, c, seq, Revision{Body: []byte("second")}))
		if now, err := w.targetFor(ctx, editor, c, seq); err != nil || string(now.Body) != "second" || now.Card != card {
			t.Errorf("the message is %q with the card %q: %v", now.Body, now.Card, err)
		}
		w.check(w.Revise(ctx, editor, c, seq, Revision{Card: new("")}))
		w.check(w.Revise(ctx, editor, c, seq, Revision{Body: []byte("third")}))
	}
}
