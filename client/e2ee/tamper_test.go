package e2ee

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// carriers returns the parts of a server message that have a type and belong to an encrypted message.
func carriers(m *wire.ServerMessage, kind protoreflect.MessageDescriptor) (found []protoreflect.Message) {
	var all []proto.Message
	for message := range messagesOf(m) {
		if message.Kind != wire.Kind_KIND_SYSTEM {
			all = append(all, message)
		}
		for _, r := range message.Reactions {
			all = append(all, r)
		}
	}
	for _, e := range m.GroupLog.GetEntries() {
		if e.Handshake == nil {
			all = append(all, e)
		}
	}
	for _, b := range m.Edits.GetBodies() {
		all = append(all, b)
	}
	for _, part := range all {
		if part.ProtoReflect().Descriptor() == kind {
			found = append(found, part.ProtoReflect())
		}
	}
	return found
}

// another returns a value that differs from v. Strings become the name of a member.
func another(v protoreflect.Value) protoreflect.Value {
	switch x := v.Interface().(type) {
	case bool:
		return protoreflect.ValueOf(!x)
	case uint32:
		return protoreflect.ValueOf(x + 1)
	case uint64:
		return protoreflect.ValueOf(x + 1)
	case int64:
		return protoreflect.ValueOf(x + 1)
	case protoreflect.EnumNumber:
		return protoreflect.ValueOf(protoreflect.EnumNumber(wire.Kind_KIND_TEXT))
	case string:
		if x == "bob" {
			return protoreflect.ValueOf("ann")
		}
		return protoreflect.ValueOf("bob")
	case []byte:
		altered := append(slices.Clone(x), make([]byte, max(16-len(x), 0))...)
		altered[len(altered)-1]++
		return protoreflect.ValueOf(altered)
	case protoreflect.List:
		x.Append(another(x.NewElement()))
	}
	return v
}

// tamperings change one field in all parts of a server message that have it.
var tamperings = map[string]func([]protoreflect.Message, protoreflect.FieldDescriptor){
	"alter": func(parts []protoreflect.Message, f protoreflect.FieldDescriptor) {
		for _, part := range parts {
			if f.IsList() || f.Message() != nil {
				part.Set(f, another(part.NewField(f)))
			} else {
				part.Set(f, another(part.Get(f)))
			}
		}
	},
	"remove": func(parts []protoreflect.Message, f protoreflect.FieldDescriptor) {
		for _, part := range parts {
			part.Clear(f)
		}
	},
	"swap": func(parts []protoreflect.Message, f protoreflect.FieldDescriptor) {
		for pair := range slices.Chunk(parts, 2) {
			var before []protoreflect.Message
			for _, part := range pair {
				before = append(before, proto.Clone(part.Interface()).ProtoReflect())
				part.Clear(f)
			}
			for i, other := range slices.Backward(before) {
				if other.Has(f) {
					pair[len(pair)-1-i].Set(f, other.Get(f))
				}
			}
		}
	},
}

// claims lists what a device shows about the messages that it can read. Edits end in "!".
func claims(messages []client.Message) (all []string) {
	name := func(m *client.Message) string { return strings.TrimSuffix(m.Text(), "!") }
	readable := make(map[parley.Seq]string)
	for i := range messages {
		if m := &messages[i]; m.Kind != parley.KindSystem && m.Unreadable == "" && !m.Deleted {
			readable[m.Seq] = name(m)
		}
	}
	for i := range messages {
		m := &messages[i]
		if _, ok := readable[m.Seq]; !ok {
			continue
		}
		all = append(all, "text "+m.Text(),
			fmt.Sprintln(name(m), m.From, m.Kind, m.Forwarded, m.Mentions, m.Media, m.Metadata, m.Event, m.Imported),
			fmt.Sprintln(name(m), m.Card, m.MentionsEveryone, m.Notice, m.Silent))
		if target, ok := readable[m.ReplyTo]; ok {
			all = append(all, name(m)+" answers "+target)
		}
		for _, r := range m.Reactions {
			all = append(all, fmt.Sprintln(name(m), r))
		}
	}
	return all
}

// Whatever the server does to a field, a device shows the truth or nothing.
func TestTamperedFields(t *testing.T) {
	w := newWorld(t)
	ann, bob, cem, laptop := w.device("ann"), w.device("bob"), w.device("cem"), w.device("bob")
	laptop.stop()
	id := ann.group("bob", "cem")
	first := ann.say(id, "Coffee?")
	second := ann.say(id, "Quit?")
	agree(id, ann, bob, cem)
	media, err := cem.Upload(w.ctx, id, "", strings.NewReader("file"))
	check(t, err)
	draft, err := cem.SendWith(id, parley.KindText, []byte("Yes"), client.Extras{
		ReplyTo: first, Forwarded: true, Mentions: []string{"ann"}, Media: []parley.MediaID{media}, Metadata: `{"a":1}`, Card: offer,
	})
	check(t, err)
	yes := cem.sent(draft)
	own := bob.say(id, "Mine")
	check(t, bob.EditText(w.ctx, id, own, "Mine!"))
	check(t, ann.React(w.ctx, id, yes, "👍"))
	check(t, bob.React(w.ctx, id, yes, "🎉"))
	bob.reads(id, "Coffee?", "Quit?", "Yes 👍1 🎉1*", "Mine!")
	messages, err := bob.History(w.ctx, id, parley.SeqRange{})
	check(t, err)
	truth := claims(messages)
	for _, d := range []*device{ann, bob, cem} {
		d.stop()
	}

	memory, _ := laptop.enc.vault.db.(*memoryDatabase)
	unread := slices.Clone(memory.records)
	laptop.enc.leaving.Store(true) // it sends no notes, so every view starts from the same group log
	view := func(f filter) []string {
		memory.records, laptop.store = slices.Clone(unread), client.NewMemoryStore()
		laptop.filtered(f)
		defer laptop.stop()
		eventually(t, func() string {
			_, err := laptop.Conversation(id)
			return unless(err == nil, "%v", err)
		})
		_, _ = laptop.History(w.ctx, id, parley.SeqRange{}) // it fails if sequences are missing
		messages, _, err := laptop.Messages(id, parley.SeqRange{})
		check(t, err)
		return claims(messages)
	}
	harmless := []string{
		"from", "text", "event", "reply_to", "forwarded", "mentions", "media", "metadata", "imported", "users", "mine", "count",
		"card", "notice", "silent", "mentions_everyone",
	}
	for _, kind := range []proto.Message{&wire.Message{}, &wire.Reaction{}, &wire.Entry{}, &wire.Body{}} {
		descriptor := kind.ProtoReflect().Descriptor()
		for i := range descriptor.Fields().Len() {
			field := descriptor.Fields().Get(i)
			for how, tamper := range tamperings {
				central := slices.Contains([]string{"from", "data", "seq", "users"}, string(field.Name()))
				if field.Name() == "handshake" || (how != "alter" && !central && !testenv.Long()) { // TestAddedLeaf has handshakes
					continue
				}
				shown := view(func(_ *wire.Request, m *wire.ServerMessage) { tamper(carriers(m, descriptor), field) })
				for _, claim := range shown {
					if !slices.Contains(truth, claim) && claim != "text Mine" { // the server can drop the edit
						t.Errorf("%s %s: shows %q", how, field.FullName(), claim)
					}
				}
				if slices.Contains(harmless, string(field.Name())) && !slices.Equal(shown, truth) {
					t.Errorf("%s %s: shows %q, want %q", how, field.FullName(), shown, truth)
				}
			}
		}
	}

	// The reply follows its question to another sequence.
	r := w.raw("ann", ann.id())
	swapped := map[parley.Seq][]byte{first: r.message(id, second).Data, second: r.message(id, first).Data}
	shown := view(func(_ *wire.Request, m *wire.ServerMessage) {
		for message := range messagesOf(m) {
			if data := swapped[parley.Seq(message.Seq)]; data != nil {
				message.Data = slices.Clone(data)
			}
		}
	})
	if shown[0] != "text Quit?" || !slices.Contains(shown, "Yes answers Coffee?") {
		t.Errorf("swapped questions: %q", shown)
	}
}

// A pushed reaction is the user's own only if they encrypted it.
func TestTamperedReactor(t *testing.T) {
	w := newWorld(t)
	ann := w.device("ann")
	bob := w.offline("bob").filtered(func(_ *wire.Request, m *wire.ServerMessage) {
		if m.Amendment != nil {
			m.Amendment.By = "bob"
		}
	})
	id := ann.direct("bob")
	one := ann.say(id, "one")
	bob.reads(id, "one")
	check(t, ann.React(w.ctx, id, one, "👍"))
	bob.reads(id, "one 👍1")
}

// conceal hides from a device that a user is a member, and gives their messages another author.
func conceal(user, author string) filter {
	return func(_ *wire.Request, m *wire.ServerMessage) {
		if m.Members != nil {
			m.Members.Members = slices.DeleteFunc(m.Members.Members, func(m *wire.Member) bool { return m.User == user })
		}
		for message := range messagesOf(m) {
			if e := message.Event; e != nil && slices.Contains(e.Users, user) {
				e.Type, e.Users = wire.EventType_EVENT_DESCRIBED, nil
			}
			if message.From == user {
				message.From = author
			}
		}
	}
}

func (d *device) strangers(id parley.ConversationID, want int) {
	d.t.Helper()
	eventually(d.t, func() string {
		s, err := d.enc.Status(id)
		return unless(s.Strangers == want, "%s: status %+v, %v; want %d strangers", d.user, s, err, want)
	})
}

func TestAddedLeaf(t *testing.T) {
	w := newWorld(t)
	ann, eve, cem := w.device("ann"), w.device("eve"), w.device("cem")
	var victims []*device
	for _, author := range []string{"", "ann", "eve"} {
		victims = append(victims, w.offline("bob").filtered(conceal("eve", author)))
	}
	away := w.device("bob")
	away.stop()
	id := ann.group("bob")
	ann.say(id, "one")
	check(t, ann.AddMembers(w.ctx, id, "eve", "cem"))
	eve.say(id, "two")
	for _, bob := range victims {
		bob.reads(id, "one", "<invalid>")
		bob.strangers(id, 1)
		bob.stop()
	}

	// A member who came and went while the device was offline is no stranger.
	cem.say(id, "three")
	check(t, cem.Leave(w.ctx, id))
	away.online().reads(id, "one", "two", "three")
	away.strangers(id, 0)
}

// A third user joins a direct conversation's group, and writes without a name.
func TestAddedLeafInDirectConversation(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	id := ann.direct("bob")
	ann.say(id, "one")
	agree(id, ann, bob)
	number, err := bob.enc.SafetyNumber(id, "ann")
	check(t, err)
	check(t, bob.enc.Verify(id, "ann", number))
	ann.stop()
	bob.stop()

	r := w.raw("ann", ann.id())
	latest, last := r.group(id).Latest, r.ask(&wire.Request{State: &wire.GetState{Conversation: id[:]}}).State.Last
	join, ciphertext := intrude(t, id, latest.Handshake)
	entry := &wire.Entry{Number: 1000, After: last, At: time.Now().UnixMicro(), Handshake: join}
	r.send(id, r.message(id, parley.Seq(last)).Data) // takes the sequence
	bob.filtered(func(q *wire.Request, m *wire.ServerMessage) {
		if log := m.GroupLog; log != nil && q.GroupLog.From <= entry.Number {
			log.Entries, log.Next = append(log.Entries, entry), entry.Number+1
		}
		for message := range messagesOf(m) {
			if message.Seq > last {
				message.From, message.Data = "", ciphertext
			}
		}
	})
	bob.reads(id, "one", "<invalid>")
	bob.strangers(id, 1)
	if verified, err := bob.enc.Verified(id, "ann"); verified || err != nil || !bob.stores("forged") {
		t.Errorf("verified %v, %v; decrypted %v", verified, err, bob.stores("forged"))
	}
}

// intrude returns eve's external commit, and a message in its epoch.
func intrude(t *testing.T, id parley.ConversationID, latest *wire.Handshake) (*wire.Handshake, []byte) {
	module, err := mls.New("")
	check(t, err)
	check(t, errors.Join(module.Load(mls.DeviceScope, nil), module.Load(id, nil)))
	key, err := module.CreateDevice("eve", parley.DeviceID{1})
	check(t, err)
	join := mls.Proposal{Type: mls.Join, GroupInfo: latest.GroupInfo, Tree: latest.Tree.Data, Roster: latest.Roster}
	h, err := module.Commit(id, join, time.Now())
	check(t, err)
	_, err = module.Confirm(id, time.Now())
	check(t, err)
	content, err := (&wire.Content{Kind: wire.Kind_KIND_TEXT, Text: "forged"}).MarshalVT()
	check(t, err)
	ciphertext, err := module.Encrypt(id, content)
	check(t, errors.Join(err, module.Close()))
	return &wire.Handshake{
		Type: wire.HandshakeType_HANDSHAKE_JOIN, Group: h.Group, Epoch: h.Epoch, Commit: partOf(h.Commit), SignatureKey: key,
		Roster: h.Roster, Count: latest.Count + 1, Incarnation: latest.Incarnation,
	}, ciphertext
}

// Devices delete a message when its timer ends, without the server.
func TestOwnTimer(t *testing.T) {
	w := newWorld(t)
	var ahead atomic.Int64
	ann, bob := w.offline("ann"), w.offline("bob")
	for _, d := range []*device{ann, bob} {
		uptime := d.enc.timerClock.uptime
		d.enc.timerClock.uptime = func() time.Duration { return uptime() + time.Duration(ahead.Load()) }
	}
	bob.enc.clock = func() time.Time { return time.Now().Add(24 * time.Hour) } // it is wrong
	bob.filtered(func(_ *wire.Request, m *wire.ServerMessage) {
		for message := range messagesOf(m) {
			message.At += (48 * time.Hour).Microseconds()
		}
	})
	id := ann.online().direct("bob")
	ann.say(id, "stays")
	check(t, ann.SetTimer(w.ctx, id, time.Hour))
	ann.say(id, "goes")
	check(t, ann.SetTimer(w.ctx, id, 0))
	ann.say(id, "stays too")
	bob.reads(id, "stays", "goes", "stays too")
	bob.stop()
	bob.line.down.Store(true)

	ahead.Store(int64(61 * time.Minute))
	signal(ann.enc.timers)
	bob.start()
	if got, err := bob.transcript(id); !slices.Equal(got, []string{"stays", "stays too"}) || bob.stores("goes") {
		t.Errorf("bob reads %q, %v", got, err)
	}
	ann.forgets("goes")
	ann.reads(id, "stays", "stays too")

	// The server still has it.
	ann.stop()
	ann.store = client.NewMemoryStore()
	ann.online().reads(id, "stays", "<deleted>", "stays too")
}

func TestWelcomeIsReadBeforePruning(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	bob.stop()
	id := ann.direct("bob")
	ann.say(id, "one")
	ann.stop()
	w.ahead.Store(int64(125 * 24 * time.Hour))
	bob.filtered(func(_ *wire.Request, m *wire.ServerMessage) {
		if m.SyncPage != nil && !closed(bob.session().returning) { // as if the sync were slow
			m.SyncPage, m.Error = nil, &wire.Error{Code: uint32(parley.Unavailable)}
		}
	})
	bob.reads(id, "one")
}

func TestKeysAreRenewedDaily(t *testing.T) {
	w := newWorld(t)
	ann := w.device("ann")
	ann.stop()
	w.ahead.Store(int64(25 * time.Hour))
	status := w.raw("ann", ann.online().id()).ask(&wire.Request{PublishKeys: &wire.PublishKeys{}}).KeyStatus
	if left := time.UnixMicro(status.Expires).Sub(time.UnixMicro(status.Now)); left < renewBefore {
		t.Errorf("the keys last %v", left)
	}
}
