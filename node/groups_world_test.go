package node

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/mls/mlswire"
	"github.com/parleychat/parley/internal/test/mlstest"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// groupDevice is a connection of a device that has published keys. Its commits are opaque
// bytes, which is all that the server sees of real ones.
type groupDevice struct {
	*device
	server server
	user   string
	id     parley.DeviceID
	key    []byte
	room   []byte
	sent   uint32
}

func connectGroupDevice(t *testing.T, n server, user string, id byte) *groupDevice {
	t.Helper()
	d := &groupDevice{server: n, user: user, id: parley.DeviceID{id}}
	_, token := askToken(t, n, "application/json", `{"user":"`+user+`"}`)
	var err error
	d.device, err = dialServer(t, n, "", client.DialOptions{Token: token, DeviceID: d.id})
	if err != nil {
		t.Fatal(err)
	}
	d.publish(0)
	return d
}

// publish gives the device the signature key of a generation.
func (d *groupDevice) publish(generation int) {
	d.t.Helper()
	keys := mlstest.NewDevice(d.user, d.id, generation)
	d.key = keys.SignatureKey()
	d.must(&wire.Request{PublishKeys: &wire.PublishKeys{Serial: uint64(generation) + 1, LastResort: keys.KeyPackage(time.Now())}})
}

func (d *groupDevice) must(q *wire.Request) *wire.ServerMessage {
	d.t.Helper()
	m := &wire.ServerMessage{}
	b, err := d.ask(q).MarshalVT() // a copy, because the next read overwrites the reply's strings
	if err := errors.Join(err, m.UnmarshalVT(b)); err != nil {
		d.t.Fatal(err)
	}
	wantCode(d.t, m, parley.OK)
	return m
}

func (d *groupDevice) refused(q *wire.Request, code parley.Code) {
	d.t.Helper()
	wantCode(d.t, d.ask(q), code)
}

// createRoom creates a conversation, and makes it the subject of the devices' requests.
func createRoom(q *wire.Create, devices ...*groupDevice) {
	devices[0].t.Helper()
	room := devices[0].must(&wire.Request{Create: q}).State.Conversation
	for _, d := range devices {
		d.room, d.sent = room, 0
	}
}

func (d *groupDevice) encrypt() *wire.Request {
	return &wire.Request{Describe: &wire.Describe{Conversation: d.room, Encrypt: true}}
}

// seal turns encryption on, and creates the group with the other devices.
func (d *groupDevice) seal(others ...*groupDevice) {
	d.t.Helper()
	d.must(d.encrypt())
	d.must(d.handshake(wire.HandshakeType_HANDSHAKE_CREATE, others...))
}

func (d *groupDevice) getGroup() *wire.Request {
	return &wire.Request{Group: &wire.GetGroup{Conversation: d.room}}
}

func (d *groupDevice) group() *wire.Group {
	d.t.Helper()
	return d.must(d.getGroup()).Group
}

func (d *groupDevice) state() *wire.State {
	d.t.Helper()
	return d.must(&wire.Request{State: &wire.GetState{Conversation: d.room}}).State
}

func (d *groupDevice) handshake(kind wire.HandshakeType, add ...*groupDevice) *wire.Request {
	d.t.Helper()
	g := d.group()
	h := &wire.Handshake{Type: kind, Version: g.Version, Tree: &wire.Part{Data: []byte("tree")}, GroupInfo: []byte("info")}
	q := &wire.Commit{Conversation: d.room, Handshake: h}
	if kind == wire.HandshakeType_HANDSHAKE_CREATE {
		h.Group = slices.Concat(d.room, []byte(rand.Text()[:16]))
	} else {
		h.Group, h.Epoch, h.Commit = g.Latest.Handshake.Group, g.Latest.Handshake.Epoch+1, &wire.Part{Data: []byte("commit")}
	}
	if kind == wire.HandshakeType_HANDSHAKE_COMMIT {
		q.Remove = g.Remove
	}
	for _, o := range add {
		q.Add, h.Welcome = append(q.Add, o.key), &wire.Part{Data: []byte("welcome")}
	}
	return &wire.Request{Commit: q}
}

// rotate returns a commit that removes what it must.
func (d *groupDevice) rotate(add ...*groupDevice) *wire.Request {
	d.t.Helper()
	return d.handshake(wire.HandshakeType_HANDSHAKE_COMMIT, add...)
}

func (d *groupDevice) sealed(text string) []byte {
	d.t.Helper()
	h := d.group().Latest.Handshake
	return mlstest.PrivateMessage(h.Group, h.Epoch, []byte(text))
}

// ciphertext returns the device's next send.
func (d *groupDevice) ciphertext(data []byte) *wire.Request {
	return &wire.Request{
		Send: &wire.Send{Conversation: d.room, Stream: d.conn.Welcome().Stream, Number: d.sent + 1, Kind: wire.Kind_KIND_CIPHERTEXT, Data: data},
	}
}

func (d *groupDevice) store(q *wire.Request) uint64 {
	d.t.Helper()
	seq := d.must(q).Sent.Seq
	d.sent++
	return seq
}

func (d *groupDevice) post(text string) uint64 {
	d.t.Helper()
	return d.store(d.ciphertext(d.sealed(text)))
}

func (d *groupDevice) edit(seq uint64, data []byte) *wire.Request {
	return &wire.Request{Edit: &wire.Edit{Conversation: d.room, Seq: seq, Data: data}}
}

func (d *groupDevice) react(seq uint64, data []byte) *wire.Request {
	return &wire.Request{React: &wire.React{Conversation: d.room, Seq: seq, Data: data}}
}

func (d *groupDevice) changeMembers(add, remove []string) *wire.Request {
	return &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: d.room, Add: add, Remove: remove}}
}

func (d *groupDevice) log(from uint64, welcome bool) *wire.GroupLog {
	d.t.Helper()
	return d.must(&wire.Request{GroupLog: &wire.GetGroupLog{Conversation: d.room, From: from, Welcome: welcome}}).GroupLog
}

// wantLog checks the numbers of a page's entries. A "w" marks those with a welcome.
func wantLog(t *testing.T, page *wire.GroupLog, want string) {
	t.Helper()
	defer strict.Check(t)
	var got []string
	for _, e := range page.Entries {
		h, name := e.Handshake, fmt.Sprint(e.Number)
		if h.GetWelcome() != nil {
			name += "w"
		}
		got = append(got, name)
		if (h.GetTree() == nil) != (h.GetWelcome() == nil) || h.GetGroupInfo() != nil {
			t.Errorf("entry %v has the wrong parts", e)
		}
	}
	if strings.Join(got, " ") != want || page.More {
		t.Errorf("entries %v (more: %v), want %s", got, page.More, want)
	}
}

func rosterOf(devices ...*groupDevice) []byte {
	var leaves [][]byte
	for _, d := range devices {
		user := mlswire.UserHash(d.user)
		leaves = append(leaves, slices.Concat(d.key, user[:], d.id[:]))
	}
	slices.SortFunc(leaves, bytes.Compare)
	sum := sha256.Sum256(slices.Concat(leaves...))
	return sum[:]
}

func (d *groupDevice) uploadPart(content string) *wire.Part {
	d.t.Helper()
	sum := sha256.Sum256([]byte(content))
	ticket := d.must(&wire.Request{
		Upload: &wire.Upload{Conversation: d.room, Size: uint64(len(content)), Type: "application/octet-stream", Sha256: sum[:]},
	}).Ticket
	if status, _, b := do(d.t, "PUT", d.server.URL()+ticket.Url, []byte(content), ""); status != http.StatusCreated {
		d.t.Fatalf("put: %d %s", status, b)
	}
	return &wire.Part{Media: ticket.Media}
}

// download returns the content of a part, or the name of the error.
func (d *groupDevice) download(p *wire.Part) string {
	d.t.Helper()
	m := d.ask(&wire.Request{Download: &wire.Download{Conversation: d.room, Media: p.Media}})
	if m.Error != nil {
		return m.Error.Name
	}
	_, _, b := do(d.t, "GET", d.server.URL()+m.Ticket.Url, nil, "")
	return string(b)
}
