package apitest

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley/wire"
)

func TestRoomRefusesBeforeTheHook(t *testing.T) {
	t.Parallel()
	var calls atomic.Int32
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		calls.Add(1)
		_, _ = io.WriteString(w, `{"allow":true}`)
	}))
	defer hook.Close()
	r := newRoom(t, ownServer(t, "--hook-url", hook.URL, "--hook-timeout", "10s",
		"--hook-secret-file", settingFile(t, "whsec_"+strings.Repeat("c2VjcmV0", 5))))
	r.must("PATCH "+r.c.admin("controls"), object{"slow_mode": 3600, "permissions": object{"attach": "admin"}})
	s := r.bob.connect(wire.Binary)
	first := s.draft(r.c, "https://example.com/")
	first.Send.Card = `{"type":"link","url":"https://example.com/","title":"Look","image":"/9j/4AAQ"}`
	seq := s.must(first).Sent.Seq
	equal(t, "the resend of a message whose preview was dropped", s.must(first).Sent.Seq, seq)
	s.numbers[r.c]++
	for range 10 {
		r.bob.call("POST "+r.c.path("messages"), object{"text": "again"}).fails("slow_mode")
		equal(t, "the refusal has a wait", s.call(s.draft(r.c, "again")).Error.GetRetryAfterMs() > 60_000, true)
	}
	equal(t, "calls of the hook under slow mode", calls.Load(), 1)

	r.must("PATCH "+r.c.admin("controls"), object{"max_length": 5})
	r.cem.call("POST "+r.c.path("messages"), object{"text": "too long"}).fails("too_large")
	r.bob.call("PATCH "+r.c.path("messages", seq), object{"text": "too long"}).fails("too_large")
	equal(t, "calls of the hook after long texts", calls.Load(), 1)

	r.must("PATCH "+r.c.admin("controls"), object{"joined_before": "2000-01-01T00:00:00Z"})
	r.write(r.cem, "hi").fails("not_allowed", "joined_before")
	r.bob.call("PATCH "+r.c.path("messages", seq), object{"text": "hi"}).fails("not_allowed", "joined_before")
	equal(t, "a newcomer gets the cause", strings.Contains(s.call(s.draft(r.c, "hi")).Error.GetMessage(), "joined_before"), true)
}
