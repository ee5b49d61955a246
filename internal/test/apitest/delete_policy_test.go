package apitest

import (
	"slices"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

var backendDeletes = []string{"--delete-messages", "backend", "--events", "--room-rate", "-1"}

// record is a message of bob's in each kind of conversation. ann owns the group and the room.
type record struct {
	*room
	direct, group conversation
	seqs          map[conversation]uint64
}

const recordText = "on the record"

func newRecord(t *testing.T, s *instance) *record {
	r := &record{room: newRoom(t, s), seqs: map[conversation]uint64{}}
	r.direct, r.group = r.ann.direct(r.bob), r.ann.group(r.bob)
	for _, c := range []conversation{r.direct, r.group, r.c} {
		r.seqs[c] = r.bob.say(c, recordText)
	}
	return r
}

func deleteForEveryone(c conversation, seq uint64) *wire.Request {
	return &wire.Request{Delete: &wire.Delete{Conversation: c.bytes(), Ranges: []*wire.SeqRange{{From: seq, To: seq}}, ForEveryone: true}}
}

// refuses expects the policy's error for a request on both APIs.
func (r *record) refuses(u user, q *wire.Request, route string, body any) {
	r.t.Helper()
	u.connect(wire.Binary).fails(q, "not_allowed", "only the application's backend")
	u.call(route, body).fails("not_allowed", "only the application's backend")
}

func (r *record) refusesDeletion(u user, c conversation, seq uint64) {
	r.t.Helper()
	r.refuses(u, deleteForEveryone(c, seq), "DELETE "+c.path("messages", seq)+"?everyone=true", nil)
}

func (r *record) refusesTimer(u user, c conversation, seconds uint32) {
	r.t.Helper()
	before := r.get(c.admin()).body
	r.refuses(u, &wire.Request{Describe: &wire.Describe{Conversation: c.bytes(), Description: new("other"), Timer: &seconds}},
		"PATCH "+c.path(), object{"description": "other", "timer": seconds})
	equal(r.t, "the conversation", string(r.get(c.admin()).body), string(before))
}

// waysToDestroy has all that a user could try in order to remove a message before the backend has read its event.
var waysToDestroy = map[string]func(r *record){
	"the author deletes it": func(r *record) {
		for c, seq := range r.seqs {
			r.refusesDeletion(r.bob, c, seq)
		}
	},
	"an admin deletes it": func(r *record) {
		r.refusesDeletion(r.ann, r.group, r.seqs[r.group])
		r.refusesDeletion(r.ann, r.c, r.seqs[r.c])
	},
	"the author deletes a reply in a thread": func(r *record) {
		reply := r.bob.must("POST "+r.group.path("messages"), object{"text": "reply", "thread": r.seqs[r.group]}).number("seq")
		r.refusesDeletion(r.bob, r.group, reply)
	},
	"the author hides it, and then deletes it": func(r *record) {
		r.bob.connect(wire.Binary).must(&wire.Request{Acknowledge: &wire.Acknowledge{
			Marks: []*wire.Mark{{Conversation: r.direct.bytes(), Read: r.seqs[r.direct]}},
		}})
		r.bob.must("DELETE "+r.direct.path("messages", r.seqs[r.direct]), nil)
		r.refusesDeletion(r.bob, r.direct, r.seqs[r.direct])
	},
	"the author edits it": func(r *record) {
		r.bob.must("PATCH "+r.direct.path("messages", r.seqs[r.direct]), object{"text": "Voice call"})
		r.bob.call("PATCH "+r.direct.path("messages", r.seqs[r.direct]), object{"card": object{"type": "call"}}).fails("not_allowed")
		r.refusesDeletion(r.bob, r.direct, r.seqs[r.direct])
	},
	"the author streams words, and finishes with others": func(r *record) {
		writer, reader, c := r.bob.connect(wire.Binary), r.ann.connect(wire.Binary), r.direct.bytes()
		start := writer.draft(r.direct, "")
		start.Send.Streaming = true
		seq := writer.must(start).Sent.Seq
		writer.must(&wire.Request{AppendText: &wire.AppendText{Conversation: c, Seq: seq, Text: "off the record"}})
		equal(r.t, "the live text", reader.must(&wire.Request{GetText: &wire.GetText{Conversation: c, Seq: seq}}).TextPart.GetText(), "")
		writer.must(&wire.Request{FinishText: &wire.FinishText{Conversation: c, Seq: seq, Text: "final"}})
		equal(r.t, "versions", r.get(r.direct.admin("messages", seq, "versions")).get("versions.text"), list{"final"})
	},
	"staff ban the author and delete their messages": func(r *record) {
		ban := &wire.ChangeMembers{Conversation: r.c.bytes(), Remove: []string{"cem"}, Ban: []string{"bob"}, DeleteMessages: true}
		r.refuses(r.ann, &wire.Request{ChangeMembers: ban}, "PUT "+r.c.path("bans", "bob"), object{"delete_messages": true})
		equal(r.t, "bans", r.ann.get(r.c.path("bans")).get("users"), list{})
		r.cem.say(r.c, "still here")
		r.ann.must("PUT "+r.c.path("bans", "bob"), nil)
	},
	"a user sets a timer": func(r *record) {
		for c := range r.seqs {
			r.refusesTimer(r.ann, c, 3600)
		}
	},
	"a user changes the backend's timer": func(r *record) {
		r.must("PATCH "+r.group.admin(), object{"timer": 86400})
		r.refusesTimer(r.ann, r.group, 3600)
		r.refusesTimer(r.ann, r.group, 0)
	},
	"a user creates a conversation with a timer": func(r *record) {
		r.ann.call("POST /conversations", object{"kind": "group", "title": "brief", "timer": 3600}).fails("bad_request", "timer")
		equal(r.t, "a timer in create", (&wire.Create{}).ProtoReflect().Descriptor().Fields().ByName("timer"), nil)
	},
	"a user's token is used on the backend's routes": func(r *record) {
		for _, path := range []string{r.group.admin(), r.group.admin("messages", r.seqs[r.group]), "/admin/users/bob?messages=true"} {
			if got := r.ann.call("DELETE "+path, nil); got.status != 401 && got.status != 403 {
				r.t.Error(got)
			}
		}
	},
	"everybody leaves or blocks": func(r *record) {
		r.leave(r.bob)
		r.bob.must("DELETE "+r.group.path("members", "bob"), nil)
		r.ann.must("DELETE "+r.group.path("members", "ann"), nil)
		r.ann.must("PUT /blocks/bob", nil)
		r.bob.must("PUT /blocks/ann", nil)
	},
	"the author encrypts the conversation": func(r *record) {
		r.bob.must("PATCH "+r.direct.path(), object{"encrypted": true})
		r.refusesDeletion(r.bob, r.direct, r.seqs[r.direct])
	},
}

func testWaysToDestroy(t *testing.T, s *instance) {
	for name, try := range waysToDestroy {
		t.Run(name, func(t *testing.T) {
			r := newRecord(t, s)
			try(r)
			var texts list
			testenv.Eventually(t, "three events of bob's messages", func() bool {
				texts, _ = r.feed("", "types=message.created", "data.text")
				return len(slices.DeleteFunc(texts, func(text any) bool { return text != recordText })) == len(r.seqs)
			})
			redacted, _ := r.feed("", "", "data.redacted")
			equal(t, "redacted events", redacted, list{})
		})
	}
}

func TestNoUserDestroysAMessage(t *testing.T) {
	t.Parallel()
	testWaysToDestroy(t, sharedServer(t, backendDeletes...))
}

func TestOnlyTheBackendDeletes(t *testing.T) {
	t.Parallel()
	r := newRecord(t, sharedServer(t, backendDeletes...))
	restricts := func(u user) bool {
		return slices.Contains(u.connect(wire.JSON).conn.Welcome().Features, "backend_deletes")
	}
	equal(t, "backend_deletes", restricts(r.ann), true)
	equal(t, "backend_deletes by default", restricts(newBackend(t, sharedServer(t)).user("ann")), false)
	r.cem.call("DELETE "+r.group.path("messages", r.seqs[r.group])+"?everyone=true", nil).fails("not_member")

	r.must("DELETE "+r.group.admin("messages", r.seqs[r.group]), nil)
	r.must("PUT "+r.c.admin("bans", "bob"), object{"delete_messages": true})
	for _, c := range []conversation{r.group, r.c} {
		r.call("GET "+c.admin("messages", r.seqs[c], "versions"), nil).fails("too_late", "deleted")
	}
}

func TestUsersTimersEndWhenOnlyTheBackendDeletes(t *testing.T) {
	t.Parallel()
	r := newRecord(t, ownServer(t, "--room-rate", "-1"))
	r.must("PATCH "+r.group.admin(), object{"timer": 3600})
	r.bob.must("PATCH "+r.direct.path(), object{"timer": 3600})
	r.server.restart(t, backendDeletes...)
	testenv.Eventually(t, "the end of the user's timer", func() bool { return r.get(r.direct.admin()).get("timer") == nil })
	equal(t, "the backend's timer", r.get(r.group.admin()).number("timer"), 3600)
}

func TestMessageVersions(t *testing.T) {
	t.Parallel()
	b := newBackend(t, ownServer(t, "--audit"))
	ann, bob, _ := b.trio()
	c := ann.group(bob)
	seq := ann.must("POST "+c.path("messages"), object{"text": "first", "card": object{"type": "shop.offer", "price": 1}}).number("seq")
	path := c.admin("messages", seq, "versions")
	equal(t, "an unedited message", b.get(path).get("versions.text"), list{"first"})
	ann.must("PATCH "+c.path("messages", seq), object{"text": "second"})
	b.must("PATCH "+c.admin("messages", seq), object{"card": object{"type": "shop.offer", "price": 2}})
	ann.must("DELETE "+c.path("members", "ann"), nil)

	all := b.get(path)
	equal(t, "texts", all.get("versions.text"), list{"first", "second", "second"})
	equal(t, "prices", all.get("versions.card.price"), list{1, 1, 2})
	equal(t, "edits by the backend", all.get("versions.by_backend"), list{true})
	equal(t, "pages", b.pages(path, "versions.text", 2), list{"first", "second", "second"})
	b.call("GET "+path+"?cursor=AA", nil).fails("bad_request", "cursor")
	b.call("GET "+c.admin("messages", 99, "versions"), nil).fails("bad_request", "not found")
	newBackend(t, b.server).call("GET "+path, nil).fails("not_member")

	audited := newAuditor(t, b.server).get("/admin/audit?limit=1&conversation=" + string(c))
	equal(t, "audit record", list{audited.get("records.operation"), audited.get("records.item")}, "[[list-message-versions] [seq 99]]")
}

func TestOnlyTheBackendDeletesOnHold(t *testing.T) {
	t.Parallel()
	r := newRecord(t, ownServer(t, "--room-rate", "-1"))
	r.bob.must("PATCH "+r.direct.path(), object{"timer": 3600})
	for c := range r.seqs {
		r.must("PUT "+c.admin("hold"), nil)
	}
	r.server.restart(t, backendDeletes...)
	testenv.Eventually(t, "the end of the user's timer", func() bool { return r.get(r.direct.admin()).get("timer") == nil })
	for c, seq := range r.seqs {
		r.refusesDeletion(r.bob, c, seq)
		r.refusesTimer(r.ann, c, 3600)
		r.call("DELETE "+c.admin("messages", seq), nil).fails("held")
		r.must("DELETE "+c.admin("hold"), nil)
		r.refusesDeletion(r.bob, c, seq)
		r.must("DELETE "+c.admin("messages", seq), nil)
	}
}
