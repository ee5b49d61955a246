package snapshot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/shard"
)

// Names in the data directory while a backup is made of it. The lock belongs to the process that
// makes the backup, so the backup continues while the server restarts.
const (
	Dir      = "snapshot"
	LockFile = "snapshot.lock"
)

// snapshotPath is where the socket for tools makes a snapshot in Dir.
const snapshotPath = "/snapshot"

// Info is a server's answer to a request for a snapshot.
type Info struct {
	engine.Snapshot
	Member string `json:",omitempty"`

	// These are set for a member.
	Range      shard.Range `json:",omitzero"`
	Partitions int         `json:",omitempty"`
}

// Serve adds the route for Ask to a socket for tools. The caller of Ask stays connected while it needs
// the snapshot, so that one which is killed does not keep disk space.
func Serve(mux *http.ServeMux, data string, logger *slog.Logger, take func(ctx context.Context, to string) (Info, error)) {
	mux.HandleFunc("POST "+snapshotPath, func(w http.ResponseWriter, r *http.Request) {
		s, err := take(r.Context(), filepath.Join(data, Dir))
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		if errors.Join(json.NewEncoder(w).Encode(s), http.NewResponseController(w).Flush()) == nil {
			<-r.Context().Done()
		}
		Drop(data, logger)
	})
}

// Drop removes the snapshot in a data directory, unless a process holds the lock.
func Drop(data string, logger *slog.Logger) {
	dir := filepath.Join(data, Dir)
	if _, err := vfs.Default.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return
	}
	lock, err := vfs.Default.Lock(filepath.Join(data, LockFile))
	if err != nil {
		return // it is in use
	}
	if err := errors.Join(vfs.Default.RemoveAll(dir), lock.Close()); err != nil {
		logger.Warn("cannot remove old snapshot", "err", err)
	}
}

// Local is a snapshot in a data directory. It stays as it is until it is closed.
type Local struct {
	Info
	Folder string
	Conn   io.Closer // to the server that made it; nil without one

	lock io.Closer
}

// Reserve locks the snapshot directory, for snapshots that the caller makes.
func Reserve(ctx context.Context, data string) (*Local, error) {
	lock, err := Lock(ctx, data)
	if err != nil {
		return nil, err
	}
	return &Local{Folder: filepath.Join(data, Dir), lock: lock}, nil
}

// Take asks the server that has a data directory open for a snapshot, or else makes one itself. It
// refuses a cluster with several shards; see OpenSource.
func Take(ctx context.Context, data string, logger *slog.Logger) (*Local, error) {
	if _, err := vfs.Default.Stat(filepath.Join(data, "catalogue")); err != nil {
		return nil, fmt.Errorf("node: no store found: %w", err)
	}
	s, err := Reserve(ctx, data)
	if err != nil {
		return nil, fmt.Errorf("node: another backup of %s is in progress: %w", data, err)
	}
	// The server may still be making a snapshot for a process that was killed. It has finished when it answers.
	for range 2 {
		gone := vfs.Default.RemoveAll(s.Folder)
		s.Info, s.Conn, err = Ask(ctx, data)
		if err == nil || controlapi.IsAway(err) {
			break
		}
		err = errors.Join(gone, err)
	}
	if controlapi.IsAway(err) {
		s.Info, err = takeOffline(ctx, data, s.Folder, logger)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("node: %w", err), s.Close())
	}
	return s, nil
}

// Lock tries for two seconds, because a server holds the lock while Drop runs.
func Lock(ctx context.Context, data string) (lock io.Closer, err error) {
	for range 20 {
		lock, err = vfs.Default.Lock(filepath.Join(data, LockFile))
		if err == nil {
			return lock, nil
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return nil, err
}

// Close removes the snapshot.
func (s *Local) Close() error {
	err := errors.Join(vfs.Default.RemoveAll(s.Folder), s.lock.Close())
	if s.Conn != nil {
		_ = s.Conn.Close() // the server may have ended since
	}
	return err
}

// Ask has the running server make a snapshot, which it keeps until held is closed. The caller must have the lock.
func Ask(ctx context.Context, data string) (s Info, held io.Closer, err error) {
	r, err := controlapi.AskServer(ctx, data, http.MethodPost, snapshotPath)
	if err != nil {
		return s, nil, err
	}
	if err := json.NewDecoder(r.Body).Decode(&s); err != nil {
		return s, nil, errors.Join(err, r.Body.Close())
	}
	return s, r.Body, nil
}
