package wsconform

import (
	"bufio"
	"bytes"
	"compress/flate"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// patience is when a test gives up on what must come: two slow cores are busy with
// other tests too. PARLEY_PATIENCE makes it shorter, for a server that has a fault.
var patience = testenv.Timeout(time.Minute)

func init() {
	if d, err := time.ParseDuration(os.Getenv("PARLEY_PATIENCE")); err == nil {
		patience = d
	}
}

// peer is a client that does as it is told.
type peer struct {
	conn        *net.TCPConn
	in          *bufio.Reader
	protocol    wire.Subprotocol
	compression bool   // was agreed on
	extensions  string // the server's answer
	inflatedMax int    // the longest message that came compressed
}

// hail is the text of a handshake, which a case may spoil.
func (s *target) hail(user string, p wire.Subprotocol, fields ...string) string {
	return strings.Join(append([]string{
		"GET /ws HTTP/1.1", "Host: " + s.Address, "Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13",
		"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==", "Sec-WebSocket-Protocol: " + p.String(), "Authorization: Bearer " + s.token(user),
	}, fields...), "\r\n") + "\r\n\r\n"
}

// dial connects and says something.
func (s *target) dial(t testing.TB, said string) *peer {
	t.Helper()
	conn, err := net.Dial("tcp", s.Address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(patience)) // it is open
	if _, err := io.WriteString(conn, said); err != nil {
		t.Fatal(err)
	}
	return &peer{conn: conn.(*net.TCPConn), in: bufio.NewReaderSize(conn, 64<<10)}
}

// open is a session that has its welcome.
func (s *target) open(t testing.TB, user string, protocol wire.Subprotocol, fields ...string) *peer {
	t.Helper()
	p := s.dial(t, s.hail(user, protocol, fields...))
	answer, err := http.ReadResponse(p.in, nil)
	if err != nil || answer.StatusCode != http.StatusSwitchingProtocols || answer.Header.Get("Sec-WebSocket-Accept") != "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=" {
		t.Fatalf("no session: %v, %v", answer, err)
	}
	p.protocol, p.extensions = protocol, answer.Header.Get("Sec-WebSocket-Extensions")
	p.compression = p.extensions != ""
	if m, err := p.next(); err != nil || m != "welcome" {
		t.Fatalf("%q in place of a welcome, %v", m, err)
	}
	return p
}

// write sends bytes. An error is none: the server may have closed already, and what
// it said first is what counts.
func (p *peer) write(b []byte) { _, _ = p.conn.Write(b) }

// next waits for what the server says next, in words: a name that comes back as
// `echo …`, `pong …`, `close CODE`, `end` for the end of the stream. Its pings and
// checks are passed over.
func (p *peer) next() (string, error) {
	for {
		h, err := readFrame(p.in, p.compression)
		switch {
		case errors.Is(err, io.EOF):
			return "end", nil
		case err != nil:
			return "", err
		case h.opcode == opClose && len(h.payload) == 0:
			return "close 1005", nil
		case h.opcode == opClose:
			code, _, err := wire.ParseClose(h.payload)
			return fmt.Sprintf("close %d", code), err
		case h.opcode == opPong:
			return "pong " + string(h.payload), nil
		case h.opcode == opPing:
			continue
		}
		if said, err := p.message(h); said != "" || err != nil {
			return said, err
		}
	}
}

// message reads a message of the server; one that says nothing to us is "".
func (p *peer) message(h heard) (string, error) {
	if h.opcode != byte(p.protocol.Opcode()) {
		return "", fmt.Errorf("opcode %d in %v", h.opcode, p.protocol)
	}
	if h.compressed {
		all, err := io.ReadAll(flate.NewReader(io.MultiReader(bytes.NewReader(h.payload), strings.NewReader("\x00\x00\xff\xff\x01\x00\x00\xff\xff"))))
		if err != nil || len(all) <= len(h.payload) {
			return "", fmt.Errorf("%d compressed bytes became %d: %v", len(h.payload), len(all), err)
		}
		h.payload, p.inflatedMax = all, max(p.inflatedMax, len(all))
	}
	var d wire.ServerMessageDecoder
	messages, err := d.Decode(p.protocol, h.payload)
	if err != nil {
		return "", err
	}
	var said []string
	for _, m := range messages {
		switch {
		case m.Welcome != nil:
			said = append(said, "welcome")
		case m.Profiles != nil:
			said = append(said, "echo "+m.Profiles.Profiles[0].User)
		case m.Error != nil:
			said = append(said, "error "+m.Error.Name)
		}
	}
	return strings.Join(said, "\n"), nil // no name of a case has a line end
}

// ask is a payload that comes back: a request of the subprotocol that names
// somebody, whose name is put in as it is.
func ask(p wire.Subprotocol, name string) string {
	if p == wire.Binary {
		return string(wire.AppendRequest(nil, p, &wire.Request{Id: 1, Profiles: &wire.GetProfiles{Users: []string{name}}}))
	}
	return `{"id":1,"profiles":{"users":["` + name + `"]}}`
}

// askLong is one of exactly so many bytes.
func askLong(p wire.Subprotocol, size int) (payload, name string) {
	name = strings.Repeat("BAsd7&jh23", size/10+1)
	for n := size; ; n-- {
		if payload = ask(p, name[:n]); len(payload) <= size {
			return payload, name[:n]
		}
	}
}

// listen reads until it has heard enough, or the end.
func (p *peer) listen(said []string, enough func(said []string) bool) ([]string, error) {
	for !enough(said) {
		s, err := p.next()
		if err != nil {
			return said, err
		}
		said = append(said, strings.Split(s, "\n")...)
		if s == "end" {
			break
		}
	}
	return said, nil
}

// sameWords reports whether the server said what it should. Replies and pongs may
// overtake each other, and of several pings only the last must be answered (RFC
// 6455, section 5.5.3).
func sameWords(got, want []string) bool {
	split := func(all []string) (pongs, others []string) {
		for _, s := range all {
			if strings.HasPrefix(s, "pong ") {
				pongs = append(pongs, s)
			} else {
				others = append(others, s)
			}
		}
		return pongs, others
	}
	gotPongs, gotOthers := split(got)
	wantPongs, wantOthers := split(want)
	if len(wantPongs) > 0 && (len(gotPongs) == 0 || gotPongs[len(gotPongs)-1] != wantPongs[len(wantPongs)-1]) {
		return false
	}
	for _, s := range wantPongs {
		if len(gotPongs) > 0 && gotPongs[0] == s {
			gotPongs = gotPongs[1:]
		}
	}
	return len(gotPongs) == 0 && slices.Equal(gotOthers, wantOthers)
}
