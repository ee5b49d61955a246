package apitest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/base/text/plain"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// effect is what a request does to a world.
type effect int

const (
	reads   effect = iota
	writes         // every read still succeeds afterwards
	removes        // a read may be refused afterwards, and the world is used up
)

// world is a group in which every request has something to act on. Its members ann and bob
// can read all of it. cem is not a member.
type world struct {
	backend
	routes                 []route
	ann, bob, cem          user
	sockets                []*socket // of ann and bob, one for each subprotocol
	group, direct, channel conversation
	encrypted              conversation // has no MLS group yet
	seq                    uint64       // of a message by ann
	reply                  uint64       // of an open streamed reply by ann
	poll                   uint64       // of an open poll by ann, which is pinned and has a thread
	imported               uint64       // of an imported message by ann
	external, code         string
	media, picture         string
	device                 parley.DeviceID
	readings               int
}

// unique numbers the names that must not repeat.
var unique atomic.Int32

func newWorld(b backend, routes []route) *world {
	n := unique.Add(1)
	w := &world{backend: b, routes: routes, external: fmt.Sprint("order-", n), device: parley.DeviceID{1}}
	w.ann, w.bob, w.cem = b.user(fmt.Sprint("ann", n)), b.user(fmt.Sprint("bob", n)), b.user(fmt.Sprint("cem", n))
	w.group = b.must("POST /admin/conversations", object{
		"as": w.ann.name, "kind": "group", "title": "Group", "members": names(w.bob), "external_id": w.external,
	}).conversation()
	w.direct, w.channel = w.ann.direct(w.bob), w.ann.channel(w.bob)
	b.must("PATCH "+w.channel.admin("controls"), object{"permissions": object{"send": "member"}})
	w.encrypted = w.ann.group(w.bob)
	b.must("PATCH "+w.encrypted.admin(), object{"encrypted": true})
	w.ann.must("PUT "+w.group.path("members", w.bob.name, "role"), object{"role": "admin"})
	for i, u := range []user{w.ann, w.bob} {
		s, err := u.dial(client.DialOptions{Subprotocol: subprotocols[i], DeviceID: w.device})
		check(b.t, err)
		if seq := s.must(s.draft(w.group, "hello")).Sent.Seq; i == 0 {
			w.seq = seq
		}
		w.sockets = append(w.sockets, s)
	}
	w.code = w.ann.must("POST "+w.group.path("invitations"), object{}).text("code")
	w.media, w.picture = w.ann.attach(w.group, "file"), w.cem.upload("/me/picture", "picture")
	placeholder := w.sockets[0].draft(w.group, "")
	placeholder.Send.Number, placeholder.Send.Streaming = 2, true
	w.reply = w.sockets[0].must(placeholder).Sent.Seq
	card := object{"type": "poll", "question": "Lunch?", "options": list{"Pizza", "Soup"}}
	b.must("POST "+w.group.admin("send"), object{"from": w.ann.name, "text": "Lunch?", "card": card})
	w.poll = w.reply + 1
	b.must("PUT "+w.group.admin("messages", fmt.Sprint(w.poll), "pin"), nil)
	b.must("POST "+w.group.admin("send"), object{"from": w.bob.name, "text": "When?", "thread": w.poll, "thread_only": true})
	earlier := object{"from": w.ann.name, "at": "2020-01-01T00:00:00Z", "text": "earlier"}
	b.must("POST "+w.group.admin("messages"), object{"after": 0, "messages": list{earlier}})
	w.imported = w.poll + 3 // after the pin's system message and the reply
	w.cem.must("PATCH /profile", object{"picture": "media:" + w.picture})
	return w
}

// prober puts values into the fields of one request, and replaces its world when necessary.
type prober struct {
	*world
	effect  effect
	offered int
	unread  string // the last accepted value, unless it has been read back
}

// newProber starts a subtest. Requests that only read share a world.
func newProber(t *testing.T, common *world, e effect) prober {
	if e != reads {
		return prober{world: newWorld(common.in(t), common.routes), effect: e}
	}
	w := *common
	w.t, w.ann.t = t, t
	return prober{world: &w}
}

// readingsMax keeps a world's users within the burst of their rate limit.
const readingsMax = 8

// skips reports whether to leave a value out. The long form tries all values. The others try
// the essential ones and a sample, which differs from field to field.
func (p *prober) skips(field string, value any) bool {
	p.offered++
	return !testenv.Long() && field != "" && !essential(field, value) && (p.offered+len(field))%7 != 0
}

// essential reports whether a value is a time, or the longest text that a field must accept.
func essential(field string, value any) bool {
	switch v := value.(type) {
	case int64, date:
		return true
	case string:
		return humanText[field] > 0 && v == strings.Repeat("𠮷", humanText[field])
	}
	return false
}

// accepted follows a request that succeeded. Later requests can overwrite its value, so the
// world is read at once, though outside the long form only for essential values.
func (p *prober) accepted(what, field string, value any, created conversation) {
	if p.effect == reads {
		return
	}
	p.unread = what
	if p.effect == writes && !testenv.Long() && !essential(field, value) {
		return
	}
	text, _ := value.(string)
	seen := p.readAll(what, p.effect == removes, created)
	// A report is not part of the world, and a name without a visible character is stored as no name.
	dropped := field == "reason" || (field == "name" && plain.Blank(text))
	if mustAccept(field, text) && !dropped && !seen[text] {
		p.t.Errorf("%s was accepted, but no route returns it", what)
	}
	p.unread = ""
	if p.effect == removes || p.readings >= readingsMax {
		p.renew()
	}
}

// finish reads the values that have not been read back.
func (p *prober) finish() {
	if p.unread != "" {
		p.readAll("all values up to "+p.unread, false, "")
	}
}

func (p *prober) renew() {
	for _, s := range p.sockets {
		check(p.t, s.conn.Close())
	}
	p.world = newWorld(p.backend, p.routes)
}

// readAll makes every read request as every member and as the backend, and returns the
// strings in the responses of the REST API.
func (w *world) readAll(after string, mayRefuse bool, created conversation) map[string]bool {
	w.readings++
	seen := map[string]bool{}
	read := func(c caller, route string) {
		r, err := c.try(route, nil)
		if err == nil && (r.status >= 500 || (r.code() != "" && !mayRefuse)) {
			err = errors.New(r.String())
		}
		if err == nil {
			err = collectStrings(r.body, seen)
		}
		exportsUser := strings.HasSuffix(route, "/export") && strings.Contains(route, "/users/")
		if err == nil && r.code() == "" && exportsUser && !bytes.HasSuffix(r.body, []byte("{\"complete\":true}\n")) {
			err = fmt.Errorf("the export ends with %s", r.body[max(len(r.body)-200, 0):])
		}
		if err != nil {
			w.t.Fatalf("after %s: %s: %v", after, route, err)
		}
	}
	for _, u := range []user{w.ann, w.bob} {
		for _, r := range w.routes {
			q := r.request(w)
			_, ofUser := q.params["user"]
			switch {
			case r.method != "GET" || r.tenantWide(), r.OperationID == "list-room-bans" && u != w.ann:
			case !r.admin():
				read(u.caller, r.line(q))
			case ofUser:
				q.params["user"] = u.name
				read(w.caller, r.line(q))
			case u == w.ann:
				read(w.caller, r.line(q))
			}
		}
	}
	if created != "" {
		for _, path := range []string{created.admin(), created.admin("messages")} {
			read(w.caller, "GET "+path)
		}
	}
	for _, s := range w.sockets {
		for _, e := range socketExamples(w, s) {
			if e.effect != reads {
				continue
			}
			m, err := s.try(e.request)
			if mayRefuse && closedWith(err, wire.CloseRevoked, wire.CloseSuspended) {
				break
			}
			// A deleted conversation has no sends to find, like one that never existed.
			if err != nil || (m.Error != nil && (!mayRefuse || (m.Error.Code < 2000 && m.Error.Name != "resend_unknown"))) {
				w.t.Fatalf("after %s: %v: %v %v", after, e.request, m, err)
			}
			seen[m.TextPart.GetText()] = true // no route returns it
		}
	}
	return seen
}

// readTenant pages through the lists that cover all worlds.
func readTenant(b backend) {
	b.pages("/admin/users", "users.user", 200)
	b.pages("/admin/conversations", "conversations.id", 200)
	b.feed("", "limit=1000", "id")
	for after := "0"; ; {
		seqs, _ := b.get("/admin/reports?after=" + after).get("reports.seq").(list)
		if len(seqs) == 0 {
			return
		}
		after = fmt.Sprint(seqs[len(seqs)-1])
	}
}

// collectStrings checks that a body is a series of JSON values, and adds their strings to a set.
func collectStrings(body []byte, set map[string]bool) error {
	if !utf8.Valid(body) {
		return errors.New("the response is not UTF-8")
	}
	var add func(v any)
	add = func(v any) {
		switch v := v.(type) {
		case string:
			set[v] = true
		case list:
			for _, e := range v {
				add(e)
			}
		case object:
			for _, e := range v {
				add(e)
			}
		}
	}
	d := json.NewDecoder(bytes.NewReader(body))
	for d.UseNumber(); d.More(); {
		var v any
		if err := d.Decode(&v); err != nil {
			return err
		}
		add(v)
	}
	return nil
}

// closedWith reports whether the server closed a session with one of the codes.
func closedWith(err error, codes ...wire.CloseCode) bool {
	closed, ok := errors.AsType[*client.CloseError](err)
	return ok && slices.Contains(codes, closed.Code)
}

// refused follows a request that failed.
func (p *prober) refused(what string, must bool, code, explanation string) {
	switch {
	case must:
		p.t.Errorf("%s was refused with %s: %s", what, code, explanation)
	case code == "unavailable" || code == "stopping" || code == "disk_full":
		p.t.Errorf("%s made the server fail with %s: %s", what, code, explanation)
	case (code == "bad_request" || code == "too_large") && explanation == "":
		p.t.Errorf("%s was refused with %s and no explanation", what, code)
	}
}

// inParallel runs subtests a few at a time, whatever -parallel is: they mostly wait for the disk.
func inParallel(t *testing.T, n int, name func(i int) string, test func(t *testing.T, i int)) {
	var next atomic.Int32
	var workers sync.WaitGroup
	for range 4 {
		workers.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				t.Run(name(i), func(t *testing.T) { test(t, i) })
			}
		})
	}
	workers.Wait()
}
