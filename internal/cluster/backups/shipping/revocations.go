package shipping

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/cluster/backups/snapshot"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/term"
	"github.com/parleychat/parley/internal/cluster/valuestore"
	"github.com/parleychat/parley/tiering/object"
)

const (
	// RevocationsPath is where a node's socket for tools lists the erasures and revocations of its
	// replicas. The parameter since is in microseconds.
	RevocationsPath = "/revocations"

	// shardRevocationsPath is the same on a leader, for its shard.
	shardRevocationsPath = "/cluster/revocations"
)

func sinceQuery(since time.Time) string { return fmt.Sprint("?since=", max(since.UnixMicro(), 0)) }

// RevokedKeyObjects precedes the ID of a revoked API key in the name of a backup object.
const RevokedKeyObjects = "revoked/"

// Revocations are a server's erasures and revocations, as the names of backup objects.
type Revocations struct {
	Incarnation parley.Incarnation
	Names       []string
}

// SendRevocations uploads the erasures and revocations of a data directory to a backup location,
// until ctx ends or with o.Once one time. A cluster node has those of its own replicas, and may be
// stopped if o.Once is set. It fails if the latest backup there belongs to another store.
func SendRevocations(ctx context.Context, to object.Store, data string, o backup.LogOptions) error {
	var checked parley.Incarnation
	return backup.SendRevocations(ctx, to, func(since time.Time) ([]string, error) {
		info, err := readRevocations(ctx, data, since, o)
		if err != nil || info.Incarnation == checked || len(info.Names) == 0 {
			return info.Names, err
		}
		source := backup.Source{FS: vfs.Default, Data: data, Snapshot: engine.Snapshot{Incarnation: info.Incarnation}}
		other, err := source.Rival(ctx, to)
		if err != nil {
			return nil, err
		}
		if other != nil {
			return nil, fmt.Errorf("the latest backup in this location (%s) belongs to another store than %s; "+
				"if this store was restored, make a backup first", other.ID, data)
		}
		checked = info.Incarnation
		return info.Names, nil
	}, o)
}

func readRevocations(ctx context.Context, data string, since time.Time, o backup.LogOptions) (info Revocations, err error) {
	if backup.CheckStandalone(vfs.Default, data) == nil && !member.IsNode(data) {
		info.Incarnation, err = engine.ReadIncarnation(vfs.Default, data)
		if err == nil {
			info.Names, err = backup.ReadRevocations(vfs.Default, data)
		}
		return info, err
	}
	r, err := controlapi.AskServer(ctx, data, http.MethodGet, RevocationsPath+sinceQuery(since))
	if controlapi.IsAway(err) && o.Once {
		return readStoppedRevocations(ctx, data, cmp.Or(o.Logger, slog.Default()))
	}
	if err == nil {
		err = errors.Join(json.NewDecoder(r.Body).Decode(&info), r.Body.Close())
	}
	if err != nil {
		return info, fmt.Errorf("%w: ask the node of %s: %w", parley.Unavailable, data, err)
	}
	return info, nil
}

// readStoppedRevocations reads snapshots of a stopped node's replicas, which include their raft logs.
func readStoppedRevocations(ctx context.Context, data string, logger *slog.Logger) (info Revocations, err error) {
	scratch, err := snapshot.Reserve(ctx, data)
	if err != nil {
		return info, fmt.Errorf("a backup of %s is in progress: %w", data, err)
	}
	err = snapshot.EachStopped(ctx, data, logger, func(made snapshot.Info, dir string) error {
		names, err := backup.ReadRevocations(vfs.Default, dir)
		if err == nil {
			info.Incarnation, info.Names = made.Incarnation, append(info.Names, names...)
		}
		return err
	})
	return info, errors.Join(err, scratch.Close())
}

// ListRevocations answers RevocationsPath.
func ListRevocations(w http.ResponseWriter, q *http.Request, stores []*term.Store) error {
	since, _ := strconv.ParseInt(q.URL.Query().Get("since"), 10, 64) // otherwise it lists all
	info, err := RevocationsOf(time.UnixMicro(since), stores...)
	if err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(info)
}

// Serve adds the list of a shard's revocations to its leader's handler.
func Serve(mux *http.ServeMux, store *term.Store) {
	mux.HandleFunc("GET "+shardRevocationsPath, func(w http.ResponseWriter, q *http.Request) {
		if err := ListRevocations(w, q, []*term.Store{store}); err != nil {
			controlapi.Unavailable(w, err.Error())
		}
	})
}

// RevocationsOf lists the erasures and revocations from a time on, and all revoked API keys.
func RevocationsOf(since time.Time, stores ...*term.Store) (info Revocations, err error) {
	from := fmt.Sprintf("%016d", max(since.UnixMicro(), 0))
	for _, s := range stores {
		info.Incarnation = engine.StoredIncarnation(s.Engine())
		for _, list := range []struct{ values, from, objects string }{
			{valuestore.ErasurePrefix, from, valuestore.ErasurePrefix},
			{revocation.Prefix, from, revocation.Prefix},
			{"api-key-revoked/", "", RevokedKeyObjects},
		} {
			for after := list.values + list.from; ; {
				page, err := engine.ValuesOf(s.Engine()).List(list.values, after, 1000)
				if err != nil {
					return info, err
				}
				if len(page) == 0 {
					break
				}
				for _, v := range page {
					info.Names, after = append(info.Names, list.objects+strings.TrimPrefix(v.Key, list.values)), v.Key
				}
			}
		}
	}
	return info, nil
}
