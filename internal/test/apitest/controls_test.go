package apitest

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

const farFuture = "2999-01-01T00:00:00Z"

func TestStateSaysWhatIsAccepted(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	settings := []object{
		{"slow_mode": 0},
		{"frozen": true},
		{"locked": true, "permissions": object{"attach": "nobody", "react": "owner", "delete": "admin", "leave": "nobody"}},
		{"permissions": object{"send": "owner", "set_timer": "nobody", "pin": "owner"}},
	}
	inParallel(t, len(settings), func(i int) string { return fmt.Sprint(i) }, func(t *testing.T, i int) {
		for _, who := range []string{"peer", "member", "admin", "owner", "follower"} {
			b := b.in(t)
			ann, bob, cem := b.user(fmt.Sprint("ann", who, i)), b.user(fmt.Sprint("bob", who, i)), b.user(fmt.Sprint("cem", who, i))
			var c conversation
			author := bob
			switch who {
			case "peer":
				c = ann.direct(bob)
			case "follower":
				c, author = ann.channel(bob, cem), ann
			default:
				c = ann.group(bob, cem)
				b.must("PUT "+c.admin("members", bob.name, "role"), object{"role": who})
			}
			own, other := author.say(c, "own"), ann.say(c, "other")
			b.must("PATCH "+c.admin("controls"), settings[i])
			may := bob.get(c.path()).sorted("may")
			for _, q := range []struct {
				permission, route string
				body              any
			}{
				{"send", "POST " + c.path("messages"), object{"text": "x"}},
				{"attach", "POST " + c.path("media"), describeFile(png)},
				{"mention_everyone", "POST " + c.path("messages"), object{"text": "x", "mentions_everyone": true}},
				{"react", "PUT " + c.path("messages", other, "reaction"), object{"emoji": "x"}},
				{"pin", "PUT " + c.path("messages", other, "pin"), nil},
				{"edit", "PATCH " + c.path("messages", own), object{"text": "x"}},
				{"delete", "DELETE " + c.path("messages", own) + "?everyone=true", nil},
				{"delete_any", "DELETE " + c.path("messages", other) + "?everyone=true", nil},
				{"add_members", "POST " + c.path("members"), object{"users": names(cem)}},
				{"invite", "POST " + c.path("invitations"), object{}},
				{"describe", "PATCH " + c.path(), object{"title": "x"}},
				{"set_metadata", "PATCH " + c.path(), object{"metadata": object{"a": 1}}},
				{"set_timer", "PATCH " + c.path(), object{"timer": 3600}},
				{"set_policy", "PATCH " + c.path(), object{"policy": object{}}},
				{"set_roles", "PUT " + c.path("members", cem.name, "role"), object{"role": "member"}},
				{"silence", "PUT " + c.path("members", cem.name, "silence"), object{"until": farFuture}},
				{"remove_members", "DELETE " + c.path("members", cem.name), nil},
				{"set_slow_mode", "PATCH " + c.path("controls"), object{"slow_mode": 5}},
				{"set_permissions", "PATCH " + c.path("controls"), object{"permissions": object{"send": "default"}}},
				{"freeze", "PATCH " + c.path("controls"), object{"frozen": false}},
				{"leave", "DELETE " + c.path("members", bob.name), nil},
			} {
				if got := bob.call(q.route, q.body); slices.Contains(may, q.permission) != (got.code() == "") {
					t.Errorf("%s with %v may %v, but %s got %v", who, settings[i], may, q.permission, got)
				}
			}
		}
	})
}

func TestNoMessageWithinAFreeze(t *testing.T) {
	t.Parallel()
	b := newBackend(t, ownServer(t))
	ann, bob, cem := b.trio()
	c := ann.group(bob, cem)
	first := func() uint64 {
		return bob.must("POST "+c.path("messages"), object{"text": "x"}, "Idempotency-Key", "k").number("seq")
	}
	seq := first()
	var senders sync.WaitGroup
	for _, u := range []user{bob, cem} {
		senders.Go(func() {
			for range 40 {
				if r, err := u.try("POST "+c.path("messages"), object{"text": "x"}); err != nil || (r.code() != "" && r.code() != "frozen") {
					t.Error(r, err)
				}
			}
		})
	}
	for i := range 21 {
		ann.must("PATCH "+c.path("controls"), object{"frozen": i%2 == 0})
	}
	senders.Wait()
	ann.must("PATCH "+c.path(), object{"policy": object{"members_add": true}}) // as a released client does
	b.server.crash(t)
	ann.call("POST "+c.path("messages"), object{"text": "x"}).fails("frozen")
	equal(t, "the retry of a send from before", first(), seq)
	frozen := false
	for _, m := range b.get(c.admin("messages") + "?limit=200").get("messages").(list) {
		switch event := descend(descend(m, "event"), "type"); {
		case event == "frozen" || event == "unfrozen":
			frozen = event == "frozen"
		case frozen && event == nil:
			t.Errorf("%v was stored during a freeze", m)
		}
	}
}

func TestSilenceAndTimedBan(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, cem := b.trio()
	c, live := ann.group(bob, cem), bob.connect(wire.Binary)
	silence := "PUT " + c.path("members", "bob", "silence")
	ann.call(silence, object{"until": "2001-01-01T00:00:00Z"}).fails("bad_request", "past")
	ann.must(silence, object{"until": farFuture})
	live.await("the state", func(m *wire.ServerMessage) bool { return m.GetState().GetSilencedUntil() != 0 })
	equal(t, "for the owner", ann.get(c.path("members")).get("members.silenced_until"), list{farFuture})
	equal(t, "for a member", cem.get(c.path("members")).get("members.silenced_until"), list{})
	bob.must("DELETE "+c.path("members", "bob"), nil)
	ann.must("POST "+c.path("members"), object{"users": names(bob)})
	live.fails(live.draft(c, "x"), "silenced")

	b.must("PUT "+c.admin("bans", "cem"), object{"until": farFuture})
	equal(t, "end of the ban", b.get(c.admin("bans")).get("until.cem"), farFuture)
	ann.call("POST "+c.path("members"), object{"users": names(cem)}).fails("not_allowed")

	soon := func() object { return object{"until": time.Now().Add(time.Second)} }
	testenv.Eventually(t, "a short silence", func() bool { return ann.call(silence, soon()).code() == "" })
	testenv.Eventually(t, "a short ban", func() bool { return b.call("PUT "+c.admin("bans", "cem"), soon()).code() == "" })
	testenv.Eventually(t, "their end", func() bool { return len(b.get(c.admin("bans")).sorted("users")) == 0 })
	live.must(live.draft(c, "x"))
	ann.must("POST "+c.path("members"), object{"users": names(cem)})
}

func TestSlowMode(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, _ := b.trio()
	c, s := ann.group(bob), bob.connect(wire.Binary)
	ann.must("PATCH "+c.path("controls"), object{"slow_mode": 3600})
	bob.call("POST "+c.path("messages"), object{"text": "x", "mentions_everyone": true}).fails("not_allowed")
	first := s.draft(c, "first")
	seq := s.must(first).Sent.Seq
	s.numbers[c]++
	if e := s.call(s.draft(c, "second")).Error; e.GetName() != "slow_mode" || e.RetryAfterMs == 0 || e.RetryAfterMs > 3601_000 {
		t.Errorf("the second send got %v", e)
	}
	equal(t, "a repeat", s.must(first).Sent.Seq, seq)
	s.must(s.draft(bob.direct(ann), "elsewhere"))
	b.must("POST "+c.admin("send"), object{"from": "bob", "text": "the backend is exempt"})
	equal(t, "the owner's second message", ann.say(c, "one")+1, ann.say(c, "two"))
}

func TestMentionEveryone(t *testing.T) {
	t.Parallel()
	ann, bob, cem := newBackend(t, sharedServer(t)).trio()
	c := ann.group(bob, cem)
	mentions := func() (counts []any) {
		for _, u := range []user{ann, bob, cem} {
			counts = append(counts, u.get("/badge").get("mentions"))
		}
		return counts
	}
	seq := ann.must("POST "+c.path("messages"), object{"text": "x", "mentions_everyone": true, "mentions": names(bob)}).number("seq")
	equal(t, "mentions", mentions(), list{0, 1, 1})
	ann.must("DELETE "+c.path("messages", seq)+"?everyone=true", nil)
	equal(t, "after the deletion", mentions(), list{0, 0, 0})
}

func TestOnlyTheBackendChangesItsSilence(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, _ := b.trio()
	c := ann.group(bob)
	asAdmin, asBackend := c.path("members", "bob", "silence"), c.admin("members", "bob", "silence")
	ann.must("PUT "+asAdmin, object{"until": farFuture})
	b.must("PUT "+asBackend, object{"until": farFuture})
	ann.call("DELETE "+asAdmin, nil).fails("not_allowed", "backend")
	ann.call("PUT "+asAdmin, object{"until": time.Now().Add(time.Hour)}).fails("not_allowed")
	b.must("DELETE "+asBackend, nil)
	ann.must("PUT "+asAdmin, object{"until": farFuture})
	ann.must("DELETE "+asAdmin, nil)
}
