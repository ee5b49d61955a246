package e2eetest

import (
	"bytes"
	"crypto/rand"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/wire"
)

// TestAddedLeaves has the server put a leaf into a verified direct conversation and into a group, by an
// external commit. A third user's leaf must not speak under any name. One that claims to be ann's must be flagged.
func TestAddedLeaves(t *testing.T) {
	t.Parallel()
	for _, p := range []platform{goSDK, nodeJS} {
		t.Run(string(p), func(t *testing.T) {
			t.Parallel()
			d := deploy(t, 1)
			devices := d.signIn("ann go", "vic "+string(p))
			ann, vic := devices[0], devices[1]
			direct := ann.createDirect("vic")
			group, other := ann.create(true, "vic"), ann.create(true, "vic")
			for _, c := range []id{direct, group, other} {
				ann.say(c, "hello")
				vic.awaitText(c, "hello")
				vic.say(c, "hello, ann")
			}
			vic.verify(direct, "ann")
			must(t, unless(vic.safety(direct, "ann").Verified, "ann is not verified"))
			ann.stop()

			mallory := d.newIntruder("mallory", vic)
			for _, c := range []id{direct, group} {
				mallory.join(c)
				for _, name := range []string{"ann", "", "vic", "mallory"} {
					m := mallory.say(c, name)
					vic.awaitStates(c, []message{m}, "invalid")
				}
				await(t, func() error {
					return unless(vic.status(c).Strangers == 1, "%s does not flag the leaf: %+v", vic.name, vic.status(c))
				})
			}
			must(t, unless(!vic.safety(direct, "ann").Verified, "ann is still verified beside a third user's leaf"))

			impostor := d.newIntruder("ann", vic)
			impostor.join(other)
			impostor.say(other, "ann")
			await(t, func() error {
				s := vic.status(other)
				flagged := slices.Contains(s.Unverified, id(impostor.options.DeviceID)) && slices.Contains(s.Notices, "ann")
				return unless(flagged && !vic.safety(other, "ann").Verified, "%s does not flag ann's new leaf: %+v", vic.name, s)
			})
		})
	}
}

// TestSubstitutedKeyPackage has the server hand out a third user's key package for one of ann's devices.
func TestSubstitutedKeyPackage(t *testing.T) {
	t.Parallel()
	d := deploy(t, 1)
	devices := d.signIn("ann go", "ann go", "bob go", "cat node")
	devices[0].stop()
	devices[1].stop()
	for _, v := range devices[2:] {
		module, _ := newModule(t, "mallory", devices[1].id)
		packages, err := module.KeyPackages(1, true, time.Now())
		must(t, err)
		v.network.setFilter(editing(func(k *wire.KeyPackages) { k.Packages[0] = packages[0] }))
		v.network.setOffline(false)
		v.identify()
		c := v.createDirect("ann")
		v.say(c, "secret")
		h := d.observe(v.user).group(c).Latest.Handshake
		hash := identity("mallory", id{})[:16]
		must(t, unless(len(h.Tree.Data) > 0 && !bytes.Contains(h.Tree.Data, hash), "%s has added the third user's leaf", v.name))
	}
}

func newModule(t *testing.T, user string, device id) (*mls.Instance, []byte) {
	module, err := mls.New(moduleCache())
	must(t, err)
	t.Cleanup(func() { must(t, module.Close()) })
	must(t, module.Load(mls.DeviceScope, nil))
	key, err := module.CreateDevice(user, parley.DeviceID(device))
	must(t, err)
	return module, key
}

// intruder is a leaf of the server's making. The real server takes its requests as those of a device of ann,
// and the victim's proxy corrects what that gives away.
type intruder struct {
	*observer
	module  *mls.Instance
	key     []byte
	filter  *filter
	rosters map[string][]byte // by commit
	names   map[string]string // by ciphertext
	numbers map[id]uint32
}

func (d *deployment) newIntruder(user string, victim *device) *intruder {
	x := &intruder{observer: d.observe("ann"), rosters: make(map[string][]byte), names: make(map[string]string), numbers: make(map[id]uint32)}
	cover, _ := newModule(d.t, "ann", id(x.options.DeviceID))
	packages, err := cover.KeyPackages(1, true, time.Now())
	must(d.t, err)
	x.call(&wire.Request{PublishKeys: &wire.PublishKeys{Serial: 1, LastResort: packages[0]}})
	x.module, x.key = newModule(d.t, user, id(x.options.DeviceID))
	x.filter = &filter{rewrite: func(m *wire.ServerMessage) []*wire.ServerMessage {
		edit(m, func(h *wire.Handshake) {
			if roster := x.rosters[string(h.Commit.GetData())]; roster != nil {
				h.Roster, h.SignatureKey = roster, x.key
			}
		})
		edit(m, func(m *wire.Message) {
			if name, ok := x.names[string(m.Data)]; ok {
				m.From = name
			}
		})
		return []*wire.ServerMessage{m}
	}}
	x.filter.answer = func(q *wire.Request) *wire.ServerMessage {
		if q.Commit != nil { // the intruder could not follow it
			return refusal(parley.Unavailable)
		}
		return nil
	}
	victim.network.setFilter(x.filter)
	victim.network.setOffline(false)
	victim.identify()
	return x
}

func (x *intruder) join(c id) {
	g, conversation := x.group(c), parley.ConversationID(c)
	latest := g.Latest.Handshake
	must(x.t, x.module.Load(conversation, nil))
	p := mls.Proposal{Type: mls.Join, GroupInfo: latest.GroupInfo, Tree: latest.Tree.Data, Roster: latest.Roster}
	h, err := x.module.Commit(conversation, p, time.Now())
	must(x.t, err)
	_, err = x.module.Confirm(conversation, time.Now())
	must(x.t, err)
	x.filter.mu.Lock()
	x.rosters[string(h.Commit)] = h.Roster
	x.filter.mu.Unlock()
	x.call(&wire.Request{Commit: &wire.Commit{Conversation: c[:], Handshake: &wire.Handshake{
		Type: wire.HandshakeType_HANDSHAKE_JOIN, Version: g.Version, Group: h.Group, Epoch: h.Epoch,
		Commit: &wire.Part{Data: h.Commit}, Tree: &wire.Part{Data: h.Tree}, GroupInfo: h.GroupInfo,
	}}})
}

// say sends a message, which the victim gets under a name.
func (x *intruder) say(c id, name string) message {
	text := rand.Text()
	plain, err := (&wire.Content{Kind: wire.Kind_KIND_TEXT, Text: text}).MarshalVT()
	must(x.t, err)
	data, err := x.module.Encrypt(parley.ConversationID(c), plain)
	must(x.t, err)
	x.filter.mu.Lock()
	x.names[string(data)] = name
	x.filter.mu.Unlock()
	x.numbers[c]++
	send := &wire.Send{Conversation: c[:], Stream: x.conn.Welcome().Stream, Number: x.numbers[c], Kind: wire.Kind_KIND_CIPHERTEXT, Data: data}
	return message{Seq: x.call(&wire.Request{Send: send}).Sent.Seq, From: name, Text: text}
}
