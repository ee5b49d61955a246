package events

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// remind gives the whole outbox to the sink, as after a crash that has lost its position. It returns all reminders.
func (s *store) remind() []cloudEvent {
	s.t.Helper()
	var b Batch
	s.check(s.hub.outbox.Read(0, func(c *chat.Change) bool {
		b.Events = append(b.Events, Event{Change: *c})
		return true
	}))
	s.check(Reminders(s.Service, time.Minute).Sink.Publish(s.t.Context(), &b))
	all, _ := s.feed(Query{Filter: FilterOf(chat.ConversationUnread)})
	return all
}

func (s *store) read(by parley.Identity, c parley.ConversationID, seq parley.Seq) {
	s.t.Helper()
	s.check(s.Acknowledge(s.t.Context(), by, chat.Acknowledgement{Conversation: c, Watermarks: parley.Watermarks{Read: seq}}))
}

func wantShown(t *testing.T, events []cloudEvent, want ...string) {
	t.Helper()
	var got []string
	for _, e := range events {
		got = append(got, shown(e))
	}
	if !slices.Equal(got, want) {
		t.Fatalf("got  %q\nwant %q", got, want)
	}
}

func TestOneReminderThroughCrashes(t *testing.T) {
	disk := vfs.NewCrashableMem()
	s := openStore(t, disk, "data", true, Options{})
	crash := func() {
		disk = disk.CrashClone(vfs.CrashCloneCfg{})
		s.close()
		s = openStore(t, disk, "data", true, Options{})
	}
	ann, direct := s.pair(0)
	bob, cem := s.user(0, "bob"), s.user(0, "cem")
	g := must(s.CreateGroup(t.Context(), ann, "G", []parley.UserID{bob.User, cem.User}))
	s.check(s.Delete(t.Context(), ann, direct, s.send(ann, direct, "deleted")))
	s.send(ann, g, "one")
	s.read(cem, g, s.send(ann, g, "two"))
	crash()
	const reminder = "conversation.unread {from:2,to:3,total:2,unread:2,users:[@bob]}"
	first := s.remind()
	wantShown(t, first, reminder)

	crash()
	s.read(cem, g, s.send(ann, g, "three"))
	again := s.remind()
	if wantShown(t, again, reminder); again[0].ID != first[0].ID {
		t.Errorf("the reminder had the ID %s, and now has %s", first[0].ID, again[0].ID)
	}

	s.read(bob, g, 4)
	s.read(cem, g, s.send(ann, g, "four"))
	crash()
	wantShown(t, s.remind(), reminder, "conversation.unread {from:5,to:5,total:1,unread:1,users:[@bob]}")
}

func TestWhoIsReminded(t *testing.T) {
	s, ctx := openStore(t, vfs.NewMem(), "data", true, Options{}), t.Context()
	var ann, bob parley.Identity
	var g parley.ConversationID
	mute := func() error { return s.Mute(ctx, bob, g, time.Now().Add(1000*time.Hour)) }
	wait := func(d time.Duration) func() error { return func() error { s.ahead.Add(int64(d)); return nil } }
	finish := func(text string) func() error {
		return func() error { return chat.Streamed{Service: s.Service}.Finish(ctx, ann, g, 2, []byte(text)) }
	}
	for _, c := range []struct {
		name   string
		extras parley.Extras
		then   func() error
		want   int
	}{
		{name: "unread", want: 1},
		{name: "notice", extras: parley.Extras{Notice: true}, want: 1},
		{name: "silent", extras: parley.Extras{Silent: true}},
		{name: "quiet import", extras: parley.Extras{Imported: time.Now(), Quiet: true}},
		{name: "old import", extras: parley.Extras{Imported: time.Now().Add(-48 * time.Hour)}},
		{name: "finished reply", extras: parley.Extras{Streaming: true}, then: finish("answer"), want: 1},
		{name: "failed reply", extras: parley.Extras{Streaming: true}, then: finish("")},
		{name: "muted", then: mute},
		{name: "muted and mentioned", extras: parley.Extras{MentionsEveryone: true}, then: mute, want: 1},
		{name: "archived", then: func() error { return s.Archive(ctx, bob, g, true) }},
		{name: "blocked", then: func() error { return s.Block(ctx, bob, ann.User, true) }},
		{name: "left", then: func() error { return s.Leave(ctx, bob, g) }},
		{name: "suspended", then: func() error { return chat.Admin{Service: s.Service}.Suspend(ctx, bob.User, true) }},
		{name: "erased author", then: func() error { return s.Erase(ctx, ann, false) }},
		{name: "service account", then: func() error {
			_, err := s.SetProfile(ctx, bob, chat.ProfileChange{Service: new(true)})
			return err
		}},
		{name: "large group", then: func() error {
			var more []parley.UserID
			for i := range 48 {
				more = append(more, s.user(0, fmt.Sprint(i)).User)
			}
			return s.Add(ctx, ann, g, more...)
		}},
		{name: "late", then: wait(23 * time.Hour), want: 1},
		{name: "too late", then: wait(25 * time.Hour)},
	} {
		ann, bob = s.user(0, "ann, "+c.name), s.user(0, "bob, "+c.name)
		g = must(s.CreateGroup(ctx, ann, "G", []parley.UserID{bob.User}))
		d := parley.Draft{Conversation: g, Kind: parley.KindText, Extras: c.extras}
		if !d.Streaming {
			d.Body = []byte("hello")
		}
		if s.sendDraft(ann, d); c.then != nil {
			s.check(c.then())
		}
		if got := slices.DeleteFunc(s.remind(), func(e cloudEvent) bool { return e.Subject != g.String() }); len(got) != c.want {
			t.Errorf("%s: got %v, want %d reminders", c.name, got, c.want)
		}
	}
}

func TestReminderOfAThreadReply(t *testing.T) {
	s := openStore(t, vfs.NewMem(), "data", true, Options{})
	ann, bob := s.user(0, "ann"), s.user(0, "bob")
	g := must(s.CreateGroup(t.Context(), ann, "G", []parley.UserID{bob.User}))
	x := parley.Extras{Thread: s.send(ann, g, "root"), ThreadOnly: true}
	s.sendDraft(ann, parley.Draft{Conversation: g, Kind: parley.KindText, Body: []byte("reply"), Extras: x})
	mark := chat.Acknowledgement{Conversation: g, Watermarks: parley.Watermarks{Read: 3}, Scope: parley.ReadTimeline}
	s.check(s.Acknowledge(t.Context(), bob, mark))
	wantShown(t, s.remind(), "conversation.unread {from:3,thread:2,to:3,total:1,unread:0,users:[@bob]}")
}

func TestReminderLeavesOutBlockedAuthors(t *testing.T) {
	s, ctx := openStore(t, vfs.NewMem(), "data", true, Options{}), t.Context()
	ann, bob, eve := s.user(0, "ann"), s.user(0, "bob"), s.user(0, "eve")
	g := must(s.CreateGroup(ctx, ann, "G", []parley.UserID{bob.User, eve.User}))
	x := parley.Extras{Thread: s.send(bob, g, "root"), ThreadOnly: true}
	for _, from := range []parley.Identity{eve, ann, eve} {
		s.send(from, g, "message")
		s.sendDraft(from, parley.Draft{Conversation: g, Kind: parley.KindText, Body: []byte("reply"), Extras: x})
		s.check(s.Mute(ctx, from, g, time.Now().Add(time.Hour)))
	}
	s.check(s.Block(ctx, bob, eve.User, true))
	wantShown(t, s.remind(), "conversation.unread {from:2,to:8,total:2,unread:1,users:[@bob]}")
}

// In each story ann writes and bob answers or reads, in the timeline or with ">" in a thread. A number is how many
// reminders bob has had once all are due.
func TestRemindersStartAfresh(t *testing.T) {
	s, ctx := openStore(t, vfs.NewMem(), "data", true, Options{}), t.Context()
	for i, story := range []string{
		"write 1 answer 1 write 2 write 2",
		"write answer 0 write 1",
		"write 1 write answer 1",
		"write >answer write >answer 1",
		"write notice 1",
		"write 1 delete write 2",
		">write 1 >write 1 >read >write 2",
		">write >write read 1 >write 1 write 2",
		">write 1 answer >write 2",
		">write >answer 0 >write 1",
		">write answer 1",
		">write >read 0",
		">write 1 delete >write 2",
		">write 1 >unfollow >write 1 write 2",
		"write 1 >write >read write 1",
		">write >write write read write 1 1 write 2",
		">write answer write 1",
		">write read hide 0 >write 1",
		">write >write read hide 0",
		">write write read hide 1",
		">write read 1 hide >write 2",
		"mute >write 0 >mention read 1",
	} {
		ann, bob := s.user(0, fmt.Sprint("ann", i)), s.user(0, fmt.Sprint("bob", i))
		g := must(s.CreateGroup(ctx, ann, "G", []parley.UserID{bob.User}))
		s.check(s.Archive(ctx, ann, g, true)) // so that only bob is reminded
		root := s.send(bob, g, "root")
		last := root
		for n, step := range strings.Fields(story) {
			d := parley.Draft{Conversation: g, Kind: parley.KindText, Body: []byte(step)}
			mark := chat.Acknowledgement{Conversation: g, Watermarks: parley.Watermarks{Read: last}, Scope: parley.ReadTimeline}
			verb, inThread := strings.CutPrefix(step, ">")
			if inThread {
				d.Thread, d.ThreadOnly, mark.Thread, mark.Scope = root, true, root, parley.ReadFlat
			}
			d.MentionsEveryone, d.Notice = verb == "mention", verb == "notice"
			switch verb {
			case "write", "mention":
				last = s.sendDraft(ann, d)
			case "notice":
				d.Stream, d.Number = 1, 1
				must(s.Send(ctx, bob, d))
			case "answer":
				last = s.sendDraft(bob, d)
			case "read":
				s.check(s.Acknowledge(ctx, bob, mark))
			case "delete":
				s.check(s.Delete(ctx, ann, g, last))
			case "hide":
				s.check(s.Hide(ctx, bob, g, parley.SeqRange{From: last, To: last}))
			case "unfollow":
				s.check(s.FollowThread(ctx, bob, g, root, false))
			case "mute":
				s.check(s.Mute(ctx, bob, g, time.Now().Add(time.Hour)))
			default:
				s.ahead.Add(int64(time.Minute))
				if got := slices.DeleteFunc(s.remind(), func(e cloudEvent) bool { return e.Subject != g.String() }); fmt.Sprint(len(got)) != step {
					t.Errorf("%q: %d reminders at step %d", story, len(got), n)
				}
			}
		}
	}
}
