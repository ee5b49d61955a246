package apitest

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/wire"
)

func TestBackendOwnedConversation(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	const external = "订单/1 %"
	order := object{
		"kind": "group", "title": "Order", "external_id": external, "controls": object{"permissions": object{"leave": "nobody"}},
		"users": list{object{"user": "buyer", "name": "Bea"}, object{"user": "seller"}, object{"user": "shop", "service": true}},
	}
	c := conversation("external:" + url.PathEscape(external))
	b.call("GET "+c.admin(), nil).fails("unknown_external_id")
	stranger := b.user("stranger")
	absent := stranger.call("GET "+c.path(), nil)
	created := b.must("POST /admin/conversations", order)
	equal(t, "for a stranger", stranger.call("GET "+c.path(), nil), absent)
	equal(t, "service accounts", created.get("members.service"), list{true})

	buyer, seller := b.user("buyer"), b.user("seller")
	equal(t, "backend_owned", buyer.get(c.path()).get("backend_owned"), true)
	buyer.call("DELETE "+c.path("members", "buyer"), nil).fails("not_allowed")
	b.must("PUT "+c.admin("members", "seller", "role"), object{"role": "owner"})
	b.must("PATCH "+c.admin("controls"), object{"frozen": true})
	b.erase(seller, true)
	again := b.must("POST /admin/conversations", order)
	equal(t, "the repeated creation", again.conversation(), created.conversation())
	equal(t, "roles after the owner's erasure", again.get("members.role"), list{"member", "member"})
	b.call("GET /admin/users/seller", nil).fails("unknown_user")

	b.must("DELETE "+c.admin(), nil)
	b.must("POST /admin/conversations", order)
	equal(t, "the first message of its successor", buyer.say(c, "hello"), 2)
}

func TestNotices(t *testing.T) {
	t.Parallel()
	b := newBackend(t, ownServer(t))
	ann, bob, cem := b.trio()
	c, blocked := ann.direct(bob), ann.direct(cem)
	notice := func(c conversation, key string, media ...string) *response {
		return b.call("POST "+c.admin("send"), object{"from": "shop", "notice": true, "text": "Shipped", "media": media}, "Idempotency-Key", key)
	}
	ann.call("POST "+c.path("messages"), object{"text": "x", "notice": true}).fails("bad_request")
	b.must("PATCH "+c.admin("controls"), object{"frozen": true})
	file := describeFile(png)
	file["from"] = "shop"
	ticket := b.must("POST "+c.admin("media"), file)
	fetch(t, "PUT", b.server.URL()+ticket.text("url"), []byte(png)).ok()
	seq := notice(c, "a", ticket.text("media")).ok().number("seq")
	b.server.crash(t)
	equal(t, "a retry after a crash", notice(c, "a", ticket.text("media")).ok().number("seq"), seq)
	b.get(c.admin("media", ticket.text("media")))
	for _, u := range []user{ann, bob} {
		equal(t, "unread", u.get(c.path()).get("unread"), 1)
		u.get(c.path("media", ticket.text("media")))
	}
	b.must("DELETE "+c.admin("messages", seq), nil)
	equal(t, "unread after the deletion", bob.get(c.path()).get("unread"), 0)
	b.call("GET "+c.admin("media", ticket.text("media")), nil).fails("no_media")

	cem.must("PUT /blocks/ann", nil)
	seq = notice(blocked, "b").ok().number("seq")
	equal(t, "for a user who blocks the peer", cem.get(blocked.path("messages")).get("messages"), list{})
	b.must("PATCH "+blocked.admin(), object{"encrypted": true})
	notice(blocked, "c").fails("encrypted")
	equal(t, "a retry after encryption", notice(blocked, "b").ok().number("seq"), seq)

	group := ann.group(bob)
	seq = b.must("POST "+group.admin("send"), object{"from": "ann", "notice": true, "text": "x"}).number("seq")
	equal(t, "unread for its author", ann.get(group.path()).get("unread"), 0)
	ann.call("PATCH "+group.path("messages", seq), object{"text": "forged"}).fails("not_allowed")
}

func TestCards(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, _ := b.trio()
	c, live := ann.direct(bob), bob.connect(wire.JSON)
	for _, card := range []object{
		{}, {"type": "offer"}, {"type": "poll"}, {"type": 1}, {"type": "location", "latitude": 91, "longitude": 0},
		{"type": "a.b", "text": strings.Repeat("x", 12<<10)},
	} {
		ann.call("POST "+c.path("messages"), object{"text": "x", "card": card}).fails("bad_card")
	}
	offer := func(status string) object { return object{"type": "shop.offer", "status": status} }
	shown := func() list {
		m := bob.get(c.path("messages"))
		return list{m.get("messages.0.text"), m.get("messages.0.card.status"), m.get("messages.0.edited") != nil}
	}
	equal(t, "the first stored message", ann.must("POST "+c.path("messages"), object{"text": "Offer", "card": offer("open")}).get("seq"), 1)
	equal(t, "in the preview", bob.get("/conversations").get("conversations.0.preview.card"), nil)
	b.must("PATCH "+c.admin("messages", 1), object{"card": offer("paid")})
	live.await("the new card", func(m *wire.ServerMessage) bool {
		return strings.Contains(m.GetAmendment().GetBody().GetCard(), "paid")
	})
	equal(t, "after the backend's change", shown(), list{"Offer", "paid", false})
	ann.must("PATCH "+c.path("messages", 1), object{"text": "Sold"})
	equal(t, "after an edit", shown(), list{"Sold", "paid", true})
	bob.must("POST "+c.path("reports"), object{"messages": list{1}})
	equal(t, "in the report", b.get("/admin/reports").get("reports.0.copies.0.card.status"), "paid")
	ann.must("PATCH "+c.path("messages", 1), object{"card": object{}})
	equal(t, "after its removal", shown(), list{"Sold", nil, true})
	b.must("PATCH "+c.admin(), object{"encrypted": true})
	b.call("PATCH "+c.admin("messages", 1), object{"card": offer("late")}).fails("encrypted")
}

func TestRepeatWithANewUploadOfTheSameFile(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, _ := b.trio()
	for _, notice := range []bool{false, true} {
		c := ann.group(bob)
		sendFile := func(content string) *response {
			file := describeFile(content)
			file["from"] = "ann"
			ticket := b.must("POST "+c.admin("media"), file)
			fetch(t, "PUT", b.server.URL()+ticket.text("url"), []byte(content)).ok()
			message := object{"from": "ann", "notice": notice, "text": "Invoice", "media": list{ticket.text("media")}}
			return b.call("POST "+c.admin("send"), message, "Idempotency-Key", "invoice")
		}
		seq := sendFile(png).ok().number("seq")
		equal(t, "the repeat", sendFile(png).ok().number("seq"), seq)
		b.must("POST "+c.admin("send"), object{"from": "ann", "notice": notice, "text": "Later"})
		sendFile(png + "other").fails("number_reused")
		equal(t, "a later repeat", sendFile(png).ok().number("seq"), seq)
		equal(t, "the history", bob.get(c.path("messages")).get("messages.text"), list{"Invoice", "Later"})

		c = ann.group(bob)
		seq = sendFile(png).ok().number("seq")
		b.must("DELETE "+c.admin("messages", seq), nil)
		equal(t, "a repeat after the deletion", sendFile(png).ok().number("seq"), seq)
	}
}

func TestReplacedCardNeverComesBack(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	card := func(code string) object { return object{"type": "shop.door", "code": code} }
	for _, exit := range []string{"removed", "left", "banned", "blocks"} {
		for name, change := range map[string]object{
			"card": {"card": card(secret)}, "no-card": {"card": object{}}, "text": {"text": "Door 2"}, "reaction": nil,
		} {
			ann, agent := b.user("ann-"+exit+name), b.user("agent-"+exit+name)
			c := ann.group()
			if exit == "blocks" {
				c = ann.direct(agent)
			}
			seq := b.must("POST "+c.admin("send"), object{"from": "shop", "notice": true, "text": "Door", "card": card(secret)}).number("seq")
			b.must("PATCH "+c.admin("messages", seq), object{"card": card("withdrawn")})
			ann.must("POST "+c.path("messages"), object{"text": "Thanks", "thread": seq})
			if exit != "blocks" {
				b.must("POST "+c.admin("members"), object{"users": names(agent), "share_history": true})
			}
			switch exit {
			case "removed":
				b.must("DELETE "+c.admin("members", agent.name), nil)
			case "left":
				agent.must("DELETE "+c.path("members", agent.name), nil)
			case "banned":
				b.must("PUT "+c.admin("bans", agent.name), nil)
			case "blocks":
				agent.must("PUT /blocks/"+ann.name, nil)
			}
			equal(t, "the card as they left it", agent.get(c.path("messages")).get("messages.card.code"), "[withdrawn]")
			if change == nil {
				b.must("PUT "+c.admin("messages", seq, "reactions", ann.name), object{"emoji": "👍"})
			} else {
				b.must("PATCH "+c.admin("messages", seq), change)
			}
			for _, r := range []*response{
				agent.get(c.path("messages")), agent.get(c.path("messages", seq, "edits")), agent.get(c.path("messages", seq, "thread")),
				agent.get(c.path("threads")), agent.get("/conversations"), agent.get("/search/messages?q=door&conversation=" + string(c)),
				b.get("/admin/users/" + agent.name + "/export"),
			} {
				if revealsSecret(r.body) {
					t.Errorf("%s, then %s: %s has a replaced card", exit, name, r.request)
				}
			}
		}
	}
}

// writeNotices has a courier write a notice in each relation to a conversation. It returns the conversations.
func writeNotices(b backend) (all []conversation) {
	ann, bob, courier := b.user("ann"), b.user("bob"), b.user("courier")
	left, joined, closed, thread, deleted := ann.group(courier), ann.group(), ann.group(), ann.group(), ann.group()
	b.must("DELETE "+left.admin("members", "courier"), nil)
	b.must("PATCH "+closed.admin("controls"), object{"frozen": true, "permissions": object{"leave": "nobody"}})
	all = []conversation{ann.group(bob), ann.direct(bob), ann.channel(bob), ann.channel(courier), left, joined, closed, thread}
	for _, c := range append([]conversation{deleted}, all...) {
		notice := object{"from": "courier", "notice": true, "text": secret, "card": object{"type": "shop.door", "code": secret}}
		if c == thread {
			notice["thread"], notice["thread_only"] = ann.say(c, "Where is it?"), true
		}
		b.must("POST "+c.admin("send"), notice)
		b.must("POST "+c.admin("send"), object{"from": "shop", "notice": true, "text": "Stays"})
	}
	b.must("POST "+joined.admin("members"), object{"users": names(courier)})
	b.must("DELETE "+deleted.admin(), nil)
	return all
}

func TestErasureDeletesNotices(t *testing.T) {
	t.Parallel()
	b := newBackend(t, newServer(t, []string{"--events"}))
	t.Cleanup(func() {
		check(t, b.server.stop())
		_, err := server.Run(context.Background(), "verify", b.server.Data)
		check(t, err)
	})
	all := writeNotices(b)
	r := b.must("DELETE /admin/users/courier?messages=true", nil)
	deleted := r.number("deleted")
	for r.text("cursor") != "" {
		r = b.must("DELETE /admin/users/courier?messages=true&cursor="+r.text("cursor"), nil)
		deleted += r.number("deleted")
	}
	equal(t, "deleted", deleted, len(all))
	for i, c := range all {
		page := b.get(c.admin("messages")).body
		equal(t, fmt.Sprint("conversation ", i), list{revealsSecret(page), strings.Contains(string(page), "Stays")}, "[false true]")
	}
	equal(t, "the text in the events", revealsSecret(b.get("/admin/events?limit=1000").body), false)
}

func TestErasureUnderConcurrentNotices(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann := b.user("ann")
	for round := range 5 {
		courier := b.user(fmt.Sprint("courier", round))
		all := []conversation{ann.group(), ann.group(), ann.group(), ann.group()}
		var sending sync.WaitGroup
		for _, c := range all {
			sending.Go(func() {
				_, err := b.try("POST "+c.admin("send"), object{"from": courier.name, "notice": true, "text": secret})
				equal(t, "the request's error", err, nil)
			})
		}
		b.erase(courier, true)
		sending.Wait()
		for _, c := range all { // a notice after the erasure has a new user as its author
			if r := b.get(c.admin("messages")); revealsSecret(r.body) && r.text("messages.1.from") == "" {
				t.Errorf("the erased user's notice stays: %v", r)
			}
		}
	}
}
