package rivals

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// Mosquitto is a broker of MQTT. Users subscribe to a topic each, in sessions that
// stay when they go, with quality of service 1: at least once. It holds what waits in
// memory, and writes it to a file when it stops and, here, every second; nothing is
// more often possible.
var mosquitto = Rival{
	Name: "mosquitto", Program: "mosquitto", Version: []string{"-h"},
	Settings: "MQTT 3.1.1 over WebSocket, QoS 1, persistent sessions, autosave every second, unlimited queues",
	Promise:  Held,
	Lacks:    "history after delivery, receipts, membership, unread counts, idempotent retries",
	open:     func(p place) server { return &mosquittoServer{place: p} },
}

type mosquittoServer struct {
	place
	processes
	address string
}

func (s *mosquittoServer) family() *processes { return &s.processes }

func (s *mosquittoServer) start(ctx context.Context) error {
	addresses, err := freeAddresses(2)
	if err != nil {
		return err
	}
	s.address = addresses[0]
	// It refuses to start where all listeners are for WebSockets.
	config := fmt.Sprintf(`listener %s 127.0.0.1
listener %s 127.0.0.1
protocol websockets
allow_anonymous true
user root
persistence true
persistence_location %s/
autosave_interval 1
max_inflight_messages 0
max_queued_messages 0
set_tcp_nodelay true
log_type error
`, port(addresses[1]), port(s.address), s.dir)
	file := filepath.Join(s.dir, "mosquitto.conf")
	if err := os.WriteFile(file, []byte(config), 0o644); err != nil {
		return err
	}
	return s.run(ctx, command{program: s.program, dir: s.dir, arguments: []string{"-c", file}}, s.address)
}

func (s *mosquittoServer) prepare(context.Context, int) error { return nil }

// The packets of MQTT, with their flags.
const (
	mqttConnect     = 0x10
	mqttConnected   = 0x20
	mqttPublish     = 0x32 // with quality of service 1
	mqttPublished   = 0x40
	mqttSubscribe   = 0x82
	mqttSubscribed  = 0x90
	mqttIdentifiers = 1 << 15 // of packets, from 1 on
)

type mqttConnection struct {
	*socket
	packets *bufio.Reader
	to      string
	last    uint32 // number that was acknowledged last
	out     []byte // of who sends
	answers []byte // of who receives
	packet  []byte
}

func mqttTopic(user int) string { return fmt.Sprintf("u%d", user) }

func (s *mosquittoServer) connect(ctx context.Context, user int) (connection, error) {
	return s.dial(ctx, user)
}

func (s *mosquittoServer) dial(ctx context.Context, user int) (*mqttConnection, error) {
	socket, err := dialSocket(ctx, s.address, "/mqtt", "mqtt")
	if err != nil {
		return nil, err
	}
	c := &mqttConnection{socket: socket, packets: bufio.NewReaderSize(socket, socketBuffer), to: mqttTopic(other(user))}
	// Version 4, a session that stays, and no keepalive.
	hello := appendShort(append(appendShort(nil, "MQTT"), 4, 0, 0, 0), mqttTopic(user))
	subscribe := append(appendShort([]byte{0, 1}, mqttTopic(user)), 1)
	if err := c.write(binaryFrame, appendMQTT(appendMQTT(nil, mqttConnect, hello), mqttSubscribe, subscribe)); err != nil {
		return nil, errors.Join(err, c.close())
	}
	kind, body, err := c.read()
	if err == nil && (kind != mqttConnected || body[1] != 0) {
		err = fmt.Errorf("mqtt: not connected: %x %x", kind, body)
	}
	if err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

func appendShort(b []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...)
}

func appendMQTT(b []byte, kind byte, body []byte) []byte {
	return append(binary.AppendUvarint(append(b, kind), uint64(len(body))), body...)
}

// read reads a packet, which is valid until the next one.
func (c *mqttConnection) read() (kind byte, body []byte, err error) {
	if kind, err = c.packets.ReadByte(); err != nil {
		return 0, nil, err
	}
	size, err := binary.ReadUvarint(c.packets)
	if err != nil {
		return 0, nil, err
	}
	c.packet = append(c.packet[:0], make([]byte, size)...)
	_, err = io.ReadFull(c.packets, c.packet)
	return kind, c.packet, err
}

func (c *mqttConnection) send(messages []message) error {
	c.out = c.out[:0]
	var body []byte
	for _, m := range messages {
		body = binary.BigEndian.AppendUint16(appendShort(body[:0], c.to), uint16(m.number%mqttIdentifiers+1))
		c.out = appendMQTT(c.out, mqttPublish, append(body, m.body...))
	}
	return c.write(binaryFrame, c.out)
}

func (c *mqttConnection) receive(n *news) error {
	c.answers = c.answers[:0]
	for {
		kind, body, err := c.read()
		if err != nil {
			return err
		}
		switch kind &^ 0xf {
		case mqttPublished:
			n.acknowledge(c.number(binary.BigEndian.Uint16(body) - 1))
		case mqttPublish &^ 0xf:
			n.message(c.take(body))
		}
		if c.packets.Buffered() == 0 && !c.more() {
			break
		}
	}
	if len(c.answers) == 0 {
		return nil
	}
	return c.write(binaryFrame, c.answers)
}

// take acknowledges a message, and returns what is in it.
func (c *mqttConnection) take(body []byte) []byte {
	body = body[2+binary.BigEndian.Uint16(body):]
	c.answers = appendMQTT(c.answers, mqttPublished, body[:2])
	return body[2:]
}

// number finds the one that an identifier stands for: the nearest to the last.
func (c *mqttConnection) number(identifier uint16) uint32 {
	ahead := int16((identifier-uint16(c.last))<<1) >> 1
	c.last += uint32(int32(ahead))
	return c.last
}

// kept comes back, and takes what waits. The end is a message to himself.
func (s *mosquittoServer) kept(ctx context.Context, user int) ([][]byte, error) {
	c, err := s.dial(ctx, user)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.close() }()
	c.to = mqttTopic(user)
	if err := c.send([]message{{body: []byte("end")}}); err != nil {
		return nil, err
	}
	var bodies [][]byte
	for {
		kind, body, err := c.read()
		if err != nil {
			return bodies, err
		}
		if kind&^0xf != mqttPublish&^0xf {
			continue
		}
		got := c.take(body)
		if string(got) == "end" {
			return bodies, nil
		}
		bodies = append(bodies, append([]byte(nil), got...))
	}
}
