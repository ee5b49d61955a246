package e2ee

import (
	"errors"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
)

func TestEncryptedReplyWaitsUntilItsThreadIsRead(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	id := ann.group("bob")
	waits := func(total uint64, mentions int) {
		t.Helper()
		eventually(t, func() string {
			v, _ := bob.Conversation(id)
			badge, err := bob.Badge(w.ctx)
			check(t, err)
			return unless(v.TotalUnread() == total && badge.Total == total && v.Mentions == mentions && badge.Mentions == mentions,
				"total %d, mentions %d, badge %+v", v.TotalUnread(), v.Mentions, badge)
		})
	}
	root := ann.say(id, "root")
	ann.sayWith(id, "urgent", client.Extras{Thread: root, ThreadOnly: true, Mentions: []string{"bob"}})
	bob.reads(id, "root", "urgent")
	waits(2, 1)
	check(t, bob.MarkTimelineRead(id, 0))
	waits(1, 1)
	check(t, bob.MarkThreadRead(id, root, 0))
	waits(0, 0)
}

func TestEncryptedPollNeedsThePermission(t *testing.T) {
	w := newWorld(t)
	ann := w.device("ann")
	w.device("bob")
	id := ann.group("bob")
	check(t, ann.Control(w.ctx, id, client.ControlChange{Permissions: map[parley.Permission]parley.Role{parley.MayPoll: parley.RoleNobody}}))
	poll := client.Extras{Card: `{"type":"poll","question":"?","options":["a","b"]}`}
	if _, err := ann.SendWith(id, parley.KindText, []byte("?"), poll); !errors.Is(err, parley.NotAllowed) {
		t.Errorf("got %v, want not_allowed", err)
	}
}
