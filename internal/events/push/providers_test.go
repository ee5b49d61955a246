package push_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/test/pushtest"
)

// device returns a new address, and the inbox of its service.
func (r *rig) device(p parley.PushProvider) (parley.PushAddress, *pushtest.Inbox) {
	switch p {
	case parley.WebPush:
		return r.web.Subscribe(), &r.web.Inbox
	case parley.APNs, parley.APNsSandbox:
		return r.apns.Device(p), &r.apns.Inbox
	}
	return r.fcm.Device(p), &r.fcm.Inbox
}

func TestEveryProviderDelivers(t *testing.T) {
	r := newRig(t)
	for p := parley.WebPush; p <= parley.FCMInstallation; p++ {
		a, inbox := r.device(p)
		must(t, r.Check(a))
		for _, n := range []push.Notification{message(a, "hello"), clearing(a)} {
			r.send(n)
			equal(t, p.String(), inbox.Next(a.Address).Content, n.Content)
		}
		for _, text := range []string{"é", "👩‍👩‍👧", "<", "\"\\\n"} {
			n := message(a, strings.Repeat(text, 5000))
			n.Content.Title = n.Content.Body
			r.send(n)
			c := inbox.Next(a.Address).Content // the mocks check the size
			title, cut := strings.CutSuffix(c.Title, "…")
			if !cut || title == "" || !utf8.ValidString(title) || !strings.HasPrefix(n.Content.Title, title) ||
				!strings.HasPrefix(n.Content.Body, strings.TrimSuffix(c.Body, "…")) {
				t.Errorf("%v: repeated %q became %+v", p, text, c)
			}
			if text == "é" && len(c.Body) < 1000 {
				t.Errorf("%v: the body was cut to %d bytes", p, len(c.Body))
			}
		}
		a.HidePreview = true
		r.send(message(a, "secret"))
		equal(t, "hidden preview", inbox.Next(a.Address).Content.Body, "New message")
	}
	for _, c := range r.idle().Counts {
		equal(t, fmt.Sprint(c.Provider, " ", c.Result), c.N, map[push.Result]uint64{push.Sent: 7}[c.Result])
	}
	equal(t, "OAuth tokens", r.fcm.Tokens.Load(), 1)
}

func TestResponses(t *testing.T) {
	r := newRig(t)
	type reply = pushtest.Reply
	for _, test := range []struct {
		provider parley.PushProvider
		reply    reply
		want     push.Result
		wait     time.Duration
	}{
		{parley.WebPush, reply{Status: 200}, push.Sent, 0},
		{parley.WebPush, reply{Status: 201}, push.Sent, 0},
		{parley.WebPush, reply{Status: 404}, push.Unregistered, 0},
		{parley.WebPush, reply{Status: 410}, push.Unregistered, 0},
		{parley.WebPush, reply{Status: 400}, push.Rejected, 0},
		{parley.WebPush, reply{Status: 403}, push.Rejected, 0},
		{parley.WebPush, reply{Status: 413}, push.Rejected, 0},
		{parley.WebPush, reply{Status: 429, RetryAfter: "120"}, push.Retried, 2 * time.Minute},
		{parley.WebPush, reply{Status: 406, RetryAfter: "30"}, push.Retried, 30 * time.Second},
		{parley.WebPush, reply{Status: 406}, push.Retried, time.Minute},
		{parley.WebPush, reply{Status: 503, RetryAfter: "-1"}, push.Retried, 0},
		{parley.APNs, reply{Status: 410, Reason: "Unregistered", Timestamp: time.Now()}, push.Unregistered, 0},
		{parley.APNs, reply{Status: 410, Reason: "ExpiredToken"}, push.Unregistered, 0},
		{parley.APNs, reply{Status: 400, Reason: "BadDeviceToken"}, push.Rejected, 0},
		{parley.APNs, reply{Status: 404, Reason: "BadPath"}, push.Rejected, 0},
		{parley.APNs, reply{Status: 403, Reason: "ExpiredProviderToken"}, push.Retried, 0},
		{parley.APNs, reply{Status: 429, Reason: "TooManyRequests"}, push.Retried, 0},
		{parley.APNs, reply{Status: 503, Reason: "Shutdown"}, push.Retried, 15 * time.Minute},
		{parley.FCM, reply{Status: 404, Reason: "UNREGISTERED"}, push.Unregistered, 0},
		{parley.FCMInstallation, reply{Status: 404, Reason: "UNREGISTERED"}, push.Unregistered, 0},
		{parley.FCM, reply{Status: 404}, push.Rejected, 0},
		{parley.FCM, reply{Status: 400, Reason: "INVALID_ARGUMENT"}, push.Rejected, 0},
		{parley.FCM, reply{Status: 403, Reason: "SENDER_ID_MISMATCH"}, push.Rejected, 0},
		{parley.FCM, reply{Status: 401, Reason: "THIRD_PARTY_AUTH_ERROR"}, push.Rejected, 0},
		{parley.FCM, reply{Status: 429, Reason: "QUOTA_EXCEEDED"}, push.Retried, time.Minute},
		{parley.FCM, reply{Status: 429, Reason: "QUOTA_EXCEEDED", RetryAfter: "7"}, push.Retried, 7 * time.Second},
		{parley.FCM, reply{Status: 503, Reason: "UNAVAILABLE"}, push.Retried, 10 * time.Second},
	} {
		what := fmt.Sprint(test.provider, " ", test.reply.Status, " ", test.reply.Reason)
		a, inbox := r.device(test.provider)
		inbox.Script(a.Address, test.reply)
		n := message(a, "hi")
		result, wait := r.Attempt(n)
		equal(t, what, result, test.want)
		equal(t, what+": delay", wait, test.wait)
		removed := r.removed()
		equal(t, what+": address removed", len(removed) == 1, test.want == push.Unregistered)
		for _, i := range removed {
			if i.User != n.User || i.Address != a.Address || i.Since.Before(n.Registered) {
				t.Errorf("%s: removed %+v", what, i)
			}
		}
	}
}

func TestEveryProviderRetries(t *testing.T) {
	r := newRig(t)
	for _, p := range []parley.PushProvider{parley.WebPush, parley.APNs, parley.FCM} {
		a, inbox := r.device(p)
		inbox.Script(a.Address, pushtest.Reply{Status: 429, RetryAfter: "0"}, pushtest.Reply{Status: 500, RetryAfter: "0"})
		r.send(message(a, "hi"))
		r.idle()
		equal(t, "attempts", len(inbox.Messages(a.Address)), 3)
		if log := r.logged(a); !strings.Contains(log, "provider="+p.String()) {
			t.Errorf("no failure of %v in the log: %s", p, log)
		}
	}
	s := r.Stats()
	equal(t, "sent and retried", [2]uint64{s.Total(push.Sent), s.Total(push.Retried)}, [2]uint64{3, 6})
}

func TestAPNsPayloadOverTLS(t *testing.T) {
	var s *httptest.Server
	r := newRig(t, func(r *rig, o *push.Options) {
		s = httptest.NewUnstartedServer(r.apns)
		s.EnableHTTP2 = true
		s.StartTLS()
		t.Cleanup(s.Close)
		o.APNs.URL = s.URL
	})
	r.TrustAPNs(s.Client().Transport.(*http.Transport).TLSClientConfig)
	a := r.apns.Device(parley.APNs)
	var tokens []string
	for _, test := range []struct {
		n             push.Notification
		priority, aps string
	}{
		{
			message(a, "hi"), "10",
			`{"alert":{"body":"hi","title":"Ann"},"badge":5,"mutable-content":1,"sound":"default","thread-id":"` + room + `"}`,
		},
		{clearing(a), "5", `{"badge":0,"content-available":1}`},
	} {
		r.send(test.n)
		m := r.apns.Next(a.Address)
		var payload struct{ APS json.RawMessage }
		must(t, json.Unmarshal(m.Body, &payload))
		equal(t, "aps", string(payload.APS), test.aps)
		equal(t, "priority", m.Header.Get("apns-priority"), test.priority)
		equal(t, "collapse ID", m.Header.Get("apns-collapse-id"), room)
		equal(t, "expiration", m.Header.Get("apns-expiration"), fmt.Sprint(test.n.Expires.Unix()))
		tokens = append(tokens, m.Header.Get("Authorization"))
	}
	equal(t, "provider token", tokens[1], tokens[0])
}

func TestAPNsKeepsANewerRegistration(t *testing.T) {
	r := newRig(t)
	gone := time.UnixMilli(1_790_000_000_500)
	a := r.apns.Device(parley.APNs)
	r.apns.Script(a.Address, pushtest.Reply{Status: 410, Timestamp: gone}, pushtest.Reply{Status: 410, Timestamp: gone})
	n := message(a, "hi")
	n.Registered = gone.Add(time.Millisecond)
	r.Attempt(n)
	equal(t, "removed after a newer registration", len(r.removed()), 0)
	n.Registered = gone.Add(-time.Millisecond)
	r.Attempt(n)
	if removed := r.removed(); len(removed) != 1 || !removed[0].Since.Equal(gone) {
		t.Errorf("removed %+v, want one address since %v", removed, gone)
	}
}

func TestWrongCredentialsRemoveNoAddress(t *testing.T) {
	for want, change := range map[string]func(*testing.T, *push.Options, *parley.PushAddress){
		"InvalidProviderToken": func(t *testing.T, o *push.Options, _ *parley.PushAddress) {
			o.APNs.KeyFile = pushtest.NewAPNs(t).Options.KeyFile
		},
		"BadDeviceToken (development": func(_ *testing.T, _ *push.Options, a *parley.PushAddress) { a.Provider = parley.APNsSandbox },
		"404 NOT_FOUND":               func(_ *testing.T, o *push.Options, _ *parley.PushAddress) { o.FCM.Project = "other" },
		"invalid_grant": func(t *testing.T, o *push.Options, _ *parley.PushAddress) {
			text, err := os.ReadFile(o.FCM.CredentialsFile)
			must(t, err)
			must(t, os.WriteFile(o.FCM.CredentialsFile, []byte(strings.Replace(string(text), "parley@", "other@", 1)), 0o600))
		},
	} {
		var a, b parley.PushAddress
		r := newRig(t, func(r *rig, o *push.Options) {
			a, b = r.apns.Device(parley.APNs), r.fcm.Device(parley.FCM)
			change(t, o, &a)
		})
		r.send(message(a, "hi"), message(b, "hi"))
		s := r.await("two results", func(s push.Stats) bool { return s.Total(push.Sent)+s.Total(push.Rejected)+s.Total(push.Retried) >= 2 })
		if log := r.logged(a, b); !strings.Contains(log, want) || s.Total(push.Sent) != 1 || len(r.removed()) > 0 {
			t.Errorf("want one failure with %q and no removal, got: %s", want, log)
		}
	}
}

func TestFCMPayloadAndTokenRenewal(t *testing.T) {
	r := newRig(t)
	a := r.fcm.Device(parley.FCM)
	next := func(n push.Notification) pushtest.FCMMessage {
		r.send(n)
		var request struct{ Message pushtest.FCMMessage }
		must(t, json.Unmarshal(r.fcm.Next(a.Address).Body, &request))
		return request.Message
	}
	m := next(message(a, "hi"))
	equal(t, "message", fmt.Sprintln(m.Notification, m.Android.Priority, m.Android.Notification, m.APNs.Payload.APS["badge"]),
		"&{Ann hi} HIGH &{"+room+" 2 true} 5\n")
	r.fcm.RevokeTokens()
	m = next(clearing(a))
	equal(t, "clear", fmt.Sprintln(m.Notification, m.Android.Priority, m.Android.Notification, m.APNs.Payload.APS),
		"<nil> NORMAL <nil> map[badge:0 content-available:1]\n")
	equal(t, "OAuth tokens", r.fcm.Tokens.Load(), 2)
	stop := clearing(a)
	stop.Content.RingEnd = push.RingAnswered
	equal(t, "priority of the end of a ring", next(stop).Android.Priority, "HIGH")
}

func TestCheck(t *testing.T) {
	r := newRig(t)
	web := r.web.Subscribe()
	with := func(change func(*parley.PushAddress)) parley.PushAddress {
		a := web
		change(&a)
		return a
	}
	for want, a := range map[string]parley.PushAddress{
		"65 bytes, not 64": with(func(a *parley.PushAddress) { a.P256DH = a.P256DH[1:] }),
		"16 bytes, not 0":  with(func(a *parley.PushAddress) { a.Auth = nil }),
		"not a point":      with(func(a *parley.PushAddress) { a.P256DH = append([]byte{4}, make([]byte, 64)...) }),
		"not a public":     with(func(a *parley.PushAddress) { a.Address = "https://10.0.0.1/x" }),
		"1 to 2048 bytes":  with(func(a *parley.PushAddress) { a.Address += strings.Repeat("x", 2048) }),
		"only a Web Push":  with(func(a *parley.PushAddress) { a.Provider = parley.FCM }),
		"only an FCM":      with(func(a *parley.PushAddress) { a.DataOnly = true }),
		"hexadecimal":      {Provider: parley.APNs, Address: "../../x"},
		"without spaces":   {Provider: parley.FCM, Address: "token\n"},
	} {
		if err := r.Check(a); !errors.Is(err, parley.BadRequest) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a bad request with %q", err, want)
		}
	}
	none, err := push.Open(push.Options{}, nil, nil)
	must(t, err)
	if err := none.Check(web); none != nil || !errors.Is(err, parley.Unsupported) || none.WebKey() != nil {
		t.Errorf("without providers: %v, %v", none, err)
	}
}

func TestAcceptWithoutCredentials(t *testing.T) {
	r := newRig(t, func(_ *rig, o *push.Options) { *o = push.Options{Accept: []parley.PushProvider{parley.APNs}} })
	a := r.apns.Device(parley.APNs)
	must(t, r.Check(a))
	equal(t, "FCM is unsupported", errors.Is(r.Check(r.fcm.Device(parley.FCM)), parley.Unsupported), true)
	r.send(message(a, "hi"), message(parley.PushAddress{Provider: 200, Address: "x"}, "hi"))
	equal(t, "rejected", r.Stats().Total(push.Rejected), 1)
	equal(t, "logged", strings.Contains(r.logged(a), "no credentials"), true)
}
