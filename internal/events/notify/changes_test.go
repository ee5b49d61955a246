package notify

import (
	"errors"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/events"
)

// Each change meets a phone that shows the notification of the group's second message, and the badge 1.
func TestPhoneAfterEachChange(t *testing.T) {
	type scene struct {
		*world
		ann, bob chat.Login
		admin    chat.Admin
		c        parley.ConversationID
	}
	ctx, cleared := t.Context(), []string{"bob <- clear 2, badge 0"}
	for name, c := range map[string]struct {
		act  func(s scene) error
		want []string
	}{
		"message.edited": {act: func(s scene) error { return s.Edit(ctx, s.ann.Identity, s.c, 2, []byte("edited")) }},
		"reaction.added": {act: func(s scene) error { return s.React(ctx, s.ann.Identity, s.c, 2, "🦊") }},
		"message.pinned": {act: func(s scene) error { return s.PinMessage(ctx, s.ann.Identity, s.c, 2, true) }},
		"conversation.created": {act: func(s scene) error {
			_, err := s.CreateGroup(ctx, s.ann.Identity, "Other", []parley.UserID{s.bob.User})
			return err
		}},
		"conversation.updated": {act: func(s scene) error { return s.Rename(ctx, s.ann.Identity, s.c, "Crew") }},
		"member.role_changed":  {act: func(s scene) error { return s.SetRole(ctx, s.ann.Identity, s.c, s.bob.User, parley.RoleAdmin) }},
		"member.added": {act: func(s scene) error {
			other := s.group(s.ann)
			s.say(s.ann, other, "earlier")
			return s.Add(ctx, s.ann.Identity, other, s.bob.User)
		}},
		"shared history": {act: func(s scene) error {
			other := s.group(s.ann)
			s.say(s.ann, other, "earlier")
			return chat.AddWithHistory(ctx, s.Service, s.ann.Identity, other, s.bob.User)
		}},
		"conversation.frozen": {act: func(s scene) error {
			return s.Control(ctx, s.admin.Identity(), s.c, chat.ControlChange{Frozen: new(true)})
		}},
		"member.silenced": {act: func(s scene) error {
			return s.Silence(ctx, s.ann.Identity, s.c, s.bob.User, s.now().Add(time.Hour))
		}},
		"silent message": {
			act: func(s scene) error {
				s.send(s.ann, s.c, parley.KindText, "silent", parley.Extras{Silent: true})
				return nil
			},
			want: []string{"bob <- badge 2"},
		},
		"poll.voted": {act: func(s scene) error {
			card := `{"type":"poll","question":"Lunch?","options":["Yes","No"]}`
			poll := s.send(s.bob, s.c, parley.KindText, "Lunch?", parley.Extras{Card: card})
			return errors.Join(s.Vote(ctx, s.ann.Identity, s.c, poll, []int{0}), s.ClosePoll(ctx, s.ann.Identity, s.c, poll))
		}},
		"member.banned": {act: func(s scene) error { return s.admin.Ban(ctx, s.c, s.bob.User, true) }, want: cleared},
		"user.erased": {
			act: func(s scene) error {
				e := chat.Eraser{Service: s.Service, User: s.ann.Identity, Messages: true}
				err := e.Begin(ctx)
				for done := false; !done && err == nil; {
					done, err = e.Step(ctx)
				}
				return errors.Join(err, s.Erase(ctx, s.ann.Identity, true))
			},
			want: cleared,
		},
		"finished reply": {
			act:  func(s scene) error { return s.stream(s.ann, s.c, "the answer") },
			want: []string{"bob <- Team | ann: the answer"},
		},
		"gap": {
			act: func(s scene) error {
				s.say(s.ann, s.c, "its event is lost")
				s.batch()
				return s.planner.publish(ctx, laneMain, &events.Batch{Events: []events.Event{{Change: chat.Change{Type: events.Gap}}}})
			},
			want: []string{"bob <- badge 2"},
		},
		"message.expired": {
			act: func(s scene) error {
				s.check(s.SetTimer(ctx, s.ann.Identity, s.c, time.Hour))
				s.say(s.ann, s.c, "brief")
				s.settle()
				s.ahead.Add(int64(2 * time.Hour))
				_, err := s.Expire(ctx, 100, func([]parley.MediaID) {})
				return err
			},
			want: []string{"bob <- Team | ann: brief", "bob <- clear 4, badge 1"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := open(t, Options{})
			s := scene{world: w, ann: w.login("ann"), bob: w.user("bob"), admin: chat.Admin{Service: w.Service}}
			s.c = w.group(s.ann, s.bob)
			w.say(s.ann, s.c, "hello")
			w.quiet()
			w.take()

			w.check(c.act(s))
			w.quiet()
			w.want(c.want...)
			now, err := totalOf(ctx, w.Service, s.bob.Identity)
			if w.check(err); !w.planner.icons.shows(s.bob.User, now.unread) {
				t.Errorf("the phone does not show the badge %d", now.unread)
			}
		})
	}
}

// stream opens a reply, in which state it must cause nothing, and finishes it.
func (w *world) stream(from chat.Login, c parley.ConversationID, text string) error {
	w.t.Helper()
	seq := w.send(from, c, parley.KindText, "", parley.Extras{Streaming: true})
	w.settle()
	w.want()
	return chat.Streamed{Service: w.Service}.Finish(w.t.Context(), from.Identity, c, seq, []byte(text))
}
