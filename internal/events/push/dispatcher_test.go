package push_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/test/pushtest"
	"github.com/parleychat/parley/internal/test/strict"
)

func bodies(all []pushtest.Message) (s string) {
	for _, m := range all {
		s += fmt.Sprintf("%s:%s ", m.Content.Type, m.Content.Body)
	}
	return s
}

func TestNewerReplacesAndNeverOvertakes(t *testing.T) {
	strict.Test(t)
	for status, replaced := range map[int]uint64{201: 2, 503: 3} {
		r := newRig(t)
		a, hold := r.web.Subscribe(), make(chan struct{})
		r.web.Script(a.Address, pushtest.Reply{Status: status, Hold: hold})
		r.send(message(a, "1"))
		r.web.Next(a.Address)
		other := message(a, "other")
		other.Content.Conversation = "another"
		r.send(message(a, "2"), message(a, "3"), clearing(a), other)
		r.web.Next(a.Address)
		close(hold)
		equal(t, "replaced", r.idle().Total(push.Replaced), replaced)
		equal(t, "requests", bodies(r.web.Messages(a.Address)), "message:1 message:other clear: ")
		equal(t, "gates left", r.Gates(), 0)
	}
}

func TestOrderUnderLoad(t *testing.T) {
	strict.Test(t)
	r := newRig(t)
	var devices []parley.PushAddress
	for range 12 {
		a := r.apns.Device(parley.APNs)
		r.apns.Script(a.Address, pushtest.Reply{}, pushtest.Reply{Status: 503, RetryAfter: "0"},
			pushtest.Reply{}, pushtest.Reply{Status: 429})
		devices = append(devices, a)
	}
	const last = 100
	for seq := range uint64(last) {
		for i, a := range devices {
			n := message(a, "hi")
			n.User, n.Content.Seq = parley.UserID{byte(i % 2)}, seq+1
			r.send(n)
		}
		time.Sleep(200 * time.Microsecond)
	}
	s := r.idle()
	equal(t, "notifications accounted for", s.Total(push.Sent)+s.Total(push.Replaced), uint64(last*len(devices)))
	for _, a := range devices {
		var sent uint64
		for _, m := range r.apns.Messages(a.Address) {
			if m.Content.Seq <= sent {
				t.Errorf("%d was sent after %d", m.Content.Seq, sent)
			}
			if m.Status == 200 {
				sent = m.Content.Seq
			}
		}
		equal(t, "newest", sent, last)
	}
}

func TestLateRetryHasNoText(t *testing.T) {
	r := newRig(t)
	const life = 20 * time.Millisecond
	r.SetPreviewLife(life)
	a, hold := r.web.Subscribe(), make(chan struct{})
	r.web.Script(a.Address, pushtest.Reply{Status: 503, Hold: hold})
	r.send(message(a, "deleted meanwhile"))
	r.web.Next(a.Address)
	time.Sleep(life)
	close(hold)
	equal(t, "body", r.web.Next(a.Address).Content.Body, "New message")
}

func TestRetryAfterAndExpiry(t *testing.T) {
	r := newRig(t)
	soon, never, late := r.web.Subscribe(), r.web.Subscribe(), r.web.Subscribe()
	r.web.Script(soon.Address, pushtest.Reply{Status: 429, RetryAfter: "600"})
	r.web.Script(never.Address, pushtest.Reply{Status: 429, RetryAfter: "99999999999999999999"})
	old := message(late, "hi")
	old.Expires = time.Now().Add(-time.Second)
	r.send(message(soon, "1"), message(never, "hi"), old)
	r.await("a retry and two expiries", func(s push.Stats) bool { return s.Total(push.Retried) == 1 && s.Total(push.Expired) == 2 })
	r.send(message(soon, "2")) // waits out the same delay
	r.SetDrain(time.Minute)
	must(t, r.Close())
	equal(t, "requests", bodies(r.web.Messages(soon.Address))+bodies(r.web.Messages(late.Address)), "message:1 ")
	equal(t, "dropped at Close", r.Stats().Total(push.Dropped), 1)
}

func TestFarRetryAfterDateExpires(t *testing.T) {
	r := newRig(t)
	a := r.web.Subscribe()
	r.web.Script(a.Address, pushtest.Reply{Status: 429, RetryAfter: "Fri, 31 Dec 9999 23:59:59 GMT"})
	r.send(message(a, "hi"))
	equal(t, "expired", r.idle().Total(push.Expired), 1)
}

func TestNewerDoesNotInheritTheBackoff(t *testing.T) {
	r := newRig(t)
	r.SetBackoff(10 * time.Minute)
	a := r.apns.Device(parley.APNs)
	r.apns.Script(a.Address, pushtest.Reply{Status: 503})
	r.send(message(a, "1"))
	equal(t, "active during the backoff", r.await("a retry", func(s push.Stats) bool { return s.Total(push.Retried) == 1 }).Active, 0)
	r.send(message(a, "2"))
	equal(t, "active at the end", r.idle().Active, 0)
	equal(t, "requests", bodies(r.apns.Messages(a.Address)), "message:1 message:2 ")
}

// hang makes every HTTPS endpoint hang without touching the network, and counts the attempts.
func (r *rig) hang() *atomic.Int64 {
	var dials atomic.Int64
	r.InterceptHTTPS(func(context.Context, string, string) (net.Conn, error) {
		dials.Add(1)
		<-r.t.Context().Done()
		return nil, errors.New("intercepted")
	})
	return &dials
}

// flood sends a user's notifications to endpoints on so many hosts.
func (r *rig) flood(user byte, hosts, count int) {
	a := r.web.Subscribe()
	for i := range count {
		a.Address = fmt.Sprintf("https://h%d.example/%d", i%hosts, i)
		n := message(a, "hi")
		n.User = parley.UserID{2, user}
		r.send(n)
	}
}

func TestDeadEndpointsStarveNobody(t *testing.T) {
	for name, test := range map[string]struct {
		users, hosts, each int
		requests           int64
	}{
		"one user, many hosts":   {1, 1000, 1000, 4},
		"many users, one host":   {30, 1, 200, 16},
		"many users, many hosts": {100, 200, 200, 64},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			dials := r.hang()
			for user := range test.users {
				r.flood(byte(user), test.hosts, test.each)
			}
			s := r.await("the dead endpoints' share", func(push.Stats) bool { return dials.Load() >= test.requests })
			if dropped := int(s.Total(push.Dropped)); dropped == 0 || dropped+s.Queued != test.users*test.each {
				t.Errorf("%d were dropped and %d queued", dropped, s.Queued)
			}
			for _, p := range []parley.PushProvider{parley.WebPush, parley.APNs, parley.FCM} {
				a, inbox := r.device(p)
				r.send(message(a, "through"))
				equal(t, p.String(), inbox.Next(a.Address).Content.Body, "through")
			}
			equal(t, "requests to dead endpoints", dials.Load(), test.requests)
			must(t, r.Close())
			equal(t, "entries and gates after Close", r.Stats().Queued+r.Gates(), 0)
		})
	}
}

func TestUnknownHostsCannotStarveTheServices(t *testing.T) {
	r := newRig(t)
	dials, web := r.hang(), r.web.Subscribe()
	for i := range 300 {
		n := message(web, "hi")
		n.User, n.Address.Address = parley.UserID{2, byte(i), byte(i >> 8)}, fmt.Sprintf("https://h%d.example/x", i)
		r.send(n)
	}
	r.await("a full pool", func(push.Stats) bool { return dials.Load() == 256 })
	a := r.apns.Device(parley.APNs)
	web.Address = "https://fcm.googleapis.com/x" // intercepted like the others
	r.send(message(a, "through"), message(web, "through"))
	equal(t, "APNs", r.apns.Next(a.Address).Content.Body, "through")
	r.await("a request to the browser's service, the only active one", func(s push.Stats) bool { return dials.Load() == 257 && s.Active == 1 })
}

func TestCloseDrains(t *testing.T) {
	r := newRig(t)
	r.SetDrain(time.Minute)
	for range 20 {
		r.send(message(r.web.Subscribe(), "hi"))
	}
	must(t, r.Close())
	equal(t, "sent", r.Stats().Total(push.Sent), 20)
	equal(t, "Enqueue after Close", r.Enqueue(t.Context(), []push.Notification{message(r.web.Subscribe(), "hi")}), push.ErrClosed)
}
