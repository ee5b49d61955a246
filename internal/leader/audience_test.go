package leader

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

func (h *house) channel(user int) []byte {
	h.t.Helper()
	m := h.ask(user, &wire.Request{Create: &wire.Create{Title: "news", Channel: true}})
	if m.State.GetKind() != wire.ConversationKind_CONVERSATION_CHANNEL {
		h.t.Fatalf("create: %v", m)
	}
	return m.State.Conversation
}

func (h *house) sync(user int) *wire.SyncPage {
	h.t.Helper()
	m := h.ask(user, &wire.Request{Sync: &wire.Sync{}})
	if m.SyncPage == nil {
		h.t.Fatalf("sync: %v", m)
	}
	return m.SyncPage
}

func change(conversation []byte, add, remove []string) *wire.Request {
	return &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: conversation, Add: add, Remove: remove}}
}

// texts are what a user's session was pushed of a conversation.
func (h *house) texts(user int, conversation []byte) (list []string) {
	for _, m := range pushes(h, user, message) {
		if m.Event == nil && string(m.Conversation) == string(conversation) {
			list = append(list, m.Text)
		}
	}
	return list
}

// Who follows a channel hears of its messages from the moment on in which he does, once
// each, and no longer than he does; also when he joins or leaves its staff, and comes and
// goes himself.
func TestChannelIsToldToItsFollowers(t *testing.T) {
	strict.Test(t)
	h := open(t, Options{}, chat.Options{}, "ann", "bob", "carl", "eve")
	const ann, bob, carl, eve = 0, 1, 2, 3
	news := h.channel(ann)
	number := uint32(0)
	post := func(text string) {
		t.Helper()
		number++
		h.say(ann, news, number, text)
	}
	role := func(user string, role wire.Role) {
		t.Helper()
		h.done(ann, &wire.Request{SetRole: &wire.SetRole{Conversation: news, User: user, Role: role}})
	}
	post("nobody")
	h.done(ann, change(news, []string{"bob", "carl"}, nil))
	post("both")
	wantError(t, h.ask(bob, h.text(bob, news, 1, "may I?")), parley.NotMember)
	h.done(carl, change(news, nil, []string{"carl"}))
	post("bob")
	role("bob", wire.Role_ROLE_ADMIN)
	post("bob, of the staff")
	h.say(bob, news, 1, "hello")
	role("bob", wire.Role_ROLE_MEMBER)
	post("bob again")
	tablet := h.connect("bob", parley.DeviceID{})
	h.sync(tablet)
	h.end(bob)
	post("the tablet")
	h.end(tablet)
	post("nobody is there")
	again := h.connect("bob", parley.DeviceID{})
	post("for the sync")
	if page := h.sync(again); len(page.States) != 1 || page.States[0].Last == 0 || page.States[0].Unread != 4 {
		t.Errorf("sync: %v", page)
	}
	post("live")
	h.done(ann, change(news, nil, []string{"bob"}))
	post("he was removed")

	for _, c := range []struct {
		user int
		want []string
	}{
		{bob, []string{"both", "bob", "bob, of the staff", "bob again"}},
		{carl, []string{"both"}}, {tablet, []string{"the tablet"}}, {again, []string{"live"}}, {eve, nil}, {ann, []string{"hello"}},
	} {
		if got := h.texts(c.user, news); !slices.Equal(got, c.want) {
			t.Errorf("user %d was told %q, want %q", c.user, got, c.want)
		}
	}
	if s := h.router.Stats(); s.Followers != 0 {
		t.Errorf("%d followers are still known", s.Followers)
	}
	wantError(t, h.ask(again, &wire.Request{History: &wire.History{Conversation: news}}), parley.NotMember)
}

// Who follows a channel learns of nobody else who does, whoever has it open; and does not
// type where he may not send.
func TestFollowersAreNotShown(t *testing.T) {
	h := open(t, Options{}, chat.Options{}, "ann", "bob", "carl")
	news := h.channel(0)
	h.done(0, change(news, []string{"bob", "carl"}, nil))
	for _, user := range []int{1, 2, 0} {
		if shown := h.watch(user, news).Presences; len(shown) != 0 {
			t.Errorf("user %d is shown %v", user, shown)
		}
	}
	tablet := h.connect("bob", parley.DeviceID{1})
	h.end(1)
	h.end(tablet)
	wantError(t, h.ask(2, &wire.Request{Typing: &wire.Typing{Conversation: news, Active: true}}), parley.NotAllowed)
	h.silent(0, "followers come, go and type")
	h.typing(0, news, true)
	h.heard(2, "that ann types", types("ann", true))
}

// However many follow a channel, they are named in one push, and nothing else is done.
func TestPostIsOnePush(t *testing.T) {
	h := open(t, Options{}, chat.Options{}, "ann")
	news := h.channel(0)
	names := make([]string, 300)
	for i := range names {
		names[i] = fmt.Sprintf("reader-%d", i)
		h.connect(names[i], parley.DeviceID{})
	}
	h.done(0, change(news, names, nil))
	h.sockets.mu.Lock()
	before := h.sockets.pushes
	h.sockets.mu.Unlock()
	h.say(0, news, 1, "hello")
	h.sockets.mu.Lock()
	defer h.sockets.mu.Unlock()
	if n := h.sockets.pushes - before; n != 1 {
		t.Errorf("%d pushes", n)
	}
	for user := range names {
		if told := h.sockets.told[wire.SessionID(user+2)]; told[len(told)-1].GetMessage().GetText() != "hello" {
			t.Fatalf("reader %d was told %v", user, told[len(told)-1])
		}
	}
}

// A state that no worker can look up is lost like any push: the sessions count something that
// their clients do not.
func TestLostStateIsCounted(t *testing.T) {
	h := open(t, Options{Workers: 1, UserQueueMax: 1}, chat.Options{}, "ann", "bob")
	const ann, bob = 0, 1
	news := h.channel(ann)
	h.done(ann, change(news, []string{"bob"}, nil))
	seq := h.say(ann, news, 1, "hello")
	h.done(ann, &wire.Request{Delete: &wire.Delete{Conversation: news, Ranges: []*wire.SeqRange{{From: seq, To: seq}}, ForEveryone: true}})
	pin := func(on bool, lost int) {
		t.Helper()
		if err := h.service.Pin(t.Context(), h.users[bob], parley.ConversationID(news), on); err != nil {
			t.Fatal(err)
		}
		h.sockets.await(t, bob+1, func([]*wire.ServerMessage) bool {
			return len(pushes(h, bob, func(m *wire.ServerMessage) *wire.Presences { return m.Presences })) == lost
		})
	}
	pool, running, release := h.router.pool, make(chan struct{}), make(chan struct{})
	defer close(release)
	eventually(t, "a worker", func() bool {
		return pool.Go(parley.Identity{}, func(context.Context) { close(running); <-release }) == nil
	})
	<-running
	pin(true, 0) // the state waits in the queue, which is then full for bob
	pin(false, 1)
	go func() { _ = h.router.Close() }()
	<-pool.Context().Done()
	release <- struct{}{} // the worker has time, and cannot read
	h.sockets.await(t, bob+1, func([]*wire.ServerMessage) bool {
		return len(pushes(h, bob, func(m *wire.ServerMessage) *wire.Presences { return m.Presences })) == 2
	})
}
