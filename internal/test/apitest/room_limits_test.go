package apitest

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/wire"
)

func TestRoomModeration(t *testing.T) {
	t.Parallel()
	s := newShardedServer(t, "4", []string{"--room-rate", "-1", "--events"})
	for name, run := range map[string]func(*room){
		"a follower's length is limited":      (*room).lengthIsLimited,
		"so is that of their preview":         (*room).previewIsLimited,
		"newcomers can be paused":             (*room).newcomersArePaused,
		"an owner reopens what they closed":   (*room).ownerReopens,
		"a preview's picture needs attach":    (*room).pictureNeedsAttach,
		"a user who has left can be silenced": (*room).silenceAfterLeaving,
		"no follower inherits a room":         (*room).nobodyInherits,
		"the public code cannot be revoked":   (*room).publicCodeStays,
		"a banned user's name is not shown":   (*room).bannedNameIsHidden,
		"a follower can mention staff":        (*room).staffCanBeMentioned,
		"a token can be for reading only":     (*room).tokenOnlyReads,
	} {
		t.Run(name, func(t *testing.T) { run(newRoom(t, s)) })
	}
	check(t, s.stop())
	_, err := server.Run(t.Context(), "verify", s.Data)
	check(t, err)
}

func (r *room) write(u user, text string) *response {
	return u.call("POST "+r.c.path("messages"), object{"text": text})
}

func (r *room) lengthIsLimited() {
	bob := r.bob.connect(wire.Binary)
	earlier := bob.draft(r.c, "sent before the limit")
	seq := bob.must(earlier).Sent.Seq
	bob.numbers[r.c]++
	r.ann.must("PATCH "+r.c.path("controls"), object{"max_length": 5, "slow_mode": 3600})
	equal(r.t, "the limit in the state", bob.state(r.c).Controls.MaxLength, 5)
	equal(r.t, "a retry", bob.must(earlier).Sent.Seq, seq)
	equal(r.t, "the limit is named", strings.Contains(bob.call(bob.draft(r.c, "123456")).GetError().GetMessage(), "most 5 characters"), true)
	r.write(r.cem, "123456").fails("too_large", "most 5 characters")
	r.bob.call("PATCH "+r.c.path("messages", seq), object{"text": "123456"}).fails("too_large", "most 5 characters")
	place := object{"type": "location", "latitude": 0, "longitude": 0, "name": "123456"}
	r.cem.call("POST "+r.c.path("messages"), object{"text": "here", "card": place}).fails("too_large")
	picture := bob.draft(r.c, "")
	picture.Send.Kind, picture.Send.Data = wire.Kind_KIND_IMAGE, []byte(`{"caption":"123456","files":[{}]}`)
	bob.fails(picture, "too_large")
	picture.Send.Data = []byte(`{"caption":"12345","files":[{}]}`)
	bob.must(picture)
	r.cem.say(r.c, "🔥🔥🔥🔥🔥") // the refusals have not used their turn
	react := "PUT " + r.c.path("messages", r.ann.say(r.c, "staff are exempt"), "reaction")
	r.cem.call(react, object{"emoji": "visit-spam"}).fails("too_large", "most 5 characters")
	r.cem.must(react, object{"emoji": "👨\u200d👨\u200d👧\u200d👦"})
	r.ann.must(react, object{"emoji": ":party_parrot:"})
	r.ann.call("PATCH "+r.ann.group().path("controls"), object{"max_length": 5}).fails("bad_request", "only a channel")
	r.ann.connect(wire.Binary).fails(&wire.Request{Control: &wire.Control{Conversation: r.c.bytes(), MaxLength: new(uint32(1 << 16))}},
		"bad_request")
}

func (r *room) newcomersArePaused() {
	r.setRole(r.cem, "admin")
	card := object{"type": "poll", "question": "Who wins?", "options": list{"We", "They"}}
	poll := r.ann.must("POST "+r.c.path("messages"), object{"text": "Who wins?", "card": card})
	eve := r.user("eve")
	closed := object{"send": "default", "attach": "default", "edit": "default", "delete": "default"}
	r.must("PATCH "+r.c.admin("controls"), object{"public": false, "permissions": closed})
	r.must("POST "+r.c.admin("members"), object{"users": names(eve)})
	r.must("PATCH "+r.c.admin("controls"), roomControls)
	spam := eve.say(r.c, "spam")
	r.cem.must("PATCH "+r.c.path("controls"), object{"joined_before": poll.text("at")})
	for _, u := range []user{r.bob, eve} {
		r.leave(u)
		r.join(u).ok()
	}
	r.bob.say(r.c, "still here")
	r.write(eve, "more").fails("not_allowed", "joined_before")
	socket := eve.connect(wire.Binary)
	equal(r.t, "the cause is named", strings.Contains(socket.call(socket.draft(r.c, "more")).GetError().GetMessage(), "joined_before"), true)
	eve.call("PATCH "+r.c.path("messages", spam), object{"text": "more"}).fails("not_allowed", "joined_before")
	eve.call("PUT "+r.c.path("messages", spam, "reaction"), object{"emoji": "👎"}).fails("not_allowed", "joined_before")
	eve.call("PUT "+r.c.path("messages", poll.number("seq"), "vote"), object{"options": list{1}}).fails("not_allowed", "joined_before")
	equal(r.t, "may", parley.Permissions(socket.state(r.c).May).Names(), list{"read", "delete", "leave"})

	r.cem.must("PATCH "+r.c.path("controls"), object{"joined_before": farFuture})
	eve.say(r.c, "joined before now")
	fay := r.user("fay")
	r.join(fay).ok()
	r.write(fay, "late").fails("not_allowed")
	r.cem.must("PATCH "+r.c.path("controls"), object{"joined_before": "1970-01-01T00:00:00Z"})
	fay.say(r.c, "at last")
}

func (r *room) ownerReopens() {
	send := func(role string) object { return object{"permissions": object{"send": role}} }
	for _, role := range []string{"admin", "default", "member"} {
		r.ann.must("PATCH "+r.c.path("controls"), send(role))
	}
	r.bob.say(r.c, "open again")
	r.ann.must("PATCH "+r.c.path("controls"), send("admin"))
	r.must("PATCH "+r.c.admin("controls"), send("admin"))
	r.ann.call("PATCH "+r.c.path("controls"), send("member")).fails("not_allowed", "--owner-rooms")
}

func (r *room) pictureNeedsAttach() {
	const url = "https://example.com/"
	card := object{"type": "link", "url": url, "title": "Look", "image": "/9j/4AAQ"}
	encoded, err := json.Marshal(card)
	check(r.t, err)
	group := r.ann.group(r.bob)
	for c, root := range map[conversation]uint64{r.c: 0, group: r.ann.say(group, "root")} {
		r.c = c
		r.must("PATCH "+c.admin("controls"), object{"permissions": object{"attach": "admin"}})
		bob := r.bob.connect(wire.Binary)
		q := bob.draft(c, url)
		q.Send.Card, q.Send.Thread = string(encoded), root
		seq := bob.must(q).Sent.Seq
		equal(r.t, "a retry", bob.must(q).Sent.Seq, seq)
		r.bob.must("PATCH "+c.path("messages", r.bob.say(c, "plain")), object{"text": url, "card": card})
		r.ann.must("POST "+c.path("messages"), object{"text": url, "card": card})
		var senders list
		for _, m := range r.messages(bob) {
			if m.Card != "" {
				senders = append(senders, m.From)
			}
		}
		equal(r.t, "senders of pictures", senders, list{"ann"})
		r.must("PATCH "+c.admin("controls"), object{"permissions": object{"attach": "member"}})
		equal(r.t, "a retry with the permission", bob.must(q).Sent.Seq, seq)
	}
}

func (r *room) previewIsLimited() {
	const url = "https://example.com/"
	r.must("PATCH "+r.c.admin("controls"), object{"max_length": len(url)})
	for _, title := range []string{url, url + "!"} {
		r.bob.must("POST "+r.c.path("messages"), object{"text": url, "card": object{"type": "link", "url": url, "title": title}})
	}
	all := r.messages(r.cem.connect(wire.Binary))
	equal(r.t, "previews", list{all[0].Card != "", all[1].Card != ""}, list{true, false})
}

func (r *room) silenceAfterLeaving() {
	r.user("eve")
	for _, c := range []conversation{r.c, r.ann.group(r.bob)} {
		r.c = c
		r.leave(r.bob)
		r.ann.must("PUT "+c.path("members/bob/silence"), object{"until": farFuture})
		r.must("POST "+c.admin("members"), object{"users": names(r.bob)})
		r.write(r.bob, "back").fails("silenced")
		r.ann.call("PUT "+c.path("members/eve/silence"), object{"until": farFuture}).fails("not_member")
	}
}

func (r *room) nobodyInherits() {
	r.must("PATCH "+r.c.admin("controls"), object{"permissions": object{"leave": "nobody"}})
	r.erase(r.ann, false)
	equal(r.t, "roles", list{r.bob.get(r.c.path()).text("role"), r.cem.get(r.c.path()).text("role")}, list{"member", "member"})
	eve := r.user("eve")
	r.join(eve).fails("bad_invite")
	r.setRole(r.cem, "owner")
	r.join(eve).ok()
}

func (r *room) publicCodeStays() {
	r.ann.call("DELETE /invitations/"+publicCode(r.c), nil).fails("bad_request", "public to false")
}

func (r *room) bannedNameIsHidden() {
	r.bob.say(r.c, "kept")
	r.ann.must("PUT "+r.c.path("bans/bob"), nil)
	r.bob.must("PATCH /profile", object{"name": "Cheap watches", "picture": "https://example.com/watches"})
	cem := r.cem.connect(wire.Binary)
	m := r.messages(cem)[0]
	equal(r.t, "profile", m.FromName+m.FromPicture, "")
	equal(r.t, "profile over REST", strings.Contains(string(r.cem.get(r.c.path("messages")).body), "watches"), false)
	r.ann.must("DELETE "+r.c.path("bans/bob"), nil)
	equal(r.t, "name after the ban", r.messages(cem)[0].FromName, "Cheap watches")
}

func (r *room) staffCanBeMentioned() {
	members := func(c conversation) (all list) {
		for _, m := range r.bob.connect(wire.Binary).must(&wire.Request{Members: &wire.ListMembers{Conversation: c.bytes()}}).Members.Members {
			all = append(all, m.User)
		}
		return all
	}
	equal(r.t, "members of a room", members(r.c), list{"bob"})
	equal(r.t, "members of a channel", members(r.ann.channel(r.bob)), list{"bob"})
	r.bob.must("POST "+r.c.path("messages"), object{"text": "@ann @cem help", "mentions": list{"ann", "cem"}})
	equal(r.t, "mentions", r.ann.get(r.c.path()).number("mentions"), 1)
}

func (r *room) tokenOnlyReads() {
	seq, id := r.bob.say(r.c, "goal"), r.c.bytes()
	code := r.ann.must("POST "+r.ann.group().path("invitations"), object{}).text("code")
	eve := user{caller{r.t, r.server, r.must("POST /admin/tokens", object{"user": "eve", "read_only": true}).text("token")}, "eve"}
	for _, shown := range []*response{r.join(eve), eve.get(r.c.path()), eve.get("/conversations"), eve.get("/sync")} {
		equal(r.t, "may in "+string(shown.body), strings.Contains(string(shown.body), `"may":["read","leave"]`), true)
	}
	for _, protocol := range []wire.Subprotocol{wire.Binary, wire.JSON} {
		s := eve.connect(protocol)
		equal(r.t, "read_only in the welcome", s.conn.Welcome().ReadOnly, true)
		equal(r.t, "messages", len(r.messages(s)), 1)
		s.must(&wire.Request{ReadBatch: &wire.ReadBatch{Reads: []*wire.Read{{Members: &wire.ListMembers{Conversation: id}}}}})
		for _, q := range []*wire.Request{
			s.draft(r.c, "spam"),
			{React: &wire.React{Conversation: id, Seq: seq, Emoji: "👎"}},
			{Create: &wire.Create{Title: "Spam"}},
			{Join: &wire.Join{Code: code}},
			{ChangeMembers: &wire.ChangeMembers{Conversation: id, Remove: names(eve), Ban: names(r.bob)}},
		} {
			s.fails(q, "not_allowed")
		}
		s.must(&wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: id, Remove: names(eve)}})
		s.must(&wire.Request{Join: &wire.Join{ExternalId: "match"}})
	}
	for _, route := range []string{
		"POST " + r.c.path("messages"), "POST " + r.c.path("media"), "DELETE " + r.c.path("members/bob"),
		"POST /conversations", "PATCH /profile", "POST /link-previews", "POST /invitations/" + code + "/join",
	} {
		eve.call(route, object{}).fails("not_allowed", "reading only")
	}
	r.user("eve").say(r.c, "with another token")
	r.write(eve, "spam").fails("not_allowed", "reading only")
	r.leave(eve)
}
