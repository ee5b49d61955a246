package push_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/test/pushtest"
)

func TestRetryHasTheNewestBadge(t *testing.T) {
	r := newRig(t)
	for _, p := range []parley.PushProvider{parley.APNs, parley.FCM} {
		a, inbox := r.device(p)
		hold := make(chan struct{})
		inbox.Script(a.Address, pushtest.Reply{Status: 429, RetryAfter: "0", Hold: hold})
		r.send(message(a, "first"))
		inbox.Next(a.Address)
		other := message(a, "second")
		other.Content.Conversation, other.Content.Badge = "another", 6
		r.send(other)
		close(hold)
		r.idle()
		for _, m := range inbox.Messages(a.Address)[1:] {
			equal(t, fmt.Sprint(p, " ", m.Content.Body), m.Content.Badge, 6)
		}
	}
}

// APNs keeps one notification for an offline phone.
func TestRetriedClearDoesNotDisplaceAnAlert(t *testing.T) {
	r := newRig(t)
	a, hold := r.apns.Device(parley.APNs), make(chan struct{})
	r.apns.Script(a.Address, pushtest.Reply{Status: 429, Hold: hold})
	r.send(clearing(a))
	r.apns.Next(a.Address)
	other := message(a, "elsewhere")
	other.Content.Conversation = "another"
	r.send(other)
	close(hold)
	r.idle()
	for _, m := range r.apns.Messages(a.Address)[1:] {
		equal(t, m.Content.Type+" is stored", m.Header.Get("apns-expiration") != "0", m.Content.Type == push.TypeMessage)
	}
}

func TestClearWithoutABadgeIsABackgroundPush(t *testing.T) {
	r := newRig(t)
	a := r.apns.Device(parley.APNs)
	n := clearing(a)
	n.Content.BadgePartial = true
	r.send(n)
	equal(t, "sent", r.idle().Total(push.Sent), 1) // the mock checks the push type
	for _, m := range r.apns.Messages(a.Address) {
		var payload struct{ APS json.RawMessage }
		must(t, json.Unmarshal(m.Body, &payload))
		equal(t, "aps and priority", string(payload.APS)+m.Header.Get("apns-priority"), `{"content-available":1}5`)
	}
}

func TestRetainCancelsRetries(t *testing.T) {
	r := newRig(t)
	gone, kept, hold := r.web.Subscribe(), r.web.Subscribe(), make(chan struct{})
	for _, a := range []parley.PushAddress{gone, kept} {
		r.web.Script(a.Address, pushtest.Reply{Status: 503, Hold: hold})
		r.send(message(a, "hi"))
		r.web.Next(a.Address)
	}
	must(t, r.Retain(t.Context(), []push.Registered{{User: parley.UserID{1}, Addresses: []string{kept.Address}}}))
	close(hold)
	equal(t, "cancelled", r.idle().Total(push.Cancelled), 1)
	equal(t, "requests", fmt.Sprint(len(r.web.Messages(gone.Address)), len(r.web.Messages(kept.Address))), "1 2")
}

func TestBadgeUpdateIsSilentAndTakesNoPlace(t *testing.T) {
	r := newRig(t)
	a := r.fcm.Device(parley.FCM)
	n := clearing(a)
	n.Content.Conversation, n.Content.Badge, n.Transient = push.NoConversation, 3, true
	r.send(n)
	var request struct{ Message pushtest.FCMMessage }
	must(t, json.Unmarshal(r.fcm.Next(a.Address).Body, &request))
	m := request.Message
	equal(t, "message", fmt.Sprintln(m.Notification, m.Android.TTL, m.APNs.Payload.APS, m.APNs.Headers["apns-expiration"]),
		"<nil> 0s map[badge:3] 0\n")
}

func TestDataOnlyMessages(t *testing.T) {
	r := newRig(t)
	a := r.fcm.Device(parley.FCM)
	a.DataOnly = true
	must(t, r.Check(a))
	update := clearing(a)
	update.Content.Conversation = push.NoConversation
	for want, n := range map[string]push.Notification{
		`HIGH "" map[body:hi title:Ann]`: message(a, "hi"), `NORMAL "" <nil>`: clearing(a), `NORMAL "badge" <nil>`: update,
	} {
		r.send(n)
		got := r.fcm.Next(a.Address)
		var request struct{ Message pushtest.FCMMessage }
		must(t, json.Unmarshal(got.Body, &request))
		m := request.Message
		equal(t, "content", got.Content, n.Content)
		equal(t, "message", fmt.Sprintf("%s %q %v", m.Android.Priority, m.Android.CollapseKey, m.APNs.Payload.APS["alert"]), want)
		equal(t, "stored, and without a notification", m.Android.TTL != "0s" && m.Notification == nil && m.Android.Notification == nil, true)
	}
}
