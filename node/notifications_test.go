package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/test/pushtest"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// notifyWorld is a node, a Web Push receiver, and ann, who writes to everybody.
type notifyWorld struct {
	t   *testing.T
	dir string
	n   *Node
	web *pushtest.Web

	ann     *device
	sockets []*client.Conn
	numbers map[parley.ConversationID]uint32
}

// pushPhone is a connected device with a push address. It acknowledges nothing by itself.
type pushPhone struct {
	*device
	parley.Identity
	id      parley.DeviceID
	address parley.PushAddress
}

// noticeAtOnce and noticeHeld make the end of a grace period or an interval independent of
// the machine's speed: with noticeHeld, only a restart ends one.
const (
	noticeAtOnce = time.Millisecond
	noticeHeld   = time.Hour
)

func openNotifyWorld(t *testing.T, c NotifyConfig) *notifyWorld {
	w := &notifyWorld{t: t, dir: t.TempDir(), web: pushtest.NewWeb(t)}
	w.restart(c)
	return w
}

func (w *notifyWorld) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *notifyWorld) restart(notify NotifyConfig) {
	w.t.Helper()
	for _, conn := range w.sockets {
		_ = conn.Close() // or the shutdown waits for them
	}
	if w.n != nil {
		w.check(w.n.Close())
	}
	w.n = start(w.t, w.dir, func(c *Config) { c.Notify, c.Push.Allow = notify, pushtest.Loopback() })
	w.ann, w.numbers = connect(w.t, w.n, "ann", wire.Binary), map[parley.ConversationID]uint32{}
	w.sockets = []*client.Conn{w.ann.conn}
}

func (w *notifyWorld) identity(user string) parley.Identity {
	id, _ := w.n.service.User(parley.DefaultTenant, user)
	return parley.Identity{Tenant: parley.DefaultTenant, User: id}
}

func (w *notifyWorld) phone(user string) *pushPhone { return w.register(user, 1, w.web.Subscribe()) }

func (w *notifyWorld) register(user string, id byte, a parley.PushAddress) *pushPhone {
	w.t.Helper()
	p := &pushPhone{id: parley.DeviceID{id}, address: a}
	_, token := askToken(w.t, w.n, "application/json", fmt.Sprintf(`{"user":%q,"ttl":%d}`, user, 3600+int(id)))
	ctx, cancel := context.WithTimeout(w.t.Context(), late)
	defer cancel()
	conn, err := client.Dial(ctx, "ws"+strings.TrimPrefix(w.n.URL(), "http")+"/ws", client.DialOptions{Token: token, DeviceID: p.id})
	w.check(err)
	w.t.Cleanup(func() { _ = conn.Close() })
	w.sockets = append(w.sockets, conn)
	p.device, p.Identity = &device{t: w.t, conn: conn}, w.identity(user)
	p.do(&wire.Request{SetPush: &wire.SetPush{
		Provider: wire.PushProvider(a.Provider), Address: a.Address, P256Dh: a.P256DH, Auth: a.Auth, HidePreview: a.HidePreview,
	}})
	return p
}

func (p *pushPhone) do(q *wire.Request) {
	p.t.Helper()
	if m := p.ask(q); m.Done == nil {
		p.t.Fatalf("%v: %v", q, m)
	}
}

func (p *pushPhone) mark(c parley.ConversationID, delivered, read uint64) {
	p.t.Helper()
	p.do(&wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: c[:], Delivered: delivered, Read: read}}}})
}

func (w *notifyWorld) direct(user string) parley.ConversationID {
	return parley.ConversationID(w.ann.direct(user))
}

// say has ann send a message, and returns its sequence.
func (w *notifyWorld) say(c parley.ConversationID, text string, mentions ...string) uint64 {
	w.t.Helper()
	w.numbers[c]++
	m := w.ann.ask(&wire.Request{Send: &wire.Send{
		Conversation: c[:], Stream: w.ann.conn.Welcome().Stream, Number: w.numbers[c], Kind: wire.Kind_KIND_TEXT, Text: text, Mentions: mentions,
	}})
	if m.Sent == nil {
		w.t.Fatalf("send: %v", m)
	}
	return m.Sent.Seq
}

func (w *notifyWorld) next(p *pushPhone) push.Content {
	w.t.Helper()
	return w.web.Next(p.address.Address).Content
}

// drain returns when everything that happened before it has been planned and sent. The
// planner keeps the order of events, so a sentinel's notification comes last.
func (w *notifyWorld) drain() {
	w.t.Helper()
	name := fmt.Sprint("sentinel ", time.Now().UnixNano())
	sentinel := w.phone(name)
	w.say(w.direct(name), "last")
	w.next(sentinel)
	testenv.Eventually(w.t, "the dispatcher's queue to drain", func() bool { return w.n.consumers.push.dispatcher.Stats().Queued == 0 })
}

// want compares all that a phone has received, as "user: body".
func (w *notifyWorld) want(name string, p *pushPhone, lines ...string) {
	w.t.Helper()
	var got []string
	for _, m := range w.web.Messages(p.address.Address) {
		got = append(got, m.Content.User+": "+m.Content.Body)
	}
	if !slices.Equal(got, lines) {
		w.t.Errorf("%s received %q, want %q", name, got, lines)
	}
}

// Everything happens within the grace period, which ends with a restart. So this also shows
// that addresses and pending notifications survive one.
func TestWhoIsNotified(t *testing.T) {
	t.Parallel()
	w, ctx := openNotifyWorld(t, NotifyConfig{After: noticeHeld, UnreadAfter: -1}), t.Context()
	s, forever := w.n.service, time.Now().Add(24*time.Hour)
	phones := map[string]*pushPhone{"ann": w.phone("ann")}
	for _, name := range []string{"offline", "received", "read", "muted", "mentioned", "blocker", "revoked", "erased", "removed", "seller"} {
		phones[name] = w.phone(name)
	}
	private := w.web.Subscribe()
	private.HidePreview = true
	phones["offline's laptop"], phones["received's laptop"] = w.register("offline", 2, private), w.register("received", 2, w.web.Subscribe())
	phones["buyer"] = w.register("buyer", 1, phones["seller"].address)
	w.check(phones["offline"].conn.Close())

	var members []parley.UserID
	for name, p := range phones {
		if name != "ann" && !strings.HasSuffix(name, "laptop") {
			members = append(members, p.User)
		}
	}
	ann := w.identity("ann")
	group, err := s.CreateGroup(ctx, ann, "Team", members)
	w.check(err)
	for _, name := range []string{"muted", "mentioned", "blocker"} {
		w.check(s.Mute(ctx, phones[name].Identity, group, forever))
	}
	blocked := w.direct("blocker")
	w.check(s.Block(ctx, phones["blocker"].Identity, ann.User, true))
	w.say(blocked, "blocked")
	w.say(group, "first")
	w.say(group, "look", "mentioned", "blocker")
	last := w.say(group, "last of a burst")
	phones["received"].mark(group, last, 0)
	phones["read"].mark(group, 0, last)
	phones["removed"].do(&wire.Request{SetPush: &wire.SetPush{}})
	w.check(s.Revoke(ctx, phones["revoked"].Identity, phones["revoked"].id))
	w.check(s.Erase(ctx, phones["erased"].Identity, false))

	w.restart(NotifyConfig{After: noticeAtOnce, UnreadAfter: -1})
	w.drain()
	want := map[string][]string{
		"offline": {"offline: ann: last of a burst"}, "offline's laptop": {"offline: New message"}, "mentioned": {"mentioned: ann: look"},
		"seller": {"buyer: ann: last of a burst"}, "buyer": {"buyer: ann: last of a burst"}, // one address
		"read": {"read: "}, // a clear, because the server does not know what it sent before the restart
	}
	for name, p := range phones {
		w.want(name, p, want[name]...)
	}
	if got := w.next(phones["mentioned"]); !got.Mention || got.Badge != 0 || got.Unread != 3 {
		t.Errorf("a mention in a muted group = %+v", got)
	}
}

func TestHalfOpenSocketIsNotifiedAndCleared(t *testing.T) {
	t.Parallel()
	w, ctx := openNotifyWorld(t, NotifyConfig{After: noticeAtOnce, Interval: noticeAtOnce}), t.Context()
	if w.n.consumers.hub.Stats().Enabled {
		t.Error("the outbox is on before any device has an address")
	}
	bob, name := w.phone("bob"), "Ann Lee" // bob's socket is never read again
	_, err := w.n.service.SetProfile(ctx, w.identity("ann"), chat.ProfileChange{Name: &name})
	w.check(err)
	group, err := w.n.service.CreateGroup(ctx, w.identity("ann"), "Team", []parley.UserID{bob.User})
	w.check(err)
	w.say(group, "in the group")
	w.next(bob)

	c := w.direct("bob")
	for i, text := range []string{"hello", "are you there?"} { // the second may fall into the interval
		seq := w.say(c, text)
		badge, err := w.n.service.Badge(ctx, bob.Identity)
		w.check(err)
		want := push.Content{
			Type: push.TypeMessage, User: "bob", Conversation: c.String(), Seq: seq, Badge: uint64(i + 2),
			Title: name, Body: text, From: "ann", FromName: name, Unread: seq, Total: seq,
		}
		if got := w.next(bob); got != want || got.Badge != badge.Unread {
			t.Fatalf("notification = %+v, want %+v; the app's badge is %d", got, want, badge.Unread)
		}
	}

	laptop := connect(t, w.n, "bob", wire.Binary)
	laptop.ask(&wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: c[:], Read: 2}}}})
	if got, want := w.next(bob), (push.Content{Type: push.TypeClear, User: "bob", Conversation: c.String(), Seq: 2, Badge: 1}); got != want {
		t.Errorf("after a read elsewhere = %+v, want %+v", got, want)
	}
	w.check(w.n.service.Delete(ctx, w.identity("ann"), group, 2))
	if got, want := w.next(bob), (push.Content{Type: push.TypeClear, User: "bob", Conversation: group.String(), Seq: 2}); got != want {
		t.Errorf("after a deletion = %+v, want %+v", got, want)
	}
}

func TestShutdownSendsTheEndOfABurstWithoutPreviews(t *testing.T) {
	t.Parallel()
	config := NotifyConfig{After: noticeAtOnce, Interval: noticeHeld, HidePreviews: true}
	w := openNotifyWorld(t, config)
	bob := w.phone("bob")
	c := w.direct("bob")
	w.say(c, "secret one")
	w.next(bob)
	w.say(c, "secret two")
	last := w.say(c, "secret three")
	w.drain()
	w.want("bob, within the interval,", bob, "bob: New message")

	w.restart(config)
	if got := w.next(bob); got.Seq != last || got.Badge != 3 {
		t.Errorf("notification = %+v, want one for the last of three messages", got)
	}
	w.drain()
	w.want("bob", bob, "bob: New message", "bob: New message")
}

func TestUnattendedDesktopDoesNotSilenceThePhone(t *testing.T) {
	t.Parallel()
	w := openNotifyWorld(t, NotifyConfig{After: noticeHeld})
	bob, c := w.phone("bob"), w.direct("bob")
	bob.mark(c, w.say(c, "hello"), 0)
	w.restart(NotifyConfig{After: noticeAtOnce, UnreadAfter: noticeAtOnce})
	if got := w.next(bob); got.Body != "hello" || got.Badge != 1 {
		t.Errorf("notification = %+v", got)
	}
}

func TestExpiredPushAddressIsForgotten(t *testing.T) {
	t.Parallel()
	w := openNotifyWorld(t, NotifyConfig{After: noticeAtOnce})
	gone, kept := w.phone("bob"), w.register("bob", 2, w.web.Subscribe())
	w.web.Script(gone.address.Address, pushtest.Reply{Status: http.StatusGone})
	w.say(w.direct("bob"), "hello")
	w.drain()
	if left := w.n.consumers.push.Of(kept.User); len(left) != 1 || left[0].Device != kept.id {
		t.Errorf("addresses = %v, want only that of the second device", left)
	}
}

func TestPushRegistryRefusals(t *testing.T) {
	t.Parallel()
	ctx, keys, handset := t.Context(), t.TempDir(), chat.Device{ID: parley.DeviceID{1}}
	address := pushtest.NewWeb(t).Subscribe()
	for _, c := range []struct {
		n    *Node
		code parley.Code
	}{
		{start(t, keys, nil), parley.BadRequest}, // a private address without --push-allow
		{start(t, t.TempDir(), func(c *Config) { c.Dev, c.Keys = false, keys+"/dev.key" }), parley.Unsupported},
	} {
		registry := c.n.consumers.push.registry()
		bob, err := c.n.service.Enter(ctx, parley.DefaultTenant, "bob", [16]byte{})
		if err != nil {
			t.Fatal(err)
		}
		if err := registry.Set(ctx, bob, handset, address); !errors.Is(err, c.code) {
			t.Errorf("Set = %v, want %v", err, c.code)
		}
		if err := registry.Set(ctx, bob, handset, parley.PushAddress{}); err != nil {
			t.Errorf("removing = %v", err)
		}
		offered := c.code != parley.Unsupported
		if s := c.n.consumers.hub.Stats(); s.Enabled || (len(s.Consumers) > 0) != offered ||
			registry.Offers(parley.WebPush) != offered || (registry.WebKey() != nil) != offered {
			t.Errorf("with a provider: %v; the hub has %+v", offered, s)
		}
	}
}

func TestDataOnlyIsChosenPerAddress(t *testing.T) {
	t.Parallel()
	fcm, ctx := pushtest.NewFCM(t), t.Context()
	n := start(t, t.TempDir(), func(c *Config) {
		c.Push.FCM, c.Notify.After, c.Notify.NoBadgeUpdates = FCMConfig(fcm.Options), noticeAtOnce, true
	})
	w, token := &notifyWorld{t: t, n: n, numbers: map[parley.ConversationID]uint32{}}, tokenOf(t, n, `{"user":"bob"}`)
	plain, byREST, bySDK := fcm.Device(parley.FCM), fcm.Device(parley.FCM), fcm.Device(parley.FCMInstallation)
	byREST.DataOnly, bySDK.DataOnly = true, true
	for i, a := range []parley.PushAddress{plain, byREST} {
		askHTTP(t, n, token, fmt.Sprintf("PUT /devices/%v/push", parley.DeviceID{byte(i + 1)}),
			fmt.Sprintf(`{"provider":"fcm","address":%q,"data_only":%v}`, a.Address, a.DataOnly))
	}
	app, err := client.Open(client.Options{
		URL: "ws" + strings.TrimPrefix(n.URL(), "http"), Store: client.NewMemoryStore(),
		Token: func(context.Context) (string, error) { return token, nil },
	})
	w.check(err)
	w.check(app.Push().Register(ctx, bySDK))
	settings, err := app.Push().Settings(ctx)
	if w.check(errors.Join(err, app.Close())); !settings.Address.DataOnly {
		t.Errorf("settings = %+v", settings)
	}
	w.ann = connect(t, n, "ann", wire.Binary)
	w.say(w.direct("bob"), "hello")
	for _, a := range []parley.PushAddress{plain, byREST, bySDK} {
		if m := fcm.Next(a.Address); m.Content.Body != "hello" || strings.Contains(string(m.Body), `"notification"`) == a.DataOnly {
			t.Errorf("data-only %v: %s", a.DataOnly, m.Body)
		}
	}
}
