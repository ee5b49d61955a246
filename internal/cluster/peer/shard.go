package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// Shard reaches the replicas of one shard. Its changes are idempotent, and wait through elections
// until ctx ends. An error that matches parley.NotAllowed says that the leader has refused one.
type Shard struct {
	client *Client
	id     shard.ID
	scope  Scope // of its status requests
}

// Shard returns the client's part for one shard.
func (c *Client) Shard(id shard.ID) Shard { return Shard{client: c, id: id} }

// Dial is Client.DialLeader for this shard.
func (s Shard) Dial(ctx context.Context) (net.Conn, error) { return s.client.DialLeader(ctx, s.id) }

// Invite allows the node at an address to join, which a running node then does by itself. A rate
// above 0 limits the bytes per second of its snapshot. Only the current leader knows the rate, so
// repeat the call until the node votes.
func (s Shard) Invite(ctx context.Context, address string, rate int64) error {
	return s.client.change(ctx, request{Purpose: forInvite, Shard: s.id, Target: address, Rate: rate})
}

// Remove removes the member or the invitation at an address. The node deletes its replica and
// goes on running.
func (s Shard) Remove(ctx context.Context, address string) error {
	return s.client.change(ctx, request{Purpose: forRelease, Shard: s.id, Target: address})
}

// Transfer makes the voter at an address the leader.
func (s Shard) Transfer(ctx context.Context, address string) error {
	return s.client.change(ctx, request{Purpose: forTransfer, Shard: s.id, Target: address})
}

// SplitPath is where a leader takes POST requests to split its shard before the partition ?at=.
const SplitPath = "/cluster/split"

// Split makes the partitions from at on a shard of their own. It returns once Client.Map has
// that shard, which may have no leader yet.
func (s Shard) Split(ctx context.Context, at parley.PartitionID) (err error) {
	for {
		if m := s.client.Map(); m != nil && int(at) < m.Partitions() && m.Owner(at).From == at {
			return nil
		}
		if last := s.split(ctx, at); errors.Is(last, parley.NotAllowed) || (errors.Is(last, net.ErrClosed) && s.client.tracker.ctx.Err() != nil) {
			return last
		} else if ctx.Err() == nil || err == nil {
			err = last
		}
		if !timing.Sleep(ctx, retryInterval) {
			return errors.Join(ctx.Err(), err)
		}
	}
}

func (s Shard) split(ctx context.Context, at parley.PartitionID) error {
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, fmt.Sprintf("http://leader%s?at=%d", SplitPath, at), nil)
	if err != nil {
		return err
	}
	transport := &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return s.Dial(ctx) },
	}
	r, err := transport.RoundTrip(q)
	if err != nil {
		return err
	}
	text, err := io.ReadAll(io.LimitReader(r.Body, 4<<10))
	if err := errors.Join(err, r.Body.Close()); err != nil || r.StatusCode == http.StatusOK {
		return err
	}
	refused := &remoteError{Message: strings.TrimSpace(string(text))}
	if r.StatusCode == http.StatusBadRequest {
		refused.Code = "not_allowed"
	}
	return refused
}

// Join makes the node that the client speaks for a member, and returns the cluster's ID.
func (s Shard) Join(ctx context.Context) (replica.ID, error) {
	// Followers need to hear it too: an election may be waiting for the member that this node replaces.
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := request{Purpose: forJoin, Shard: s.id}
	for _, address := range s.addresses() {
		asking.Go(func() {
			for timing.Sleep(ctx, 2*pingInterval) {
				if conn, _, err := s.client.open(ctx, address, r); err == nil {
					conn.Close()
				}
			}
		})
	}
	conn, l, err := s.client.askLeader(ctx, r)
	if err == nil {
		conn.Close()
	}
	return l.cluster, err
}

// addresses returns those of the shard's members, or the client's peers while those are unknown.
func (s Shard) addresses() []string {
	if members, _ := s.Members(); len(members) > 0 {
		return members
	}
	return s.client.peers
}

// Snapshot returns a connection to ServerOptions.Snapshot of a node, or for "" of the leader.
func (s Shard) Snapshot(ctx context.Context, address string) (conn *Conn, err error) {
	if r := (request{Purpose: forSnapshot, Shard: s.id}); address == "" {
		conn, _, err = s.client.askLeader(ctx, r)
	} else {
		conn, _, err = s.client.open(ctx, address, r)
	}
	if err == nil {
		conn.timeout = transferSilenceMax
	}
	return conn, err
}
