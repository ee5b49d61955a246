package events

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

var userObject = regexp.MustCompile(`\{"id":"[-0-9a-f]{36}"(?:,"user":"(\w+)")?\}`)

// shown is an event's type and data, with users as @name and without the fields that all have.
func shown(e cloudEvent) string {
	for _, key := range []string{"tenant", "conversation", "conversation_kind", "version", "message_id", "external_id"} {
		delete(e.Data, key)
	}
	data := userObject.ReplaceAllString(string(must(json.Marshal(e.Data))), "@$1")
	return strings.TrimSuffix(strings.TrimPrefix(e.Type, "parley."), ".v1") + " " + strings.ReplaceAll(data, `"`, "")
}

func TestEachCommandHasItsEvent(t *testing.T) {
	s, ctx := openStore(t, vfs.NewMem(), "data", true, Options{}), t.Context()
	ann, bob, cem, admin := s.user(7, "ann"), s.user(7, "bob"), s.user(7, "cem"), chat.Admin{Service: s.Service, Tenant: 7}
	cursor := ""
	expect := func(err error, want ...string) {
		t.Helper()
		s.check(err)
		var events []cloudEvent
		var got []string
		events, cursor = s.feed(Query{Cursor: cursor})
		for _, e := range events {
			if e.Source != "/parley/tenants/7" || e.Subject == "" || e.Time.IsZero() || e.Data["tenant"] != 7.0 {
				t.Errorf("incomplete event %+v", e)
			}
			if (e.Data["external_id"] == "x1") != (e.Data["conversation_kind"] == "group") {
				t.Errorf("only the group's events must have its external ID: %+v", e)
			}
			got = append(got, shown(e))
		}
		if !slices.Equal(got, want) {
			t.Errorf("got  %q\nwant %q", got, want)
		}
	}
	expect(nil, "user.created {users:[@ann]}", "user.created {users:[@bob]}", "user.created {users:[@cem]}")
	for _, to := range []chat.ProfileChange{{Name: new("Bobby")}, {Name: new("Bobby")}, {HideReads: new(false)}} {
		must(s.SetProfile(ctx, bob, to))
	}
	expect(nil, "user.updated {name:Bobby,picture:,users:[@bob]}")
	g, err := chat.Create(ctx, s.Service, ann, chat.Creation{
		Kind:       parley.Group,
		Title:      "G",
		Users:      []parley.UserID{bob.User},
		Metadata:   "{\n\"a\": 1}",
		Backend:    true,
		ExternalID: "x1",
	})
	expect(err, "conversation.created {actor:@ann,metadata:{a:1},seq:1,title:G,users:[@bob]}")
	s.sendDraft(ann, parley.Draft{
		Conversation: g,
		Kind:         parley.KindText,
		Body:         []byte("hi"),
		Extras:       parley.Extras{ReplyTo: 1, Mentions: []parley.UserID{bob.User}},
	})
	s.check(s.Edit(ctx, ann, g, 2, []byte("ho")))
	expect(s.Edit(ctx, ann, g, 2, []byte("ha")), "message.created {actor:@ann,kind:text,mentions:[@bob],reply_to:1,seq:2,text:hi}",
		"message.edited {actor:@ann,kind:text,seq:2,text:ho}", "message.edited {actor:@ann,kind:text,seq:2,text:ha}")
	expect(s.Edit(ctx, ann, g, 2, []byte("ha")))
	if s.Edit(ctx, bob, g, 2, []byte("refused")) == nil || s.Add(ctx, bob, g, cem.User) == nil {
		t.Error("a member could edit another's message, or add members")
	}
	expect(s.Acknowledge(ctx, bob, chat.Acknowledgement{Conversation: g, Watermarks: parley.Watermarks{Delivered: 2}}))
	expect(s.Acknowledge(ctx, bob, chat.Acknowledgement{Conversation: g, Watermarks: parley.Watermarks{Read: 2}}),
		"conversation.read {actor:@bob,seq:2}")
	expect(s.React(ctx, bob, g, 2, "👍"), "reaction.added {actor:@bob,emoji:👍,seq:2}")
	expect(s.React(ctx, bob, g, 2, ""), "reaction.removed {actor:@bob,seq:2}")
	expect(s.Report(ctx, bob, g, []parley.Seq{2}, "spam"), "report.created {actor:@bob,reason:spam,report:1,seqs:[2]}")
	expect(s.Delete(ctx, ann, g, 2), "message.deleted {actor:@ann,author:@ann,seq:2}")
	expect(s.Pin(ctx, ann, g, true))
	expect(admin.Add(ctx, g, cem.User), "member.added {seq:3,users:[@cem]}")
	expect(s.SetRole(ctx, ann, g, cem.User, parley.RoleAdmin), "member.role_changed {actor:@ann,role:admin,seq:4,users:[@cem]}")
	expect(admin.Ban(ctx, g, cem.User, true), "member.banned {users:[@cem]}", "member.removed {seq:5,users:[@cem]}")
	expect(admin.Ban(ctx, g, cem.User, false), "member.unbanned {users:[@cem]}")
	_, err = s.Join(ctx, cem, must(s.Invite(ctx, ann, g, time.Time{}, 0)).Code)
	expect(err, "member.added {actor:@cem,seq:6,users:[@cem]}")
	expect(s.Rename(ctx, ann, g, "H"), "conversation.updated {actor:@ann,changed:title,seq:7,title:H}")
	expect(s.Describe(ctx, ann, g, "D"), "conversation.updated {actor:@ann,changed:description,description:D,seq:8}")
	expect(chat.SetMetadata(ctx, s.Service, ann, g, ""), "conversation.updated {actor:@ann,changed:metadata,metadata:null,seq:9}")
	expect(s.Govern(ctx, ann, g, parley.MembersAdd),
		"conversation.updated {actor:@ann,changed:policy,"+
			"policy:{admins_send:false,members_add:true,members_edit:false,open_history:false},seq:10}")
	expect(s.SetTimer(ctx, ann, g, time.Hour), "conversation.updated {actor:@ann,changed:timer,seq:11,timer:3600}")
	s.send(ann, g, "fleeting")
	s.ahead.Add(int64(2 * time.Hour))
	expect(nil, "message.created {actor:@ann,redacted:expired,seq:12}")
	_, err = s.Expire(ctx, 100, func([]parley.MediaID) {})
	expect(err, "message.expired {seqs:[12]}")

	expect(s.Block(ctx, ann, cem.User, true)) // the conversation that holds the block stays hidden
	expect(s.Block(ctx, ann, cem.User, false))
	s.sendDraft(ann, parley.Draft{Conversation: parley.DirectConversation(7, ann.User, cem.User), Kind: parley.KindImage, Body: []byte{0xff}})
	expect(nil, "conversation.created {actor:@ann,users:[@cem]}", "message.created {actor:@ann,data:/w==,kind:image,seq:1}")
	_, err = s.CreateDirect(ctx, cem, ann.User)
	expect(err)

	channel := must(s.CreateChannel(ctx, ann, "C"))
	expect(s.Add(ctx, ann, channel, bob.User), "conversation.created {actor:@ann,seq:1,title:C,users:[]}",
		"member.added {actor:@ann,users:[@bob]}")
	s.send(ann, channel, "news")
	s.check(s.Acknowledge(ctx, bob, chat.Acknowledgement{Conversation: channel, Watermarks: parley.Watermarks{Read: 2}}))
	expect(s.React(ctx, bob, channel, 2, "🎉"), "message.created {actor:@ann,kind:text,seq:2,text:news}",
		"conversation.read {actor:@bob,seq:2}", "reaction.added {actor:@bob,emoji:🎉,seq:2}")
	s.check(s.Leave(ctx, bob, channel))
	expect(s.Erase(ctx, bob, false), "member.removed {actor:@,users:[@]}", "user.erased {users:[@]}")

	all, _ := s.feed(Query{Limit: PageMax})
	for _, gone := range []string{`"hi"`, `"ho"`, `"ha"`, "👍", "🎉", "spam", "fleeting", "bob", "Bobby"} {
		if strings.Contains(string(must(json.Marshal(all))), gone) {
			t.Errorf("%s is still published after it was deleted or erased", gone)
		}
	}
}

func FuzzAppendString(f *testing.F) {
	for _, s := range []string{"", "plain", "\"\\\n\r\t\x00\x1f\x7f", "é漢😀\ufffd\u2028", "\xff\xe2\x82", "a\xf0\x9f"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		var got, want string
		encoded := appendString(nil, []byte(s))
		err := json.Unmarshal(encoded, &got)
		if err != nil || json.Unmarshal(must(json.Marshal(s)), &want) != nil || got != want || slices.Contains(encoded, '\n') {
			t.Errorf("%q became %s: %v", s, encoded, err)
		}
	})
}

func TestParseFilter(t *testing.T) {
	for text, want := range map[string]Filter{
		"message.created": FilterOf(chat.MessageCreated), "parley.user.erased.v1, gap": FilterOf(chat.UserErased, Gap),
		"reaction.*": FilterOf(chat.ReactionAdded, chat.ReactionRemoved), "message": {}, "": {}, "parley.message.created.v2": {},
	} {
		if got, err := ParseFilter(strings.Split(text, ",")); !got.equal(want) || (err == nil) != (want.Types != 0) {
			t.Errorf("%q: %+v, %v", text, got, err)
		}
	}
}

// BenchmarkRender reads and encodes the events of messages that are still in memory.
func BenchmarkRender(b *testing.B) {
	s := openStore(b, vfs.NewMem(), "data", true, Options{})
	ann := s.user(0, "ann")
	for i := range 2000 {
		s.send(ann, must(s.CreateDirect(b.Context(), ann, s.user(0, fmt.Sprint(i)).User)), strings.Repeat("text ", 40))
	}
	r := newReader(s.Service, s.hub.opts.Logger)
	b.ReportAllocs()
	for b.Loop() {
		s.check(r.scan(&selection{Filter: messages, count: 2000, bytes: 1 << 30}))
		must(r.render(b.Context(), complete))
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*2000), "ns/event")
}
