package node

import (
	"context"
	"net/http"

	"github.com/parleychat/parley/internal/cluster/backups/snapshot"
	"github.com/parleychat/parley/internal/routing/link"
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
