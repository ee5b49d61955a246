package rivals

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// NATS JetStream keeps what is published in streams. Each user has a subject of
// his own there, and a consumer that pushes it to him as an ordered one does: without
// acknowledgements, and with its state in memory. Its clients write as many
// publications at once as there are, and take the acknowledgements as they come. Batches, which there are since 2.12, are left out: on
// a single server each message of one is synced for itself, too.

var natsAlways = Rival{
	Name: "nats-always", Program: "nats-server", Version: []string{"--version"},
	Settings: "JetStream, eight file streams, sync_interval: always; WebSocket",
	Promise:  Synced,
	Lacks:    "receipts, membership, unread counts, idempotent retries beyond a time window",
	open:     func(p place) server { return &natsServer{place: p, sync: "always"} },
}

var natsDefault = Rival{
	Name: "nats", Program: "nats-server", Version: []string{"--version"},
	Settings: "JetStream, eight file streams, the default sync_interval of two minutes; WebSocket",
	Promise:  Cached,
	Lacks:    natsAlways.Lacks,
	open:     func(p place) server { return &natsServer{place: p, sync: "2m"} },
}

// natsStreams is how many streams there are. One is written by one goroutine, which
// syncs each message for itself, so that some more serve the machine better.
const natsStreams = 8

type natsServer struct {
	place
	processes
	address string // of WebSockets
	sync    string
}

func (s *natsServer) family() *processes { return &s.processes }

func (s *natsServer) start(ctx context.Context) error {
	addresses, err := freeAddresses(2)
	if err != nil {
		return err
	}
	s.address = addresses[0]
	file := filepath.Join(s.dir, "nats.conf")
	config := fmt.Sprintf("listen: %q\nwebsocket { listen: %q, no_tls: true }\njetstream { store_dir: %q, sync_interval: %q }\n",
		addresses[1], s.address, s.dir, s.sync)
	if err := os.WriteFile(file, []byte(config), 0o644); err != nil {
		return err
	}
	return s.run(ctx, command{program: s.program, dir: s.dir, arguments: []string{"-c", file}}, addresses...)
}

func (s *natsServer) prepare(ctx context.Context, users int) error {
	c, err := s.dial(ctx, s.address, "_maker")
	if err != nil {
		return err
	}
	defer func() { _ = c.close() }()
	for n := range min(natsStreams, (users+1)/2) {
		config := fmt.Sprintf(`{"name":"chat%d","subjects":["chat.%[1]d.*"],"storage":"file","retention":"limits","max_bytes":-1,"max_msgs":-1,"num_replicas":1}`, n)
		if _, err := c.ask(fmt.Sprintf("$JS.API.STREAM.CREATE.chat%d", n), config); err != nil {
			return err
		}
	}
	return nil
}

// subject is where a user's messages are published. A pair is in one stream.
func (s *natsServer) subject(user int) string {
	return fmt.Sprintf("chat.%d.%d", user/2%natsStreams, user)
}

// natsConnection speaks the text protocol of NATS.
type natsConnection struct {
	*socket
	lines *bufio.Reader
	user  string
	to    string // the subject of the other one
	out   []byte
	body  []byte
}

func (s *natsServer) dial(ctx context.Context, address, user string) (*natsConnection, error) {
	socket, err := dialSocket(ctx, address, "/", "")
	if err != nil {
		return nil, err
	}
	c := &natsConnection{socket: socket, lines: bufio.NewReaderSize(socket, socketBuffer), user: user}
	// Answers and acknowledgements come under a subject of his own.
	hello := `CONNECT {"verbose":false,"pedantic":false,"lang":"go","version":"1","protocol":1,"echo":true,"headers":true,"no_responders":true}` +
		"\r\nSUB answer." + user + ".* 1\r\nPING\r\n"
	if err := c.write(binaryFrame, []byte(hello)); err != nil {
		return nil, errors.Join(err, c.close())
	}
	for {
		line, err := c.line()
		if err != nil {
			return nil, errors.Join(err, c.close())
		}
		if bytes.HasPrefix(line, []byte("PONG")) {
			return c, nil
		}
	}
}

func (s *natsServer) connect(ctx context.Context, user int) (connection, error) {
	c, _, err := s.consume(ctx, user, "new")
	return c, err
}

// consume has a user get his messages, and says how many there are already.
func (s *natsServer) consume(ctx context.Context, user int, from string) (*natsConnection, int, error) {
	c, err := s.dial(ctx, s.address, strconv.Itoa(user))
	if err != nil {
		return nil, 0, err
	}
	c.to = s.subject(other(user))
	stream := fmt.Sprintf("chat%d", user/2%natsStreams)
	answer, err := c.ask("$JS.API.CONSUMER.CREATE."+stream, fmt.Sprintf(`{"stream_name":%q,"config":{"deliver_subject":"push.%d","deliver_policy":%q,`+
		`"filter_subject":%q,"ack_policy":"none","max_deliver":1,"mem_storage":true,"num_replicas":1}}`, stream, user, from, s.subject(user)))
	if err != nil {
		return nil, 0, errors.Join(err, c.close())
	}
	// Nothing is pushed before this: it would come before the answer.
	return c, answer.Pending, c.write(binaryFrame, fmt.Appendf(nil, "SUB push.%d 2\r\n", user))
}

// natsAnswer is what we want to know of an answer of JetStream.
type natsAnswer struct {
	Error   *struct{ Description string }
	Pending int `json:"num_pending"`
}

func (c *natsConnection) ask(subject, body string) (a natsAnswer, err error) {
	if err := c.write(binaryFrame, fmt.Appendf(nil, "PUB %s answer.%s.0 %d\r\n%s\r\n", subject, c.user, len(body), body)); err != nil {
		return a, err
	}
	for {
		to, body, err := c.message()
		if err != nil {
			return a, err
		}
		if to != nil && body != nil && bytes.HasPrefix(to, []byte("answer.")) {
			if err := json.Unmarshal(body, &a); err != nil {
				return a, fmt.Errorf("%w: %q", err, body)
			}
			if a.Error != nil {
				return a, errors.New(a.Error.Description)
			}
			return a, nil
		}
	}
}

func (c *natsConnection) line() ([]byte, error) {
	line, err := c.lines.ReadSlice('\n')
	if err == nil && line[0] == '-' {
		return nil, fmt.Errorf("nats: %s", line)
	}
	return bytes.TrimSuffix(line, []byte("\r\n")), err
}

// message reads the next one, and says under which subject it came; of everything
// else both are nil. They are valid until the next one.
func (c *natsConnection) message() (to, body []byte, err error) {
	line, err := c.line()
	if err != nil {
		return nil, nil, err
	}
	switch {
	case bytes.HasPrefix(line, []byte("PING")):
		return nil, nil, c.write(binaryFrame, []byte("PONG\r\n"))
	case !bytes.HasPrefix(line, []byte("MSG ")) && !bytes.HasPrefix(line, []byte("HMSG ")):
		return nil, nil, nil
	}
	// MSG subject subscription [reply] size, or HMSG with the size of the header before the total
	_, fields, _ := bytes.Cut(line, []byte(" "))
	subject, _, _ := bytes.Cut(fields, []byte(" "))
	last := bytes.LastIndexByte(line, ' ')
	size, err := strconv.Atoi(string(line[last+1:]))
	if err != nil {
		return nil, nil, err
	}
	header := 0
	if line[0] == 'H' {
		header, err = strconv.Atoi(string(line[bytes.LastIndexByte(line[:last], ' ')+1 : last]))
		if err != nil || header >= size { // a header alone is an answer without a responder
			return nil, nil, fmt.Errorf("nats: %s", line)
		}
	}
	start := len(subject)
	c.body = append(append(c.body[:0], subject...), make([]byte, size+2)...)
	_, err = io.ReadFull(c.lines, c.body[start:])
	return c.body[:start], c.body[start+header : start+size], err
}

func (c *natsConnection) send(messages []message) error {
	c.out = c.out[:0]
	for _, m := range messages {
		c.out = fmt.Appendf(c.out, "PUB %s answer.%s.%d %d\r\n%s\r\n", c.to, c.user, m.number, len(m.body), m.body)
	}
	return c.write(binaryFrame, c.out)
}

func (c *natsConnection) receive(n *news) error {
	for {
		to, body, err := c.message()
		if err != nil {
			return err
		}
		switch {
		case bytes.HasPrefix(to, []byte("push.")), bytes.HasPrefix(to, []byte("chat.")):
			n.message(body)
		case to != nil:
			if bytes.Contains(body, []byte(`"error"`)) {
				return fmt.Errorf("nats: %s", body)
			}
			number, err := strconv.Atoi(string(to[strings.LastIndexByte(string(to), '.')+1:]))
			if err != nil {
				return err
			}
			n.acknowledge(uint32(number))
		}
		if c.lines.Buffered() == 0 && !c.more() {
			return nil
		}
	}
}

func (s *natsServer) kept(ctx context.Context, user int) ([][]byte, error) {
	c, pending, err := s.consume(ctx, user, "all")
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.close() }()
	var bodies [][]byte
	for len(bodies) < pending {
		_, body, err := c.message()
		if err != nil {
			return bodies, err
		}
		if body != nil {
			bodies = append(bodies, bytes.Clone(body))
		}
	}
	return bodies, nil
}
