package apitest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// interruption is a send that lies in the middle of a run. Before the change it is the valid next one.
type interruption struct {
	change func(s *wire.Send)
	code   parley.Code
	counts bool // it uses up the stream's next number
}

var interruptions = []interruption{
	// A valid send.
	{func(*wire.Send) {}, parley.OK, true},
	// A repeat of the last.
	{func(s *wire.Send) { s.Number, s.Text = s.Number-1, fmt.Sprint(s.Number-1) }, parley.OK, false},
	// An older repeat.
	{func(s *wire.Send) { s.Number, s.Text = s.Number-2, fmt.Sprint(s.Number-2) }, parley.OK, false},
	// The last number again.
	{func(s *wire.Send) { s.Number-- }, parley.NumberReused, false},
	// An older number again.
	{func(s *wire.Send) { s.Number -= 2 }, parley.NumberReused, false},
	// A gap.
	{func(s *wire.Send) { s.Number++ }, parley.RetryInOrder, false},
	// No number.
	{func(s *wire.Send) { s.Number = 0 }, parley.BadRequest, false},
	// Text with data.
	{func(s *wire.Send) { s.Data = []byte{1} }, parley.BadRequest, false},
	// A reply to nothing.
	{func(s *wire.Send) { s.ReplyTo = 1 << 20 }, parley.BadRequest, false},
	// Long metadata.
	{func(s *wire.Send) { s.Metadata = `{"a":"` + strings.Repeat("x", 3<<10) + `"}` }, parley.TooLarge, false},
	// An unknown conversation.
	{func(s *wire.Send) { s.Conversation[15]++ }, parley.NotMember, false},
	// Extras.
	{func(s *wire.Send) { s.Metadata = `{"a":1}` }, parley.OK, true},
	// Another kind.
	{func(s *wire.Send) { s.Kind, s.Text, s.Data = wire.Kind_KIND_IMAGE, "", []byte("{}") }, parley.OK, true},
}

// interruptedRun returns sends with each interruption among them, and the code that each must get.
func interruptedRun(s *socket, c conversation) (sends []*wire.Request, codes []parley.Code) {
	add := func(x interruption) {
		q := s.draft(c, fmt.Sprint(s.numbers[c]+1))
		x.change(q.Send)
		if x.counts {
			s.numbers[c]++
		}
		sends, codes = append(sends, q), append(codes, x.code)
	}
	valid := interruptions[0]
	for _, x := range interruptions {
		for _, next := range []interruption{valid, valid, valid, x} {
			add(next)
		}
	}
	add(valid)
	add(valid)
	return sends, codes
}

// callTogether sends requests in one WebSocket message, and returns their replies in the same order.
func (s *socket) callTogether(requests []*wire.Request) []*wire.ServerMessage {
	s.t.Helper()
	for _, q := range requests {
		s.lastID++
		q.Id = s.lastID
	}
	check(s.t, s.conn.Write(requests...))
	replies := make([]*wire.ServerMessage, len(requests))
	for range requests {
		select {
		case m := <-s.replies:
			i := int(m.GetReplyTo()) - int(requests[0].Id)
			if i < 0 || replies[i] != nil {
				s.t.Fatalf("unexpected reply %v", m)
			}
			replies[i] = m
		case <-time.After(testenv.Patience):
			s.t.Fatalf("replies are missing: %v", replies)
		}
	}
	return replies
}

// playRun sends an interrupted run to a new group, size requests at a time. It returns the replies and each
// reader's pushes without their times and conversation, or nil if the server was too busy.
func playRun(t *testing.T, c conversation, size int, sender *socket, readers ...*socket) (transcript []string) {
	sends, codes := interruptedRun(sender, c)
	var replies []*wire.ServerMessage
	for part := range slices.Chunk(sends, size) {
		replies = append(replies, sender.callTogether(part)...)
	}
	if slices.ContainsFunc(replies, func(m *wire.ServerMessage) bool { return m.GetError().GetRetryAfterMs() > 0 }) {
		return nil
	}
	times := map[uint64]int64{}
	for i, m := range replies {
		equal(t, fmt.Sprintf("the code of %.100v", sends[i]), parley.Code(m.GetError().GetCode()), codes[i])
		m.ReplyTo = 0
		if m.Sent != nil {
			times[m.Sent.Seq], m.Sent.At = m.Sent.At, 0
		}
		transcript = append(transcript, m.String())
	}
	isSend := func(m *wire.ServerMessage) bool {
		return m.GetMessage().GetNumber() > 0 && slices.Equal(m.Message.Conversation, c.bytes())
	}
	for _, r := range readers {
		r.await("the last push", func(m *wire.ServerMessage) bool { return isSend(m) && m.Message.Number == sender.numbers[c] })
		for _, m := range r.pushed() {
			if isSend(m) {
				equal(t, "the time of a push", m.Message.At, times[m.Message.Seq])
				m.Message.Conversation, m.Message.At = nil, 0
				transcript = append(transcript, m.String())
			}
		}
	}
	sender.never("the sender's own message", isSend)
	equal(t, "replies and pushes", len(transcript), len(sends)+len(readers)*int(sender.numbers[c]))
	return transcript
}

func TestSendsInARunGetWhatTheyWouldGetAlone(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(t *testing.T) *instance{
		"standalone": func(t *testing.T) *instance { return sharedServer(t) },
		"gateways":   func(t *testing.T) *instance { return sharedServer(t, gatewayFlags...) },
		"shards": func(t *testing.T) *instance {
			s := newShardedServer(t, "2", nil)
			t.Cleanup(func() { check(t, s.stop()) })
			return s
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ann, bob, _ := newBackend(t, start(t)).trio()
			readers := []*socket{bob.connect(wire.Binary), bob.connect(wire.JSON), ann.connect(wire.Binary)}
			for _, p := range subprotocols {
				sender := ann.connect(p)
				play := func(size int) (transcript []string) {
					testenv.Eventually(t, "a server that is not busy", func() bool {
						transcript = playRun(t, ann.group(bob), size, sender, readers...)
						return transcript != nil
					})
					return transcript
				}
				alone, together := play(1), play(wire.RequestsPerFrameMax)
				for i := range min(len(alone), len(together)) {
					equal(t, fmt.Sprint(p, ", line ", i), together[i], alone[i])
				}
			}
		})
	}
}
