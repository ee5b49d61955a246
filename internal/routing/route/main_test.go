package route

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/routing/link"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/mux"
	"github.com/parleychat/parley/internal/test/leak"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func TestMain(m *testing.M) { leak.Main(m) }

const partitions = 8

var quiet = slog.New(slog.DiscardHandler)

// idIn returns an ID in a partition. Its first byte is the partition.
func idIn(p parley.PartitionID) []byte {
	id := [16]byte{byte(p)}
	for n := uint64(1); ; n++ {
		binary.LittleEndian.PutUint64(id[8:], n)
		if shard.Partition(parley.DefaultTenant, id, partitions) == p {
			return id[:]
		}
	}
}

// world is a router, its sockets, and real hubs whose backends are scripted.
type world struct {
	t      *testing.T
	router *Router

	mu          sync.Mutex // guards below, and the leaders' records
	shards      shard.Map
	leaders     map[shard.ID]*leader
	term        uint64
	incarnation parley.Incarnation
	need        shard.Set // of every user
	revoked     bool
	got         []*wire.ServerMessage // replies and hints
	prompts     map[wire.SessionID]int
	closed      map[wire.SessionID]wire.CloseCode
}

// newWorld starts the shards with the given boundaries.
func newWorld(t *testing.T, hold time.Duration, boundaries ...parley.PartitionID) *world {
	w := &world{t: t, leaders: map[shard.ID]*leader{}, prompts: map[wire.SessionID]int{}, closed: map[wire.SessionID]wire.CloseCode{}}
	for _, r := range shard.NewMap(partitions, boundaries...) {
		w.elect(r.From, r.To, (*leader).succeed)
	}
	w.start(hold, w)
	return w
}

func (w *world) start(hold time.Duration, sockets Sockets) {
	t := w.t
	w.router = New(Options{Cluster: w, Uplink: link.UplinkOptions{Hold: hold, SessionsMax: 8, Logger: quiet}})
	w.router.Start(sockets)
	t.Cleanup(func() {
		if err := w.router.Close(); err != nil {
			t.Error(err)
		}
	})
	w.linked()
	<-w.router.Joined()
}

func (w *world) locked(f func() bool) func() bool {
	return func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return f()
	}
}

func (w *world) set(f func()) { w.locked(func() bool { f(); return true })() }

// linked waits until the router has a link to every leader.
func (w *world) linked() {
	w.t.Helper()
	testenv.Eventually(w.t, "all links", w.locked(func() bool {
		t := w.router.table.Load()
		for id, l := range w.leaders {
			if t.guessed || t.shards.Owner(id) != l.own || !t.owners[id].uplink.Linked() {
				return false
			}
		}
		return true
	}))
}

func (w *world) Map() (m shard.Map) {
	w.set(func() { m = w.shards })
	return m
}

func (w *world) DialLeader(ctx context.Context, id shard.ID) (net.Conn, error) {
	for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
		if l := w.leader(id); l != nil {
			near, far := mux.Pipe()
			serveStream(l.hub, far)
			return near, nil
		}
	}
	return nil, ctx.Err()
}

func (w *world) leader(id shard.ID) (l *leader) {
	w.set(func() { l = w.leaders[id] })
	return l
}

type leader struct {
	world  *world
	own    shard.Range
	hub    *link.Hub
	answer func(*leader, received) // nil leaves requests unanswered

	check    func(answer func([]byte, parley.Incarnation)) // nil finds a change
	received []received
	attached []string // subjects of the sessions that did not log in here
}

type received struct {
	session wire.SessionID
	*wire.Request
}

func (w *world) elect(from, to parley.PartitionID, answer func(*leader, received)) *leader {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.term++
	l, incarnation := &leader{world: w, own: shard.Range{From: from, To: to}, answer: answer}, w.incarnation
	l.hub = link.NewHub(link.HubOptions{
		Term: w.term, Partitions: partitions, Shard: l.own, Logger: quiet,
		Incarnation:  func() parley.Incarnation { return incarnation },
		TokenRevoked: func(parley.Identity, [16]byte) bool { return w.locked(func() bool { return w.revoked })() },
		Unchanged: func(_ context.Context, _ parley.Identity, _ []byte, answer func([]byte, parley.Incarnation)) {
			w.set(func() {
				if l.check == nil {
					answer(nil, 0)
				} else {
					l.check(answer)
				}
			})
		},
		UserPartitions: func(context.Context, parley.Identity) (set shard.Set, _ error) {
			w.set(func() { set = w.need })
			return set, nil
		},
	})
	l.hub.Start(l)
	w.leaders[from] = l
	w.t.Cleanup(l.stop)
	return l
}

func (l *leader) stop() {
	_ = l.hub.Close() // it never fails
}

// kill stops a shard's leader, and waits until the router has noticed.
func (w *world) kill(id shard.ID) {
	l := w.leader(id)
	w.set(func() { delete(w.leaders, id) })
	l.stop()
	testenv.Eventually(w.t, "the end of the link", func() bool { return w.router.table.Load().owners[id].uplink.Err() != nil })
}

type elsewhere parley.PartitionID

func (elsewhere) Error() string                       { return "another shard's user" }
func (e elsewhere) HomePartition() parley.PartitionID { return parley.PartitionID(e) }

// Authenticate takes a partition's digit as the token of a user there.
func (l *leader) Authenticate(_ context.Context, token string, _ *wire.Device) (parley.Identity, *wire.Welcome, time.Time, error) {
	p := parley.PartitionID(token[0] - '0')
	if p >= partitions {
		return parley.Identity{}, nil, time.Time{}, parley.BadToken
	} else if !l.own.Has(p) {
		return parley.Identity{}, nil, time.Time{}, elsewhere(p)
	}
	return parley.Identity{Tenant: parley.DefaultTenant, User: parley.UserID(idIn(p))}, &wire.Welcome{User: "user" + token}, time.Time{}, nil
}

func (l *leader) Attached(_ parley.Identity, subject string, _ parley.DeviceID) error {
	l.world.set(func() { l.attached = append(l.attached, subject) })
	return nil
}

func (*leader) Resumed(parley.Identity, parley.DeviceID) error         { return errors.New("unexpected") }
func (*leader) Ended(wire.SessionID, parley.Identity, parley.DeviceID) {}

func (l *leader) Submit(session wire.SessionID, _ parley.Identity, requests []*wire.Request) {
	for _, q := range requests {
		r := received{session, new(wire.Request)}
		b, err := q.MarshalVT()
		err = errors.Join(err, r.UnmarshalVT(b))
		if err != nil {
			l.world.t.Error(err)
		}
		l.world.set(func() { l.received = append(l.received, r) })
		if l.answer != nil {
			l.answer(l, r)
		}
	}
}

func (l *leader) reply(r received, m *wire.ServerMessage) {
	m.ReplyTo = r.Id
	l.hub.Reply(r.session, m)
	l.hub.Flush()
}

func (l *leader) fail(r received, code parley.Code) {
	l.reply(r, &wire.ServerMessage{Error: &wire.Error{Code: uint32(code)}})
}

// succeed answers as if the user had one conversation in the shard.
func (l *leader) succeed(r received) {
	m := new(wire.ServerMessage)
	states := []*wire.State{{Conversation: idIn(l.own.From), Changed: int64(l.own.From), Active: int64(l.own.From)}}
	switch {
	case r.Sync != nil:
		m.SyncPage = &wire.SyncPage{States: states, Cursor: []byte{1}, Authoritative: len(r.Sync.Cursor) == 0}
	case r.List != nil:
		m.ListPage = &wire.ListPage{States: states}
	case r.Badge != nil:
		m.Badge = &wire.Badge{Unread: uint64(l.own.To - l.own.From), Conversations: 1}
	case r.Watch != nil && len(r.Watch.Conversations) > 0:
		m.Presences = &wire.Presences{Presences: []*wire.Presence{{User: "peer", Hidden: l.own.From == 0, Online: l.own.From > 0}}}
	default:
		m.Done = &wire.Done{}
	}
	l.reply(r, m)
}

// name describes a request, with the partitions that it names.
func (r received) name() string {
	var in []byte
	switch {
	case r.Send != nil:
		return fmt.Sprint("send", r.Send.Number)
	case r.Acknowledge != nil:
		for _, m := range r.Acknowledge.Marks {
			in = append(in, '0'+m.Conversation[0])
		}
		return "ack" + string(in)
	case r.Watch != nil:
		for _, c := range r.Watch.Conversations {
			in = append(in, '0'+c[0])
		}
		return "watch" + string(in)
	case r.Sync != nil, r.List != nil, r.Badge != nil:
		return "merged"
	}
	return "other"
}

// expect waits for a leader's next requests.
func (l *leader) expect(want string) (all []received) {
	l.world.t.Helper()
	defer strict.Check(l.world.t)
	testenv.Eventually(l.world.t, "requests "+want, l.world.locked(func() bool { return len(l.received) >= len(strings.Fields(want)) }))
	l.world.set(func() { all, l.received = l.received, nil })
	var got []string
	for _, r := range all {
		got = append(got, r.name())
	}
	if strings.Join(got, " ") != want {
		l.world.t.Fatalf("shard %s received %v, want %s", l.own, got, want)
	}
	return all
}

func (w *world) Reply(_ wire.SessionID, m *wire.ServerMessage) {
	if m != nil {
		if err := w.ReplyEncoded(0, wire.AppendServerMessage(nil, wire.Binary, m)); err != nil {
			w.t.Error(err)
		}
	}
}

func (w *world) ReplyEncoded(_ wire.SessionID, item []byte) error {
	m := new(wire.ServerMessage)
	_, n := binary.Uvarint(item)
	err := m.UnmarshalVT(item[n:])
	w.set(func() { w.got = append(w.got, m) })
	return err
}

func (w *world) HintEncoded(_ []wire.SessionID, item []byte) error              { return w.ReplyEncoded(0, item) }
func (*world) PushEncoded([]parley.UserID, wire.SessionID, []byte) error        { return nil }
func (*world) EndDevice(parley.UserID, parley.DeviceID, wire.CloseCode, string) {}
func (*world) Flush()                                                           {}
func (w *world) PushesLost()                                                    { w.PushesLostFor([]wire.SessionID{0}) }

func (w *world) EndSession(id wire.SessionID, code wire.CloseCode, _ string) {
	w.set(func() { w.closed[id] = code })
}

func (w *world) SyncSoon(sessions []wire.SessionID) { w.PushesLostFor(sessions) }

func (w *world) PushesLostFor(sessions []wire.SessionID) {
	w.set(func() {
		for _, id := range sessions {
			w.prompts[id]++
		}
	})
}

// expect waits for the next replies, given as ID:code in the order of their IDs. Hints have ID 0.
func (w *world) expect(want string) (all []*wire.ServerMessage) {
	w.t.Helper()
	defer strict.Check(w.t)
	testenv.Eventually(w.t, "replies "+want, w.locked(func() bool { return len(w.got) >= len(strings.Fields(want)) }))
	w.set(func() { all, w.got = w.got, nil })
	var got []string
	for _, m := range all {
		got = append(got, fmt.Sprintf("%d:%s", m.ReplyTo, parley.Code(m.Error.GetCode()).String()))
	}
	slices.Sort(got)
	if strings.Join(got, " ") != want {
		w.t.Fatalf("the client received %v, want %s", got, want)
	}
	return all
}

type client struct {
	world *world
	id    wire.SessionID
	who   parley.Identity
}

// login opens a session of the user in a partition. Its ID uses the byte that hubs replace.
func (w *world) login(home parley.PartitionID) client {
	w.t.Helper()
	who, _, _, err := w.router.Authenticate(w.t.Context(), fmt.Sprint(int(home)), &wire.Device{})
	if err != nil {
		w.t.Fatal(err)
	}
	c := client{w, 0xabcdef01<<32 | wire.SessionID(home), who}
	w.router.Opened(c.id, who, parley.DeviceID{})
	return c
}

func (c client) submit(requests ...*wire.Request) { c.world.router.Submit(c.id, c.who, requests) }

func send(id uint32, p parley.PartitionID) *wire.Request {
	return &wire.Request{Id: id, Send: &wire.Send{Conversation: idIn(p), Stream: 1, Number: id, Kind: wire.Kind_KIND_TEXT, Text: "hello"}}
}

func ack(id uint32, in ...parley.PartitionID) *wire.Request {
	q := &wire.Request{Id: id, Acknowledge: &wire.Acknowledge{}}
	for _, p := range in {
		q.Acknowledge.Marks = append(q.Acknowledge.Marks, &wire.Mark{Conversation: idIn(p), Read: 1})
	}
	return q
}

func watch(id uint32, in ...parley.PartitionID) *wire.Request {
	q := &wire.Request{Id: id, Watch: &wire.Watch{}}
	for _, p := range in {
		q.Watch.Conversations = append(q.Watch.Conversations, idIn(p))
	}
	return q
}

func syncFrom(id uint32, cursor []byte) *wire.Request {
	return &wire.Request{Id: id, Sync: &wire.Sync{Cursor: cursor}}
}

func badge(id uint32) *wire.Request { return &wire.Request{Id: id, Badge: &wire.GetBadge{}} }
