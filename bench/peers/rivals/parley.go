package rivals

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/parleychat/parley/wire"
)

var parley = Rival{
	Name: "parley", Program: "parley",
	Settings: "default settings; Protobuf over WebSocket",
	Promise:  Synced,
	open:     func(p place) server { return &parleyServer{place: p} },
}

var parleyReceipts = Rival{
	Name: "parley-receipts", Program: "parley",
	Settings: "as parley, with a delivered and a read receipt for every message",
	Promise:  Synced,
	open:     func(p place) server { return &parleyServer{place: p, receipts: true} },
}

type parleyServer struct {
	place
	processes
	address       string
	receipts      bool
	conversations [][]byte // of each pair
}

func (s *parleyServer) family() *processes { return &s.processes }

func (s *parleyServer) start(ctx context.Context) error {
	addresses, err := freeAddresses(2)
	if err != nil {
		return err
	}
	s.address = addresses[0]
	arguments := []string{"serve", "--dev", "--listen", s.address, "--admin-listen", addresses[1], "--data", s.dir + "/data"}
	if err := s.run(ctx, command{program: s.program, dir: s.dir, arguments: arguments}, s.address); err != nil {
		return err
	}
	// It listens before it has read its log.
	return until(ctx, func() error { _, err := s.token(ctx, 0); return err })
}

// prepare has everybody connect once, so that he is known, and makes the
// conversations.
func (s *parleyServer) prepare(ctx context.Context, n int) error {
	s.conversations = make([][]byte, n/2)
	for user := n - 1; user >= 0; user-- {
		c, err := s.dial(ctx, user)
		if err != nil {
			return err
		}
		if user%2 == 0 {
			reply, err := c.ask(&wire.Request{Id: 1, Create: &wire.Create{Peer: parleyUser(other(user))}})
			if err != nil {
				return err
			}
			s.conversations[user/2] = bytes.Clone(reply.State.GetConversation())
		}
		if err := c.close(); err != nil {
			return err
		}
	}
	return nil
}

func parleyUser(user int) string { return fmt.Sprintf("user-%d", user) }

func (s *parleyServer) connect(ctx context.Context, user int) (connection, error) {
	return s.dial(ctx, user)
}

// parleyConnection speaks the binary subprotocol.
type parleyConnection struct {
	*socket
	conversation []byte
	receipts     bool
	stream       uint64
	request      wire.Request // of who sends
	out          []byte
	decoder      wire.ServerMessageDecoder

	// Pushes may be lost; then what is missing is read from the history.
	pushes  uint64 // that came
	seq     uint64 // of the other one's newest message that the user has
	due     uint32 // number of the next one
	newest  uint64 // sequence of all that was pushed
	pulling bool

	owes      bool // a receipt
	receipted int  // requests since the last confirmed one; at confirmEvery, the reply is awaited
}

func (s *parleyServer) dial(ctx context.Context, user int) (*parleyConnection, error) {
	token, err := s.token(ctx, user)
	if err != nil {
		return nil, err
	}
	socket, err := dialSocket(ctx, s.address, "/ws", wire.Binary.String(), "Authorization: Bearer "+token)
	if err != nil {
		return nil, err
	}
	c := &parleyConnection{socket: socket, conversation: s.conversations[user/2], receipts: s.receipts}
	c.request.Send = &wire.Send{}
	welcome, err := c.wait(func(m *wire.ServerMessage) bool { return m.Welcome != nil })
	if err != nil {
		return nil, errors.Join(err, c.close())
	}
	c.stream = welcome.Welcome.Stream
	return c, nil
}

func (s *parleyServer) token(ctx context.Context, user int) (string, error) {
	body := fmt.Appendf(nil, `{"user":%q}`, parleyUser(user))
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+s.address+"/v1/dev/token", bytes.NewReader(body))
	if err != nil {
		return "", err
	}
	q.Header.Set("Content-Type", "application/json")
	answer, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(q)
	if err != nil {
		return "", err
	}
	defer func() { _ = answer.Body.Close() }()
	var got struct{ Token string }
	if err := json.NewDecoder(answer.Body).Decode(&got); err != nil || got.Token == "" {
		return "", fmt.Errorf("token: %s: %w", answer.Status, err)
	}
	return got.Token, nil
}

// wait reads over everything else.
func (c *parleyConnection) wait(wanted func(*wire.ServerMessage) bool) (*wire.ServerMessage, error) {
	for {
		payload, err := c.next()
		if err != nil {
			return nil, err
		}
		messages, err := c.decoder.Decode(wire.Binary, payload)
		if err != nil {
			return nil, err
		}
		for _, m := range messages {
			if m.Error != nil {
				return nil, fmt.Errorf("refused: %v", m.Error)
			}
			if wanted(m) {
				return m, nil
			}
		}
	}
}

func (c *parleyConnection) ask(r *wire.Request) (*wire.ServerMessage, error) {
	if err := c.write(binaryFrame, wire.AppendRequest(nil, wire.Binary, r)); err != nil {
		return nil, err
	}
	return c.wait(func(m *wire.ServerMessage) bool { return m.ReplyTo == r.Id })
}

// send implements connection: what is ready together is one WebSocket message.
func (c *parleyConnection) send(messages []message) error {
	c.out = c.out[:0]
	for _, m := range messages {
		c.request.Id = m.number + 1
		*c.request.Send = wire.Send{Conversation: c.conversation, Stream: c.stream, Number: m.number + 1, Kind: wire.Kind_KIND_TEXT, Text: string(m.body)}
		c.out = wire.AppendRequest(c.out, wire.Binary, &c.request)
	}
	return c.write(binaryFrame, c.out)
}

func (c *parleyConnection) receive(n *news) error {
	for {
		payload, err := c.next()
		if err != nil {
			return err
		}
		messages, err := c.decoder.Decode(wire.Binary, payload)
		if err != nil {
			return err
		}
		for _, m := range messages {
			if err := c.take(m, n); err != nil {
				return err
			}
		}
		if !c.more() {
			return c.mark(n)
		}
	}
}

// confirmEvery is how often a receipt has a request ID, as in the SDKs.
const confirmEvery = 16

// mark acknowledges all that one wake-up brought.
func (c *parleyConnection) mark(n *news) error {
	c.owes = c.owes || c.receipts && len(n.arrived) > 0
	if !c.owes || c.receipted == confirmEvery {
		return nil
	}
	c.owes, c.receipted = false, c.receipted+1
	id := uint32(0)
	if c.receipted == confirmEvery {
		id = 1<<31 + 1
	}
	return c.write(binaryFrame, wire.AppendRequest(nil, wire.Binary, &wire.Request{Id: id, Acknowledge: &wire.Acknowledge{
		Marks: []*wire.Mark{{Conversation: c.conversation, Delivered: c.seq, Read: c.seq}},
	}}))
}

// take does what docs/reference/protocol.md says of each kind of message.
func (c *parleyConnection) take(m *wire.ServerMessage, n *news) error {
	switch {
	case m.Error != nil:
		return fmt.Errorf("refused: %v", m.Error)
	case m.Sent != nil:
		n.acknowledge(m.ReplyTo - 1)
	case m.Done != nil:
		c.receipted = 0
	case m.Page != nil:
		for _, item := range m.Page.Items {
			if item.Message != nil && item.Message.Stream != c.stream {
				c.message(item.Message, n)
			}
		}
		c.seq, c.pulling = max(c.seq, m.Page.To), false
		if c.seq < max(c.newest, m.Page.Last) {
			return c.pull()
		}
	case m.Message != nil:
		c.pushes++
		if m.Message.Seq <= c.newest { // twice, or late: that is for the load to judge
			n.message([]byte(m.Message.Text))
			return nil
		}
		c.newest = m.Message.Seq
		if m.Message.Number > c.due+1 {
			return c.pull()
		}
		if !c.pulling {
			c.message(m.Message, n)
		}
	case m.Marks != nil, m.State != nil, m.Amendment != nil:
		c.pushes++
	case m.Check != nil && m.Check.Pushes > c.pushes:
		c.pushes = m.Check.Pushes
		return c.pull()
	}
	return nil
}

// message notes one of the other one's, unless the user has it.
func (c *parleyConnection) message(m *wire.Message, n *news) {
	if m.Number == c.due+1 {
		c.due, c.seq = m.Number, m.Seq
		n.message([]byte(m.Text))
	}
}

// pull asks for what is behind the newest message that the user has.
func (c *parleyConnection) pull() error {
	if c.pulling {
		return nil
	}
	c.pulling = true
	return c.write(binaryFrame, wire.AppendRequest(nil, wire.Binary, &wire.Request{
		Id: 1 << 31, History: &wire.History{Conversation: c.conversation, From: c.seq + 1, To: 1 << 62},
	}))
}

// kept reads the history of the user's conversation.
func (s *parleyServer) kept(ctx context.Context, user int) ([][]byte, error) {
	c, err := s.dial(ctx, user)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.close() }()
	var bodies [][]byte
	for from := uint64(1); ; {
		reply, err := c.ask(&wire.Request{Id: 1, History: &wire.History{Conversation: c.conversation, From: from, To: 1 << 62}})
		if err != nil {
			return bodies, err
		}
		if reply.Page == nil || reply.Page.To < from {
			return bodies, nil
		}
		for _, item := range reply.Page.Items {
			if item.Message != nil {
				bodies = append(bodies, []byte(item.Message.Text))
			}
		}
		from = reply.Page.To + 1
	}
}
