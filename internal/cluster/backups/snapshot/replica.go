package snapshot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/cluster/valuestore"
	"github.com/parleychat/parley/internal/shard"
)

// A snapshot of a cluster node is its store at a checkpoint, and beside it the files in which
// a standalone server keeps API keys and erasures.

const checkpointPath = "/cluster/checkpoint"

// catchUpWait is how long a backup waits for this node to flush as far as the leader has.
const catchUpWait = 5 * time.Minute

// serveCheckpoint lets members ask the leader to close the head. The answer is the index of
// a cut that has everything which was acknowledged before the request.
func (l Leader) serveCheckpoint(w http.ResponseWriter, r *http.Request) {
	err := l.Engine.Checkpoint(r.Context())
	if err == nil {
		err = l.Term.Wait(r.Context()) // on a deposed leader, Checkpoint succeeds without closing the head
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_ = json.NewEncoder(w).Encode(engine.ReplicaOf(l.Engine).Cut().Index) // the member asks again
}

// Node makes the snapshots of a running cluster node.
type Node struct {
	Data   string
	Store  func() *engine.Engine // that of shard 0; returns nil while the node has none
	Client *peer.Client
	Ships  bool // the node has a backup location
	Logger *slog.Logger
}

// Serve removes an abandoned snapshot, and adds the routes for backups to the node's socket for tools.
func (n Node) Serve(mux *http.ServeMux) {
	Drop(n.Data, n.Logger)
	Serve(mux, n.Data, n.Logger, n.take)
	proxySnapshots(mux, n.Client)
	mux.HandleFunc("GET "+shippingPath, func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(n.Ships) // the caller may have gone
	})
}

func (n Node) take(ctx context.Context, to string) (s Info, err error) {
	if n.Store() == nil {
		return s, errors.New("this node has no replica of shard 0, or is still fetching it; back up another node, or try again later")
	}
	if e := n.Store(); e != nil && int(engine.Owned(e).To) < e.Partitions() {
		return s, errSeveralShards
	}
	index, err := n.checkpoint(ctx)
	if err != nil {
		return s, fmt.Errorf("the cluster has no leader, so this node cannot tell whether it has the latest data; "+
			"to back up what it has, stop it and run this again: %w", err)
	}
	e, err := n.catchUp(ctx, index)
	if err != nil {
		return s, err
	}
	return onlyShard(snapshotReplica(ctx, e, n.Data, to))
}

// checkpoint has the leader close the head, and returns the index of that cut.
func (n Node) checkpoint(ctx context.Context) (index uint64, err error) {
	dial := func(ctx context.Context) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, controlapi.LeaderWait)
		defer cancel()
		return n.Client.Shard(shard.Meta).Dial(ctx)
	}
	for deadline := time.Now().Add(controlapi.LeaderWait); ; {
		response, err := controlapi.Ask(ctx, dial, http.MethodPost, checkpointPath)
		if err == nil {
			err = errors.Join(json.NewDecoder(io.LimitReader(response.Body, 1<<10)).Decode(&index), response.Body.Close())
		}
		if err == nil || time.Now().After(deadline) || !timing.Sleep(ctx, 200*time.Millisecond) {
			return index, err
		}
	}
}

// catchUp returns the node's engine once it has flushed an entry.
func (n Node) catchUp(ctx context.Context, index uint64) (*engine.Engine, error) {
	ctx, cancel := context.WithTimeout(ctx, catchUpWait)
	defer cancel()
	for {
		if e := n.Store(); e != nil && engine.ReplicaOf(e).Cut().Index >= index {
			return e, nil
		}
		if !timing.Sleep(ctx, 20*time.Millisecond) {
			return nil, fmt.Errorf("this node has not caught up with the leader's entry %d; back up another node, or try again later: %w",
				index, ctx.Err())
		}
	}
}

var errSeveralShards = errors.New("the cluster has several shards, and a snapshot of one store would hold only some of them")

// onlyShard refuses a snapshot that lacks partitions.
func onlyShard(s Info, err error) (Info, error) {
	if err == nil && int(s.Range.To-s.Range.From) != s.Partitions {
		return Info{}, errSeveralShards
	}
	return s, err
}

func snapshotReplica(ctx context.Context, e *engine.Engine, data, to string) (s Info, err error) {
	s.Range, s.Partitions = engine.Owned(e), e.Partitions()
	id, err := replica.ReadID(vfs.Default, data)
	if err != nil {
		return s, err
	}
	s.Member = id.String()
	s.Snapshot, err = e.Snapshot(ctx, to)
	if err != nil {
		return s, err
	}
	if engine.Owned(e) != s.Range {
		return s, errors.New("the shard was split during the snapshot; try again")
	}
	return s, valuestore.Export(e, to)
}
