package leader

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/values"
	"github.com/parleychat/parley/internal/test/shardtest"
	"github.com/parleychat/parley/wire"
)

// table is a values.Table in memory. It lists nothing, which only erasure and splits need.
type table struct{ values sync.Map }

func (t *table) Get(key string) ([]byte, error) {
	v, _ := t.values.Load(key)
	b, _ := v.([]byte)
	return slices.Clone(b), nil
}

func (t *table) Set(changes ...values.Value) error {
	for _, v := range changes {
		t.values.Store(v.Key, v.Value)
	}
	return nil
}

func (*table) List(string, string, int) ([]values.Value, error) { return nil, nil }
func (*table) Confirm() error                                   { return nil }

// pair is two shards. A session has the same number on both.
type pair struct {
	*testing.T
	cluster   *shardtest.Cluster
	near, far *house // partitions 0-1 and 2-3
	names     int
}

func openPair(t *testing.T) *pair {
	t.Parallel()
	p := &pair{T: t, cluster: shardtest.New(t, shard.NewMap(4, 2))}
	p.near = open(t, Options{}, chat.Options{Shard: p.cluster.Lead(p.cluster.Map()[0]), Shared: &table{}})
	p.far = open(t, Options{}, chat.Options{Shard: p.cluster.Lead(p.cluster.Map()[1]), Shared: &table{}})
	return p
}

func (p *pair) owner(partition parley.PartitionID) *house {
	if partition < 2 {
		return p.near
	}
	return p.far
}

// name returns a new subject with the given home.
func (p *pair) name(home *house) string {
	for {
		p.names++
		if name := fmt.Sprint("user-", p.names); p.owner(chat.HomePartition(0, name, 4)) == home {
			return name
		}
	}
}

// offline creates a user whom the other shard has not cached.
func (p *pair) offline(home *house) (string, parley.UserID) {
	name := p.name(home)
	login, err := home.service.Login(p.Context(), 0, name, chat.Device{})
	if err != nil {
		p.Fatal(err)
	}
	return name, login.User
}

// connect logs a user in at their home, and attaches the session to the other shard.
func (p *pair) connect(name string) int {
	home, other := p.near, p.far
	if p.owner(chat.HomePartition(0, name, 4)) == p.far {
		home, other = other, home
	}
	i := home.connect(name, parley.DeviceID{})
	if err := other.router.Attached(home.users[i], name, parley.DeviceID{}); err != nil {
		p.Fatal(err)
	}
	other.users, other.streams = append(other.users, home.users[i]), append(other.streams, home.streams[i])
	other.sockets.mu.Lock()
	defer other.sockets.mu.Unlock()
	other.sockets.online = append(other.sockets.online, home.users[i].User)
	return i
}

// nearGroup creates a group on the near shard. It asks the far one, which forwards.
func (p *pair) nearGroup(session int, members ...string) []byte {
	for {
		room := p.far.group(session, members...)
		if p.owner(shard.Partition(0, parley.ConversationID(room), 4)) == p.near {
			return room
		}
	}
}

// stopFar makes the far shard unreachable, and waits until a user's lease has ended.
func (p *pair) stopFar(u parley.UserID) {
	p.cluster.Stop(2)
	eventually(p, "the end of the lease", func() bool { return !chat.DirectoryOf(p.near.service).Current(u) })
}

func TestOnlyTheHomeLogsIn(t *testing.T) {
	p := openPair(t)
	name := p.name(p.far)
	_, _, _, err := p.near.router.Authenticate(t.Context(), name, &wire.Device{})
	var redirect interface{ HomePartition() parley.PartitionID }
	if !errors.As(err, &redirect) || p.owner(redirect.HomePartition()) != p.far || !errors.Is(err, parley.Unavailable) {
		t.Fatalf("a foreign login returned %v", err)
	}
	session := p.connect(name)
	if n := p.near.registry.Stats().Users; n != 0 {
		t.Errorf("%d users are online at a shard that is not their home", n)
	}
	p.near.end(session)
	if p.near.router.Stats().Farewells != 0 || p.far.registry.Stats().Users != 1 {
		t.Error("detaching from another shard counted as going offline")
	}
}

func TestMentionOfUncachedUser(t *testing.T) {
	p := openPair(t)
	ann, bobName := p.connect(p.name(p.near)), p.name(p.near)
	bob := p.connect(bobName)
	room := p.nearGroup(ann, bobName)
	mention := func(number uint32, name string) *wire.Request {
		q := p.near.text(ann, room, number, fmt.Sprint(number))
		q.Id, q.Send.Mentions = 1000+number, []string{name}
		return q
	}
	carl, _ := p.offline(p.far)
	dora, _ := p.offline(p.far)
	plain := p.near.text(ann, room, 2, "2")
	p.near.router.Submit(1, p.near.users[ann], []*wire.Request{mention(1, carl), plain})
	p.near.say(ann, room, 3, "3")
	eventually(t, "the pushes", func() bool { return len(p.near.texts(bob, room)) == 3 })
	if got := p.near.texts(bob, room); !slices.Equal(got, []string{"1", "2", "3"}) {
		t.Errorf("pushed %q", got)
	}
	if !slices.ContainsFunc(pushes(p.near, bob, message), func(m *wire.Message) bool { return slices.Equal(m.Mentions, []string{carl}) }) {
		t.Error("no push has the mention")
	}
	wantError(t, p.near.ask(ann, mention(4, p.name(p.far))), parley.UnknownUser)
	p.cluster.Stop(2)
	wantError(t, p.near.ask(ann, mention(4, dora)), parley.Unavailable)
	p.near.say(ann, room, 4, "4")
}

func TestPushesWaitForUsers(t *testing.T) {
	p := openPair(t)
	annName := p.name(p.near)
	ann := p.connect(annName)
	h, room := p.near, parley.ConversationID{1}
	from := func(u parley.UserID, seq parley.Seq) chat.Told {
		return chat.Told{
			Conversation: room, Seq: seq, To: []parley.UserID{h.users[ann].User},
			Message: parley.Message{Seq: seq, Kind: parley.KindText, From: u, Body: []byte("hello")},
		}
	}
	await := func(session, n int) []*wire.ServerMessage {
		return h.sockets.await(t, wire.SessionID(session+1), func(got []*wire.ServerMessage) bool { return len(got) >= n })
	}

	bobName, bob := p.offline(p.far)
	batch := []chat.Told{from(bob, 1), from(h.users[ann].User, 2)}
	h.router.Deliver(batch)
	clear(batch[0].Message.Body) // the applier reuses its memory
	if got := await(ann, 2); got[0].Message.From != bobName || got[0].Message.Text != "hello" || got[1].Message.From != annName {
		t.Errorf("pushed %v", got)
	}

	// A read receipt needs the settings of its recipient, too.
	_, carl := p.offline(p.far)
	h.sockets.mu.Lock()
	h.sockets.online = append(h.sockets.online, carl)
	h.sockets.mu.Unlock()
	h.router.Deliver([]chat.Told{{
		Conversation: parley.DirectConversation(0, h.users[ann].User, carl), To: []parley.UserID{h.users[ann].User, carl},
		Marker: h.users[ann].User, Marks: parley.Watermarks{Delivered: 1, Read: 1}, Delivered: true,
	}})
	h.router.Delivered()
	if got := await(ann+1, 1); got[0].Marks.GetRead() != 1 {
		t.Errorf("pushed %v", got)
	}

	_, dora := p.offline(p.far)
	p.cluster.Stop(2)
	h.router.Deliver([]chat.Told{from(dora, 3), from(h.users[ann].User, 4)})
	if got := await(ann, 3); got[2].Presences == nil {
		t.Fatalf("a push without its author's name was not counted as lost: %v", got[2])
	}
	if got := await(ann, 4); got[3].Message.GetSeq() != 4 {
		t.Errorf("pushed %v", got[3])
	}
	name, err := convert.Build(t.Context(), h.service, func(e *convert.Encoder) string { return e.Subject(dora) })
	if !errors.Is(err, parley.Unavailable) {
		t.Errorf("a failed lookup returned %q, %v", name, err)
	}
}

func TestPresenceAcrossShards(t *testing.T) {
	p := openPair(t)
	h, annName, bobName := p.near, p.name(p.near), p.name(p.far)
	ann, bob := p.connect(annName), p.connect(bobName)
	room := p.nearGroup(ann, bobName)
	hidden := func(m *wire.ServerMessage) bool {
		return slices.ContainsFunc(m.GetPresences().GetPresences(), func(p *wire.Presence) bool { return p.User == bobName && p.Hidden })
	}
	var watched *wire.Presences // it is degraded if the other shard is slow
	eventually(t, "a complete watch", func() bool { watched = h.watch(ann, room); return !watched.Degraded })
	if !of(bobName, true)(&wire.ServerMessage{Presences: watched}) {
		t.Fatalf("watch: %v", watched)
	}
	h.typing(bob, room, true)
	h.heard(ann, "typing", types(bobName, true))

	p.near.end(bob)
	p.far.end(bob)
	if got := h.heard(ann, "offline", of(bobName, false)); got.Presences.Presences[0].LastSeen == 0 {
		t.Errorf("no last-seen time in %v", got)
	}
	bob = p.connect(bobName)
	h.heard(ann, "online", of(bobName, true))
	eventually(t, "an unwatched user's presence", func() bool { return p.far.presenceOf(bob, annName).Online })

	p.far.ask(bob, &wire.Request{SetProfile: &wire.SetProfile{Name: proto.String("Bob")}})
	h.heard(ann, "the profile", func(m *wire.ServerMessage) bool { return m.Profiles != nil && m.Profiles.Profiles[0].Name == "Bob" })
	p.far.showTo(bob, wire.Audience_AUDIENCE_NOBODY)
	h.heard(ann, "the privacy setting", hidden)
	p.far.showTo(bob, wire.Audience_AUDIENCE_SHARED)
	h.heard(ann, "the privacy setting", of(bobName, true))

	if m := p.far.ask(bob, &wire.Request{Block: &wire.Block{User: annName}}); !m.State.GetBlocked() {
		t.Fatalf("block: %v", m)
	}
	h.heard(ann, "the block", hidden)
	p.far.ask(bob, &wire.Request{Block: &wire.Block{User: annName, Off: true}})
	h.heard(ann, "the unblock", of(bobName, true))

	p.stopFar(h.users[bob].User)
	for _, q := range []*wire.Request{
		{Watch: &wire.Watch{Conversations: [][]byte{room}}}, {Presence: &wire.GetPresence{Users: []string{bobName, annName}}},
	} {
		if m := h.ask(ann, q); !m.Presences.GetDegraded() || !hidden(m) || !of(annName, true)(m) {
			t.Errorf("while the home is down: %v", m)
		}
	}
}

func TestReceiptIsPushedWhenItsHomeReturns(t *testing.T) {
	p := openPair(t)
	ann, bob := p.connect(p.name(p.near)), 0
	var room []byte
	for room == nil || p.owner(shard.Partition(0, parley.ConversationID(room), 4)) != p.near {
		bobName := p.name(p.far)
		bob = p.connect(bobName)
		room = p.near.direct(ann, bobName)
	}
	p.near.say(ann, room, 1, "hello")
	resume := p.cluster.Pause(2)
	eventually(t, "the end of the lease", func() bool { return !chat.DirectoryOf(p.near.service).Current(p.near.users[bob].User) })
	p.near.ask(bob, &wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: room, Delivered: 1, Read: 1}}}})
	pushed := func(is func(*wire.ServerMessage) bool) {
		t.Helper()
		p.near.sockets.await(t, wire.SessionID(ann+1), func(got []*wire.ServerMessage) bool { return slices.ContainsFunc(got, is) })
	}
	pushed(func(m *wire.ServerMessage) bool { return m.Marks.GetDelivered() == 1 && m.Marks.Read == 0 })
	resume()
	pushed(func(m *wire.ServerMessage) bool { return m.State.GetPeer().GetRead() == 1 })
}
