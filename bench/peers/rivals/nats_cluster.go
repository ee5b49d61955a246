package rivals

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// A replicated stream acknowledges a message once a majority has written it to the stream's Raft
// log. With sync_interval: always, each node syncs that write first; the stream's own files are
// then synced only for snapshots. By default, the log is synced every two minutes.

var natsClusterAlways = Rival{
	Name: "nats-3-always", Program: "nats-server", Version: []string{"--version"},
	Settings: "as nats-always, with three nodes and three replicas, no TLS; a majority syncs before the acknowledgement",
	Promise:  Synced,
	Lacks:    natsAlways.Lacks,
	cluster:  true,
	open:     func(p place) server { return &natsServer{place: p, sync: "always", nodes: nodes{size: 3}} },
}

var natsCluster = Rival{
	Name: "nats-3", Program: "nats-server", Version: []string{"--version"},
	Settings: "as nats-3-always, with the default sync_interval: a majority has the message in its page cache",
	Promise:  Cached,
	Lacks:    natsAlways.Lacks,
	cluster:  true,
	open:     func(p place) server { return &natsServer{place: p, sync: "2m", nodes: nodes{size: 3}} },
}

// leader returns the leader of the first stream. The servers are named by their numbers.
func (s *natsServer) leader(ctx context.Context) (int, error) {
	answer, err := s.request(ctx, "$JS.API.STREAM.INFO.chat0", "")
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(answer.Cluster.Leader)
}

// sender repeats a Publish that fails. Each attempt gets 250 ms, so that the library's default
// timeout of 5 s does not count as failover time. The message ID lets the stream drop duplicates.
func (s *natsServer) sender(_ context.Context, user int) (*sender, error) {
	c, err := nats.Connect("ws://" + s.address(user))
	if err != nil {
		return nil, err
	}
	js, err := jetstream.New(c)
	if err != nil {
		c.Close()
		return nil, err
	}
	return &sender{
		close: func() error { c.Close(); return nil },
		send: func(ctx context.Context, m message) error {
			return until(ctx, func() error {
				ctx, cancel := context.WithTimeout(ctx, 250*time.Millisecond)
				defer cancel()
				_, err := js.Publish(ctx, s.subject(other(user)), m.body, jetstream.WithMsgID(fmt.Sprint(user, ".", m.number)))
				return err
			})
		},
	}, nil
}
