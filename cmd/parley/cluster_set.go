package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/parleychat/parley/internal/peer"
)

func clusterSetCommand() *cobra.Command {
	var t clusterTool
	changes := make(map[string]string)
	cmd := &cobra.Command{
		Use:   "set",
		Short: "Show or change the settings that a cluster keeps in its log",
		Long: `Change the settings that are given as flags, and print all of them. They apply to the
whole cluster, and the same flags of "parley serve" are ignored once it exists. Only
the command line counts here: the environment and the config file change no setting.`,
		Example: `  parley cluster set --config /etc/parley/parley.yaml
  parley cluster set --retention 90d --edit-window 15m --config /etc/parley/parley.yaml`,
		Args: exactly(0, "no arguments; give settings as flags"),
	}
	settings := pflag.NewFlagSet("settings", pflag.ContinueOnError)
	settings.Duration("edit-window", 0, "how long after sending an author can edit a message; 0 means no limit")
	settings.Duration("delete-window", 0, "how long after sending an author can delete a message for everyone; 0 means no limit")
	settings.Duration("retention", 0, "delete messages older than this in all conversations, permanently; at least 1h, and 0 keeps them forever")
	settings.Bool("refuse-blocked", false, "return a \"blocked\" error to blocked senders instead of a normal receipt")
	settings.Bool("events", false, "record events for the event feed, webhooks, Kafka and notifications")
	cmd.Flags().AddFlagSet(settings)
	cmd.PreRun = func(*cobra.Command, []string) { // before the environment and the config file set flags too
		settings.VisitAll(func(f *pflag.Flag) {
			if f.Changed {
				changes[f.Name] = f.Value.String()
			}
		})
	}
	return t.remote(cmd, changeTimeout, func(ctx context.Context, _ []string) error {
		if _, err := t.status(ctx, statusTimeout); err != nil { // waiting would not help with a wrong certificate
			return err
		}
		var now map[string]string
		err := t.ask(ctx, func(ctx context.Context) (err error) {
			now, err = changeSettings(ctx, t.client, changes)
			return err
		})
		if err != nil {
			return err
		}
		var text strings.Builder
		for _, name := range slices.Sorted(maps.Keys(now)) {
			_, _ = fmt.Fprintf(&text, "%-15s %s\n", name, now[name])
		}
		return t.print(now, "%s", &text)
	})
}

// changeSettings returns all settings after the changes. It repeats the request through an
// election, which is safe because it is idempotent.
func changeSettings(ctx context.Context, c *peer.Client, changes map[string]string) (map[string]string, error) {
	for {
		now, again, err := requestSettings(ctx, c, changes)
		if !again {
			return now, err
		}
		if !peer.Sleep(ctx, 200*time.Millisecond) {
			return nil, fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
}

func requestSettings(ctx context.Context, c *peer.Client, changes map[string]string) (now map[string]string, again bool, err error) {
	method, body := http.MethodGet, []byte(nil)
	if len(changes) > 0 {
		method = http.MethodPatch
		if body, err = json.Marshal(changes); err != nil {
			return nil, false, err
		}
	}
	q, err := http.NewRequestWithContext(ctx, method, "http://leader/cluster/settings", bytes.NewReader(body))
	if err != nil {
		return nil, false, err
	}
	conn, err := c.DialLeader(ctx, 0) // not in the transport, which would hide why no leader was reached
	if err != nil {
		return nil, false, err
	}
	defer func() { _ = conn.Close() }()
	transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil }, DisableKeepAlives: true}
	r, err := transport.RoundTrip(q)
	if err != nil {
		return nil, true, err
	}
	answer, err := io.ReadAll(io.LimitReader(r.Body, 64<<10))
	if err := errors.Join(err, r.Body.Close()); err != nil {
		return nil, true, err
	}
	switch why := strings.TrimSpace(string(answer)); r.StatusCode {
	case http.StatusOK:
		err = json.Unmarshal(answer, &now)
		return now, false, err
	case http.StatusBadRequest:
		return nil, false, usagef("%s", why)
	default:
		return nil, r.StatusCode == http.StatusServiceUnavailable, fmt.Errorf("%s: %s", r.Status, why)
	}
}
