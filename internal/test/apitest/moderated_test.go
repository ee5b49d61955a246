package apitest

import (
	"fmt"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestDeletionSaysWhetherItWasModeration(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, cem := b.trio()
	c, online := ann.group(bob, cem), b.open("bob", client.NewMemoryStore())
	by := func(u user) func(uint64) {
		return func(seq uint64) { u.must("DELETE "+c.path("messages", seq)+"?everyone=true", nil) }
	}
	byBackend := func(seq uint64) { b.must("DELETE "+c.admin("messages", seq), nil) }
	root := bob.say(c, "x")
	reply := func() uint64 {
		return bob.must("POST "+c.path("messages"), object{"text": "x", "thread": root}).number("seq")
	}
	notice := b.must("POST "+c.admin("send"), object{"from": "bob", "text": "x", "notice": true}).number("seq")
	cases := []struct {
		name      string
		seq       uint64
		remove    func(uint64)
		moderated bool
	}{
		{"the author", bob.say(c, "x"), by(bob), false},
		{"an admin's own", ann.say(c, "x"), by(ann), false},
		{"an admin", bob.say(c, "x"), by(ann), true},
		{"the backend", bob.say(c, "x"), byBackend, true},
		{"an admin, in a thread", reply(), by(ann), true},
		{"the backend, in a thread", reply(), byBackend, true},
		{"a thread's root", root, byBackend, true},
		{"the backend's notice", notice, byBackend, false},
		{"the author first", bob.say(c, "x"), func(seq uint64) { by(bob)(seq); byBackend(seq) }, false},
		{"the author afterwards", bob.say(c, "x"), func(seq uint64) { byBackend(seq); by(bob)(seq) }, true},
		{"an erasure", cem.say(c, "x"), func(uint64) { b.erase(cem, true) }, false},
	}
	stored := func(device *client.Client, seq uint64, deleted bool) client.Message {
		var found []client.Message
		testenv.Eventually(t, fmt.Sprint("message ", seq), func() bool {
			id := parley.ConversationID(c.bytes())
			_, _ = device.History(t.Context(), id, parley.SeqRange{}) // it fails before the first sync
			found, _, _ = device.Messages(id, parley.SeqRange{From: parley.Seq(seq), To: parley.Seq(seq)})
			return len(found) == 1 && found[0].Deleted == deleted
		})
		return found[0]
	}
	for _, x := range cases {
		stored(online, x.seq, false)
		x.remove(x.seq)
		equal(t, x.name+", pushed", stored(online, x.seq, true).Moderated, x.moderated)
	}
	fresh := b.open("bob", client.NewMemoryStore())
	for _, x := range cases {
		equal(t, x.name+", on a new device", stored(fresh, x.seq, true).Moderated, x.moderated)
		page := bob.get(fmt.Sprint(c.path("messages"), "?limit=1&after=", x.seq-1))
		equal(t, x.name+", over REST", containsAll(string(page.body), []string{`"moderated":true`}), x.moderated)
	}
}
