package bench

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// clients/js/test/load-trace.test.ts holds the TypeScript SDK to the same trace.
func TestRequestsMatchTheSDKsTrace(t *testing.T) {
	file, err := os.ReadFile("testdata/sdk-trace.json")
	if err != nil {
		t.Fatal(err)
	}
	var trace []struct {
		About, Do string
		Chat, Ms  int32
		Frames    []string
	}
	if err := json.Unmarshal(file, &trace); err != nil {
		t.Fatal(err)
	}
	r := newRun(RunOptions{Scenario: Scenario{
		Users: 4, Connected: 1, Conversations: []Conversations{{2, 6}}, Rate: 1, Sizes: []int{200}, Receipts: true,
		SDK: SDK{Typing: 6 * time.Second, ReadAfter: time.Hour}, // the trace says when chats are opened
	}})
	u := r.users[0]
	for p, c := range u.rooms {
		r.begin(c, parley.ConversationID{byte(p + 1)}, 0)
	}
	u.frameMax, u.inFlightMax, u.screen = 64<<10, 1, screen{watched: true}
	var now time.Duration
	for _, step := range trace {
		switch p := step.Chat - 1; step.Do {
		case "receive":
			u.hold(p, stamp{sender: 1}, u.places[p].held.prefix+1)
		case "open":
			u.screen.plan(now, actionOpen, p)
		case "write":
			u.draft(p, now)
		}
		var frames []string
		for ms := int32(0); ms < step.Ms; ms, now = ms+10, now+10*time.Millisecond {
			var b batch
			if err := u.gather(&b, now); err != nil {
				t.Fatal(err)
			}
			var requests []string
			for _, q := range b.out {
				requests = append(requests, answerAndDescribe(u, q, now))
			}
			if len(requests) > 0 {
				frames = append(frames, fmt.Sprintf("%.1f s: %s", float64(ms/100)/10, strings.Join(requests, " + ")))
			}
		}
		if !slices.Equal(frames, step.Frames) {
			t.Errorf("%s:\n got %q\nwant %q", step.About, frames, step.Frames)
		}
	}
}

func answerAndDescribe(u *user, q *wire.Request, now time.Duration) string {
	text, reply := fmt.Sprint(q), &wire.ServerMessage{ReplyTo: q.Id}
	switch {
	case q.Typing != nil:
		text = fmt.Sprintf("typing %d %v", q.Typing.Conversation[0], q.Typing.Active)
	case q.Watch != nil:
		text, reply.Presences = fmt.Sprint("watch ", q.Watch.Conversations[0][0]), &wire.Presences{}
	case q.Send != nil:
		chat := q.Send.Conversation[0]
		text, reply.Sent = fmt.Sprint("send ", chat), &wire.Sent{Seq: u.places[chat-1].held.prefix + 1}
	case q.Acknowledge != nil:
		var marks []string
		for _, m := range q.Acknowledge.Marks {
			marks = append(marks, fmt.Sprintf("mark %d delivered %d read %d", m.Conversation[0], m.Delivered, m.Read))
		}
		text, reply.Done = strings.Join(marks, ", "), &wire.Done{}
	}
	if q.Id == 0 {
		return text
	}
	u.take(reply, now)
	return text + " with ID"
}

func TestSDKScenarioOverTLS(t *testing.T) {
	t.Parallel()
	s, err := ParseScenario([]byte(`{users: 20, session: 2s, conversations: [{members: 2, count: 20}, {members: 8, count: 3}], rate: 50,
  sdk: {typing: 100ms, read_after: 100ms}, files: {share: 0.3, sizes: [100000], fetched: 1}, warmup: 0s, duration: 1s}`))
	if err != nil {
		t.Fatal(err)
	}
	server, err := StartServer(t.Context(), ServerOptions{Executable: buildServer(t), Data: t.TempDir(), TLS: true})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := server.Stop(); err != nil {
			t.Error(err)
		}
	}()
	untilMeasured(t, time.Second, func(window time.Duration) error {
		s.Duration = window
		r := runOnce(t, RunOptions{Server: server, Scenario: s})
		wantNoViolation(t, r)
		for _, name := range []string{"files_got", "marks_per_msg", "socket_reads_per_send", "socket_writes_per_send"} {
			if r.Metrics[name] == 0 {
				return fmt.Errorf("no %s: %v", name, r.Metrics)
			}
		}
		return nil
	})
}
