package notify

import (
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// restart replaces the planner by one that remembers nothing.
func (w *world) restart() {
	w.ahead.Add(int64(time.Second))
	w.planner = New(w.Service, chat.OpenPushAddresses(w.Service), w, w.planner.opts)
	w.planner.Close()
}

func TestNotificationFollowsItsConversation(t *testing.T) {
	type scene struct {
		*world
		ann, bob chat.Login
		c        parley.ConversationID
		seq      parley.Seq
	}
	ctx := t.Context()
	for name, act := range map[string]func(scene) error{
		"read":    func(s scene) error { s.read(s.bob, s.c, s.seq); return nil },
		"leave":   func(s scene) error { return s.Leave(ctx, s.bob.Identity, s.c) },
		"remove":  func(s scene) error { return s.Remove(ctx, s.ann.Identity, s.c, s.bob.User) },
		"mute":    func(s scene) error { return s.Mute(ctx, s.bob.Identity, s.c, s.now().Add(time.Hour)) },
		"archive": func(s scene) error { return s.Archive(ctx, s.bob.Identity, s.c, true) },
		"delete":  func(s scene) error { return s.Delete(ctx, s.ann.Identity, s.c, s.seq) },
		"block":   func(s scene) error { return s.Block(ctx, s.bob.Identity, s.ann.User, true) },
	} {
		t.Run(name, func(t *testing.T) {
			w := open(t, Options{})
			s := scene{world: w, ann: w.login("ann"), bob: w.user("bob")}
			for _, restart := range []bool{false, true} {
				for _, channel := range []bool{false, true} {
					var err error
					switch {
					case name == "block":
						s.ann = w.login(s.c.String())
						s.c = w.direct(s.ann, s.bob)
					case channel:
						s.c, err = w.CreateChannel(ctx, s.ann.Identity, "News")
						w.check(err)
						w.check(w.Add(ctx, s.ann.Identity, s.c, s.bob.User))
					default:
						s.c = w.group(s.ann, s.bob)
					}
					s.seq = w.say(s.ann, s.c, "hello")
					if w.settle(); len(w.take()) != 1 {
						t.Fatal("bob was not notified once")
					}
					if restart {
						w.restart()
					}
					w.check(act(s))
					w.settle()
					got := w.take()
					if len(got) != 1 {
						t.Errorf("restart %v, channel %v: queued %v, want one clear", restart, channel, got)
					} else if c := got[0].Content; c.Type != "clear" || c.Conversation != s.c.String() ||
						c.Seq < uint64(s.seq) || c.Badge != 0 {
						t.Errorf("restart %v, channel %v: queued %+v, want a clear with badge 0", restart, channel, c)
					}
				}
			}
		})
	}
}

func TestUnreadNotificationOutlivesARestart(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, bob, cem := w.login("ann"), w.user("bob"), w.user("cem")
	c := w.group(ann, bob, cem)
	one, two, three := w.say(ann, c, "one"), w.say(ann, c, "two"), w.say(ann, c, "three")
	w.read(cem, c, three)
	w.settle()
	w.want("bob <- Team | ann: three")
	w.restart()
	w.read(bob, c, one)
	w.check(w.Delete(ctx, ann.Identity, c, two))
	w.check(w.Pin(ctx, bob.Identity, c, true))
	w.settle()
	w.want()
}
