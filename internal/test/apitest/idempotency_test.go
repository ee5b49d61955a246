package apitest

import (
	"encoding/base64"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// Repeating an idempotent request, whatever has happened since, gives the first answer or says that
// the caller has lost access. PARLEY_SEED selects one seed.
func TestRepeatsGetTheFirstAnswer(t *testing.T) {
	t.Parallel()
	first, last := testenv.Seeds(t, testenv.Depth[uint64](2, 2, 200))
	servers := []*instance{ownServer(t), ownServer(t, permissiveHook(t)...)}
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w := newRepeats(newBackend(t, servers[seed%2]), seed)
			for _, i := range w.rng.Perm(len(upheavals)) {
				for range 2 {
					w.request()
				}
				upheavals[i].do(w)
				w.repeatAll(upheavals[i].name)
			}
		})
	}
}

// permissiveHook returns the flags for a moderation hook that allows everything.
func permissiveHook(t *testing.T) []string {
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"allow":true}`)
	}))
	t.Cleanup(hook.Close)
	secret := filepath.Join(t.TempDir(), "secret")
	check(t, os.WriteFile(secret, []byte("whsec_"+base64.StdEncoding.EncodeToString(make([]byte, 32))), 0o600))
	return []string{"--hook-url", hook.URL, "--hook-secret-file", secret}
}

// repeats is a world in which ann makes idempotent requests, and everything around them changes.
type repeats struct {
	backend
	rng     *rand.Rand
	ann     user
	socket  *socket
	others  []user
	erased  map[string]bool // also if the name has a new user
	rooms   []conversation  // a group that ann does not own, and a direct conversation with others[0]
	removed bool            // ann, from the group
	asked   []repeatable
	streams map[conversation]*wire.Send // the last numbered send
}

// repeatable is a request that has succeeded.
type repeatable struct {
	what  string
	room  conversation // of a send
	first string
	ask   func() string // returns the answer, or the name of the error
}

func newRepeats(b backend, seed uint64) *repeats {
	w := &repeats{
		backend: b, rng: rand.New(rand.NewPCG(seed, 0)), ann: b.user("ann"), erased: map[string]bool{}, streams: map[conversation]*wire.Send{},
	}
	for i := range 4 {
		w.others = append(w.others, b.user(fmt.Sprint("user", i)))
	}
	w.rooms = []conversation{b.user("owner").group(append(slices.Clone(w.others), w.ann)...), w.ann.direct(w.others[0])}
	w.socket = w.ann.connect(wire.Binary)
	for _, kind := range repeatables {
		w.make(kind)
	}
	return w
}

// some returns the names of one or more users who have never been erased.
func (w *repeats) some() []string {
	all := slices.DeleteFunc(names(w.others...), func(name string) bool { return w.erased[name] })
	w.rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:1+w.rng.IntN(len(all))]
}

func (w *repeats) request() { w.make(repeatables[w.rng.IntN(len(repeatables))]) }

// make makes a request, and remembers it if it succeeds.
func (w *repeats) make(kind func(w *repeats, key string) repeatable) {
	q := kind(w, fmt.Sprint("key-", unique.Add(1)))
	q.first = q.ask()
	if q.first[0] == '=' {
		w.asked = append(w.asked, q)
	} else {
		delete(w.streams, q.room) // the number may be free
	}
}

func (w *repeats) repeatAll(after string) {
	defer strict.Check(w.t)
	for _, q := range w.asked {
		switch got := q.ask(); {
		case got == q.first:
		case got == "not_member" && q.room == w.rooms[0] && w.removed:
		case got == "resend_unknown" && q.what[0] == '#': // the stream is forgotten, which ends the window
		default:
			w.t.Errorf("after %s: %s got %s, but at first %s", after, q.what, got, q.first)
		}
	}
}

// message returns a new message for a conversation, with mentions and perhaps an attachment.
func (w *repeats) message(key string) (c conversation, body object) {
	c, body = w.rooms[w.rng.IntN(2)], object{"text": key, "mentions": w.some()}
	if w.rng.IntN(2) == 0 {
		if ticket := w.ann.call("POST "+c.path("media"), describeFile(png+key)); ticket.code() == "" {
			fetch(w.t, "PUT", w.server.URL()+ticket.text("url"), []byte(png+key), "Content-Type", "image/png").ok()
			body["media"] = []string{ticket.text("media")}
		}
	}
	return c, body
}

// number returns the stream and number of the next numbered send.
func (w *repeats) number(c conversation) (stream uint64, number uint32) {
	if w.streams[c] == nil {
		stream, err := strconv.ParseUint(w.ann.must("POST /streams", nil).text("stream"), 10, 64)
		check(w.t, err)
		w.streams[c] = &wire.Send{Stream: stream}
	}
	w.streams[c].Number++
	return w.streams[c].Stream, w.streams[c].Number
}

// answerOf returns some fields of a response after "=", or the name of its error.
func answerOf(r *response, paths ...string) string {
	if r.code() != "" {
		return r.code()
	}
	answer := "="
	for _, path := range paths {
		answer += fmt.Sprint(" ", r.get(path))
	}
	return answer
}

// repeatables make each kind of idempotent request. The name of a numbered one starts with "#".
var repeatables = []func(w *repeats, key string) repeatable{
	func(w *repeats, key string) repeatable {
		c, body := w.message(key)
		send := &wire.Send{Conversation: c.bytes(), Kind: wire.Kind_KIND_TEXT, Text: key, Mentions: body["mentions"].([]string)}
		if media, ok := body["media"].([]string); ok {
			send.Media = [][]byte{idBytes(media[0])}
		}
		send.Stream, send.Number = w.number(c)
		return repeatable{what: fmt.Sprint("# send ", body), room: c, ask: func() string {
			m := w.socket.call(&wire.Request{Send: send})
			if m.Error != nil {
				return m.Error.Name
			}
			return fmt.Sprint("= ", m.Sent.Seq, m.Sent.At)
		}}
	},
	func(w *repeats, key string) repeatable {
		c, body := w.message(key)
		stream, number := w.number(c)
		body["stream"], body["number"] = fmt.Sprint(stream), number
		return repeatable{what: fmt.Sprint("# POST messages ", body), room: c, ask: func() string {
			return answerOf(w.ann.call("POST "+c.path("messages"), body), "seq", "at", "message_id")
		}}
	},
	func(w *repeats, key string) repeatable {
		c, body := w.message(key)
		return repeatable{what: fmt.Sprint("POST messages ", body), room: c, ask: func() string {
			return answerOf(w.ann.call("POST "+c.path("messages"), body, "Idempotency-Key", key), "seq", "at", "message_id")
		}}
	},
	func(w *repeats, key string) repeatable {
		c, body := w.message(key)
		body["from"], body["conversation"] = "ann", string(c)
		return repeatable{what: fmt.Sprint("POST admin/messages ", body), room: c, ask: func() string {
			r := w.call("POST /admin/messages", body, "Idempotency-Key", key)
			if r.code() == "" && r.get("messages.0.problem") != nil {
				return r.text("messages.0.problem.name")
			}
			return answerOf(r, "messages.0.message_id")
		}}
	},
	func(w *repeats, key string) repeatable {
		// The first recipient is never erased. The conversation with an erased one can no longer be named.
		body := object{"from": "news", "users": append([]string{"ann"}, w.some()...), "text": key, "mentions": w.some()}
		return repeatable{what: fmt.Sprint("POST admin/messages ", body), ask: func() string {
			return answerOf(w.call("POST /admin/messages", body, "Idempotency-Key", key), "messages.0.message_id")
		}}
	},
	func(w *repeats, key string) repeatable {
		create := &wire.Create{Title: key, Members: w.some(), Key: key}
		return repeatable{what: fmt.Sprint("create ", create), ask: func() string {
			m := w.socket.call(&wire.Request{Create: create})
			if m.Error != nil {
				return m.Error.Name
			}
			return fmt.Sprintf("= %x", m.State.Conversation)
		}}
	},
	func(w *repeats, key string) repeatable {
		body := object{"kind": "group", "title": key, "members": w.some()}
		return repeatable{what: fmt.Sprint("POST conversations ", body), ask: func() string {
			return answerOf(w.ann.call("POST /conversations", body, "Idempotency-Key", key), "id")
		}}
	},
	func(w *repeats, key string) repeatable {
		body := object{"as": "ann", "kind": "group", "title": key, "members": w.some()}
		header := []string{"Idempotency-Key", key}
		if w.rng.IntN(2) == 0 {
			body["external_id"], header = key, nil
		}
		return repeatable{what: fmt.Sprint("POST admin/conversations ", body), ask: func() string {
			return answerOf(w.call("POST /admin/conversations", body, header...), "id")
		}}
	},
}

func (w *repeats) eraseOther(i int) {
	w.erase(w.others[i], w.rng.IntN(2) == 0)
	w.erased[w.others[i].name] = true
}

// eachMessage makes a request for every message. Some are refused, such as those for system messages.
func (w *repeats) eachMessage(f func(c conversation, seq uint64)) {
	for _, c := range w.rooms {
		for seq := range w.get(c.admin()).number("last") {
			f(c, seq+1)
		}
	}
}

// upheavals are what happens between a request and its repeats.
var upheavals = []struct {
	name string
	do   func(w *repeats)
}{
	{"the peer was erased", func(w *repeats) { w.eraseOther(0) }},
	{"a member was erased", func(w *repeats) { w.eraseOther(1) }},
	{"an erased member's name got a new user", func(w *repeats) { w.eraseOther(2); w.user(w.others[2].name) }},
	{"a member blocked ann", func(w *repeats) { w.others[3].must("PUT /blocks/ann", nil) }},
	{"ann blocked the peer", func(w *repeats) { w.ann.call("PUT /blocks/"+w.others[0].name, nil) }},
	{"only admins may send", func(w *repeats) { w.must("PATCH "+w.rooms[0].admin(), object{"policy": object{"admins_send": true}}) }},
	{"encryption was turned on", func(w *repeats) { w.must("PATCH "+w.rooms[0].admin(), object{"encrypted": true}) }},
	{"the messages were edited", func(w *repeats) {
		w.eachMessage(func(c conversation, seq uint64) {
			w.ann.call("PATCH "+c.path("messages", seq), object{"text": "edited"})
		})
	}},
	{"the messages were deleted", func(w *repeats) {
		w.eachMessage(func(c conversation, seq uint64) { w.call("DELETE "+c.admin("messages", seq), nil) })
	}},
	{"ann was removed and added", func(w *repeats) {
		w.must("DELETE "+w.rooms[0].admin("members/ann"), nil)
		w.removed = true
		w.repeatAll("ann was removed")
		w.must("POST "+w.rooms[0].admin("members"), object{"users": names(w.ann)})
		w.removed = false
	}},
	{"a crash", func(w *repeats) {
		w.server.crash(w.t)
		w.socket = w.ann.connect(wire.Binary)
	}},
}

// A repeat is recognised only if it is the same message.
func TestRepeatWithOtherMentions(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, cem := b.trio()
	c := ann.group(bob, cem)
	send := func(key, text string, mentions ...string) *response {
		return ann.call("POST "+c.path("messages"), object{"text": text, "mentions": mentions}, "Idempotency-Key", key)
	}
	seq := send("one", "hello", "bob").ok().number("seq")
	send("one", "hello", "cem").fails("number_reused")
	send("one", "hello", "nobody").fails("unknown_user", "nobody")
	news := object{"from": "news", "users": names(ann, bob), "text": "hello"}
	mail := func() list {
		r := b.must("POST /admin/messages", news, "Idempotency-Key", "news")
		return list{r.text("messages.0.message_id"), r.text("messages.1.message_id")}
	}
	first := mail()
	b.erase(bob, false)
	equal(t, "the repeat", send("one", "hello", "bob").ok().number("seq"), seq)
	send("one", "goodbye", "bob").fails("unknown_user", "bob")
	send("two", "hello", "bob").fails("unknown_user", "bob")
	equal(t, "the mailing", mail(), first)
	b.call("POST /admin/messages", news, "Idempotency-Key", "other").fails("unknown_user", "bob")

	newcomer := b.user("bob")
	equal(t, "the mailing after the name was taken again", mail(), first)
	equal(t, "the new user's unread messages", newcomer.must("GET /badge", nil).number("unread"), 0)
	b.must("POST /admin/messages", news, "Idempotency-Key", "other")
	equal(t, "the new user's unread messages", newcomer.must("GET /badge", nil).number("unread"), 1)
}
