package rivals

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/centrifugal/protocol"
)

// Centrifugo hands on what is published in channels, and keeps a history of each, in
// its own memory or in Redis. Each user has a channel, with a history of an hour.
// Its clients write what is ready together as one WebSocket message.

var centrifugoMemory = Rival{
	Name: "centrifugo", Program: "centrifugo", // whose `version` knows only that of a release
	Settings: "memory engine, one hour of history; Protobuf over WebSocket",
	Promise:  Held,
	Lacks:    "permanent history, idempotent retries, receipts, membership, unread counts",
	open:     func(p place) server { return &centrifugoServer{place: p} },
}

var centrifugoRedis = Rival{
	Name: "centrifugo-redis", Program: "centrifugo",
	Settings: "as centrifugo, with the Redis engine and appendfsync everysec",
	Promise:  Cached,
	Lacks:    centrifugoMemory.Lacks,
	open:     func(p place) server { return &centrifugoServer{place: p, redis: true} },
}

type centrifugoServer struct {
	place
	processes
	redis   bool
	address string
}

func (s *centrifugoServer) family() *processes { return &s.processes }

func (s *centrifugoServer) start(ctx context.Context) error {
	addresses, err := freeAddresses(1)
	if err != nil {
		return err
	}
	s.address = addresses[0]
	engine := `{"type":"memory"}`
	if s.redis {
		program, err := s.find("redis-server")
		if err != nil {
			return err
		}
		store := redisServer{place: place{program: program, dir: s.dir}, sync: "everysec"}
		err = store.start(ctx)
		s.started = append(s.started, store.started...)
		if err != nil {
			return err
		}
		engine = fmt.Sprintf(`{"type":"redis","redis":{"address":"redis://%s"}}`, store.address)
	}
	config := fmt.Sprintf(`{"http_server":{"address":"127.0.0.1","port":%s},"client":{"insecure":true,"history_max_publication_limit":1000000},
"channel":{"without_namespace":{"history_size":1000000,"history_ttl":"1h"}},"log":{"level":"error"},"usage_stats":{"disabled":true},"engine":%s}`, port(s.address), engine)
	file := filepath.Join(s.dir, "centrifugo.json")
	if err := os.WriteFile(file, []byte(config), 0o644); err != nil {
		return err
	}
	return s.run(ctx, command{program: s.program, dir: s.dir, arguments: []string{"--config", file}}, s.address)
}

func (s *centrifugoServer) prepare(context.Context, int) error { return nil }

type centrifugoConnection struct {
	*socket
	to  string
	out []byte
}

func centrifugoChannel(user int) string { return fmt.Sprintf("u%d", user) }

// The ids of commands that are not messages.
const (
	centrifugoConnect = 1 + iota
	centrifugoSubscribe
	centrifugoHistory
	centrifugoFirst // of the first message
)

func (s *centrifugoServer) connect(ctx context.Context, user int) (connection, error) {
	return s.dial(ctx, user)
}

func (s *centrifugoServer) dial(ctx context.Context, user int) (*centrifugoConnection, error) {
	socket, err := dialSocket(ctx, s.address, "/connection/websocket", "centrifuge-protobuf")
	if err != nil {
		return nil, err
	}
	c := &centrifugoConnection{socket: socket, to: centrifugoChannel(other(user))}
	for _, command := range []*protocol.Command{
		{Id: centrifugoConnect, Connect: &protocol.ConnectRequest{}},
		{Id: centrifugoSubscribe, Subscribe: &protocol.SubscribeRequest{Channel: centrifugoChannel(user)}},
	} {
		if _, err := c.ask(command); err != nil {
			return nil, errors.Join(err, c.close())
		}
	}
	return c, nil
}

// appendCommand appends one after its length.
func appendCommand(b []byte, command *protocol.Command) ([]byte, error) {
	item, err := command.MarshalVT()
	return append(binary.AppendUvarint(b, uint64(len(item))), item...), err
}

// replies calls each for those of one WebSocket message.
func (c *centrifugoConnection) replies(each func(*protocol.Reply) error) error {
	payload, err := c.next()
	for err == nil && len(payload) > 0 {
		size, n := binary.Uvarint(payload)
		if n <= 0 || size > uint64(len(payload)-n) {
			return errors.New("centrifugo: truncated reply")
		}
		var reply protocol.Reply
		if err = reply.UnmarshalVT(payload[n : n+int(size)]); err != nil {
			return err
		}
		payload = payload[n+int(size):]
		switch {
		case reply.Error != nil:
			err = fmt.Errorf("centrifugo: %v", reply.Error)
		case size == 0: // a ping, which is answered alike
			err = c.write(binaryFrame, []byte{0})
		default:
			err = each(&reply)
		}
	}
	return err
}

func (c *centrifugoConnection) ask(command *protocol.Command) (answer *protocol.Reply, err error) {
	b, err := appendCommand(nil, command)
	if err == nil {
		err = c.write(binaryFrame, b)
	}
	for err == nil && answer == nil {
		err = c.replies(func(r *protocol.Reply) error {
			if r.Id == command.Id {
				answer = r
			}
			return nil
		})
	}
	return answer, err
}

func (c *centrifugoConnection) send(messages []message) (err error) {
	c.out = c.out[:0]
	for _, m := range messages {
		c.out, err = appendCommand(c.out, &protocol.Command{Id: m.number + centrifugoFirst, Publish: &protocol.PublishRequest{Channel: c.to, Data: m.body}})
		if err != nil {
			return err
		}
	}
	return c.write(binaryFrame, c.out)
}

func (c *centrifugoConnection) receive(n *news) error {
	for {
		err := c.replies(func(r *protocol.Reply) error {
			switch {
			case r.Publish != nil:
				n.acknowledge(r.Id - centrifugoFirst)
			case r.Push != nil && r.Push.Pub != nil:
				n.message(r.Push.Pub.Data)
			}
			return nil
		})
		if err != nil || !c.more() {
			return err
		}
	}
}

func (s *centrifugoServer) kept(ctx context.Context, user int) ([][]byte, error) {
	c, err := s.dial(ctx, user)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.close() }()
	answer, err := c.ask(&protocol.Command{Id: centrifugoHistory, History: &protocol.HistoryRequest{Channel: centrifugoChannel(user), Limit: 1000000}})
	if err != nil {
		return nil, err
	}
	var bodies [][]byte
	for _, p := range answer.History.GetPublications() {
		bodies = append(bodies, p.Data)
	}
	return bodies, nil
}
