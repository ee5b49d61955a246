// Package pushtest runs a Web Push receiver and mocks of APNs and FCM on loopback. They follow
// the services' documentation, and fail the test for a request that breaks it.
package pushtest

import (
	"crypto/x509"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/test/testenv"
)

// Loopback returns the networks that a server must allow to reach a Web receiver.
func Loopback() []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")} }

// Message is a well-formed request that a service has received.
type Message struct {
	Content push.Content
	Header  http.Header
	Body    []byte // as it was sent
	Status  int    // of the response
}

// Reply is a scripted response.
type Reply struct {
	Status     int    // 0 means success
	Reason     string // the error code of APNs or FCM
	RetryAfter string
	Timestamp  time.Time       // for a 410 of APNs
	Hold       <-chan struct{} // if set, the response waits until it is closed
}

// Inbox records requests and scripts responses, by address. All three services have one.
type Inbox struct {
	// URL is the service's base URL.
	URL string

	t testing.TB

	mu       sync.Mutex
	messages map[string][]Message
	read     map[string]int
	script   map[string][]Reply
	changed  chan struct{}
}

func (in *Inbox) serve(t testing.TB, handler http.HandlerFunc, protocols *http.Protocols) {
	in.t, in.changed = t, make(chan struct{})
	in.messages, in.read, in.script = make(map[string][]Message), make(map[string]int), make(map[string][]Reply)
	s := httptest.NewUnstartedServer(handler)
	s.Config.Protocols = protocols
	s.Start()
	t.Cleanup(func() {
		s.CloseClientConnections()
		s.Close()
	})
	in.URL = s.URL
}

// Script sets the responses to the next requests for an address. Later requests succeed.
func (in *Inbox) Script(address string, replies ...Reply) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.script[address] = append(in.script[address], replies...)
}

// Messages returns all requests for an address so far, including those that were refused.
func (in *Inbox) Messages(address string) []Message {
	in.mu.Lock()
	defer in.mu.Unlock()
	return slices.Clone(in.messages[address])
}

// Next waits for the first request for an address that Next has not returned yet. Call it
// from the test's goroutine.
func (in *Inbox) Next(address string) Message {
	in.t.Helper()
	deadline := time.After(testenv.Patience)
	for {
		in.mu.Lock()
		unread, changed := in.messages[address][in.read[address]:], in.changed
		if len(unread) > 0 {
			in.read[address]++
			in.mu.Unlock()
			return unread[0]
		}
		in.mu.Unlock()
		select {
		case <-changed:
		case <-deadline:
			in.t.Fatalf("no push notification arrived for %s", address)
		}
	}
}

// receive records a request, and returns the response to give.
func (in *Inbox) receive(w http.ResponseWriter, r *http.Request, address string, c push.Content, body []byte, success int) Reply {
	var reply Reply
	in.mu.Lock()
	if script := in.script[address]; len(script) > 0 {
		reply, in.script[address] = script[0], script[1:]
	}
	if reply.Status == 0 {
		reply.Status = success
	}
	in.messages[address] = append(in.messages[address], Message{c, r.Header.Clone(), body, reply.Status})
	close(in.changed)
	in.changed = make(chan struct{})
	in.mu.Unlock()
	if reply.Hold != nil {
		select {
		case <-reply.Hold:
		case <-r.Context().Done():
		}
	}
	if reply.RetryAfter != "" {
		w.Header().Set("Retry-After", reply.RetryAfter)
	}
	return reply
}

// readBody reports false if the sender has gone.
func readBody(r *http.Request) ([]byte, bool) {
	body, err := io.ReadAll(io.LimitReader(r.Body, 1<<20))
	return body, err == nil
}

func keyPEM(t testing.TB, key any) []byte {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
