package node

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/test/livekittest"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func testCalls(t *testing.T) CallsConfig {
	media := livekittest.Start(t)
	return CallsConfig{URL: media.URL, KeyFile: media.KeyFile}
}

func (d *groupDevice) callAction(seq uint64, action wire.CallAction) *wire.Request {
	return &wire.Request{Call: &wire.Call{Conversation: d.room, Seq: seq, Action: action}}
}

// enterCall asks again if LiveKit has answered too late. The result is valid until the device's next read.
func (d *groupDevice) enterCall(seq uint64, action wire.CallAction) *wire.CallStatus {
	d.t.Helper()
	m := d.persist(d.callAction(seq, action))
	wantCode(d.t, m, parley.OK)
	return m.CallStatus
}

func (d *groupDevice) startCall() uint64 {
	return d.enterCall(d.post("Voice call"), wire.CallAction_CALL_ACTION_START).Seq
}

func TestEncryptedCallMovesWhenItsKeyIsExposed(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), func(c *Config) { c.Calls = testCalls(t) })
	ann, bob, cem := connectGroupDevice(t, n, "ann", 1), connectGroupDevice(t, n, "bob", 1), connectGroupDevice(t, n, "cem", 1)
	createRoom(&wire.Create{Title: "Team", Members: []string{"bob", "cem"}}, ann, bob, cem)
	ann.seal(bob, cem)
	seq := ann.startCall()
	ticket := bob.enterCall(seq, wire.CallAction_CALL_ACTION_JOIN)
	if _, err := livekittest.Join(t, ticket.Url, ticket.Token); err != nil {
		t.Fatal(err)
	}
	ann.must(ann.changeMembers(nil, []string{"cem"})) // who never joined the call, but has read its card
	testenv.Eventually(t, "the move", func() bool {
		return rules.CallOf(bob.must(bob.callAction(seq, wire.CallAction_CALL_ACTION_CHECK)).CallStatus.Value).Moved
	})
}

func TestMessengerMayReachLiveKit(t *testing.T) {
	c := Config{Calls: CallsConfig{URL: "wss://media.example/path", KeyFile: testCalls(t).KeyFile}}
	if err := c.prepareCalls(); err != nil {
		t.Fatal(err)
	}
	w := httptest.NewRecorder()
	safeHeaders("", c.messenger(nil)).ServeHTTP(w, httptest.NewRequest("GET", "/", nil))
	if !strings.Contains(w.Header().Get("Content-Security-Policy"), "connect-src 'self' ws: wss: https://media.example;") ||
		!strings.Contains(w.Header().Get("Permissions-Policy"), "camera=(self)") {
		t.Errorf("the headers are %v", w.Header())
	}
}
