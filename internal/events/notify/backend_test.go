package notify

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

func TestNoticeIsNotifiedToBothUsers(t *testing.T) {
	w := open(t, Options{})
	ann, bob, shop := w.user("ann"), w.user("bob"), w.login("shop")
	_, err := w.SetProfile(t.Context(), shop.Identity, chat.ProfileChange{Name: new("The Shop"), Service: new(true)})
	w.check(err)
	c := w.direct(ann, bob)
	w.send(shop, c, parley.KindText, "shipped", parley.Extras{Notice: true})
	w.settle()
	w.want("ann <- The Shop | shipped", "bob <- The Shop | shipped")

	w.check(w.Block(t.Context(), bob.Identity, ann.User, true))
	w.settle()
	w.take()
	w.send(shop, c, parley.KindText, "delivered", parley.Extras{Notice: true})
	w.settle()
	w.want("ann <- The Shop | delivered")
}

func TestMentioningEveryonePassesAMute(t *testing.T) {
	w := open(t, Options{})
	ann, bob, cem := w.user("ann"), w.user("bob"), w.user("cem")
	c := w.group(ann, bob, cem)
	w.check(w.Archive(t.Context(), cem.Identity, c, true))
	w.settle()
	w.send(ann, c, parley.KindText, "all", parley.Extras{MentionsEveryone: true})
	w.send(ann, c, parley.KindText, "silent", parley.Extras{MentionsEveryone: true, Silent: true})
	w.say(ann, c, "plain")
	w.settle()
	w.want("bob <- Team | ann: plain (mention)", "cem <- Team | ann: all (mention)")
}
