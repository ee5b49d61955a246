package notify

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/purge"
)

// noFiles is the attachments of a store that has none.
type noFiles struct{}

func (noFiles) EraseDeleted(context.Context, map[parley.ConversationID]parley.TenantID, []parley.MediaID) error {
	return nil
}

// deleteConversation also runs the purge, which removes the followers of a channel.
func (w *world) deleteConversation(c parley.ConversationID) {
	w.t.Helper()
	w.check(chat.Admin{Service: w.Service}.Delete(w.t.Context(), c))
	_, err := (&purge.Purger{Service: w.Service, Files: noFiles{}, Logger: slog.New(slog.DiscardHandler)}).Round(w.t.Context())
	w.check(err)
}

func (w *world) channel(owner chat.Login, followers ...chat.Login) parley.ConversationID {
	w.t.Helper()
	c, err := w.CreateChannel(w.t.Context(), owner.Identity, "News")
	w.check(err)
	for _, u := range followers {
		w.check(w.Add(w.t.Context(), owner.Identity, c, u.User))
	}
	return c
}

func TestDeletedConversationIsCleared(t *testing.T) {
	w := open(t, Options{})
	ann, bob := w.login("ann"), w.user("bob")
	for _, restart := range []bool{false, true} {
		blocker := w.login(fmt.Sprint("blocker", restart)) // a block keeps the row of a direct conversation
		for kind, create := range map[string]func() (chat.Login, parley.ConversationID){
			"group":   func() (chat.Login, parley.ConversationID) { return ann, w.group(ann, bob) },
			"channel": func() (chat.Login, parley.ConversationID) { return ann, w.channel(ann, bob) },
			"direct":  func() (chat.Login, parley.ConversationID) { return ann, w.direct(ann, bob) },
			"blocked": func() (chat.Login, parley.ConversationID) { return blocker, w.direct(blocker, bob) },
		} {
			author, c := create()
			seq := w.say(author, c, "hello")
			if w.settle(); len(w.take()) != 1 {
				t.Fatalf("%s: bob was not notified once", kind)
			}
			if kind == "blocked" {
				w.check(w.Block(t.Context(), blocker.Identity, bob.User, true))
			}
			if restart {
				w.restart()
			}
			w.deleteConversation(c)
			w.settle()
			t.Logf("%s, restart %v", kind, restart)
			w.want(fmt.Sprintf("bob <- clear %d, badge 0", seq))
		}
	}
}

func TestBadgeFollowsADeletedConversation(t *testing.T) {
	w := open(t, Options{})
	ann, bob := w.login("ann"), w.user("bob")
	c := w.group(ann, bob)
	w.say(ann, c, "notified, and then muted")
	w.settle()
	w.check(w.Mute(t.Context(), bob.Identity, c, w.now().AddDate(1, 0, 0)))
	w.settle()
	w.check(w.Mute(t.Context(), bob.Identity, c, time.Time{}))
	w.quiet()
	w.want("bob <- Team | ann: notified, and then muted", "bob <- clear 2, badge 0", "bob <- badge 1")

	w.deleteConversation(c)
	w.quiet()
	w.want("bob <- badge 0")
}

func TestFollowersOfADeletedChannelAreClearedInPages(t *testing.T) {
	w := open(t, Options{Queued: func() int { return crowdedFrom }})
	ann, followers := w.login("ann"), make([]chat.Login, pageSize+1)
	for i := range followers {
		followers[i] = w.user(fmt.Sprint("follower", i))
	}
	c := w.channel(ann, followers...)
	w.say(ann, c, "hello")
	w.settle()
	w.take()

	w.deleteConversation(c)
	_, err := w.planner.step(t.Context(), false)
	w.check(err)
	first := len(w.take())
	w.settle()
	if rest := len(w.take()); first > pageSize || first+rest != len(followers) {
		t.Errorf("%d clears in the first step and %d later, want at most %d of %d at once", first, rest, pageSize, len(followers))
	}
}

func TestSuspendedUserIsNotNotifiedAndGetsTheBadgeAfterwards(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, bob, admin := w.login("ann"), w.user("bob"), chat.Admin{Service: w.Service}
	c := w.group(ann, bob)
	w.quiet()
	w.want("bob <- badge 0")

	w.check(admin.Suspend(ctx, bob.User, true))
	w.say(ann, c, "during the suspension")
	w.quiet()
	w.want()

	w.check(admin.Suspend(ctx, bob.User, false))
	w.quiet()
	w.want("bob <- badge 1")
}
