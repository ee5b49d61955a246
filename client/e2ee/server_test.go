package e2ee

import (
	"bytes"
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/internal/layer"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// filter changes what the server sends to a device. The request is nil for a push. Calls do
// not overlap.
type filter func(q *wire.Request, m *wire.ServerMessage)

type filteredLayer struct {
	hook
	f filter
}

func (l filteredLayer) Layer() layer.Layer { return l }

func (l filteredLayer) Start(host layer.Host, login layer.Login) (layer.Session, error) {
	s, err := l.hook.Start(filteredHost{host, l.f}, login)
	return filteredSession{s, l.f}, err
}

type filteredHost struct {
	layer.Host
	f filter
}

func (h filteredHost) Ask(requests []*wire.Request, reply func(int, *wire.ServerMessage)) {
	h.Host.Ask(requests, func(i int, m *wire.ServerMessage) {
		if m != nil {
			h.f(requests[i], m)
		}
		reply(i, m)
	})
}

type filteredSession struct {
	layer.Session
	f filter
}

func (s filteredSession) Reply(q *wire.Request, m *wire.ServerMessage) bool {
	s.f(q, m)
	return s.Session.Reply(q, m)
}

func (s filteredSession) Push(m *wire.ServerMessage) bool {
	s.f(nil, m)
	return s.Session.Push(m)
}

func (d *device) filtered(f filter) *device {
	return d.online(func(o *client.Options) { o.Encryption = filteredLayer{hook{d.enc}, f} })
}

func (d *device) session() *session {
	d.enc.mu.Lock()
	defer d.enc.mu.Unlock()
	return d.enc.session
}

func (d *device) noticed(id parley.ConversationID, user string) {
	d.t.Helper()
	eventually(d.t, func() string {
		notices, err := d.enc.Notices(id)
		return unless(slices.ContainsFunc(notices, func(n Notice) bool { return n.User == user }), "notices %v, %v", notices, err)
	})
}

func TestLostPushes(t *testing.T) {
	w := newWorld(t)
	var lose atomic.Bool
	ann := w.device("ann")
	bob := w.offline("bob").filtered(func(q *wire.Request, m *wire.ServerMessage) {
		if q == nil && lose.Load() {
			m.Message, m.Amendment, m.State = nil, nil, nil
		}
	})
	id := ann.direct("bob")
	one, gone := ann.say(id, "one"), ann.say(id, "gone")
	bob.reads(id, "one", "gone")

	// A later push shows the gap: a message, an edit and the end of the epoch.
	lose.Store(true)
	ann.say(id, "two")
	check(t, ann.EditText(w.ctx, id, one, "1"))
	agree(id, w.device("ann"), ann)
	lose.Store(false)
	ann.say(id, "three")
	bob.reads(id, "1", "gone", "two", "three")

	// Only the server's count of pushes does.
	lose.Store(true)
	check(t, ann.React(w.ctx, id, one, "👍"))
	check(t, ann.Delete(w.ctx, id, gone))
	ann.say(id, "four")
	bob.forgets("gone")
	bob.reads(id, "1 👍1", "<deleted>", "two", "three", "four")
}

func TestQueueOverflow(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	id := ann.direct("bob")
	ann.say(id, "one")
	bob.reads(id, "one")
	worker := bob.session().worker(id)
	blocked, resume := make(chan struct{}), make(chan struct{})
	worker.post(task{run: func() error {
		close(blocked)
		return worker.s.await(w.ctx, resume)
	}})
	check(t, worker.s.await(w.ctx, blocked)) // taking a task clears the flag
	for range queueMax + 1 {
		worker.post(task{run: func() error { return nil }})
	}
	ann.say(id, "two")
	eventually(t, func() string {
		worker.s.mu.Lock()
		defer worker.s.mu.Unlock()
		return unless(worker.dropped, "no push was dropped")
	})
	close(resume)
	bob.reads(id, "one", "two")
}

// A device that missed more handshakes than the server keeps reads its own epoch, and joins again.
func TestMissedHandshakes(t *testing.T) {
	var hidden uint64 // the short form omits the second handshake, as the server would
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	id := ann.direct("bob")
	ann.say(id, "one")
	before := agree(id, ann, bob)
	bob.stop()
	ann.say(id, "two")
	worker := ann.session().worker(id)
	if !testenv.Long() {
		hidden = w.raw("ann", ann.id()).group(id).Latest.Handshake.Count + 1
	}
	for range testenv.Size(2, 2, chat.HandshakesKept+1) {
		check(t, ann.enc.online(w.ctx, func(*session) error {
			return worker.do(w.ctx, func() error {
				worker.state.Rotate = true
				return worker.reconcile(encrypt)
			})
		}))
	}
	ann.say(id, "missed")
	bob.filtered(func(_ *wire.Request, m *wire.ServerMessage) {
		if log := m.GroupLog; log != nil {
			log.Entries = slices.DeleteFunc(log.Entries, func(e *wire.Entry) bool { return e.Handshake != nil && e.Handshake.Count == hidden })
		}
	}).say(id, "three")
	ann.say(id, "four")
	bob.reads(id, "one", "two", "missed", "three", "four") // it was resent
	ann.reads(id, "one", "two", "missed", "three", "four")
	if after := agree(id, ann, bob); after.Epoch < before.Epoch+3 {
		t.Errorf("epoch %d after %d: the group was replaced", after.Epoch, before.Epoch)
	}
}

func TestOwnCommitInvalid(t *testing.T) {
	w := newWorld(t)
	var broken atomic.Pointer[wire.Handshake]
	ann := w.offline("ann").filtered(func(_ *wire.Request, m *wire.ServerMessage) {
		if h := broken.Load(); h != nil && bytes.Equal(m.Group.GetLatest().GetHandshake().GetGroup(), h.Group) {
			for _, d := range m.Group.Devices {
				m.Group.Remove = append(m.Group.Remove, d.SignatureKey) // the module refuses to remove itself
			}
		}
	})
	bob := w.device("bob")
	id := ann.group("bob")
	ann.say(id, "one")
	r := w.raw("bob", bob.id())
	broken.Store(r.group(id).Latest.Handshake)
	w.device("cem").stop() // or it could join before ann commits
	check(t, ann.AddMembers(w.ctx, id, "cem"))
	ann.say(id, "two")
	bob.reads(id, "one", "two")
	if h := r.group(id).Latest.Handshake; bytes.Equal(h.Group, broken.Load().Group) {
		t.Errorf("the group was not replaced: %v", h.Type)
	}
}

// The client must not take plaintext from a reply that has more than the expected body.
func TestExtraBodies(t *testing.T) {
	w := newWorld(t)
	ann := w.device("ann")
	id, s := ann.group(), ann.session()
	seq := uint64(ann.say(id, "one"))
	forged := func() *wire.Page {
		m := &wire.Message{Seq: seq, From: "ann", Kind: wire.Kind_KIND_TEXT, Text: "forged"}
		return &wire.Page{From: seq, To: seq, Last: seq, Items: []*wire.Item{{Message: m}}}
	}
	for name, extra := range map[string]*wire.ServerMessage{
		"state": {State: &wire.State{}},
		"sync":  {SyncPage: &wire.SyncPage{}},
		"list":  {ListPage: &wire.ListPage{}},
		"error": {Error: &wire.Error{}},
	} {
		extra.Page = forged()
		if !s.Reply(&wire.Request{History: &wire.History{Conversation: id[:]}}, extra) {
			t.Errorf("a page next to a %s is not translated", name)
		}
	}
	m := &wire.ServerMessage{Page: forged()}
	if !s.Reply(&wire.Request{Members: &wire.ListMembers{Conversation: id[:]}}, m) && m.Page != nil {
		t.Error("a page in reply to another request reaches the client")
	}
}

// The layer ignores channels, so the client must not believe that one is encrypted.
func TestEncryptedChannel(t *testing.T) {
	w := newWorld(t)
	ann := w.offline("ann").filtered(func(_ *wire.Request, m *wire.ServerMessage) {
		if m.State != nil {
			m.State.EncryptedSince = 1
		}
	})
	v, err := ann.Create(w.ctx, client.NewConversation{Title: "Channel", Channel: true})
	if err != nil || v.EncryptedSince > 0 {
		t.Errorf("channel %+v, %v", v, err)
	}
}

func TestThirdUserInDirectConversation(t *testing.T) {
	strict.Test(t)
	w := newWorld(t)
	var third atomic.Bool
	ann := w.offline("ann").filtered(func(_ *wire.Request, m *wire.ServerMessage) {
		if m.Members != nil && third.Load() {
			m.Members.Members = append(m.Members.Members, &wire.Member{User: "eve", Role: wire.Role_ROLE_MEMBER})
		}
	})
	w.device("bob")
	id := ann.direct("bob")
	ann.say(id, "one")
	third.Store(true)
	agree(id, w.device("bob"), ann)
	ann.say(id, "two")
	if s, err := ann.enc.Status(id); err != nil || len(s.WaitingFor) > 0 {
		t.Errorf("eve counts as a member: %+v, %v", s, err)
	}
}

// While the server omits a user from the members, nothing is encrypted to their devices and
// the notice about them is kept.
func TestOmittedMember(t *testing.T) {
	w := newWorld(t)
	var omit, deaf atomic.Bool
	var omitted atomic.Int64
	ann := w.offline("ann").filtered(func(q *wire.Request, m *wire.ServerMessage) {
		if m.Members != nil && omit.Load() {
			m.Members.Members = slices.DeleteFunc(m.Members.Members, func(m *wire.Member) bool { return m.User == "bob" })
			omitted.Add(1)
		}
		if q == nil && deaf.Load() {
			m.Message, m.State, m.Check = nil, nil, nil
		}
	})
	bob := w.device("bob")
	id := ann.group("bob")
	ann.say(id, "one")
	agree(id, ann, bob)

	// Ann learns of the new epoch only when she looks for the message to react to.
	deaf.Store(true)
	omit.Store(true)
	agree(id, w.device("bob"), bob)
	two := bob.say(id, "two")
	worker := ann.session().worker(id)
	err := worker.do(w.ctx, func() error {
		_, err := worker.amend(&wire.Request{React: &wire.React{Conversation: id[:], Seq: uint64(two), Emoji: "👍"}})
		return err
	})
	if !errors.Is(err, parley.Unavailable) || omitted.Load() == 0 {
		t.Errorf("a reaction to a group with a stranger: %v", err)
	}
	omit.Store(false)
	deaf.Store(false)
	ann.say(id, "three")
	ann.noticed(id, "bob")
}
