package apitest

import (
	"bufio"
	"bytes"
	"fmt"
	"math"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func TestMuteForever(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, _ := b.trio()
	c := ann.group(bob)
	ann.connect(wire.Binary).must(&wire.Request{Prefer: &wire.Prefer{Conversation: c.bytes(), MuteUntil: new(int64(math.MaxInt64))}})
	for _, path := range []string{"/conversations", "/sync"} {
		equal(t, path, ann.get(path).get("conversations.0.muted_until"), "9999-12-31T23:59:59Z")
	}
	if r := b.get("/admin/users/ann/export"); !strings.Contains(string(r.body), `"complete":true`) {
		t.Error(r)
	}
}

func TestThaiDisplayName(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	for _, letters := range []int{34, 100} {
		name := strings.Repeat("ก", letters)
		b.must("POST /admin/users", object{"users": list{object{"user": "ann", "name": name}}})
		equal(t, "name", b.get("/admin/users/ann").get("name"), name)
	}
}

func TestInvalidUserStoresNoneOfTheBatch(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	for _, invalid := range []object{
		{"user": "bob", "name": strings.Repeat("ก", 101)},
		{"user": "bob", "picture": strings.Repeat("ก", 200)}, // 600 bytes
		{"user": strings.Repeat("ก", 50)},
		{"user": "bob\x00"},
	} {
		b.call("POST /admin/users", object{"users": list{object{"user": "ann"}, invalid, object{"user": "cem"}}}).fails("bad_request", "users[1]")
		b.call("GET /admin/users/ann", nil).fails("unknown_user")
	}
}

func TestRefusalsNameFieldAndCause(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, _ := b.trio()
	c := ann.group(bob)
	for _, p := range subprotocols {
		s := ann.connect(p)
		s.fails(&wire.Request{Create: &wire.Create{Title: "Group", Members: names(ann, bob)}}, "bad_request", "members", "creator")
		s.fails(&wire.Request{Create: &wire.Create{Peer: "ann"}}, "bad_request", "peer")
		s.fails(&wire.Request{Rename: &wire.Rename{Conversation: c.bytes(), Title: strings.Repeat("ก", 201)}}, "bad_request", "title", "200")
		s.fails(&wire.Request{Invite: &wire.Invite{Conversation: c.bytes(), Expires: 1}}, "bad_request", "expires", "past")
		q := s.draft(c, "hello")
		q.Send.ReplyTo = 99
		s.fails(q, "bad_request", "reply_to", "last message")
	}
	ann.call("POST /conversations", object{"kind": "group", "members": names(ann, bob)}).fails("bad_request", "members", "creator")
	ann.call("POST "+c.path("messages"), object{"text": "hello", "reply_to": 99}).fails("bad_request", "reply_to", "last message")
	r := b.must("POST /admin/messages", object{"from": "ann", "conversation": c, "text": "hello", "reply_to": 99})
	if !strings.Contains(r.text("messages.0.problem.detail"), "reply_to") {
		t.Error(r)
	}
}

func TestCreatingUsersSharesLogWrites(t *testing.T) {
	t.Parallel()
	const count, syncs = 1000, "parley_wal_frames_total"
	b := newBackend(t, ownServer(t))
	users := make(list, count)
	for i := range users {
		users[i] = object{"user": fmt.Sprint("u", i), "name": fmt.Sprint("User ", i)}
	}
	before := b.server.metric(t, syncs)
	b.must("POST /admin/users", object{"users": users})
	// Serial writes need two syncs for each user. How many users share one depends on the disk.
	if n := b.server.metric(t, syncs) - before; n >= count {
		t.Errorf("%d users took %v syncs", count, n)
	}
	equal(t, "name", b.get("/admin/users/u999").get("name"), "User 999")
}

func TestOversizedBodyIsRefusedFromItsHeader(t *testing.T) {
	t.Parallel()
	for _, flags := range [][]string{nil, gatewayFlags} {
		b := newBackend(t, sharedServer(t, flags...))
		conn, err := net.Dial("tcp", b.server.Address)
		check(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		// No body follows. A server that waits for it answers after 10 seconds.
		check(t, conn.SetDeadline(time.Now().Add(9*time.Second)))
		_, err = fmt.Fprintf(conn, "POST /v1/admin/users HTTP/1.1\r\nHost: parley\r\nAuthorization: Bearer %s\r\n"+
			"Content-Type: application/json\r\nContent-Length: 10000000000\r\n\r\n", b.bearer)
		check(t, err)
		r, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatalf("with flags %q: %v", flags, err)
		}
		equal(t, fmt.Sprint("status with flags ", flags), r.StatusCode, http.StatusRequestEntityTooLarge)
		check(t, r.Body.Close())
	}
}

// JavaScript spells half a surrogate pair, which cutting a string can leave, as an escape.
func TestHalfASurrogatePairIsExplained(t *testing.T) {
	t.Parallel()
	ann := newBackend(t, sharedServer(t)).user("ann")
	conn, err := net.Dial("tcp", ann.server.Address)
	check(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	check(t, conn.SetDeadline(time.Now().Add(testenv.Patience)))
	_, err = fmt.Fprintf(conn, "GET /ws HTTP/1.1\r\nHost: parley\r\nAuthorization: Bearer %s\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"+
		"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Protocol: parley.v1.json\r\n\r\n", ann.bearer)
	check(t, err)
	in := bufio.NewReader(conn)
	r, err := http.ReadResponse(in, nil)
	check(t, err)
	check(t, r.Body.Close())
	request := `{"id":1,"setProfile":{"name":"Ann \ud83d"}}` + "\n"
	header := wire.AppendHeader(nil, wire.Header{Fin: true, Opcode: wire.OpText, Masked: true, Length: len(request)})
	_, err = conn.Write(append(header, request...))
	check(t, err)
	for got := []byte{}; !bytes.Contains(got, []byte("surrogate")); {
		b, err := in.ReadByte()
		if err != nil {
			t.Fatalf("the cause is not named in %q: %v", got, err)
		}
		got = append(got, b)
	}
}
