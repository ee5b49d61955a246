package leader

import (
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// Whoever is online hears of a timer, and then that messages have disappeared; and a device
// that was away finds the same by the versions.
func TestExpiry(t *testing.T) {
	var later atomic.Int64
	now := func() time.Time { return time.Now().Add(time.Duration(later.Load())) }
	h := open(t, Options{}, chat.Options{Engine: engine.Options{Partitions: 4, HeadSize: 1 << 20, Now: now}}, "ann", "bob")
	const ann, bob = 0, 1
	room := h.group(ann, "bob")
	stays := h.say(ann, room, 1, "stays")
	h.done(ann, &wire.Request{Describe: &wire.Describe{Conversation: room, Timer: proto.Uint32(3600)}})
	if told := pushes(h, bob, message); len(told) != 3 || told[2].Event.GetType() != wire.EventType_EVENT_TIMER || told[2].Event.Timer != 3600 {
		t.Errorf("bob was told %v", told)
	}
	gone := h.say(ann, room, 2, "goes")
	known := h.state(bob, room)
	if known.Timer != 3600 || known.Unread != 2 {
		t.Errorf("state %v", known)
	}
	later.Store(int64(time.Hour + time.Minute))
	if wait := h.router.expirer.Round(); wait != work.Idle {
		t.Errorf("the next look is in %v", wait)
	}
	if late := h.router.Stats().ExpireLate; late <= 0 || late > time.Hour+2*time.Minute {
		t.Errorf("they were due for %v", late)
	}
	for _, user := range []int{ann, bob} {
		told := pushes(h, user, func(m *wire.ServerMessage) *wire.Expired { return m.Expired })
		if len(told) != 1 || string(told[0].Conversation) != string(room) || told[0].Version <= known.Version || len(told[0].Ranges) != 1 || told[0].Ranges[0].From != gone || told[0].Ranges[0].To != gone {
			t.Errorf("user %d was told %v", user, told)
		}
	}
	if st := h.state(bob, room); st.Unread != 1 || st.Amended <= known.Amended {
		t.Errorf("state %v", st)
	}
	page := h.ask(bob, &wire.Request{History: &wire.History{Conversation: room, From: stays}}).Page
	if len(page.Items) != 3 || page.Items[2].Withheld.GetReason() != wire.Withheld_EXPIRED {
		t.Errorf("page %v", page)
	}
	changed := h.ask(bob, &wire.Request{Amendments: &wire.GetAmendments{Conversation: room, From: 1, Since: known.Amended}}).Amendments
	if len(changed.Hidden) != 1 || changed.Hidden[0].From != gone {
		t.Errorf("amendments %v", changed)
	}
}
