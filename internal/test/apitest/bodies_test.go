package apitest

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/testenv"
)

// A framing is a way of sending a body.
type framing struct {
	name   string
	broken bool // the client sends less than it has announced, or no valid HTTP
	// rest returns what follows the request line's path, without the fields that all requests have.
	rest func(body string) (version, fields, content string)
}

func withLength(version, fields string, more int) func(string) (string, string, string) {
	return func(body string) (string, string, string) {
		return version, fmt.Sprintf("Content-Length: %d\r\n%s", len(body)+more, fields), body
	}
}

// inChunks sends the first byte and the rest as two chunks, followed by end.
func inChunks(fields, extension, end string) func(string) (string, string, string) {
	return func(body string) (string, string, string) {
		chunks := fmt.Sprintf("1%s\r\n%s\r\n%X\r\n%s\r\n", extension, body[:1], len(body)-1, body[1:])
		return "1.1", fields, chunks + end
	}
}

const chunked = "Transfer-Encoding: chunked\r\n"

// framings begins with the usual way, whose answer the other valid ones of RFC 9110 and RFC 9112 must get too.
var framings = []framing{
	{name: "Content-Length", rest: withLength("1.1", "", 0)},
	{name: "HTTP/1.0", rest: withLength("1.0", "", 0)},
	{name: "Expect", rest: withLength("1.1", "Expect: 100-continue\r\n", 0)},
	{name: "chunks", rest: inChunks(chunked, "", "0\r\n\r\n")},
	{name: "chunks with Expect", rest: inChunks("transfer-encoding: Chunked\r\nExpect: 100-continue\r\n", "", "0\r\n\r\n")},
	{name: "chunks with an extension and a trailer", rest: inChunks(chunked+"Trailer: X-Sum\r\n", ";a=b", "0\r\nX-Sum: 1\r\n\r\n")},
	{name: "less than Content-Length", broken: true, rest: withLength("1.1", "", 1)},
	{name: "no last chunk", broken: true, rest: inChunks(chunked, "", "")},
	{name: "a malformed chunk", broken: true, rest: inChunks(chunked, "", "size\r\n\r\n")},
}

// send makes a request on a connection of its own, again while it is rate limited.
func (f framing) send(t *testing.T, s *instance, line, fields, body string) (r *response) {
	t.Helper()
	testenv.Eventually(t, "an answer other than overloaded", func() bool {
		r = f.sendOnce(t, s, line, fields, body)
		return r.code() != "overloaded"
	})
	return r
}

func (f framing) sendOnce(t *testing.T, s *instance, line, fields, body string) *response {
	t.Helper()
	conn, err := net.Dial("tcp", s.Address)
	check(t, err)
	defer func() { _ = conn.Close() }()
	check(t, conn.SetDeadline(time.Now().Add(testenv.Patience)))
	version, framingFields, content := f.rest(body)
	_, err = fmt.Fprintf(conn, "%s HTTP/%s\r\nHost: %s\r\n%s%s\r\n%s", line, version, s.Address, fields, framingFields, content)
	check(t, err)
	if f.broken {
		check(t, conn.(*net.TCPConn).CloseWrite())
	}
	for answers := bufio.NewReader(conn); ; {
		got, err := http.ReadResponse(answers, nil)
		check(t, err)
		text, err := io.ReadAll(got.Body)
		check(t, err)
		check(t, got.Body.Close())
		if got.StatusCode != http.StatusContinue {
			return &response{t: t, request: fmt.Sprintf("%.100s with %s", line, f.name), status: got.StatusCode, header: got.Header, body: text}
		}
	}
}

func TestEveryWayOfSendingABody(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) *instance{
		"standalone": func(t *testing.T) *instance { return sharedServer(t, devFlags...) },
		"gateways":   func(t *testing.T) *instance { return sharedServer(t, gatewayFlags...) },
		"cluster": func(t *testing.T) *instance {
			s := newShardedServer(t, "2", nil)
			t.Cleanup(func() { check(t, s.stop()) })
			return s
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBackend(t, start(t))
			for i, r := range loadRoutes(b) {
				if r.RequestBody.Content != nil {
					sendToRoute(b, r, b.user(fmt.Sprint("user", i)))
				}
			}
			sendUploads(b.user("ann"))
		})
	}
}

var pathParameter = regexp.MustCompile(`\{\w+\}`)

// sendToRoute sends a body that the route reads whole and then refuses, so that the answer can be repeated.
func sendToRoute(b backend, r route, u user) {
	path := strings.Replace(r.path, "{conversation}", "0199c82c-c000-4000-8000-000000000001", 1)
	line := r.method + " /v1" + pathParameter.ReplaceAllString(path, "1")
	bearer := u.bearer
	if r.admin() {
		bearer = b.bearer
	}
	fields := "Authorization: Bearer " + bearer + "\r\nContent-Type: application/json\r\n"
	const body = `"not an object"`
	usual := framings[0].send(b.t, b.server, line, fields, body)
	for _, f := range framings[1:] {
		got := f.send(b.t, b.server, line, fields, body)
		refusedEarlier := usual.status != http.StatusUnprocessableEntity && got.status == usual.status
		switch {
		case f.broken && got.status != http.StatusBadRequest && !refusedEarlier:
			b.t.Errorf("%v; want 400", got)
		case !f.broken && (got.status != usual.status || string(got.body) != string(usual.body)):
			b.t.Errorf("%v; want %v", got, usual)
		}
	}
}

func sendUploads(u user) {
	c := u.group()
	upload := func(f framing, more string) *response {
		content := png + f.name + more
		ticket := u.must("POST "+c.path("media"), describeFile(content))
		return f.send(u.t, u.server, "PUT "+ticket.text("url"), "Content-Type: image/png\r\n", content+more)
	}
	for _, f := range framings {
		if got := upload(f, ""); (got.status == http.StatusCreated) == f.broken || got.status >= 500 {
			u.t.Errorf("%v", got)
		}
		if got := upload(f, "more than the ticket allows"); got.status != http.StatusBadRequest {
			u.t.Errorf("%v; want 400 for a file that is too long", got)
		}
	}
}
