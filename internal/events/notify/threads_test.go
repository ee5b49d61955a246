package notify

import (
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/events"
)

// threadScene is a group in which all have read a message of bob. Only bob and cem have phones, and cem has unfollowed it.
type threadScene struct {
	*world
	ann, bob, cem chat.Login
	c             parley.ConversationID
	root          parley.Seq
}

func newThreadScene(t *testing.T) threadScene {
	t.Helper()
	w := open(t, Options{})
	s := threadScene{world: w, ann: w.login("ann"), bob: w.user("bob"), cem: w.user("cem")}
	s.c = w.group(s.ann, s.bob, s.cem)
	s.root = w.say(s.bob, s.c, "root")
	w.check(w.FollowThread(t.Context(), s.cem.Identity, s.c, s.root, false))
	w.read(s.cem, s.c, s.root)
	w.quiet()
	w.take()
	return s
}

func (s threadScene) reply(text string, mentions ...parley.UserID) parley.Seq {
	return s.send(s.ann, s.c, parley.KindText, text, parley.Extras{Thread: s.root, ThreadOnly: true, Mentions: mentions})
}

// mark is a read mark of bob.
func (s threadScene) mark(seq, thread parley.Seq, scope parley.ReadScope) error {
	return s.Acknowledge(s.t.Context(), s.bob.Identity, chat.Acknowledgement{
		Conversation: s.c, Watermarks: parley.Watermarks{Read: seq}, Thread: thread, Scope: scope,
	})
}

func TestThreadOnlyReplyNotifiesFollowers(t *testing.T) {
	s := newThreadScene(t)
	s.reply("one")
	s.quiet()
	got := s.take()
	if len(got) != 1 || got[0].Content.User != "bob" || got[0].Content.Thread != uint64(s.root) || got[0].Content.Badge != 1 {
		t.Errorf("queued %+v, want one notification for bob with the thread, and the badge 1", got)
	}

	s.send(s.ann, s.c, parley.KindText, "for all", parley.Extras{Thread: s.root})
	s.reply("two")
	s.settle()
	s.want("bob <- Team | ann: two", "cem <- Team | ann: for all")

	for _, u := range []chat.Login{s.bob, s.cem} {
		s.check(s.Mute(t.Context(), u.Identity, s.c, s.now().AddDate(1, 0, 0)))
	}
	s.quiet()
	s.take()
	s.reply("three", s.cem.User)
	s.settle()
	s.want("cem <- Team | ann: three (mention)")
}

func TestNotificationFollowsItsThread(t *testing.T) {
	ctx := t.Context()
	for name, clears := range map[string]func(s threadScene, reply parley.Seq) error{
		"thread read": func(s threadScene, reply parley.Seq) error { return s.mark(reply, s.root, parley.ReadFlat) },
		"all read":    func(s threadScene, reply parley.Seq) error { return s.mark(reply, 0, parley.ReadAll) },
		"unfollowed": func(s threadScene, _ parley.Seq) error {
			return s.FollowThread(ctx, s.bob.Identity, s.c, s.root, false)
		},
		"deleted": func(s threadScene, reply parley.Seq) error { return s.Delete(ctx, s.ann.Identity, s.c, reply) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newThreadScene(t)
			reply := s.reply("one")
			s.quiet()
			s.check(s.mark(reply, 0, parley.ReadTimeline))
			s.quiet()
			s.want("bob <- Team | ann: one")
			s.check(clears(s, reply))
			s.quiet()
			s.want("bob <- clear 3, badge 0")
		})
	}
}

func TestReplyThatTheWatermarkPassedIsNotifiedWhenOverdue(t *testing.T) {
	s := newThreadScene(t)
	s.check(s.mark(s.reply("one"), 0, parley.ReadTimeline))
	b := s.batch()
	s.check(s.planner.publish(t.Context(), laneMain, b))
	s.settle()
	s.want()
	b.Events = slices.DeleteFunc(b.Events, func(e events.Event) bool { return e.Type != chat.MessageCreated })
	for range 2 {
		s.check(s.planner.publish(t.Context(), laneUnread, b))
		s.settle()
	}
	s.want("bob <- Team | ann: one")
}

func TestReadingAThreadKeepsAMentionInAMutedConversation(t *testing.T) {
	s := newThreadScene(t)
	s.check(s.Archive(t.Context(), s.bob.Identity, s.c, true))
	s.quiet()
	s.take()
	reply := s.reply("one")
	s.say(s.ann, s.c, "look", s.bob.User)
	s.quiet()
	s.check(s.mark(reply, s.root, parley.ReadFlat))
	s.quiet()
	s.want("bob <- Team | ann: look (mention)", "cem <- Team | ann: look")
}

func TestSeeingOneThingClearsNothingElse(t *testing.T) {
	const timeline, thread, otherThread = 0, 2, 3
	for name, c := range map[string]struct {
		earlier, later       parley.Seq
		silent, deleted, old bool // the earlier message
	}{
		"timeline, then thread": {earlier: timeline, later: thread},
		"thread, then timeline": {earlier: thread, later: timeline},
		"two threads":           {earlier: otherThread, later: thread},
		"deleted message":       {earlier: timeline, later: thread, deleted: true},
		"deleted reply":         {earlier: thread, later: timeline, deleted: true},
		"old":                   {earlier: thread, later: timeline, old: true},
		"silent":                {earlier: timeline, later: thread, silent: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newThreadScene(t)
			s.say(s.bob, s.c, "other root")
			s.check(s.Leave(t.Context(), s.cem.Identity, s.c))
			write := func(root parley.Seq, silent bool) parley.Seq {
				defer s.quiet()
				return s.send(s.ann, s.c, parley.KindText, "hi", parley.Extras{Thread: root, ThreadOnly: root != timeline, Silent: silent})
			}
			see := func(root, seq parley.Seq) {
				scope := parley.ReadFlat
				if root == timeline {
					scope = parley.ReadTimeline
				}
				s.check(s.mark(seq, root, scope))
				s.quiet()
			}
			earlier := write(c.earlier, c.silent)
			if c.old {
				s.ahead.Add(int64(ageMax))
			}
			later := write(c.later, false)
			s.take()
			if see(c.later, later); c.silent || c.old {
				s.want("bob <- clear 6, badge 1")
				return
			}
			if s.want("bob <- badge 1"); c.deleted {
				s.check(s.Delete(t.Context(), s.ann.Identity, s.c, earlier))
				s.quiet()
			} else {
				see(c.earlier, earlier)
			}
			s.want("bob <- clear 6, badge 0")
		})
	}
}
