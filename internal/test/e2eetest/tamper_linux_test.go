package e2eetest

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// unrelated lists the types that the victims need not receive, because no encrypted message is shown by them.
// TestAddedLeaves covers KeyPackages.
var unrelated = []protoreflect.Name{
	"Badge", "Check", "Device", "Devices", "Error", "Expired", "GoingAway", "InviteCode", "Invited", "Invites", "KeyPackages",
	"MarksChanged", "Policy", "Presence", "Presences", "Profile", "Profiles", "PushSettings", "TokenExpiring", "Typing",
	"UserFile", "UserFiles", "Controls", "Override",
	"Appended", "Hit", "SearchPage", "TextPart", // the SDKs ignore them for encrypted messages
	"DirectNote", "DirectNotes", // only for a former member, and signed: see TestAnswerOfAnUnlistedDeviceIsIgnored in client/e2ee
	"Tally", "Voters", // the server cannot count an encrypted poll; forgedTally and play.answer forge them
	"CallStatus",                  // a call's key is in its encrypted card
	"FoundMember", "FoundMembers", // only profiles
	"ReactionTotals", "ReadResult", "ReadResults", // the SDKs ignore them in an encrypted conversation
	"Deletions", // the SDKs turn each into an Amendment before the encryption layer sees it
}

// forgedTally is what Annotation.tallies/alter adds, since an honest server sends no sample.
var forgedTally = &wire.Tally{Count: 1, Users: []string{"dan"}}

// always lists the cases that the short form runs besides its sample.
var always = []string{
	"Message.from/remove", "Message.from/swap", "Message.data/swap", "Message.reply_to/alter", "Ticket.url/swap",
	"State.version/remove", "Message.seq/swap", "Message.deleted/alter", "Message.media/alter",
	"Message.thread/swap", "EncryptedValue.user/swap",
}

// erasure is the case that is the same as the server's report that the peer of a direct conversation was erased.
// The threat model lists it: that user, and no other, may then be shown without a name.
const erasure = "Member.user/remove"

// TestTamperedFields alters, removes and swaps each field of what a device receives, with the messages
// pushed and fetched. Every case starts from a copy of the same stores, and changes nothing on the server.
// The device must show what was sent or nothing: see play.check.
func TestTamperedFields(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	p := newPlay(t)
	received := samples{}
	received.add(p.pushes...)
	for _, v := range p.victims {
		for _, pushed := range []bool{true, false} {
			shown := p.perform(t, v, pushed, func(m *wire.ServerMessage) bool {
				received.add(m)
				return false
			})
			must(t, errors.Join(p.check(shown), p.checkComplete(shown), p.checkFeaturesComplete(shown)))
		}
	}
	var cases []tampering
	for _, m := range reachable((&wire.ServerMessage{}).ProtoReflect().Descriptor(), nil) {
		if received[m.FullName()] == nil && !slices.Contains(unrelated, m.Name()) {
			t.Errorf("no victim receives a %s: extend the play, or list it as unrelated", m.Name())
		}
		cases = append(cases, received.tamperings(m)...)
	}
	received[proto.MessageName(forgedTally)] = []protoreflect.Message{forgedTally.ProtoReflect()}
	every := testenv.Depth(1, 41, 1)
	for _, v := range p.victims {
		t.Run(string(v.platform), func(t *testing.T) {
			t.Parallel()
			for i, x := range cases {
				for route, name := range []string{"pushed", "fetched"} {
					if every > 1 && !slices.Contains(always, x.name) && i%(2*every) != route*every {
						continue
					}
					t.Run(x.name+"/"+name, func(t *testing.T) {
						shown := p.perform(t, v, route == 0, x.apply)
						if x.name == erasure {
							shown.restoreName("ann")
						}
						must(t, p.check(shown))
					})
				}
			}
		})
	}
}

// reachable adds a type and all that it can contain.
func reachable(m protoreflect.MessageDescriptor, all []protoreflect.MessageDescriptor) []protoreflect.MessageDescriptor {
	if m == nil || slices.Contains(all, m) {
		return all
	}
	all = append(all, m)
	for i := range m.Fields().Len() {
		all = reachable(m.Fields().Get(i).Message(), all)
	}
	return all
}

// samples holds what an honest server has sent, by type.
type samples map[protoreflect.FullName][]protoreflect.Message

func (s samples) add(messages ...*wire.ServerMessage) {
	for _, m := range messages {
		walk(proto.Clone(m).ProtoReflect(), func(nested protoreflect.Message) {
			name := nested.Descriptor().FullName()
			s[name] = append(s[name], nested)
		})
	}
}

// tampering changes one field wherever it occurs.
type tampering struct {
	name   string
	field  protoreflect.FieldDescriptor
	change func(protoreflect.Message)
}

func (x tampering) apply(m *wire.ServerMessage) bool {
	before := proto.Clone(m)
	walk(m.ProtoReflect(), func(nested protoreflect.Message) {
		if nested.Descriptor() == x.field.ContainingMessage() {
			x.change(nested)
		}
	})
	return !proto.Equal(before, m)
}

// tamperings returns the cases for a type's fields, except for those that would change nothing.
func (s samples) tamperings(m protoreflect.MessageDescriptor) (all []tampering) {
	for i := 0; i < m.Fields().Len() && s[m.FullName()] != nil; i++ {
		f := m.Fields().Get(i)
		add := func(op string, change func(protoreflect.Message)) {
			all = append(all, tampering{fmt.Sprintf("%s.%s/%s", m.Name(), f.Name(), op), f, change})
		}
		var values []protoreflect.Message // each with another value of the field
		find := func(m protoreflect.Message) int {
			return slices.IndexFunc(values, func(other protoreflect.Message) bool { return other.Get(f).Equal(m.Get(f)) })
		}
		for _, sample := range s[m.FullName()] {
			if sample.Has(f) && find(sample) < 0 {
				values = append(values, sample)
			}
		}
		add("alter", func(m protoreflect.Message) { s.alter(m, f) })
		if len(values) > 0 {
			add("remove", func(m protoreflect.Message) { m.Clear(f) })
		}
		if len(values) > 1 {
			add("swap", func(m protoreflect.Message) { // the first value with the second, and so on
				if j := find(m); j >= 0 && j^1 < len(values) {
					m.Set(f, copyOf(values[j^1]).Get(f))
				}
			})
		}
	}
	return all
}

func copyOf(m protoreflect.Message) protoreflect.Message {
	return proto.Clone(m.Interface()).ProtoReflect()
}

// alter changes a value a little, sets one that is absent, or adds to a list.
func (s samples) alter(m protoreflect.Message, f protoreflect.FieldDescriptor) {
	sample := func(empty protoreflect.Value) protoreflect.Value {
		if all := s[f.Message().FullName()]; all != nil {
			return protoreflect.ValueOfMessage(copyOf(all[0]))
		}
		return empty
	}
	switch {
	case f.IsList() && f.Message() != nil:
		list := m.Mutable(f).List()
		list.Append(sample(list.NewElement()))
	case f.IsList():
		list := m.Mutable(f).List()
		list.Append(altered(list.NewElement()))
	case f.Message() != nil:
		m.Set(f, sample(m.NewField(f)))
	default:
		m.Set(f, altered(m.Get(f)))
	}
}

func altered(value protoreflect.Value) protoreflect.Value {
	switch v := value.Interface().(type) {
	case bool:
		return protoreflect.ValueOf(!v)
	case string:
		return protoreflect.ValueOf(v + "cat") // an empty one becomes a user
	case []byte:
		v = slices.Clone(v)
		if len(v) == 0 {
			v = make([]byte, len(id{}))
		}
		v[len(v)-1]++
		return protoreflect.ValueOf(v)
	case protoreflect.EnumNumber:
		return protoreflect.ValueOf(v + 1)
	case int64:
		return protoreflect.ValueOf(v + 1)
	case uint32:
		return protoreflect.ValueOf(v + 1)
	case uint64:
		return protoreflect.ValueOf(v + 1)
	}
	panic(fmt.Sprintf("cannot alter a %T", value.Interface()))
}
