package shard

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/parleychat/parley"
)

const (
	// hold is how long a call waits for a shard without a leader. It covers an election.
	hold = 4 * time.Second
	// probe replaces hold once a shard has been unreachable for that long, so that calls to
	// it do not occupy the workers that other shards' requests need.
	probe = 50 * time.Millisecond
	// retryPause separates two attempts at one call.
	retryPause = 10 * time.Millisecond
)

// outage is a period in which a shard is unreachable.
type outage struct {
	since time.Time
	end   context.CancelFunc // stops its redial
}

// ErrUnreachable says that a shard has no reachable leader, and that nothing was sent to it.
var ErrUnreachable = fmt.Errorf("%w: no leader is reachable", parley.Unavailable)

func (n *Node) dial(ctx context.Context, _, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if name, ok := strings.CutPrefix(host, nodeHostPrefix); ok {
		return n.dialNode(ctx, name)
	}
	number, parseErr := strconv.ParseUint(host, 10, 16)
	err = errors.Join(err, parseErr)
	if err != nil {
		return nil, err
	}
	id, began, limit := ID(number), time.Now(), hold
	n.mu.Lock()
	if o, down := n.down[id]; down {
		limit = max(hold-began.Sub(o.since), probe)
	}
	n.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	conn, err := n.cluster.DialLeader(ctx, id)
	if err != nil {
		n.markDown(id, began)
		return nil, fmt.Errorf("%w for shard %d", ErrUnreachable, id)
	}
	n.markUp(id)
	return conn, nil
}

func (n *Node) markDown(id ID, since time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if _, down := n.down[id]; !down {
		ctx, cancel := context.WithCancel(n.ctx)
		n.down[id] = outage{since, cancel}
		go n.redial(ctx, id)
	}
}

// timedOut starts an outage after a call that got no answer for as long as hold. Otherwise each
// idle connection to a hung leader would hold another worker for a whole timeout.
func (n *Node) timedOut(id ID, since time.Time) {
	n.markDown(id, since)
	n.transport.CloseIdleConnections()
}

func (n *Node) markUp(id ID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if o, down := n.down[id]; down {
		o.end()
		delete(n.down, id)
	}
}

// redial ends an outage once the shard answers. The calls cannot be relied on for that, because
// a handshake with a distant or busy node takes longer than probe.
func (n *Node) redial(ctx context.Context, id ID) {
	for ctx.Err() == nil {
		if conn, err := n.cluster.DialLeader(ctx, id); err == nil {
			_ = conn.Close() // it was never used
			n.markUp(id)
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(probe):
		}
	}
}
