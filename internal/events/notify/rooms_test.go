package notify

import (
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

func TestRoomNotifiesOnlyOfStaff(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, bob, cem, dora := w.user("ann"), w.user("bob"), w.user("cem"), w.user("dora")
	c, err := chat.Create(ctx, w.Service, ann.Identity, chat.Creation{
		Kind: parley.Channel, Title: "Final", Backend: true,
		Controls: &chat.ControlChange{Permissions: map[parley.Permission]parley.Role{parley.MaySend: parley.RoleMember}},
	})
	w.check(err)
	w.check(w.Add(ctx, ann.Identity, c, bob.User, cem.User, dora.User))
	w.check(w.Mute(ctx, bob.Identity, c, time.Time{}))
	w.say(cem, c, "goal")
	if w.publish(); w.planner.Stats().Waiting != 0 {
		t.Error("a follower's message has made a job")
	}
	w.say(ann, c, "half time")
	w.say(dora, c, "between two of the staff's")
	w.check(w.Delete(ctx, ann.Identity, c, w.say(ann, c, "a mistake")))
	w.settle()
	w.want("bob <- Final | half time")
}
