package shard

import (
	"bytes"
	"context"
	"encoding/hex"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/parleychat/parley"
)

// TestReleasedRequest pins what surrounds the body of every call: the URL, the headers and the
// framing of 0.2.0. TestReleasedCalls in package node pins the bodies.
func TestReleasedRequest(t *testing.T) {
	type greeting struct{ Text string }
	const released = "1f0000001e7f030101086772656574696e6701ff80000101010454657874010c0000000aff80010568656c6c6f00" // greeting{"hello"}
	body, err := hex.DecodeString(released)
	if err != nil {
		t.Fatal(err)
	}
	p := NewPeers(Range{From: 2, To: 4}, nil)
	defer p.Close()
	var got greeting
	Method[greeting, bool]{Name: "greet"}.Handle(p, func(_ context.Context, g greeting) (bool, error) {
		got = g
		return false, parley.Overloaded
	})
	r, w := httptest.NewRequest(http.MethodPost, "/cluster/call/greet", bytes.NewReader(body)), httptest.NewRecorder()
	r.Header.Set("Parley-Range", "2-3")
	p.ServeHTTP(w, r)
	if code := w.Header().Get("Parley-Code"); got.Text != "hello" || w.Code != http.StatusConflict || code != "1001" {
		t.Errorf("the handler got %+v; the response has status %d and code %q", got, w.Code, code)
	}
}
