package apitest

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/mlstest"
	"github.com/parleychat/parley/wire"
)

type socketExample struct {
	effect  effect
	request *wire.Request
}

// socketExamples returns at least one valid request of each type.
func socketExamples(w *world, s *socket) []socketExample {
	c, encrypted, bob := w.group.bytes(), w.encrypted.bytes(), w.bob.name
	image := s.draft(w.group, "")
	image.Send.Kind, image.Send.Data = wire.Kind_KIND_IMAGE, []byte("{}")
	return []socketExample{
		{reads, &wire.Request{History: &wire.History{Conversation: c}}},
		{reads, &wire.Request{Sync: &wire.Sync{}}},
		{reads, &wire.Request{Members: &wire.ListMembers{Conversation: c}}},
		{reads, &wire.Request{State: &wire.GetState{Conversation: c}}},
		{reads, &wire.Request{State: &wire.GetState{ExternalId: w.external}}},
		{reads, &wire.Request{FindSent: &wire.FindSent{Conversation: c, Stream: w.streamOf(s), Number: 1}}},
		{reads, &wire.Request{Presence: &wire.GetPresence{Users: names(w.ann, w.bob)}}},
		{reads, &wire.Request{Watch: &wire.Watch{Conversations: [][]byte{c}}}},
		{reads, &wire.Request{Devices: &wire.ListDevices{}}},
		{reads, &wire.Request{Profiles: &wire.GetProfiles{Users: names(w.ann, w.bob)}}},
		{reads, &wire.Request{Amendments: &wire.GetAmendments{Conversation: c}}},
		{reads, &wire.Request{Edits: &wire.GetEdits{Conversation: c, Seq: w.seq}}},
		{reads, &wire.Request{PinnedMessages: &wire.GetPinnedMessages{Conversation: c}}},
		{reads, &wire.Request{Voters: &wire.GetVoters{Conversation: c, Seq: w.poll}}},
		{reads, &wire.Request{Thread: &wire.GetThread{Conversation: c, Root: w.poll}}},
		{reads, &wire.Request{Threads: &wire.GetThreads{Conversation: c}}},
		{writes, &wire.Request{FollowThread: &wire.FollowThread{Conversation: c, Root: w.poll}}},
		{writes, &wire.Request{Call: &wire.Call{Conversation: c, Action: wire.CallAction_CALL_ACTION_CHECK}}},
		{writes, &wire.Request{Annotate: &wire.Annotate{
			Conversation: c, Seq: w.poll, Type: wire.AnnotationType_ANNOTATION_VOTE, Value: []byte{2, 0},
		}}},
		{reads, &wire.Request{Invites: &wire.ListInvites{Conversation: c}}},
		{reads, &wire.Request{LookAtInvite: &wire.LookAtInvite{Code: w.code}}},
		{reads, &wire.Request{List: &wire.GetList{}}},
		{reads, &wire.Request{Badge: &wire.GetBadge{}}},
		{reads, &wire.Request{Download: &wire.Download{Conversation: c, Media: idBytes(w.media)}}},
		{reads, &wire.Request{SearchMessages: &wire.SearchMessages{Query: "a"}}},
		{reads, &wire.Request{SearchUsers: &wire.SearchUsers{Query: "a"}}},
		{reads, &wire.Request{SearchMembers: &wire.SearchMembers{Query: "a"}}},
		{reads, &wire.Request{ReadBatch: &wire.ReadBatch{Reads: []*wire.Read{
			{History: &wire.History{Conversation: c}},
			{Members: &wire.ListMembers{Conversation: c}},
			{Amendments: &wire.GetAmendments{Conversation: c}},
		}}}},
		{reads, &wire.Request{Push: &wire.GetPush{}}},
		{reads, &wire.Request{Group: &wire.GetGroup{Conversation: encrypted}}},
		{reads, &wire.Request{GroupLog: &wire.GetGroupLog{Conversation: encrypted}}},
		{writes, getUserFile("backup/a")}, // its file is stored first
		{reads, &wire.Request{ListUserFiles: &wire.ListUserFiles{}}},
		{writes, putUserFile("backup/a", "content")},
		{writes, &wire.Request{DeleteUserFiles: &wire.DeleteUserFiles{Name: "link/"}}},
		{reads, &wire.Request{GetDeviceLists: &wire.GetDeviceLists{Conversation: encrypted, Users: names(w.ann, w.bob)}}},
		{removes, &wire.Request{SetDeviceList: &wire.SetDeviceList{List: []byte("list")}}},
		{writes, &wire.Request{PublishKeys: &wire.PublishKeys{}}},
		{writes, &wire.Request{ClaimKeys: &wire.ClaimKeys{Conversation: encrypted, Devices: []*wire.DeviceKey{
			{User: bob, Device: w.device[:], SignatureKey: make([]byte, 32)},
		}}}},
		{removes, &wire.Request{Commit: &wire.Commit{Conversation: encrypted, Handshake: &wire.Handshake{
			Type:      wire.HandshakeType_HANDSHAKE_CREATE,
			Version:   1,
			Group:     slices.Concat(encrypted, c),
			Tree:      &wire.Part{Data: []byte{1}},
			GroupInfo: []byte{1},
		}}}},
		{removes, &wire.Request{SendNote: &wire.SendNote{
			Conversation: encrypted, Data: mlstest.PrivateMessage(slices.Concat(encrypted, c), 0, []byte("note")),
		}}},
		{writes, &wire.Request{SendDirectNote: &wire.SendDirectNote{Conversation: encrypted, User: bob, Data: []byte("note"), Seq: 1}}},
		{reads, &wire.Request{DirectNotes: &wire.GetDirectNotes{}}},
		{removes, &wire.Request{WithdrawDevice: &wire.WithdrawDevice{}}},
		{writes, setPush(webAddress())},
		{writes, s.draft(w.group, "hello")},
		{writes, image},
		{reads, &wire.Request{GetText: &wire.GetText{Conversation: c, Seq: w.reply}}},
		{writes, &wire.Request{StopText: &wire.StopText{Conversation: c, Seq: w.reply}}},
		{removes, &wire.Request{AppendText: &wire.AppendText{Conversation: c, Seq: w.reply, Text: "part"}}},
		{removes, &wire.Request{FinishText: &wire.FinishText{Conversation: c, Seq: w.reply, Text: "whole"}}},
		{writes, &wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: c, Delivered: 1, Read: 1}}}}},
		{writes, &wire.Request{Create: &wire.Create{Title: "Group", Members: []string{bob}}}},
		{writes, &wire.Request{Create: &wire.Create{Peer: w.cem.name}}},
		{writes, &wire.Request{Prefer: &wire.Prefer{Conversation: c, Pin: new(false)}}},
		{writes, &wire.Request{Rename: &wire.Rename{Conversation: c, Title: "Renamed"}}},
		{writes, &wire.Request{Typing: &wire.Typing{Conversation: c, Active: true}}},
		{writes, &wire.Request{SetProfile: &wire.SetProfile{Name: new("Ann")}}},
		{writes, &wire.Request{Edit: &wire.Edit{Conversation: c, Seq: w.seq, Text: "edited"}}},
		{writes, &wire.Request{React: &wire.React{Conversation: c, Seq: w.seq, Emoji: "👍"}}},
		{writes, &wire.Request{Describe: &wire.Describe{Conversation: c, Description: new("About")}}},
		{writes, &wire.Request{Invite: &wire.Invite{Conversation: c}}},
		{writes, &wire.Request{Join: &wire.Join{Code: w.code}}},
		{writes, &wire.Request{Report: &wire.Report{Conversation: c, Seqs: []uint64{w.seq + 1}}}},
		{writes, &wire.Request{Upload: &wire.Upload{Conversation: c, Size: 1, Type: "image/png", Sha256: make([]byte, 32)}}},
		{writes, &wire.Request{ForwardFile: &wire.ForwardFile{Conversation: c, Source: c, Media: idBytes(w.media)}}},
		{removes, &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: c, Add: names(w.cem)}}},
		{removes, &wire.Request{SetRole: &wire.SetRole{Conversation: c, User: bob, Role: wire.Role_ROLE_OWNER}}},
		{removes, &wire.Request{RevokeDevice: &wire.RevokeDevice{Device: w.device[:]}}},
		{removes, &wire.Request{Delete: &wire.Delete{Conversation: c, Ranges: []*wire.SeqRange{{From: w.seq, To: w.seq}}, ForEveryone: true}}},
		{removes, &wire.Request{TakeBackInvite: &wire.TakeBackInvite{Code: w.code}}},
		{removes, &wire.Request{Control: &wire.Control{Conversation: c, Permissions: []*wire.Override{
			{Permission: wire.Permission_PERMISSION_REACT},
		}}}},
		{removes, &wire.Request{Silence: &wire.Silence{Conversation: c, User: bob}}},
		{removes, &wire.Request{Block: &wire.Block{User: bob}}},
	}
}

// streamOf returns the stream on which a session's user sent their first message.
func (w *world) streamOf(s *socket) uint64 {
	if s.conn.Welcome().User == w.bob.name {
		return w.sockets[1].conn.Welcome().Stream
	}
	return w.sockets[0].conn.Welcome().Stream
}

// typeOf returns the field of Request that is set.
func typeOf(q *wire.Request) (field protoreflect.FieldDescriptor) {
	q.ProtoReflect().Range(func(f protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
		field = f
		return false
	})
	return field
}

func TestEverySocketField(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t, devFlags...))
	routes := loadRoutes(b)
	first := newWorld(b, routes)
	examples := socketExamples(first, first.sockets[0])
	types := (&wire.Request{}).ProtoReflect().Descriptor().Fields()
	for i := range types.Len() {
		f := types.Get(i)
		if f.Message() != nil && !slices.ContainsFunc(examples, func(e socketExample) bool { return typeOf(e.request) == f }) {
			t.Errorf("socketExamples has no request of type %s", f.Name())
		}
	}
	inParallel(t, len(examples), func(i int) string { return string(typeOf(examples[i].request).Name()) }, func(t *testing.T, i int) {
		p := &socketProber{prober: newProber(t, first, examples[i].effect), example: i}
		p.try("the example", "", nil, true, func(protoreflect.Message) {})
		p.probeFields(nil, typeOf(examples[i].request))
		p.finish()
	})
	readTenant(b)
}

// socketProber sends variations of one example as ann, over each subprotocol in turn.
type socketProber struct {
	prober
	example, turn int
	writers       [2]*socket
	redialed      bool
}

// probeFields varies every field of a message, which the path leads to from the request.
func (p *socketProber) probeFields(path []protoreflect.FieldDescriptor, parent protoreflect.FieldDescriptor) {
	path = append(slices.Clone(path), parent)
	fields := parent.Message().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		name := string(f.Name())
		if name == "name" && strings.Contains(string(parent.Name()), "user_file") {
			name = "file_name" // not a person's, so it takes no human text
		}
		vary := func(value any, must bool, change func(m protoreflect.Message)) {
			if p.skips(name, value) {
				return
			}
			p.try(fmt.Sprintf("%s = %.60q", f.FullName(), fmt.Sprint(value)), name, value, must, func(m protoreflect.Message) {
				for depth, step := range path {
					if v := m.Mutable(step); step.IsList() {
						m = elementOn(v.List(), path[depth+1:])
					} else {
						m = v.Message()
					}
				}
				change(m)
			})
		}
		if f.IsList() {
			for _, n := range listLengths {
				vary(make([]struct{}, n), false, func(m protoreflect.Message) {
					elements := m.Mutable(f).List()
					if elements.Len() == 0 {
						elements.Append(protoreflect.ValueOf(p.valuesOf(f)[0](p.world)))
					}
					for elements.Truncate(min(n, 1)); elements.Len() < n; {
						elements.Append(elements.Get(0))
					}
				})
			}
		}
		if f.Message() != nil {
			p.probeFields(path, f)
			continue
		}
		example := socketExamples(p.world, p.sockets[0])[p.example].request
		// A direct conversation has no title, and an image has no text.
		applies := example.GetCreate().GetPeer() == "" && example.GetSend().GetData() == nil
		for _, valueIn := range p.valuesOf(f) {
			value := valueIn(p.world)
			text, _ := value.(string)
			vary(value, applies && mustAccept(name, text), func(m protoreflect.Message) {
				if !f.IsList() {
					m.Set(f, protoreflect.ValueOf(value))
					return
				}
				m.Clear(f)
				m.Mutable(f).List().Append(protoreflect.ValueOf(value))
			})
		}
	}
}

// elementOn returns the element in which a path continues, or else the first.
func elementOn(elements protoreflect.List, path []protoreflect.FieldDescriptor) protoreflect.Message {
	for i := range elements.Len() {
		if m := elements.Get(i).Message(); len(path) > 0 && m.Has(path[0]) {
			return m
		}
	}
	return elements.Get(0).Message()
}

// lazy returns a value that may refer to the current world.
type lazy func(*world) any

func constants[T any](values ...T) (out []lazy) {
	for _, v := range values {
		out = append(out, func(*world) any { return v })
	}
	return out
}

// userNames are the world's users, as values for the fields that name one.
func userNames(field string) []lazy {
	if !slices.Contains([]string{"user", "users", "peer", "members", "mentions", "add", "remove", "as", "from"}, field) {
		return nil
	}
	return []lazy{func(w *world) any { return w.bob.name }, func(w *world) any { return w.ann.name }, func(w *world) any { return w.cem.name }}
}

func (p *socketProber) valuesOf(f protoreflect.FieldDescriptor) []lazy {
	name := string(f.Name())
	switch f.Kind() {
	case protoreflect.BoolKind:
		return constants(true, false)
	case protoreflect.EnumKind:
		return constants[protoreflect.EnumNumber](-1, 0, 1, 2, 3, 6, 7, 8, 256, 257, math.MaxInt32)
	case protoreflect.Uint32Kind:
		return constants[uint32](0, 1, 2, 200, 3600, 366*86400, 1<<16, 1<<31-1, 1<<31, math.MaxUint32)
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return constants(unsignedValues...)
	case protoreflect.Int64Kind:
		return constants(signedValues...)
	case protoreflect.BytesKind:
		return append([]lazy{
			func(w *world) any { return idBytes(w.media) },
			func(w *world) any { return w.direct.bytes() },
			func(w *world) any { return w.channel.bytes() },
		}, constants(byteValues...)...)
	case protoreflect.StringKind:
		if name == "metadata" || name == "card" {
			return constants(metadataValues...)
		}
		limit := cmp.Or(humanText[name], map[string]int{"picture": 512, "emoji": 64, "query": 100}[name], 128)
		return append(userNames(name), constants(texts(p.t, name, limit)...)...)
	}
	p.t.Fatalf("no values for %s, of kind %s", f.FullName(), f.Kind())
	return nil
}

func (p *socketProber) try(what, field string, value any, must bool, change func(protoreflect.Message)) {
	text, _ := value.(string)
	elements, _ := value.([]struct{})
	p.turn++
	if !utf8.ValidString(text) {
		p.turn = 0 // JSON cannot spell it
	}
	writer := &p.writers[p.turn%2]
	if *writer == nil || (*writer).conn.Welcome().User != p.ann.name {
		if *writer != nil {
			check(p.t, (*writer).conn.Close())
		}
		var err error
		*writer, err = p.ann.dial(client.DialOptions{Subprotocol: subprotocols[p.turn%2], DeviceID: parley.DeviceID{2}})
		check(p.t, err)
	}
	s := *writer
	q := socketExamples(p.world, s)[p.example].request
	if q.Commit != nil || q.SendNote != nil { // only a device with keys can commit
		s.must(&wire.Request{
			PublishKeys: &wire.PublishKeys{Serial: 1, LastResort: mlstest.NewDevice(p.ann.name, parley.DeviceID{2}, 0).KeyPackage(time.Now())},
		})
	}
	if q.SendNote != nil && field == "" { // a note needs a group
		examples := socketExamples(p.world, s)
		s.must(examples[slices.IndexFunc(examples, func(e socketExample) bool { return e.request.Commit != nil })].request)
	}
	if q.GetUserFile != nil && field == "" {
		p.ann.storeFile(s, q.GetUserFile.Name, "content")
	}
	change(q.ProtoReflect())
	m, err := s.try(q)
	closed, _ := errors.AsType[*client.CloseError](err)
	id, isBytes := value.([]byte)
	malformed := !utf8.ValidString(text) || len(elements) > 1024 || (isBytes && field != "data" && len(id) != 16) ||
		(field == "external_id" && text == "")
	switch {
	case errors.Is(err, parley.TooLarge) && p.turn%2 == 1: // for one WebSocket message of JSON
		p.try(what, field, value, must, change)
	case malformed && closedWith(err, wire.CloseBadMessage) && closed.Reason != "", field == "stream" && closedWith(err, wire.CloseReplaced):
		*writer = nil
	case err != nil:
		p.t.Fatalf("%s: %v", what, err)
	case must && m.Error.GetName() == "resend_unknown" && !p.redialed:
		// The values of "stream" have made the server forget one that is as young as this writer's. A client then takes a later one.
		check(p.t, s.conn.Close())
		*writer, p.redialed = nil, true
		time.Sleep(time.Second)
		p.turn--
		p.try(what, field, value, must, change)
		p.redialed = false
	case m.Error != nil:
		p.refused(what, must, m.Error.Name, strings.TrimPrefix(m.Error.Message, m.Error.Name))
	default:
		if q.Send != nil && m.Sent.Version != 0 && q.Send.Stream == s.conn.Welcome().Stream &&
			slices.Equal(q.Send.Conversation, p.group.bytes()) {
			s.numbers[p.group]++
		}
		created := ""
		if q.Create != nil {
			created = parley.ConversationID(m.State.Conversation).String()
		}
		p.accepted(what, field, value, conversation(created))
	}
}

func TestEveryEmojiIsAReaction(t *testing.T) {
	t.Parallel()
	ann, bob, _ := newBackend(t, sharedServer(t)).trio()
	c := ann.group(bob)
	seq := ann.say(c, "hello")
	sockets := []*socket{ann.connect(wire.Binary), bob.connect(wire.JSON)}
	ann.must("PUT "+c.path("messages", seq, "reaction"), object{"emoji": longestEmoji})
	for _, e := range emoji(t) {
		for _, s := range sockets {
			s.must(&wire.Request{React: &wire.React{Conversation: c.bytes(), Seq: seq, Emoji: e}})
		}
		for _, s := range sockets {
			got := s.must(&wire.Request{History: &wire.History{Conversation: c.bytes(), From: seq}}).Page.Items[0].Message.Reactions
			if len(got) != 1 || got[0].Emoji != e || got[0].Count != 2 {
				t.Fatalf("after two reactions with %+q: %v", e, got)
			}
		}
	}
}
