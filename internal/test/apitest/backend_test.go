package apitest

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// pagesFrom returns a field of all items of a list after a cursor, sorted.
func (b backend) pagesFrom(cursor, path, field string, limit int) (items []string) {
	b.t.Helper()
	for {
		r := b.get(fmt.Sprintf("%s?limit=%d&cursor=%s", path, limit, cursor))
		page := r.sorted(field)
		if len(page) > limit {
			b.t.Errorf("a page has %d items, the limit is %d", len(page), limit)
		}
		items = append(items, page...)
		cursor = r.text("cursor")
		if cursor == "" {
			slices.Sort(items)
			return items
		}
	}
}

func (b backend) pages(path, field string, limit int) []string {
	b.t.Helper()
	return b.pagesFrom("", path, field, limit)
}

func TestListsArePagedAcrossRestarts(t *testing.T) {
	t.Parallel()
	b := newBackend(t, ownServer(t))
	_, stranger, _ := newBackend(t, b.server).trio()
	stranger.group()
	ann := b.user("ann")
	users, conversations := names(ann), []string{}
	add := func(from, to int) {
		for i := from; i < to; i++ {
			u := b.user(fmt.Sprint("u", i))
			users, conversations = append(users, u.name), append(conversations, string(u.direct(ann)), string(u.group(ann)), string(u.channel(ann)))
		}
		slices.Sort(users)
		slices.Sort(conversations)
	}
	expect := func(between func()) {
		firstUsers, firstConversations := b.get("/admin/users?limit=3"), b.get("/admin/conversations?limit=4")
		between()
		got := append(firstUsers.sorted("users.user"), b.pagesFrom(firstUsers.text("cursor"), "/admin/users", "users.user", 3)...)
		equal(t, "users", slices.Sorted(slices.Values(got)), users)
		got = append(firstConversations.sorted("conversations.id"),
			b.pagesFrom(firstConversations.text("cursor"), "/admin/conversations", "conversations.id", 4)...)
		equal(t, "conversations", slices.Sorted(slices.Values(got)), conversations)
	}
	add(0, 6)
	expect(func() { b.server.restart(t) })
	add(6, 12) // some conversations are in the checkpoint, and some only in the log
	expect(func() { b.server.crash(t) })
	equal(t, "pages of one", b.pages("/admin/conversations", "conversations.id", 1), conversations)
	b.erase(ann, false)
	equal(t, "users after an erasure", b.pages("/admin/users", "users.user", 200), users[1:])
}

func TestBackendManagesAConversation(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, cem := b.trio()
	c := ann.group(bob)
	s := cem.connect(wire.JSON)
	b.must("POST "+c.admin("members"), object{"users": names(cem)})
	b.must("PUT "+c.admin("members/cem/role"), object{"role": "admin"})
	b.must("PATCH "+c.admin(), object{
		"title":       "Order 7",
		"description": "Shoes",
		"picture":     "https://example.com/7",
		"policy":      object{"admins_send": true},
		"timer":       3600,
	})
	s.await("the backend's change", func(m *wire.ServerMessage) bool {
		event := m.GetMessage().GetEvent()
		return event.GetTitle() == "Order 7" && event.GetByOperator() && m.Message.From == ""
	})
	st := s.state(c)
	equal(t, "state", list{st.Title, st.Description, st.Picture, st.Timer, st.Role},
		list{"Order 7", "Shoes", "https://example.com/7", 3600, wire.Role_ROLE_ADMIN})
	bob.call("POST "+c.path("messages"), object{"text": "hello"}).fails("not_allowed")
	b.must("DELETE "+c.admin("members/ann"), nil)
	equal(t, "members after the owner's removal", b.roles(c), list{"bob:member", "cem:owner"})
	ann.call("POST "+c.path("messages"), object{"text": "hello"}).fails("not_member")
	b.call("POST "+c.admin("members"), object{"users": list{"nobody"}}).fails("unknown_user", "nobody")
	b.call("POST "+ann.direct(bob).admin("members"), object{"users": names(cem)}).fails("not_allowed")
}

func TestBans(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	b := newBackend(t, sharedServer(t))
	ann, bob, cem := b.trio()
	for _, c := range []conversation{ann.group(bob), ann.channel(bob)} {
		join := "POST /invitations/" + ann.must("POST "+c.path("invitations"), object{}).text("code") + "/join"
		s := bob.connect(wire.Binary)
		for _, u := range []user{bob, bob, cem} { // a member, again, and a stranger
			b.must("PUT "+c.admin("bans", u.name), nil)
			u.call(join, nil).fails("not_allowed", "banned")
			ann.call("POST "+c.path("members"), object{"users": names(u)}).fails("not_allowed", "banned")
			b.call("POST "+c.admin("members"), object{"users": names(u)}).fails("not_allowed", "banned")
		}
		equal(t, "bans", b.get(c.admin("bans")).get("users"), names(bob, cem))
		ann.say(c, secret)
		ann.say(ann.direct(bob), "later")
		s.awaitText("later")
		s.never("a message after the ban", func(m *wire.ServerMessage) bool { return m.GetMessage().GetText() == secret })
		if r := bob.call("GET "+c.path("messages"), nil); revealsSecret(r.body) {
			t.Error(r)
		}
		b.must("DELETE "+c.admin("bans/bob"), nil)
		bob.must(join, nil)
	}
	b.call("PUT "+ann.direct(bob).admin("bans/bob"), nil).fails("not_allowed", "direct")
}

func TestBackendRevokesDevices(t *testing.T) {
	t.Parallel()
	for _, flags := range [][]string{nil, gatewayFlags} {
		b := newBackend(t, sharedServer(t, flags...))
		var holders []user
		var sockets []*socket
		for i, device := range []parley.DeviceID{{1}, {2}, {3}, {}} {
			u := b.user("ann")
			u.bearer = b.must("POST /admin/tokens", object{"user": "ann", "ttl": 1000 * (i + 1)}).text("token")
			s, err := u.dial(client.DialOptions{DeviceID: device})
			check(t, err)
			holders, sockets = append(holders, u), append(sockets, s)
		}
		b.must("DELETE /admin/users/ann/devices/"+parley.ConversationID{1}.String(), nil)
		sockets[0].awaitClose(wire.CloseRevoked)
		sockets[1].must(&wire.Request{Badge: &wire.GetBadge{}})
		sockets[2].must(&wire.Request{WithdrawDevice: &wire.WithdrawDevice{}})
		b.must("DELETE /admin/users/ann/devices", nil)
		for i, u := range holders {
			sockets[i].awaitClose(wire.CloseRevoked)
			u.call("GET /profile", nil).fails("revoked")
			if _, err := u.dial(client.DialOptions{DeviceID: parley.DeviceID{9}}); err == nil {
				t.Errorf("the token of device %d still opens a session", i)
			}
		}
		b.user("ann").connect(wire.Binary)
	}
}

func TestCreationIsIdempotent(t *testing.T) {
	t.Parallel()
	b := newBackend(t, ownServer(t))
	ann, bob, _ := b.trio()
	create := func() (ids []conversation) {
		for _, request := range []func() (*response, error){
			func() (*response, error) {
				return b.try("POST /admin/conversations", object{"as": "ann", "kind": "group", "members": names(bob), "external_id": "order-1"})
			},
			func() (*response, error) {
				return b.try("POST /admin/conversations", object{"as": "ann", "kind": "channel"}, "Idempotency-Key", "backend")
			},
			func() (*response, error) {
				return ann.try("POST /conversations", object{"kind": "group"}, "Idempotency-Key", "key")
			},
			func() (*response, error) {
				return bob.try("POST /conversations", object{"kind": "group"}, "Idempotency-Key", "key")
			},
		} {
			responses, errs := make([]*response, 8), make([]error, 8)
			var requests sync.WaitGroup
			for i := range responses {
				requests.Go(func() { responses[i], errs[i] = request() })
			}
			requests.Wait()
			for i, r := range responses {
				check(t, errs[i])
				equal(t, "ID", r.conversation(), responses[0].conversation())
				equal(t, "last message", r.get("last"), 1)
			}
			ids = append(ids, responses[0].conversation())
		}
		return ids
	}
	ids := create()
	b.server.crash(t)
	equal(t, "IDs after a crash", create(), ids)
	equal(t, "ID over the socket",
		ann.connect(wire.Binary).must(&wire.Request{Create: &wire.Create{Key: "key"}}).State.Conversation, ids[2].bytes())
	equal(t, "conversations", len(b.pages("/admin/conversations", "conversations.id", 200)), len(ids))
	ann.call("POST /conversations", object{"kind": "channel"}, "Idempotency-Key", "key").fails("already_exists", "kind")
}

func TestExternalID(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	other := newBackend(t, b.server)
	ann, bob, cem := b.trio()
	s := bob.connect(wire.JSON)
	for _, id := range []string{"order-1", "gid://shop/Order/7?x=1#a b", "คำสั่งซื้อ"} {
		body := object{"as": "ann", "kind": "group", "members": names(bob), "external_id": id}
		c := b.must("POST /admin/conversations", body).conversation()
		// A user's key of the same spelling must not claim the backend's ID.
		if own := ann.must("POST /conversations", object{"kind": "group"}, "Idempotency-Key", id).conversation(); own == c {
			t.Errorf("an idempotency key returned the conversation with the external ID %q", id)
		}
		query := "/admin/conversations?external_id=" + url.QueryEscape(id)
		equal(t, "found by the backend", b.get(query).get("conversations.id"), list{c})
		equal(t, "found by another tenant", other.get(query).get("conversations.id"), list{})
		equal(t, "found by a member", bob.get("/external-conversations/"+url.PathEscape(id)).conversation(), c)
		cem.call("GET /external-conversations/"+url.PathEscape(id), nil).fails("not_member")
		st := s.must(&wire.Request{State: &wire.GetState{ExternalId: id}}).State
		equal(t, "found over the socket", list{st.Conversation, st.ExternalId}, list{c.bytes(), id})
		if delete(body, "members"); other.must("POST /admin/conversations", body).conversation() == c {
			t.Errorf("two tenants share the external ID %q", id)
		}
	}
}

func TestMetadata(t *testing.T) {
	t.Parallel()
	const first, second = `{"z":12345678901234567890,"a":["ก"]}`, `{"status":"paid"}`
	ann, bob, _ := newBackend(t, sharedServer(t)).trio()
	contains := func(r *response, metadata string, n int) {
		t.Helper()
		equal(t, r.String(), strings.Count(string(r.body), `"metadata":`+metadata), n)
	}
	for _, p := range subprotocols {
		writer, reader := ann.connect(p), bob.connect(p)
		id := writer.must(&wire.Request{Create: &wire.Create{Members: names(bob), Metadata: first}}).State.Conversation
		c := conversation(parley.ConversationID(id).String())
		contains(bob.get(c.path()), first, 1)
		ann.must("PATCH "+c.path(), []byte(`{"metadata": `+second+`}`))
		equal(t, "the conversation's metadata", reader.state(c).Metadata, second)
		writer.must(&wire.Request{Describe: &wire.Describe{Conversation: id, Metadata: new("")}})
		contains(bob.get(c.path()), "", 0)

		q := writer.draft(c, "by socket")
		q.Send.Metadata = first
		seq := writer.must(q).Sent.Seq
		ann.must("POST "+c.path("messages"), []byte(`{"text": "by REST", "metadata": `+first+`}`))
		reader.await("the metadata", func(m *wire.ServerMessage) bool {
			return m.GetMessage().GetText() == "by REST" && m.Message.Metadata == first
		})
		ann.must("PATCH "+c.path("messages", seq), object{"text": "edited"})
		contains(bob.get(c.path("messages")), first, 2)
		ann.must("DELETE "+c.path("messages", seq)+"?everyone=true", nil)
		contains(bob.get(c.path("messages")), first, 1)
		bob.call("PATCH "+c.path(), object{"metadata": object{"status": "refunded"}}).fails("not_allowed")
	}
}

func TestOnlyTheBackendCreates(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t, "--create-conversations", "backend"))
	ann, bob, cem := b.trio()
	s := ann.connect(wire.Binary)
	ann.must("PUT /blocks/cem", nil) // a block must not be a way to get a conversation
	ann.must("DELETE /blocks/cem", nil)
	for _, q := range []*wire.Create{{Peer: "bob"}, {Peer: "cem"}, {Title: "Group"}, {Channel: true, Key: "key"}} {
		s.fails(&wire.Request{Create: q}, "not_allowed", "backend")
	}
	ann.call("POST /conversations", object{"kind": "direct", "peer": "bob"}).fails("not_allowed", "backend")
	state := s.must(&wire.Request{Block: &wire.Block{User: "cem", Off: true}}).State
	blocked := conversation(parley.ConversationID(state.Conversation).String())
	s.fails(s.draft(blocked, "hello"), "not_allowed")
	ann.call("POST "+blocked.path("messages"), object{"text": "hello"}).fails("not_allowed")
	equal(t, "cem's conversations", cem.get("/conversations").get("conversations"), list{})

	c := b.must("POST /admin/conversations", object{"as": "ann", "kind": "direct", "peer": "bob"}).conversation()
	equal(t, "an existing conversation", bob.direct(ann), c)
	bob.say(c, "hello")
	equal(t, "a service account's message",
		b.must("POST /admin/messages", object{"from": "shop", "users": names(cem), "text": "hello"}).get("messages.0.seq"), 1)
}
