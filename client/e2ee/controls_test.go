package e2ee

import (
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/wire"
)

func TestJoinAndResendWhileFrozen(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	id := ann.group("bob")
	agree(id, ann, bob)
	bob.stop()
	one, two := ann.sayWith(id, "one", client.Extras{Card: offer}), ann.say(id, "two")
	check(t, ann.EditWith(w.ctx, id, two, client.MessageChange{Card: new(sold)}))
	check(t, ann.Control(w.ctx, id, client.ControlChange{Frozen: new(true)}))
	check(t, ann.Silence(w.ctx, id, "bob", time.Now().Add(time.Hour)))

	bob = w.device("bob")
	bob.reads(id, "<waiting>", "<waiting>")
	ann.asked(id, "bob", one, two)
	check(t, ann.enc.ApproveResend(w.ctx, id, "bob"))
	bob.showsCard(id, one, "one", offer)
	bob.showsCard(id, two, "two", sold)
	fails(t, "a send", bob.outcome(bob.queue(id, "frozen")).Err(), parley.Frozen)
	fails(t, "an edit", ann.EditText(w.ctx, id, one, "frozen"), parley.Frozen)

	check(t, ann.Control(w.ctx, id, client.ControlChange{Frozen: new(false)}))
	fails(t, "a send", bob.outcome(bob.queue(id, "silenced")).Err(), parley.Silenced)
	check(t, ann.Silence(w.ctx, id, "bob", time.Time{}))
	bob.say(id, "three")
	ann.reads(id, "one", "two", "three")
}

func TestSlowModeKeepsOrder(t *testing.T) {
	w := newWorld(t)
	refusals := 0
	ann, bob := w.device("ann"), w.offline("bob").filtered(func(_ *wire.Request, m *wire.ServerMessage) {
		if parley.Code(m.Error.GetCode()) == parley.SlowMode { // the server's clock does the waiting
			w.ahead.Add(int64(time.Duration(m.Error.RetryAfterMs) * time.Millisecond))
			m.Error.RetryAfterMs = 1
			refusals++
		}
	})
	texts := strings.Split("abcdefghij", "")
	for _, encrypted := range []bool{true, false} {
		id := ann.newGroup(encrypted, "bob")
		check(t, ann.Control(w.ctx, id, client.ControlChange{SlowMode: new(30 * time.Second)}))
		for _, text := range texts {
			bob.queue(id, text)
		}
		ann.reads(id, texts...)
	}
	if bob.stop(); refusals == 0 {
		t.Error("slow mode has refused nothing")
	}
}

func TestEveryoneIsMentionedOnce(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	for _, encrypted := range []bool{true, false} {
		id := ann.newGroup(encrypted, "bob")
		counts := func(d *device, want int) {
			t.Helper()
			eventually(t, func() string {
				v, _ := d.Conversation(id)
				badge, err := d.Badge(w.ctx)
				return unless(v.Mentions == want && badge.Mentions == want && err == nil,
					"%s counts %d mentions and the server %d, want %d: %v", d.user, v.Mentions, badge.Mentions, want, err)
			})
		}
		one := ann.sayWith(id, "one", client.Extras{MentionsEveryone: true, Mentions: []string{"ann", "bob"}})
		two := ann.sayWith(id, "two", client.Extras{MentionsEveryone: true})
		bob.reads(id, "one", "two")
		counts(ann, 0)
		counts(bob, 2)
		check(t, bob.MarkRead(id, one))
		counts(bob, 1)
		check(t, ann.Delete(w.ctx, id, two))
		counts(bob, 0)
	}
}
