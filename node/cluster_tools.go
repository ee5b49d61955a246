package node

import (
	"context"
	"log/slog"
	"net"

	"github.com/parleychat/parley/backup"
	"github.com/parleychat/parley/internal/cluster/apikeys"
	"github.com/parleychat/parley/internal/cluster/backups/restore"
	"github.com/parleychat/parley/internal/cluster/backups/shipping"
	"github.com/parleychat/parley/internal/cluster/backups/snapshot"
	"github.com/parleychat/parley/internal/cluster/convert"
	"github.com/parleychat/parley/tiering/object"
)

// InitConfig describes the conversion of a standalone server into the first node of a cluster.
type InitConfig = convert.Config

// Initialized is the result of InitCluster.
type Initialized = convert.Result

// InitCluster makes the data directory of a stopped standalone server the first node of a new
// cluster, which keeps its incarnation and its settings. One write to the catalogue commits the
// conversion. Until then the directory still opens as a standalone store, and at any point
// InitCluster can be run again. It also accepts the restored backup of a cluster with several shards.
func InitCluster(ctx context.Context, c InitConfig) (*Initialized, error) { return convert.Run(ctx, c) }

// RestoreConfig describes one node's part in the restore of a cluster. Addresses (in any order after
// the first), Backup, To, Replicas, AllowIncomplete and SkipRevocations must be the same on all nodes.
type RestoreConfig = restore.Config

// ClusterRestored is the result of RestoreCluster on one node.
type ClusterRestored = restore.Result

// RestoreCluster restores this node's share of a cluster's backup. It must run on all nodes at the
// same time: they agree on one plan, and then repeat later erasures and revocations together. No
// server opens the directory before all shares are complete. After an error, run it again.
func RestoreCluster(ctx context.Context, c RestoreConfig) (*ClusterRestored, error) {
	return restore.Run(ctx, c)
}

// BackupSource is a snapshot of everything that a backup must have. It stays as it is until it is closed.
type BackupSource = snapshot.Source

// OpenBackupSource is TakeSnapshot that also handles a cluster with several shards. A running node
// reaches all of them. A stopped one must have a replica of each.
func OpenBackupSource(ctx context.Context, data string, logger *slog.Logger) (*BackupSource, error) {
	return snapshot.OpenSource(ctx, data, logger)
}

// SendRevocations uploads the erasures and revocations of a data directory to a backup location,
// until ctx ends or with o.Once one time. A cluster node has those of its own replicas, and may be
// stopped if o.Once is set. It fails if the latest backup there belongs to another store.
func SendRevocations(ctx context.Context, to object.Store, data string, o backup.LogOptions) error {
	return shipping.SendRevocations(ctx, to, data, o)
}

// APIKeyClient manages the API keys of a standalone server or of a cluster.
type APIKeyClient = apikeys.Client

// NewClusterAPIKeyClient returns a client that reaches a cluster's leader with a dial function.
func NewClusterAPIKeyClient(dialLeader func(context.Context) (net.Conn, error)) *APIKeyClient {
	return apikeys.NewClient(dialLeader)
}

// OpenAPIKeyClient returns the client for a data directory. If that belongs to a cluster, its
// node must be running.
func OpenAPIKeyClient(ctx context.Context, data string) (*APIKeyClient, error) {
	return apikeys.Open(ctx, data)
}
