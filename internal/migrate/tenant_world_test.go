package migrate_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/engine"
	chatservice "github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/mlstest"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/wire"
)

// canary is in all content that must not come out.
const canary = "CANARY"

type object = admin.Object

// world fills a tenant through the routes of users and of the backend.
type world struct {
	*target
	t      *testing.T
	random *rand.Rand
	tokens map[string]string
	users  []string
	places []*place
	serial int
}

// place is a conversation. Its users are those who have ever been members, so some requests are refused.
type place struct {
	id, kind    string
	users       []string
	seqs, polls []int64
}

const allScopes = "tokens,users,conversations,messages,read,holds,audit"

// withKey returns the server with a new key that has all scopes.
func (s *target) withKey(t testing.TB, tenant int) *target {
	key, err := server.Run(t.Context(), "key", "create", "all", "--data", s.Data, "--scope", allScopes, "--tenant", fmt.Sprint(tenant))
	check(t, err)
	out := &target{Process: s.Process, key: key, api: admin.New(s.URL(), key)}
	check(t, server.Await(func() error {
		_, err := out.api.ListUsers(t.Context(), admin.ListUsersQuery{})
		return err
	}))
	return out
}

// startWithPast starts a server in which messages have expired: in one conversation they are gone, and in one a hold keeps them.
func startWithPast(t *testing.T, flags ...string) *target {
	dir, ctx := t.TempDir(), t.Context()
	s := admin.Must(chatservice.Open(vfs.Default, dir, chatservice.Options{Engine: engine.Options{
		Partitions: 16, HeadSize: 1 << 20, ReserveBytes: 1, Logger: slog.New(slog.DiscardHandler),
		Now: func() time.Time { return time.Now().Add(-3 * time.Hour) },
	}}))
	ann := admin.Must(s.Login(ctx, parley.DefaultTenant, "ann", chatservice.Device{}))
	for _, held := range []bool{false, true} {
		c := admin.Must(s.CreateGroup(ctx, ann.Identity, "Disappearing", nil))
		for i, text := range []string{"before the timer", canary + " expired"} {
			d := parley.Draft{Conversation: c, Stream: ann.Stream, Number: parley.Number(i + 1), Kind: parley.KindText, Body: []byte(text)}
			admin.Must(s.Send(ctx, ann.Identity, d))
			check(t, s.SetTimer(ctx, ann.Identity, c, time.Hour))
		}
		if held {
			check(t, chatservice.Admin{Service: s}.Hold(ctx, c, true))
		}
	}
	check(t, s.Close())
	p := server.Serve(dir, append(flags, "--media-reserve", "16MiB")...)
	return (&target{Process: server.Start(t, p)}).withKey(t, 0)
}

func newWorld(t *testing.T, s *target, seed uint64, users ...string) *world {
	w := &world{target: s, t: t, random: rand.New(rand.NewPCG(seed, 1)), tokens: map[string]string{"": s.key}, users: users}
	for _, u := range users {
		w.must("", "POST /admin/users", object{"users": []object{{"user": u, "name": "Name of " + u, "metadata": object{"of": u}}}})
		w.tokens[u] = admin.Must(s.api.CreateToken(t.Context(), admin.CreateTokenRequest{User: u})).Token
	}
	return w
}

// reply has the fields that the world needs of any response.
type reply struct {
	ID, Media, URL string
	Seq            int64
	refusal        error
}

// try makes a request as a user, or for "" as the backend.
func (w *world) try(user, route string, body any) (r reply) {
	w.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	text := ""
	if body != nil {
		text = jsonLines(body)
	}
	check(w.t, server.Await(func() error {
		var content strings.Builder
		err := server.Request(w.t.Context(), server.Web, method, w.URL()+"/v1"+path, w.tokens[user], text, &content)
		status, _ := errors.AsType[*server.StatusError](err)
		if status != nil && status.Code/100 == 4 && status.Code != http.StatusTooManyRequests {
			r.refusal, err = err, nil
		} else if err == nil && content.Len() > 0 {
			err = json.Unmarshal([]byte(content.String()), &r)
		}
		return err
	}))
	return r
}

func (w *world) must(user, route string, body any) reply {
	w.t.Helper()
	r := w.try(user, route, body)
	if r.refusal != nil {
		w.t.Fatalf("%s as %q: %v", route, user, r.refusal)
	}
	return r
}

func pick[T any](w *world, list []T) (one T) {
	if len(list) > 0 {
		one = list[w.random.IntN(len(list))]
	}
	return one
}

func (w *world) text() string {
	w.serial++
	return fmt.Sprint("text <", w.serial, ">")
}

// route returns a route of the conversation. A method such as "admin PUT" selects that of the backend.
func (p *place) route(method string, parts ...any) string {
	route := method + " /conversations/" + p.id
	if method, isAdmin := strings.CutPrefix(method, "admin "); isAdmin {
		route = method + " /admin/conversations/" + p.id
	}
	for _, part := range parts {
		route += fmt.Sprint("/", part)
	}
	return route
}

// create makes a conversation whose first user owns it.
func (w *world) create(kind string, more object, users ...string) *place {
	body := object{"kind": kind, "as": users[0], "title": w.text(), "metadata": object{"n": w.serial}}
	switch kind {
	case "direct":
		body["peer"], body["title"] = users[1], ""
	case "group":
		body["members"] = users[1:]
	}
	for name, value := range more {
		body[name] = value
	}
	maps.DeleteFunc(body, func(_ string, value any) bool { return value == nil })
	p := &place{id: w.must("", "POST /admin/conversations", body).ID, kind: kind, users: slices.Clone(users)}
	if kind == "channel" {
		w.must("", p.route("admin POST", "members"), object{"users": users[1:]})
	}
	return p
}

// upload returns "" if it is refused. The content is an image.
func (w *world) upload(user, route, content string) (media string) {
	content = "\x89PNG\r\n\x1a\n" + content
	r := w.try(user, route, object{"size": len(content), "type": "image/png", "sha256": fmt.Sprintf("%x", sha256.Sum256([]byte(content)))})
	if r.refusal != nil {
		return ""
	}
	request := admin.Must(http.NewRequestWithContext(w.t.Context(), http.MethodPut, w.URL()+r.URL, strings.NewReader(content)))
	request.Header.Set("Content-Type", "image/png")
	response := admin.Must(server.Web.Do(request))
	check(w.t, response.Body.Close())
	equal(w.t, response.StatusCode/100, 2)
	return r.Media
}

// send returns 0 if it is refused.
func (w *world) send(p *place, user string, message object) int64 {
	seq := w.try(user, p.route("POST", "messages"), message).Seq
	if seq != 0 {
		p.seqs = append(p.seqs, seq)
	}
	return seq
}

func (w *world) sendFile(p *place, user, text string) int64 {
	media := w.upload(user, p.route("POST", "media"), text)
	if media == "" {
		return 0
	}
	data := jsonLines(object{"caption": text, "files": []object{{"kind": "image", "name": text, "type": "image/png", "preview": text}}})
	return w.send(p, user, object{"kind": "image", "data": []byte(data), "media": []string{media}})
}

func (w *world) markRead(p *place, user string, seq int64) {
	w.try(user, p.route("PUT", "marks"), object{"read": seq})
}

// writeCanary sends a message that is quoted and gets a thread, and then deletes or edits it.
func (w *world) writeCanary(p *place, user string) {
	edits, seq := w.random.IntN(3) == 0, int64(0)
	if edits {
		seq = w.send(p, user, object{"text": canary + " first version"})
	} else {
		seq = w.sendFile(p, user, canary+w.text())
	}
	if seq == 0 {
		return
	}
	for _, reference := range []string{"reply_to", "thread", "thread"} {
		w.send(p, pick(w, p.users), object{"text": w.text(), reference: seq})
	}
	if !edits || w.try(user, p.route("PATCH", "messages", seq), object{"text": w.text()}).refusal != nil {
		w.must("", p.route("admin DELETE", "messages", seq), nil)
	}
}

// importOld stores messages whose times are equal or go backwards.
func (w *world) importOld(p *place, user string) {
	var messages []admin.Imported
	for range 3 {
		messages = append(messages, admin.Imported{From: user, Text: w.text(), At: time.Unix(1_700_000_000+w.random.Int64N(2), 0)})
	}
	outcomes, _ := w.api.ImportMessages(w.t.Context(), p.id, admin.ImportMessagesRequest{Messages: messages}, admin.ImportMessagesQuery{})
	for _, o := range outcomes.Messages { // none if the user may not write
		p.seqs = append(p.seqs, o.Seq)
	}
}

func (w *world) poll(p *place, user string) {
	card := object{"type": "poll", "question": w.text(), "options": []string{"a", "b", "c"}, "choices": 2}
	card["anonymous"] = w.random.IntN(2) == 0
	if seq := w.send(p, user, object{"text": w.text(), "card": card}); seq != 0 {
		p.polls = append(p.polls, seq)
	}
	for _, voter := range p.users {
		w.try(voter, p.route("PUT", "messages", pick(w, p.polls), "vote"), object{"options": w.random.Perm(3)[:1+w.random.IntN(2)]})
	}
	if w.random.IntN(3) == 0 {
		w.try("", p.route("admin POST", "messages", pick(w, p.polls), "close-poll"), nil)
	}
}

// changeAccess lets a user leave or join a group or channel, or block or unblock the peer.
func (w *world) changeAccess(p *place, user string) {
	other := pick(w, w.users)
	switch leaves := w.random.IntN(5) < 2; {
	case p.kind == "direct" && leaves:
		w.must(user, "PUT /blocks/"+p.users[1-slices.Index(p.users, user)], nil)
	case p.kind == "direct":
		w.must(user, "DELETE /blocks/"+p.users[1-slices.Index(p.users, user)], nil)
	case leaves:
		w.try("", p.route("admin DELETE", "members", user), nil)
	default:
		w.try("", p.route("admin POST", "members"), object{"users": []string{other}, "share_history": w.random.IntN(5) == 0})
		p.users = append(p.users, other)
	}
}

// step makes one random change.
func (w *world) step() {
	p := pick(w, w.places)
	user, seq := pick(w, p.users), pick(w, p.seqs)
	later := time.Now().Add(time.Duration(1+w.random.IntN(100)) * time.Hour)
	switch w.random.IntN(24) {
	case 0, 1:
		w.send(p, user, object{"text": w.text(), "mentions": []string{pick(w, w.users)}, "metadata": object{"n": 1 << 60}, "markdown": true})
	case 2:
		w.send(p, user, object{"text": w.text(), "reply_to": seq, "forwarded": true, "card": object{"type": "shop.offer", "euros": 4}})
	case 3, 4:
		w.send(p, user, object{"text": w.text(), "thread": seq, "thread_only": w.random.IntN(2) == 0})
	case 5:
		w.sendFile(p, user, w.text())
	case 6:
		w.writeCanary(p, user)
	case 7:
		w.importOld(p, user)
	case 8:
		w.poll(p, user)
	case 9, 10:
		for _, u := range p.users {
			w.try(u, p.route("PUT", "messages", seq, "reaction"), object{"emoji": pick(w, []string{"👍", ":ok:"})})
		}
	case 11:
		w.try("", p.route("admin PUT", "messages", seq, "pin"), nil)
	case 12:
		w.try("", p.route("admin PATCH", "messages", seq), object{"text": w.text()})
	case 13:
		w.markRead(p, user, seq)
	case 14:
		w.markRead(p, user, seq)
		w.try(user, p.route("DELETE", "messages", seq), nil)
	case 15, 16, 17, 18:
		w.changeAccess(p, user)
	case 19:
		w.try("", p.route("admin PUT", "members", user, "role"), object{"role": pick(w, []string{"member", "admin", "owner"})})
	case 20:
		w.try(user, p.route("PATCH", "preferences"), pick(w, []object{
			{"archived": true, "pinned": true}, {"marked_unread": true, "muted_until": later}, {"muted_until": time.Unix(1, 0)},
		}))
	case 21:
		w.must("", p.route("admin PATCH"), object{"timer": pick(w, []int{0, 3600, 86400})})
	case 22:
		p.seqs = append(p.seqs, w.must("", p.route("admin POST", "send"), object{"from": "shop", "notice": true, "text": w.text()}).Seq)
	case 23:
		w.markRead(p, user, seq)
		w.must(user, "PATCH /profile", object{"hide_reads": w.random.IntN(2) == 0, "last_seen_to": pick(w, []string{"shared", "nobody"})})
	}
}

// encrypt gives a group an encrypted message, and an encrypted edit of a plain one.
func (w *world) encrypt(p *place) {
	user, ctx, device := p.users[0], w.t.Context(), parley.DeviceID{1}
	id := admin.Must(parley.ParseConversationID(p.id))
	w.send(p, user, object{"text": w.text()})
	plain := w.send(p, user, object{"text": canary + " before an encrypted edit"})
	w.must(user, p.route("PATCH"), object{"encrypted": true})
	conn := admin.Must(client.Dial(ctx, w.SocketURL(), client.DialOptions{Token: w.tokens[user], DeviceID: device}))
	defer func() { check(w.t, conn.Close()) }()
	group := slices.Concat(id[:], make([]byte, 16))
	for _, request := range []*wire.Request{
		{Id: 1, PublishKeys: &wire.PublishKeys{Serial: 1, LastResort: mlstest.NewDevice(user, device, 0).KeyPackage(time.Now())}},
		{Id: 2, Commit: &wire.Commit{Conversation: id[:], Handshake: &wire.Handshake{
			Type: wire.HandshakeType_HANDSHAKE_CREATE, Version: 1, Group: group, Tree: &wire.Part{Data: []byte{1}}, GroupInfo: []byte{1},
		}}},
	} {
		check(w.t, conn.Write(request))
		for answered := false; !answered; {
			answered = slices.ContainsFunc(admin.Must(conn.Read()), func(m *wire.ServerMessage) bool { return m.ReplyTo == request.Id })
		}
	}
	sealed := mlstest.PrivateMessage(group, 0, bytes.Repeat([]byte(canary), 2))
	w.must(user, p.route("POST", "messages"), object{"kind": "ciphertext", "data": sealed})
	if w.try(user, p.route("PATCH", "messages", plain), object{"data": sealed}).refusal != nil {
		w.must("", p.route("admin DELETE", "messages", plain), nil)
	}
}

// The users whom fill erases. The first keeps their messages.
const erasedAlone, erasedWhole, erasedOnHold = canary + "-alone", canary + "-whole", canary + "-held"

// fill gives a new tenant every kind of content.
func fill(t *testing.T, s *target, seed uint64, steps int) *world {
	w := newWorld(t, s, seed, "ann", "bob", "cem", "dan", "eva", "fay", erasedAlone, erasedWhole, erasedOnHold)
	all := w.users
	w.users = all[:7]
	room := object{"public": true, "permissions": object{"send": "member", "attach": "member", "edit": "member"}}
	w.places = []*place{
		w.create("direct", nil, "ann", "bob"), w.create("direct", nil, "cem", "dan"), w.create("direct", nil, "eva", erasedAlone),
		w.create("group", nil, "ann", "bob", "cem", erasedAlone), w.create("group", object{"open_history": true}, "dan", "eva", "fay"),
		w.create("group", object{"as": nil, "external_id": "order-1"}, "ann", "bob", "fay"),
		w.create("channel", object{"controls": room}, "ann", "bob", "cem", "dan"), w.create("channel", nil, "eva", "ann", "fay"),
	}
	group, channel := w.places[3], w.places[6]
	w.must("ann", group.route("PATCH"), object{
		"description": w.text(), "picture": "media:" + group.id + "/" + w.upload("ann", group.route("POST", "media"), "group"),
	})
	w.must("bob", "PATCH /profile", object{"picture": "media:" + w.upload("bob", "POST /me/picture", "bob")})
	w.must(erasedWhole, "PATCH /profile", object{"picture": "media:" + w.upload(erasedWhole, "POST /me/picture", canary)})
	w.must("", "POST /admin/users", object{"users": []object{{"user": "bot", "service": true, "picture": "https://example.com/bot.png"}}})
	held, deleted := w.create("group", nil, "ann", "bob", erasedOnHold), w.create("group", object{"title": canary}, "ann", "bob")
	for range steps {
		w.step()
	}

	quiet := w.create("direct", nil, "ann", "fay")
	w.markRead(quiet, "fay", w.send(quiet, "ann", object{"text": w.text()}))
	for _, hides := range []bool{true, false} {
		w.must("fay", "PATCH /profile", object{"hide_reads": hides})
	}
	w.sendFile(deleted, "ann", canary)
	w.must("", deleted.route("admin DELETE"), nil)
	w.must("", group.route("admin POST", "members"), object{"users": []string{erasedWhole, "ann"}})
	for p, user := range map[*place]string{group: erasedWhole, held: erasedOnHold} {
		w.sendFile(p, user, canary+" erased")
		seq := w.must("ann", p.route("POST", "messages"), object{"text": "about them", "mentions": []string{user}}).Seq
		w.must(user, p.route("PUT", "messages", seq, "reaction"), object{"emoji": "👍"})
		w.must("fay", "PUT /blocks/"+user, nil)
	}
	w.encrypt(w.create("group", nil, "fay", "bob"))
	w.restrict(held, group, channel)
	for _, user := range all[6:] {
		admin.Must(w.api.EraseUser(t.Context(), user, admin.EraseUserQuery{Messages: user != erasedAlone}))
	}
	w.users = all[:6]
	return w
}

func (w *world) restrict(held, group, room *place) {
	later := time.Now().Add(48 * time.Hour)
	w.must("", held.route("admin PUT", "hold"), nil)
	w.must("", held.route("admin PUT", "members", "bob", "silence"), object{"until": later})
	w.must("", group.route("admin PUT", "bans", "dan"), object{"until": later})
	w.must("", group.route("admin PATCH"), object{"policy": object{"admins_send": true, "members_add": true, "open_history": true}})
	w.must("", group.route("admin PATCH", "controls"), object{
		"frozen": true, "locked": true, "slow_mode": 30, "follow_threads": true, "permissions": object{"react": "owner", "attach": "nobody"},
	})
	w.must("", room.route("admin PUT", "bans", "fay"), nil)
	w.must("", room.route("admin PATCH", "controls"), object{"max_length": 3, "joined_before": time.Unix(1_700_000_000, 0)})
	w.must("dan", "PUT /blocks/bot", nil)
	w.must("", "PUT /admin/users/cem/suspension/terms", object{"until": later, "reason": "spam"})
	w.must("", "PUT /admin/users/eva/suspension", nil)
}
