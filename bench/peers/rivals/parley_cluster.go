package rivals

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"

	"github.com/parleychat/parley/client"
)

var parleyCluster = Rival{
	Name: "parley-3", Program: "parley",
	Settings: "as parley, with three nodes and one shard, no TLS; a majority syncs before the acknowledgement",
	Promise:  Synced,
	cluster:  true,
	open:     func(p place) server { return &parleyServer{place: p, nodes: nodes{size: 3}} },
}

// formed waits until every node is ready and reaches all voters.
func (s *parleyServer) formed(ctx context.Context) error {
	return attempts(ctx, func(ctx context.Context) error {
		for node, admin := range s.admins {
			if err := s.pageHas(ctx, s.url("http", node, "/readyz?once"), ""); err != nil {
				return err
			}
			if err := s.pageHas(ctx, "http://"+admin+"/metrics", fmt.Sprintf("\nparley_replica_voters_reachable %d\n", s.size)); err != nil {
				return err
			}
		}
		return nil
	})
}

func (s *parleyServer) leader(ctx context.Context) (int, error) {
	for node, admin := range s.admins {
		if s.pageHas(ctx, "http://"+admin+"/metrics", "\nparley_replica_leader 1\n") == nil {
			return node, nil
		}
	}
	return 0, errors.New("no node is the leader")
}

// pageHas returns an error unless a GET request succeeds and its response contains a text.
func (s *parleyServer) pageHas(ctx context.Context, url, text string) error {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	answer, err := s.do(q)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }()
	b, err := io.ReadAll(answer.Body)
	if err == nil && (answer.StatusCode != http.StatusOK || !strings.Contains(string(b), text)) {
		err = fmt.Errorf("%s: got %s, want 200 with %q", url, answer.Status, text)
	}
	return err
}

func (s *parleyServer) sender(ctx context.Context, user int) (*sender, error) {
	c, err := client.Open(client.Options{
		URL:    s.url("ws", user, "/ws"),
		TLS:    s.tls,
		Token:  func(ctx context.Context) (string, error) { return s.token(ctx, user) },
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return nil, err
	}
	direct, err := c.CreateDirect(ctx, parleyUser(other(user)))
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return &sender{close: c.Close, send: func(ctx context.Context, m message) error {
		draft, err := c.SendText(direct.ID, string(m.body))
		for err == nil {
			var e client.Event
			e, err = c.Next(ctx)
			if changed, ok := e.(client.DraftChanged); ok && changed.Draft.ID == draft.ID {
				return changed.Draft.Err()
			}
		}
		return err
	}}, nil
}
