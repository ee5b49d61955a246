package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

func traceCommand() *cobra.Command {
	o, asJSON := &operator{}, false
	cmd := &cobra.Command{
		Use:   "trace CONVERSATION SEQ",
		Short: "Show the delivery timeline of a message",
		Long: `Ask a running server when a message was received, written to disk, applied and sent to
each session, and which members have it. The message's content is never shown.

Timings are kept in memory for the latest 100,000 messages, and for the latest 10,000
that took 100 ms or longer. For older messages, only delivery status is shown.

Pass an API key with the "conversations" scope in PARLEY_KEY or --key.`,
		Example: `  export PARLEY_KEY=$(parley key create ops --scope conversations --data /var/lib/parley)
  parley trace "$CONVERSATION" 42`,
		Args: exactly(2, "a conversation ID and a message's sequence number"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if seq, err := strconv.ParseUint(args[1], 10, 63); err != nil || seq == 0 {
				return usagef("invalid sequence number %q: expected 1 or higher", args[1])
			}
			if o.key = cmp.Or(o.key, os.Getenv(keyVariable)); o.key == "" {
				return usagef(`no API key: set %s or --key; "parley key create" creates one`, keyVariable)
			}
			if err := cmp.Or(o.checkTenant(cmd), applyURLVariable(cmd)); err != nil {
				return err
			}
			r, err := o.request(cmd.Context(), http.MethodGet, "/conversations/"+url.PathEscape(args[0])+"/messages/"+args[1]+"/way", nil, "")
			if err != nil {
				return err
			}
			defer func() { _ = r.Body.Close() }()
			if asJSON {
				_, err = io.Copy(cmd.OutOrStdout(), r.Body)
				return err
			}
			var w way
			if err := json.NewDecoder(r.Body).Decode(&w); err != nil {
				return err
			}
			_, err = io.WriteString(cmd.OutOrStdout(), w.text())
			return err
		},
	}
	cmd.Flags().StringVar(&o.url, "url", "http://127.0.0.1:8080", "base "+urlHelp)
	cmd.Flags().StringVar(&o.key, "key", "", "API key; prefer the "+keyVariable+" environment variable, which other users cannot see")
	cmd.Flags().Var(&o.tenant, "tenant", tenantHelp)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the server's JSON response")
	return cmd
}

// way is the answer of the server.
type way struct {
	Conversation, From string
	Seq                uint64
	At                 time.Time

	Steps []struct {
		Step string
		Ms   float64
	}
	Sockets  string
	Sessions int
	Left     []struct {
		User    string
		Ms      float64
		EarlyMs float64 `json:"early_ms"`
		Receipt bool
	}
	Members, Delivered, Read int
	Missing                  []string
}

// steps are the words for what had happened.
var steps = map[string]string{
	"reading":  "socket read started",
	"read":     "read from the socket",
	"decoded":  "decoded",
	"proposed": "admitted and queued for the log",
	"writing":  "disk write started",
	"durable":  "synced to disk",
	"applied":  "applied; sequence number assigned",
	"told":     "receipts and pushes queued for all sessions",
}

func (w *way) text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "message %d of %s, from %s, %s\n\n", w.Seq, w.Conversation, cmp.Or(w.From, "an erased user"), w.At.Format("2006-01-02 15:04:05.000000 MST"))
	if len(w.Steps) == 0 {
		b.WriteString("Timings for this message are no longer in memory. Stored delivery status:\n")
	}
	last := 0.0
	for _, s := range w.Steps {
		fmt.Fprintf(&b, "%10.3f ms  %+9.3f  %s\n", s.Ms, s.Ms-last, cmp.Or(steps[s.Step], s.Step))
		last = s.Ms
	}
	w.writeSockets(&b, last)
	fmt.Fprintf(&b, "\nrecipients: %d, delivered: %d, read: %d\n", max(w.Members-1, 0), w.Delivered, w.Read)
	if len(w.Missing) > 0 {
		fmt.Fprintf(&b, "not delivered to: %s\n", strings.Join(w.Missing, ", "))
	}
	return b.String()
}

// writeSockets says what left when; told is when it was put into the outboxes.
func (w *way) writeSockets(b *strings.Builder, told float64) {
	for _, l := range w.Left {
		what := "message sent to "
		if l.Receipt {
			what = "receipt sent to "
		}
		fmt.Fprintf(b, "%10.3f ms  %+9.3f  %s%s", l.Ms, l.Ms-told, what, l.User)
		if l.EarlyMs > 0 {
			fmt.Fprintf(b, ", or possibly at %.3f ms", l.EarlyMs)
		}
		b.WriteByte('\n')
	}
	if n := w.Sessions - len(w.Left); n > 0 {
		fmt.Fprintf(b, "                          and to %d more sessions\n", n)
	}
	switch w.Sockets {
	case "partly":
		b.WriteString("Some socket timings are no longer in memory.\n")
	case "elsewhere":
		if len(w.Steps) > 0 {
			b.WriteString("Socket timings are not available when gateways run as separate processes.\n")
		}
	}
}
