package node

import (
	"context"
	"log/slog"
	"net/http"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/backups/snapshot"
	"github.com/parleychat/parley/link"
)

// openTools opens the socket for tools on this machine. Its folder is ours alone. Without one,
// on a file system that has no sockets, all but they goes on.
func (n *Node) openTools() {
	snapshot.Drop(n.config.Data, n.config.Logger)
	at, err := link.ListenForTools(n.config.Data)
	if err != nil {
		n.config.Logger.Warn("cannot open the backup socket; online backups are unavailable", "err", err)
		return
	}
	mux := http.NewServeMux()
	snapshot.Serve(mux, n.config.Data, n.config.Logger, n.snapshot)
	mux.HandleFunc("POST "+clockConfirmPath, n.clock.serveConfirm)
	mux.HandleFunc("POST "+clockRepairPath, n.repairTime)
	mux.HandleFunc("GET "+tiersPath, n.tiers)
	mux.HandleFunc("POST "+tiersPath, n.moveTiers)
	n.ports.openInner(at, mux)
}

func (n *Node) snapshot(ctx context.Context, to string) (s snapshot.Info, err error) {
	s.Snapshot, err = n.service.Engine().Snapshot(ctx, to)
	return s, err
}

// Snapshot is a copy of a store that stays as it is until it is closed.
type Snapshot struct {
	engine.Snapshot
	Folder string
	Member string // the ID of the cluster member that it was made of; empty for a standalone store

	taken *snapshot.Local
}

// TakeSnapshot makes a snapshot of the store in a data folder: by the server that has it
// open, or else by itself, for which it replays the log as a server does. One at a time can be
// there. It is to be made by the server's user. It refuses a cluster with several shards; see OpenBackupSource.
func TakeSnapshot(ctx context.Context, data string, logger *slog.Logger) (*Snapshot, error) {
	taken, err := snapshot.Take(ctx, data, logger)
	if err != nil {
		return nil, err
	}
	return &Snapshot{Snapshot: taken.Snapshot, Folder: taken.Folder, Member: taken.Member, taken: taken}, nil
}

// Close removes the snapshot.
func (s *Snapshot) Close() error { return s.taken.Close() }
