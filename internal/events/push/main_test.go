package push_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/test/leak"
	"github.com/parleychat/parley/internal/test/pushtest"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestMain(m *testing.M) { leak.Main(m) }

const room = "0b1e6f0e-8a53-4c0e-9d3a-5f1d2c3b4a59"

// rig is a dispatcher whose providers are all mocks.
type rig struct {
	*push.Dispatcher
	t    *testing.T
	web  *pushtest.Web
	apns *pushtest.APNs
	fcm  *pushtest.FCM

	mu      sync.Mutex
	log     bytes.Buffer
	invalid []push.Invalid
}

func newRig(t *testing.T, change ...func(*rig, *push.Options)) *rig {
	t.Helper()
	r := &rig{t: t, web: pushtest.NewWeb(t), apns: pushtest.NewAPNs(t), fcm: pushtest.NewFCM(t)}
	key, err := push.EnsureVAPIDKey(t.TempDir())
	must(t, err)
	o := push.Options{
		Web:   push.WebOptions{Contact: "mailto:ops@example.com", KeyFile: key},
		APNs:  r.apns.Options,
		FCM:   r.fcm.Options,
		Allow: pushtest.Loopback(),
	}
	for _, f := range change {
		f(r, &o)
	}
	r.Dispatcher, err = push.Open(o, func(_ context.Context, i push.Invalid) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.invalid = append(r.invalid, i)
		return nil
	}, slog.New(slog.NewTextHandler(r, nil)))
	must(t, err)
	r.Hurry()
	r.SetDrain(0)
	t.Cleanup(func() { must(t, r.Close()) })
	return r
}

func (r *rig) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.Write(p)
}

// logged returns the log, which must not contain the secret part of any of the addresses.
func (r *rig) logged(addresses ...parley.PushAddress) string {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range addresses {
		if strings.Contains(r.log.String(), a.Address[strings.LastIndex(a.Address, "/")+1:]) {
			r.t.Errorf("the log contains an address: %s", &r.log)
		}
	}
	return r.log.String()
}

// removed returns the addresses reported as invalid since the last call.
func (r *rig) removed() (all []push.Invalid) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all, r.invalid = r.invalid, nil
	return all
}

func (r *rig) send(batch ...push.Notification) {
	r.t.Helper()
	must(r.t, r.Enqueue(r.t.Context(), batch))
}

func (r *rig) await(what string, done func(push.Stats) bool) push.Stats {
	r.t.Helper()
	var s push.Stats
	testenv.Await(r.t, func() error {
		s = r.Stats()
		if !done(s) {
			return fmt.Errorf("waiting for %s: %+v\n%s", what, s, r.logged())
		}
		return nil
	})
	return s
}

func (r *rig) idle() push.Stats {
	r.t.Helper()
	return r.await("an empty queue", func(s push.Stats) bool { return s.Queued == 0 })
}

func message(a parley.PushAddress, body string) push.Notification {
	return push.Notification{
		User: parley.UserID{1}, Address: a, Registered: time.Now().Add(-time.Hour), Expires: time.Now().Add(time.Hour),
		Content: push.Content{
			Type: push.TypeMessage, User: "bob", Conversation: room, Seq: 7, Badge: 5, Title: "Ann", Body: body, From: "ann", Unread: 2,
		},
	}
}

func clearing(a parley.PushAddress) push.Notification {
	n := message(a, "")
	n.Content = push.Content{Type: push.TypeClear, User: "bob", Conversation: room, Seq: 7}
	return n
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}
