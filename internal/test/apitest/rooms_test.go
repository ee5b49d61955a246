package apitest

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

var roomControls = object{"public": true, "permissions": object{"send": "member", "attach": "member", "edit": "member", "delete": "member"}}

// room is a public room with the external ID "match". ann owns it, and bob and cem follow it.
type room struct {
	backend
	c             conversation
	ann, bob, cem user
}

func newRoom(t *testing.T, s *instance) *room {
	r := &room{backend: newBackend(t, s)}
	r.ann, r.bob, r.cem = r.trio()
	r.c = r.must("POST /admin/conversations", object{
		"as": "ann", "kind": "channel", "title": "Final", "external_id": "match", "controls": roomControls,
	}).conversation()
	r.join(r.bob).ok()
	r.join(r.cem).ok()
	return r
}

func (r *room) join(u user) *response {
	return u.call("POST /rooms/join", object{"external_id": "match"})
}
func (r *room) leave(u user) { u.must("DELETE "+r.c.path("members", u.name), nil) }

func (r *room) setRole(u user, role string) {
	r.must("PUT "+r.c.admin("members", u.name, "role"), object{"role": role})
}

// messages returns those that are neither system messages nor deleted.
func (r *room) messages(reader *socket) (all []*wire.Message) {
	for _, it := range reader.must(&wire.Request{History: &wire.History{Conversation: r.c.bytes(), From: 1}}).Page.Items {
		if m := it.Message; m.Event == nil && !m.Deleted {
			all = append(all, m)
		}
	}
	return all
}

func (r *room) texts() (all []string) {
	for _, m := range r.messages(r.ann.connect(wire.Binary)) {
		all = append(all, m.Text)
	}
	return all
}

func publicCode(c conversation) string {
	return base64.RawURLEncoding.EncodeToString(append(c.bytes(), make([]byte, 16)...))
}

func TestRooms(t *testing.T) {
	t.Parallel()
	for name, shards := range map[string]string{"standalone": "", "shards": "4"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShardedServer(t, shards, []string{"--room-rate", "-1", "--events"})
			for _, x := range []struct {
				name string
				run  func(*room)
			}{
				{"followers write", (*room).followersWrite},
				{"followers learn of new controls", (*room).controlsReachFollowers},
				{"private conversations stay unknown", (*room).nothingPrivateShows},
				{"a ban ends delivery", (*room).banEndsDelivery},
				{"who can ban", (*room).whoCanBan},
				{"a former follower is exported and erased", (*room).formerFollowerIsErased},
				{"unread counts equal a recount", (*room).unreadEqualsRecount},
				{"a message is stored once", (*room).storedOnce},
			} {
				t.Run(x.name, func(t *testing.T) { x.run(newRoom(t, s)) })
			}
			check(t, s.stop())
			_, err := server.Run(t.Context(), "verify", s.Data)
			check(t, err)
		})
	}
}

func (r *room) followersWrite() {
	t, c := r.t, r.c
	r.bob.must("PATCH /profile", object{"name": "Bob B", "picture": "https://example.com/bob"})
	bob, cem := r.bob.connect(wire.JSON), r.cem.connect(wire.Binary)
	seq := bob.must(bob.draft(c, "goal")).Sent.Seq
	bob.numbers[c]++
	staffSeq := r.ann.say(c, "welcome")
	cem.awaitText("welcome")
	profiles := func(all []*wire.Message) (shown list) {
		for _, m := range all {
			if m != nil {
				shown = append(shown, m.FromName, m.FromPicture, m.FromStaff)
			}
		}
		return shown
	}
	var pushed []*wire.Message
	for _, m := range cem.pushed() {
		pushed = append(pushed, m.Message)
	}
	want := list{"Bob B", "https://example.com/bob", false, "", "", true}
	equal(t, "profiles in pushes", profiles(pushed), want)
	equal(t, "profiles in a page", profiles(r.messages(cem)), want)
	equal(t, "name over REST", r.cem.get(c.path("messages")).text("messages.1.from_name"), "Bob B")
	equal(t, "badge of a new follower", cem.must(&wire.Request{Badge: &wire.GetBadge{}}).Badge.Total, 0)

	edit := &wire.Request{Edit: &wire.Edit{Conversation: c.bytes(), Seq: seq, Text: "offside"}}
	cem.fails(edit, "not_allowed")
	bob.must(edit)
	equal(t, "texts", r.texts(), list{"offside", "welcome"})
	r.bob.call("DELETE "+c.path("messages", staffSeq)+"?everyone=true", nil).fails("not_allowed")
	r.bob.must("DELETE "+c.path("messages", seq)+"?everyone=true", nil)
	equal(t, "texts after a deletion", r.texts(), list{"welcome"})
	r.cem.get(c.path("media", r.bob.attach(c, "file")))

	bob.fails(&wire.Request{Typing: &wire.Typing{Conversation: c.bytes(), Active: true}}, "not_allowed")
	streamed := bob.draft(c, "")
	streamed.Send.Streaming = true
	bob.fails(streamed, "not_allowed")
	reply := r.must("POST "+c.admin("replies"), object{"from": "ann"}).number("seq")
	bob.fails(&wire.Request{StopText: &wire.StopText{Conversation: c.bytes(), Seq: reply}}, "not_allowed")
	r.ann.must("PUT "+c.path("members/bob/silence"), object{"until": farFuture})
	r.leave(r.bob)
	bob.fails(bob.draft(c, "outside"), "not_member")
	r.join(r.bob).ok()
	bob.fails(bob.draft(c, "back"), "silenced")
	r.ann.must("PATCH "+c.path("controls"), object{"slow_mode": 3600})
	r.cem.say(c, "first")
	cem.fails(cem.draft(c, "second"), "slow_mode")
}

func (r *room) controlsReachFollowers() {
	c := r.ann.channel(r.bob)
	bob := r.bob.connect(wire.Binary)
	for _, change := range []object{{"public": true}, {"permissions": object{"send": "member"}}} {
		r.ann.call("PATCH "+c.path("controls"), change).fails("not_allowed", "--owner-rooms")
	}
	r.call("PATCH "+r.ann.group().admin("controls"), object{"public": true}).fails("bad_request", "only a channel")
	r.must("PATCH "+c.admin("controls"), roomControls)
	bob.await("the system message", func(m *wire.ServerMessage) bool {
		return m.GetMessage().GetEvent().GetType() == wire.EventType_EVENT_POLICY
	})
	equal(r.t, "may send", parley.Permissions(bob.state(c).May).Has(parley.MaySend), true)
	equal(r.t, "members by the link", r.cem.get("/invitations/"+publicCode(c)).number("members"), 2)
	r.cem.must("POST /invitations/"+publicCode(c)+"/join", nil)
	r.must("PATCH "+c.admin("controls"), object{"public": false})
	r.cem.say(c, "still here")
}

func (r *room) nothingPrivateShows() {
	defer strict.Check(r.t)
	answers := func(u user, c conversation, externalID string) (all list) {
		s := u.connect(wire.JSON)
		for _, q := range []*wire.Request{
			{Join: &wire.Join{Code: publicCode(c)}},
			{Join: &wire.Join{ExternalId: externalID}},
			{LookAtInvite: &wire.LookAtInvite{Code: publicCode(c)}},
			{State: &wire.GetState{ExternalId: externalID}},
			{History: &wire.History{Conversation: c.bytes()}},
			{Control: &wire.Control{Conversation: c.bytes(), Public: new(true)}},
			{ChangeMembers: &wire.ChangeMembers{Conversation: c.bytes(), Ban: names(u), DeleteMessages: true}},
			{ChangeMembers: &wire.ChangeMembers{Conversation: c.bytes(), Unban: names(u)}},
			s.draft(c, "hello"),
		} {
			e := s.call(q).GetError()
			all = append(all, e.GetName(), e.GetMessage())
		}
		joined := u.call("POST /rooms/join", object{"external_id": externalID})
		joined.fails("bad_invite")
		return append(all, string(joined.body), u.call("GET "+c.path("bans"), nil).code())
	}
	eve := r.user("eve")
	missing := answers(eve, "00000000"+r.c[8:], "missing")
	equal(r.t, "another tenant's room", answers(newBackend(r.t, r.server).user("eve"), r.c, "match"), missing)
	for _, kind := range []string{"group", "channel"} {
		c := r.must("POST /admin/conversations", object{"as": "ann", "kind": kind, "title": "Private", "external_id": kind}).conversation()
		r.must("PUT "+c.admin("bans/eve"), nil)
		r.must("PATCH "+c.admin("controls"), object{"frozen": true})
		equal(r.t, "a private "+kind, answers(eve, c, kind), missing)
	}
	equal(r.t, "a direct conversation", answers(eve, r.ann.direct(r.bob), "missing"), missing)
	eve.call("GET "+r.c.path("messages"), nil).fails("not_member")
	r.must("PATCH "+r.c.admin("controls"), object{"public": false})
	equal(r.t, "a room that is no longer public", answers(eve, r.c, "match"), missing)
	r.must("PATCH "+r.c.admin("controls"), object{"public": true})
	r.must("DELETE "+r.c.admin(), nil)
	equal(r.t, "a deleted room", answers(eve, r.c, "match"), missing)
}

func (r *room) banEndsDelivery() {
	defer strict.Check(r.t)
	c, ann, bob := r.c, r.ann.connect(wire.JSON), r.bob.connect(wire.Binary)
	r.bob.say(c, "spam")
	file := r.bob.attach(c, "spam")
	var racing sync.WaitGroup
	racing.Go(func() {
		for range 10 {
			_, _ = r.bob.try("POST "+c.path("messages"), object{"text": "more spam"})
			_, _ = r.bob.try("POST /rooms/join", object{"external_id": "match"})
			_, _ = bob.try(&wire.Request{Sync: &wire.Sync{}})
		}
	})
	r.cem.say(c, "before")
	ann.must(&wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: c.bytes(), Ban: names(r.bob), DeleteMessages: true}})
	r.cem.say(c, "after")
	racing.Wait()
	equal(r.t, "texts", r.texts(), list{"before", "after"})
	equal(r.t, "moderated", r.cem.get(c.path("messages")).get("messages.1.moderated"), true)
	r.cem.call("GET "+c.path("media", file), nil).fails("no_media")
	bob.await("the removal", func(m *wire.ServerMessage) bool { return m.GetState().GetLeft() && m.State.Removed })
	bob.fails(&wire.Request{History: &wire.History{Conversation: c.bytes()}}, "not_member")
	r.join(r.bob).fails("not_allowed", "banned")
	r.ann.must("DELETE "+c.path("bans/bob"), nil)
	bob.must(&wire.Request{Join: &wire.Join{ExternalId: "match"}})
	bob.must(&wire.Request{Sync: &wire.Sync{}})
	r.cem.say(c, "welcome back")
	bob.awaitText("welcome back")
	bob.never("a message after the ban", func(m *wire.ServerMessage) bool { return m.GetMessage().GetText() == "after" })
	r.leave(r.bob)
	bob.await("the own leaving", func(m *wire.ServerMessage) bool { return m.GetState().GetLeft() && !m.State.Removed })
}

func (r *room) whoCanBan() {
	c := r.c
	r.bob.call("PUT "+c.path("bans/cem"), nil).fails("not_member")
	r.bob.call("GET "+c.path("bans"), nil).fails("not_allowed")
	r.setRole(r.bob, "admin")
	r.bob.call("PUT "+c.path("bans/ann"), nil).fails("not_allowed", "lower role")
	r.bob.must("PUT "+c.path("bans/cem"), object{"until": farFuture})
	equal(r.t, "bans", r.bob.get(c.path("bans")).get("users"), list{"cem"})
	r.must("PUT "+c.admin("bans/cem"), object{"until": farFuture})
	r.ann.call("DELETE "+c.path("bans/cem"), nil).fails("not_allowed", "backend")
	r.ann.call("PUT "+c.path("bans/cem"), nil).fails("not_allowed", "backend")

	r.c = r.ann.group(r.bob)
	r.bob.must("POST "+r.c.path("messages"), object{"text": "spam", "thread": r.ann.say(r.c, "root"), "thread_only": true})
	r.ann.call("PUT "+r.c.path("bans/bob"), nil).fails("not_allowed", "only in a room")
	r.must("PUT "+r.c.admin("bans/bob"), object{"delete_messages": true})
	equal(r.t, "texts of a group", r.texts(), list{"root"})
}

func (r *room) formerFollowerIsErased() {
	r.bob.say(r.c, "by bob")
	file := r.bob.attach(r.c, "file")
	r.setRole(r.cem, "admin")
	r.setRole(r.cem, "member")
	r.cem.say(r.c, "by cem")
	r.ann.say(r.c, "by ann")
	for _, u := range []user{r.bob, r.cem} {
		r.leave(u)
		imported := object{"from": u.name, "at": "2020-01-01T00:00:00Z", "text": "imported by " + u.name}
		r.must("POST "+r.c.admin("messages"), object{"messages": list{imported}}, "Idempotency-Key", u.name)
		export := string(r.get("/admin/users/" + u.name + "/export").body)
		equal(r.t, "own and others' texts in the export", list{strings.Count(export, "by "+u.name), strings.Count(export, "by ann")}, list{2, 0})
		r.erase(u, true)
	}
	equal(r.t, "texts", r.texts(), list{"by ann"})
	r.ann.call("GET "+r.c.path("media", file), nil).fails("no_media")
}

func (r *room) unreadEqualsRecount() {
	rng, id := rand.New(rand.NewPCG(1, 2)), parley.ConversationID(r.c.bytes())
	bob, device := r.bob.connect(wire.Binary), r.open("bob", client.NewMemoryStore())
	last := r.cem.say(r.c, "first")
	for step := range 60 {
		switch n := rng.IntN(12); n {
		case 0, 1:
			last = r.bob.say(r.c, "own")
		case 2:
			r.bob.must("PUT "+r.c.path("marks"), object{"read": last - 1})
		case 3:
			r.must("DELETE "+r.c.admin("messages", last), nil)
		case 4:
			r.setRole(r.bob, "admin")
			r.bob.say(r.c, "as staff")
			r.setRole(r.bob, "member")
		default:
			last = []user{r.ann, r.cem}[n%2].say(r.c, "other")
		}
		st, want := bob.state(r.c), uint64(0)
		for _, m := range r.messages(bob) {
			if m.Seq > st.Read && m.From != "bob" {
				want++
			}
		}
		equal(r.t, fmt.Sprint("unread at step ", step), st.Unread, want)
		testenv.Eventually(r.t, fmt.Sprint("the SDK's count at step ", step), func() bool {
			v, err := device.Conversation(id)
			return err == nil && uint64(v.Last) == st.Last && v.Unread() == want
		})
	}
}

func (r *room) storedOnce() {
	defer strict.Check(r.t)
	bob := r.bob.connect(wire.Binary)
	stream := bob.conn.Welcome().Stream
	var texts []string
	var seqs []uint64
	send := func(i int) uint64 {
		q := bob.draft(r.c, texts[i])
		q.Send.Stream, q.Send.Number = stream, uint32(i+1)
		return bob.must(q).Sent.Seq
	}
	kill := func() { r.server.crash(r.t); bob = r.bob.connect(wire.Binary) }
	rejoin := func() { r.leave(r.bob); r.join(r.bob).ok() }
	promote, demote := func() { r.setRole(r.bob, "admin") }, func() { r.setRole(r.bob, "member") }
	closeRoom := func() { r.must("PATCH "+r.c.admin("controls"), object{"permissions": object{"send": "default"}}) }
	for n, change := range []func(){rejoin, kill, promote, demote, rejoin, promote, rejoin, closeRoom} {
		texts = append(texts, fmt.Sprint("message ", n))
		seqs = append(seqs, send(n))
		change()
		for i, seq := range seqs {
			found := bob.must(&wire.Request{FindSent: &wire.FindSent{Conversation: r.c.bytes(), Stream: stream, Number: uint32(i + 1)}})
			equal(r.t, fmt.Sprintf("resend and find_sent of message %d after change %d", i, n), list{send(i), found.Sent.Seq}, list{seq, seq})
		}
	}
	equal(r.t, "texts", r.texts(), texts)
}
