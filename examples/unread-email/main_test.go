package main

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/textproto"
	"strconv"
	"strings"
	"testing"
	"time"

	standard "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

const uuidOfBob = "81b637d8-fcd2-4c6d-8a63-59e6963113a1"

// withLatency delays each response of the SMTP server.
type withLatency struct{ net.Conn }

func (c withLatency) Write(p []byte) (int, error) {
	time.Sleep(40 * time.Millisecond)
	return c.Conn.Write(p)
}

// serveSMTP passes on each e-mail until the listener is closed.
func serveSMTP(l net.Listener, mails chan<- string) {
	for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
		c := textproto.NewConn(withLatency{conn})
		_ = c.PrintfLine("220 ready") // the client reports a failed write
		for line, err := c.ReadLine(); err == nil && line != "QUIT"; line, err = c.ReadLine() {
			if line == "DATA" {
				_ = c.PrintfLine("354 continue")
				text, _ := c.ReadDotBytes()
				mails <- string(text)
			}
			_ = c.PrintfLine("250 ok")
		}
		_ = c.PrintfLine("221 bye")
		c.Close()
	}
}

func TestReminderBecomesOneEmail(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	defer l.Close()
	mails := make(chan string, 16)
	go serveSMTP(l, mails)
	webhook, err := standard.NewWebhook("whsec_ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4")
	check(err)
	m := &mailer{webhook: webhook, server: l.Addr().String()}

	const batch = `[{"id":"1","type":"parley.member.added.v1","data":{"users":[{"user":"ann"}]}},
		{"id":"2","type":"parley.conversation.unread.v1","data":{"users":[{}],"unread":1}},
		{"id":"3","type":"parley.conversation.unread.v1","data":{"users":[{"user":"` + uuidOfBob + `"}],"unread":1,"total":2,
		"external_id":"order-123"}}]`
	post := func(body string, status, sent int) {
		t.Helper()
		now, w, r := time.Now(), httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
		signature, err := webhook.Sign("id", now, []byte(batch))
		check(err)
		r.Header = http.Header{"Webhook-Id": {"id"}, "Webhook-Timestamp": {strconv.FormatInt(now.Unix(), 10)}, "Webhook-Signature": {signature}}
		if m.ServeHTTP(w, r); w.Code != status || len(mails) != sent {
			t.Fatalf("status %d and %d e-mails, want %d and %d", w.Code, len(mails), status, sent)
		}
	}
	post(batch+" ", http.StatusUnauthorized, 0)
	post(batch, http.StatusOK, 1)
	post(batch, http.StatusOK, 1)
	if text := <-mails; !strings.Contains(text, "To: <"+uuidOfBob+"@example.com>\n") || !strings.HasSuffix(text, "order-123: 2\n") {
		t.Errorf("the e-mail is %q", text)
	}
}
