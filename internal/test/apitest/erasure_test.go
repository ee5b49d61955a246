package apitest

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// secret starts everything that an erased user writes. Its length is a multiple of 3, so it
// can also be found in base64.
const secret = "SECRET"

// secretEmoji is the erased user's reaction.
const secretEmoji = "🦊"

func revealsSecret(b []byte) bool {
	return slices.ContainsFunc([]string{secret, base64.StdEncoding.EncodeToString([]byte(secret)), secretEmoji}, func(s string) bool {
		return bytes.Contains(b, []byte(s))
	})
}

// expectNoSecret reads the conversations in every way that the users and the backend can.
func expectNoSecret(b backend, users []user, conversations ...conversation) {
	defer strict.Check(b.t)
	t := b.t
	t.Helper()
	rest := func(c caller, path string) {
		t.Helper()
		if r := c.call("GET "+path, nil); r.status >= 500 || revealsSecret(r.body) {
			t.Errorf("after the erasure: %v", r)
		}
	}
	rest(b.caller, "/admin/reports")
	rest(b.caller, "/admin/users")
	rest(b.caller, "/admin/conversations")
	edited := map[conversation][]uint64{}
	for _, c := range conversations {
		for after := uint64(0); after < b.get(c.admin()).number("last"); after += 100 {
			rest(b.caller, fmt.Sprint(c.admin("messages"), "?after=", after))
		}
		last := b.get(c.admin()).number("last")
		for seq := uint64(1); seq <= last; seq++ {
			if seq <= 12 || seq+12 > last {
				edited[c] = append(edited[c], seq)
			}
		}
	}
	for _, u := range users {
		rest(b.caller, "/admin/users/"+u.name+"/export")
		rest(b.caller, "/admin/users/"+u.name+"/conversations")
		rest(u.caller, "/conversations")
		rest(u.caller, "/sync")
		s := u.connect(wire.Binary)
		reads := []*wire.Request{{List: &wire.GetList{}}, {Sync: &wire.Sync{}}}
		for _, c := range conversations {
			rest(u.caller, c.path("messages"))
			rest(u.caller, c.path("amendments"))
			reads = append(reads,
				&wire.Request{History: &wire.History{Conversation: c.bytes()}},
				&wire.Request{History: &wire.History{Conversation: c.bytes(), Backward: true}},
				&wire.Request{Members: &wire.ListMembers{Conversation: c.bytes()}},
				&wire.Request{Amendments: &wire.GetAmendments{Conversation: c.bytes()}})
			for _, seq := range edited[c] {
				reads = append(reads, &wire.Request{Edits: &wire.GetEdits{Conversation: c.bytes(), Seq: seq}})
			}
		}
		for _, q := range reads {
			m := s.call(q)
			encoded, err := m.MarshalVT()
			if check(t, err); revealsSecret(encoded) {
				t.Errorf("after the erasure, %s asks %v and gets %.400v", u.name, q, m)
			}
		}
	}
}

func expectGone(t *testing.T, tickets ...string) {
	t.Helper()
	defer strict.Check(t)
	for _, target := range tickets {
		if r := fetch(t, "GET", target, nil); r.status != http.StatusNotFound {
			t.Errorf("an earlier ticket still works: %v", r)
		}
	}
}

func TestErasureReachesFormerConversations(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, cem := b.trio()
	removed, left, rejoined, channel := ann.group(bob, cem), ann.group(bob, cem), ann.group(bob, cem), ann.channel(bob, cem)
	ann.must("PUT "+channel.path("members/bob/role"), object{"role": "admin"})
	var tickets []string
	for _, c := range []conversation{removed, left, rejoined, channel} {
		seq := bob.say(c, secret+" first")
		bob.must("PATCH "+c.path("messages", seq), object{"text": secret + " edited"})
		bob.must("PUT "+c.path("messages", ann.say(c, "stays"), "reaction"), object{"emoji": secretEmoji})
		tickets = append(tickets, cem.downloadURL(c.path("media", bob.attach(c, secret))))
	}
	ann.must("DELETE "+removed.path("members/cem"), nil) // a former member reads the past
	ann.must("DELETE "+removed.path("members/bob"), nil)
	bob.must("DELETE "+left.path("members/bob"), nil)
	bob.must("DELETE "+rejoined.path("members/bob"), nil)
	ann.must("POST "+rejoined.path("members"), object{"users": names(bob)})
	ann.must("PUT "+channel.path("members/bob/role"), object{"role": "member"})

	equal(t, "kept", b.erase(bob, true), 0)
	expectNoSecret(b, []user{ann, cem}, removed, left, rejoined, channel)
	expectGone(t, tickets...)
	for _, c := range []conversation{removed, left, rejoined, channel} {
		equal(t, "the other messages", ann.get(c.path("messages")).get("messages.text"), list{"stays"})
	}
}

func TestErasureUnderConcurrentWrites(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string][]string{
		"default":         nil,
		"windows, blocks": {"--delete-window", "1ms", "--refuse-blocked"},
		"backend creates": {"--create-conversations", "backend"},
		"gateways":        {"--gateways", "1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for range testenv.Depth(1, 1, 20) {
				eraseWhileWriting(newBackend(t, sharedServer(t, flags...)))
			}
		})
	}
}

func eraseWhileWriting(b backend) {
	t := b.t
	ann, bob, cem := b.trio()
	create := func(body object) conversation { return b.must("POST /admin/conversations", body).conversation() }
	group := create(object{"as": "ann", "kind": "group", "title": "Group", "members": names(bob, cem)})
	left := create(object{"as": "ann", "kind": "group", "title": "Left", "members": names(bob, cem)})
	channel := create(object{"as": "bob", "kind": "channel", "title": "Channel"})
	direct := create(object{"as": "bob", "kind": "direct", "peer": "ann"})
	blocked := create(object{"as": "bob", "kind": "direct", "peer": "cem"})
	bob.must("POST "+channel.path("members"), object{"users": names(ann, cem)})
	all := []conversation{group, left, channel, direct, blocked}
	var tickets []string
	for _, c := range all {
		reader := map[bool]user{true: cem, false: ann}[c == blocked]
		seq := bob.say(c, secret)
		reader.must("POST "+c.path("reports"), object{"messages": list{seq}, "reason": "spam"})
		tickets = append(tickets, reader.downloadURL(c.path("media", bob.attach(c, secret))))
	}
	target := ann.say(group, "stays")
	bob.must("POST "+group.path("reports"), object{"messages": list{target}, "reason": secret})
	bob.must("PATCH /profile", object{"name": secret})
	bob.must("DELETE "+left.path("members/bob"), nil)
	cem.must("PUT /blocks/bob", nil)

	var (
		writers sync.WaitGroup
		erased  atomic.Bool
		mu      sync.Mutex // guards tickets
		rounds  []*atomic.Int32
	)
	stop := func() {
		erased.Store(true)
		writers.Wait()
	}
	defer stop()
	write := func(round func() bool) {
		count := new(atomic.Int32)
		rounds = append(rounds, count)
		writers.Go(func() {
			for !erased.Load() && round() {
				count.Add(1)
			}
		})
	}
	// accepted returns the response of a request that succeeded, or nil.
	accepted := func(c caller, route string, body any, header ...string) *response {
		r, err := c.try(route, body, header...)
		if err != nil || r.status >= 500 {
			t.Errorf("during the erasure: %v, %v", r, err)
		}
		if err != nil || r.code() != "" {
			return nil
		}
		return r
	}
	for i, c := range []conversation{group, channel, direct, blocked} {
		s := bob.connect(subprotocols[i%2])
		write(func() bool {
			q := s.draft(c, secret)
			m, err := s.try(q)
			if seq := m.GetSent().GetSeq(); seq != 0 {
				s.numbers[c]++
				_, err = s.try(&wire.Request{Edit: &wire.Edit{Conversation: c.bytes(), Seq: seq, Text: secret + " edited"}})
				if err == nil {
					_, err = s.try(&wire.Request{React: &wire.React{Conversation: c.bytes(), Seq: seq, Emoji: secretEmoji}})
				}
			}
			return err == nil
		})
	}
	write(func() bool {
		accepted(bob.caller, "DELETE "+group.path("messages", target, "reaction"), nil)
		accepted(bob.caller, "PUT "+group.path("messages", target, "reaction"), object{"emoji": secretEmoji})
		accepted(bob.caller, "PATCH /profile", object{"name": secret + " again"})
		accepted(bob.caller, "POST "+group.path("reports"), object{"messages": list{target}, "reason": secret})
		r := accepted(bob.caller, "POST "+direct.path("messages"), object{"text": secret, "metadata": object{"note": secret}})
		if r != nil {
			accepted(ann.caller, "POST "+direct.path("reports"), object{"messages": list{r.number("seq")}})
		}
		return r != nil
	})
	write(func() bool {
		ticket := accepted(bob.caller, "POST "+group.path("media"), describeFile(png+secret))
		if ticket == nil {
			return false
		}
		if _, err := roundTrip(t, "PUT", b.server.URL()+ticket.text("url"), []byte(png+secret), "Content-Type", "image/png"); err != nil {
			t.Errorf("upload during the erasure: %v", err)
		}
		id := ticket.text("media")
		sent := accepted(bob.caller, "POST "+group.path("messages"), object{"kind": "image", "data": []byte(secret), "media": list{id}})
		if r := accepted(ann.caller, "GET "+group.path("media", id), nil); r != nil {
			mu.Lock()
			defer mu.Unlock()
			tickets = append(tickets, b.server.URL()+r.text("url"))
		}
		return sent != nil
	})
	write(func() bool { // new conversations, which the erasure cannot have listed at its start
		r := accepted(bob.caller, "POST /conversations", object{"kind": "group", "title": "New", "members": names(ann)})
		if r != nil {
			accepted(bob.caller, "POST "+r.conversation().path("messages"), object{"text": secret})
		}
		accepted(ann.caller, "POST "+left.path("members"), object{"users": names(bob)})
		accepted(bob.caller, "POST "+left.path("messages"), object{"text": secret})
		return accepted(bob.caller, "DELETE "+left.path("members/bob"), nil) != nil
	})
	testenv.Eventually(t, "all writers to be under way", func() bool {
		return !slices.ContainsFunc(rounds, func(n *atomic.Int32) bool { return n.Load() < 2 })
	})
	equal(t, "kept", b.erase(bob, true), 0)
	stop()
	// A request that arrives after the erasure creates a new, unrelated user with the same name.
	b.erase(b.user("bob"), true)
	expectNoSecret(b, []user{ann, cem}, all...)
	expectGone(t, tickets...)
}

func TestErasureDeletesUnsentUploads(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, _ := b.trio()
	c := ann.group(bob)
	unsent := bob.upload(c.path("media"), secret)
	late := bob.must("POST "+c.path("media"), describeFile(png+secret))
	b.erase(bob, true)
	fetch(t, "PUT", b.server.URL()+late.text("url"), []byte(png+secret), "Content-Type", "image/png")
	ann.call("POST "+c.path("messages"), object{"kind": "image", "media": list{unsent}}).fails("no_media")
	ann.call("GET "+c.path("media", late.text("media")), nil).fails("no_media")
}

func TestErasureReachesThePeer(t *testing.T) {
	t.Parallel()
	for _, blocks := range []bool{false, true} {
		b := newBackend(t, sharedServer(t))
		ann, bob, _ := b.trio()
		bob.must("PATCH /profile", object{"name": "Bob"})
		c := bob.direct(ann)
		bob.say(c, "stays")
		if blocks {
			ann.must("PUT /blocks/bob", nil)
		}
		s := ann.connect(wire.JSON)
		cursor := s.must(&wire.Request{Sync: &wire.Sync{}}).SyncPage.Cursor
		before := s.state(c).Version
		b.erase(bob, false)
		erased := func(st *wire.State) bool {
			return st.GetVersion() > before && st.GetPeer().GetUser() == "" && st.GetPeer().GetName() == ""
		}
		if page := s.must(&wire.Request{Sync: &wire.Sync{Cursor: cursor}}).SyncPage; !slices.ContainsFunc(page.States, erased) {
			t.Fatalf("blocked %t: the sync after version %d does not show the erasure: %v", blocks, before, page)
		}
		s.await("a state without the peer", func(m *wire.ServerMessage) bool { return erased(m.State) })
		equal(t, "messages", ann.get(c.path("messages")).get("messages.text"), list{"stays"})
		equal(t, "authors", ann.get(c.path("messages")).get("messages.from"), list{""})
	}
}

func TestSendToErasedUserIsRefused(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, cem := b.trio()
	c, group := ann.direct(bob), ann.group(cem)
	b.erase(bob, false)
	s := ann.connect(wire.Binary)
	s.fails(s.draft(c, "hello"), "unknown_user")
	ann.call("POST "+c.path("messages"), object{"text": "hello"}).fails("unknown_user")
	ann.call("POST /conversations", object{"kind": "direct", "peer": "bob"}).fails("unknown_user")
	ann.call("POST "+group.path("members"), object{"users": names(bob)}).fails("unknown_user")
	ann.call("POST "+group.path("messages"), object{"text": "hello", "mentions": names(bob)}).fails("unknown_user")
}

func TestDeletionReachesWhoBlocksTheAuthor(t *testing.T) {
	t.Parallel()
	for _, by := range []string{"author", "operator", "erasure"} {
		t.Run(by, func(t *testing.T) {
			t.Parallel()
			b := newBackend(t, sharedServer(t))
			ann, bob, _ := b.trio()
			c := bob.direct(ann)
			seq, other := bob.say(c, secret), bob.say(c, "before")
			ann.must("PUT /blocks/bob", nil)
			s := ann.connect(wire.Binary)
			before := s.state(c)
			bob.must("PATCH "+c.path("messages", other), object{"text": secret + " while blocked"})
			switch by {
			case "author":
				bob.must("DELETE "+c.path("messages", seq)+"?everyone=true", nil)
			case "operator":
				b.must("DELETE "+c.admin("messages", seq), nil)
			default:
				b.erase(bob, true)
			}
			if after := s.state(c); after.Amended <= before.Amended {
				t.Fatalf("amended went from %d to %d", before.Amended, after.Amended)
			}
			deleted := func(a *wire.Amendment) bool { return a.GetSeq() == seq && a.GetDeleted() }
			page := s.must(&wire.Request{Amendments: &wire.GetAmendments{Conversation: c.bytes(), Since: before.Version}}).Amendments
			if !slices.ContainsFunc(page.Amendments, deleted) {
				t.Errorf("the amendments lack the deletion: %v", page)
			}
			s.await("the deletion", func(m *wire.ServerMessage) bool {
				return deleted(m.Amendment) || m.GetState().GetAmended() > before.Amended
			})
			if r := ann.get(c.path("messages")); revealsSecret(r.body) || strings.Contains(page.String(), secret) {
				t.Errorf("the deleted text or the blocked edit is visible: %v, %v", r, page)
			}
		})
	}
}

func TestReportKeepsCopies(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, _ := b.trio()
	c := ann.group(bob)
	deleted, edited := bob.say(c, "first insult"), bob.say(c, "second insult")
	ann.must("POST "+c.path("reports"), object{"messages": list{deleted, edited}, "reason": "rude"})
	bob.must("DELETE "+c.path("messages", deleted)+"?everyone=true", nil)
	bob.must("PATCH "+c.path("messages", edited), object{"text": "harmless"})
	r := b.get("/admin/reports")
	equal(t, "copies", r.get("reports.0.copies.text"), list{"first insult", "second insult"})
	equal(t, "authors", r.get("reports.0.copies.from"), list{"bob", "bob"})
	equal(t, "conversations", b.get("/admin/conversations").get("conversations.id"), list{c})
	b.erase(bob, true)
	equal(t, "copies after the author's erasure", b.get("/admin/reports").text("reports.0.copies"), "")
}

func TestErasureDeletesFilesThatOthersAttached(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, _ := b.trio()
	c := ann.group(bob)
	id := bob.attach(c, secret)
	ann.must("POST "+c.path("messages"), object{"kind": "image", "media": list{id}})
	ticket := ann.downloadURL(c.path("media", id))
	b.erase(bob, true)
	expectGone(t, ticket)
	ann.call("GET "+c.path("media", id), nil).fails("no_media")
}
