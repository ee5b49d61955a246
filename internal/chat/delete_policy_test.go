package chat

import (
	"fmt"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/chat/rules"
)

func TestOnlyASpareCallCanBeWithdrawn(t *testing.T) {
	const voice, card = "Voice call", `{"type":"call","video":false}`
	w, ctx := open(t, Options{BackendDeletes: true}), t.Context()
	ann, bob := w.user("ann"), w.user("bob")
	c := w.group(ann, bob)
	ring := func(seq parley.Seq) {
		call := rules.Call{Phase: rules.PhaseRinging, Started: 1}
		w.check(w.AnnotateCall(ctx, bob.Identity, c, seq, parley.AnnotationCall, call.AppendTo(nil)))
	}
	react := func(seq parley.Seq) {
		w.check(w.React(ctx, ann.Identity, c, seq, "deal"))
		w.check(w.React(ctx, ann.Identity, c, seq, ""))
	}
	for i, x := range []struct {
		name, text string
		extras     parley.Extras
		then       func(parley.Seq)
		want       parley.Code
	}{
		{"a voice call", voice, parley.Extras{Card: card}, nil, parley.OK},
		{"a successor", "Video call", parley.Extras{Card: `{"type":"call","video":true,"follows":2}`}, nil, parley.OK},
		{"no card", voice, parley.Extras{}, nil, parley.NotAllowed},
		{"words in the text", "sell now", parley.Extras{Card: card}, nil, parley.NotAllowed},
		{"words in the card", voice, parley.Extras{Card: `{"type":"call","video":false,"x":"sell"}`}, nil, parley.NotAllowed},
		{"a number in the card", voice, parley.Extras{Card: `{"type":"call","video":false,"follows":5550100}`}, nil, parley.NotAllowed},
		{"words in the metadata", voice, parley.Extras{Card: card, Metadata: `{"x":"sell"}`}, nil, parley.NotAllowed},
		{"a mention", voice, parley.Extras{Card: card, Mentions: []parley.UserID{ann.User}}, nil, parley.NotAllowed},
		{"a former reaction", voice, parley.Extras{Card: card}, react, parley.NotAllowed},
		{"a call that has rung", voice, parley.Extras{Card: card}, ring, parley.NotAllowed},
	} {
		t.Run(x.name, func(t *testing.T) {
			d := w.draft(bob, c, x.text)
			d.Extras, d.Number = x.extras, parley.Number(i+1)
			r, err := w.Send(ctx, bob.Identity, d)
			want(t, err, parley.OK)
			if x.then != nil {
				x.then(r.Seq)
			}
			want(t, w.Delete(ctx, ann.Identity, c, r.Seq), parley.NotAllowed) // an admin
			for range 2 {                                                     // the reply may get lost
				want(t, w.Delete(ctx, bob.Identity, c, r.Seq), x.want)
			}
		})
	}
	want(t, w.SetTimer(ctx, ann.Identity, c, time.Hour), parley.NotAllowed)
	want(t, w.DeleteRecent(ctx, ann.Identity, c, bob.User, nil), parley.NotAllowed)
}

func TestEndUserTimers(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, bob, backend := w.user("ann"), w.user("bob"), parley.Identity{}
	end := func(want int) {
		t.Helper()
		if n, err := w.EndUserTimers(ctx); n != want || err != nil {
			t.Fatalf("ended %d timers (%v), want %d", n, err, want)
		}
	}
	set := func(setters ...parley.Identity) parley.ConversationID {
		c := w.group(ann, bob)
		for i, by := range setters {
			w.check(w.SetTimer(ctx, by, c, time.Duration(i+1)*time.Hour))
		}
		return c
	}
	long := set(ann.Identity)
	for range PageMax + 1 {
		w.say(ann, long, "before")
	}
	timers := map[parley.ConversationID]time.Duration{
		long: 0, set(backend, ann.Identity): 0, set(): 0, set(backend): time.Hour, set(ann.Identity, backend): 2 * time.Hour,
	}
	_, err := storeCopies(ctx, w.Service, 0, []parley.Message{{Conversation: long, Seq: 3, From: ann.User, Kind: parley.KindText}})
	w.check(err)
	restored := set()
	w.check(w.repeatTimer(ctx, &revocation.Entry{Kind: revocation.Timer, Of: restored, Token: ann.User, Value: 3600}))
	timers[restored] = 0
	end(0) // the option is off

	w.opts.BackendDeletes = true
	w.restart()
	end(3)
	end(0)
	for c, want := range timers {
		if got := w.state(ann, c).Timer; got != want {
			t.Errorf("the timer is %v, want %v", got, want)
		}
	}
	after := w.say(ann, long, "after")
	w.passed(2 * time.Hour)
	if m, err := w.targetOf(ctx, ann.Identity, long, after.Seq); err != nil || string(m.Body) != "after" {
		t.Errorf("a message from after the change reads %q: %v", m.Body, err)
	}
}

// Edits shows only the newest edits of a message and its neighbours.
func TestVersionsOmitsNone(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann := w.user("ann")
	c := w.direct(ann, w.user("bob"))
	seq := w.say(ann, c, "0").Seq
	const edits = editsLookMax + 5
	for i := range edits {
		w.check(w.Edit(ctx, ann.Identity, c, seq, fmt.Append(nil, i+1)))
	}
	w.flush()
	n := 0
	for more := true; more; {
		page, next, err := Admin{Service: w.Service}.Versions(ctx, c, seq, n, 64)
		w.check(err)
		for _, v := range page {
			if string(v.Body) != fmt.Sprint(n) {
				t.Fatalf("version %d is %q", n, v.Body)
			}
			n++
		}
		more = next
	}
	if n != edits+1 {
		t.Errorf("%d versions, want %d", n, edits+1)
	}
}
