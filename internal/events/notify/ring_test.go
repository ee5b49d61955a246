package notify

import (
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/events"
)

func TestWhoseDevicesRing(t *testing.T) {
	w, ctx := open(t, Options{HidePreviews: true}), t.Context()
	ringable := func(name string) chat.Login {
		u, address := w.login(name), parley.PushAddress{Provider: parley.FCM, Address: name, DataOnly: true}
		w.check(w.planner.addresses.Set(ctx, u.Identity, chat.Device{ID: parley.DeviceID{1}}, address))
		return u
	}
	ann, bob, blocker := ringable("ann"), ringable("bob"), ringable("blocker")
	c := w.group(ann, bob, blocker, w.user("without-data-only"))
	w.check(w.Block(ctx, blocker.Identity, ann.User, true))
	seq := w.send(ann, c, parley.KindText, "any text", parley.Extras{Card: `{"type":"call"}`})
	w.confirm(bob, c, seq)
	ringing := rules.Call{Phase: rules.PhaseRinging, Video: true, Started: w.now().UnixMicro()}
	w.check(w.AnnotateCall(ctx, ann.Identity, c, seq, parley.AnnotationCall, ringing.AppendTo(nil)))
	publish := func() {
		consumer, b := w.planner.CallConsumer(), &events.Batch{}
		w.check(chat.Outbox{Service: w.Service}.Read(0, func(c *chat.Change) bool {
			if consumer.HasType(c.Type) {
				b.Events = append(b.Events, events.Event{Change: *c})
			}
			return true
		}))
		w.check(consumer.Sink.Publish(ctx, b))
	}
	publish()
	for _, n := range w.queued {
		if n.Content.Call != "video" || n.Content.RingMs == 0 || n.Content.Badge != 1 || time.Until(n.Expires) > actions.RingTime {
			t.Errorf("the notification is %+v", n)
		}
	}
	w.want("bob <- Team | ann: Video call")
	w.check(w.EndCall(ctx, ann.Tenant, c))
	w.ahead.Add(int64(time.Second))
	publish() // a repeat does not ring again
	w.want("bob <- Team | ann: Missed video call")
}
