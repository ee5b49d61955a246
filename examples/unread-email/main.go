// Unread-email sends an e-mail for each conversation.unread event. See README.md.
package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/mail"
	"net/smtp"
	"net/textproto"
	"os"
	"sync"
	"time"

	standard "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

const sender = "chat@example.com"

func main() {
	listen := flag.String("listen", "127.0.0.1:3000", "`address` on which to receive webhooks")
	server := flag.String("smtp", "127.0.0.1:1025", "`address` of the SMTP server")
	flag.Parse()
	secret := os.Getenv("WEBHOOK_SECRET")
	webhook, err := standard.NewWebhook(secret)
	if secret == "" || err != nil {
		log.Fatal("set WEBHOOK_SECRET to the secret in the server's --webhook-secret-file")
	}
	receiver := http.Server{Addr: *listen, Handler: &mailer{webhook: webhook, server: *server}, ReadTimeout: time.Minute}
	log.Fatal(receiver.ListenAndServe())
}

type event struct {
	ID, Type string
	Data     struct {
		ExternalID string `json:"external_id"`
		Users      [1]struct{ User string }
		Total      int // with the replies in threads
	}
}

type mailer struct {
	webhook *standard.Webhook
	server  string
	handled sync.Map // event IDs, because an event can arrive twice; stands in for a table
}

func (m *mailer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var events []event
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 16<<20))
	if err != nil || m.webhook.Verify(body, r.Header) != nil || json.Unmarshal(body, &events) != nil {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	for _, e := range events {
		if _, done := m.handled.Load(e.ID); done || e.Type != "parley.conversation.unread.v1" {
			continue
		}
		if err := m.send(e); err != nil {
			log.Printf("cannot send the e-mail for event %s: %v", e.ID, err)
			if reply, ok := errors.AsType[*textproto.Error](err); !ok || reply.Code < 500 { // 5xx is permanent
				w.WriteHeader(http.StatusServiceUnavailable) // Parley sends the batch again
				return
			}
		}
		m.handled.Store(e.ID, true)
	}
}

func (m *mailer) send(e event) error {
	to, ok := addressOf(e.Data.Users[0].User)
	if !ok {
		return nil
	}
	const format = "From: %s\nTo: %s\nDate: %s\nSubject: You have unread messages\nContent-Type: text/plain; charset=utf-8\n\n" +
		"Unread messages in %s: %d\n"
	text := fmt.Appendf(nil, format, sender, to, time.Now().Format(time.RFC1123Z), cmp.Or(e.Data.ExternalID, "your chat"), e.Data.Total)
	return smtp.SendMail(m.server, nil, sender, []string{to.Address}, text)
}

// addressOf stands in for your user database. An erased user has no name.
func addressOf(user string) (*mail.Address, bool) {
	address, err := mail.ParseAddress(user + "@example.com")
	return address, err == nil
}
