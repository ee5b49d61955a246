package snapshot

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// No node need have all shards, so each leader makes a snapshot on its own disk. Unless it can upload
// the files that the destination lacks, the backup fetches them through the local node.

const (
	// shardSnapshotPath is on a leader. POST makes a snapshot that exists as long as the
	// connection, and GET …/NAME/PATH reads one of its files.
	shardSnapshotPath = "/cluster/snapshot"

	// shardsPath is on a node's socket for tools. GET returns the shard.Map, and …/ID/cluster/snapshot
	// reaches a leader.
	shardsPath = "/shards"

	// outgoingMax limits the snapshots of one replica, including those for other nodes.
	outgoingMax = 16
)

// shardSnapshot describes the snapshot of one shard.
type shardSnapshot struct {
	Info
	Name  string
	Files []backup.File

	// Index and Term are those of backup.Shard. A leader that sets them can upload the files itself.
	Index, Term uint64 `json:",omitempty"`
}

// Leader makes the snapshots of a shard that this node leads.
type Leader struct {
	Data     string // the node's data directory
	Shard    shard.ID
	Engine   *engine.Engine
	Term     *replica.Term
	Uploader *backup.Uploader // nil without a backup location
	Logger   *slog.Logger
}

// Serve adds the routes for backups to the leader's handler.
func (l Leader) Serve(mux *http.ServeMux) {
	mux.HandleFunc("POST "+checkpointPath, l.serveCheckpoint)
	mux.HandleFunc("POST "+shardSnapshotPath, l.serveSnapshot)
	mux.HandleFunc("POST "+shardSnapshotPath+"/{path...}", l.serveUpload)
	mux.HandleFunc("GET "+shardSnapshotPath+"/{path...}", l.serveFile)
}

// outgoing returns the directory of the shard's snapshots.
func (l Leader) outgoing() string { return member.Outgoing(l.Data, l.Shard) }

func (l Leader) serveSnapshot(w http.ResponseWriter, r *http.Request) {
	c, name := http.NewResponseController(w), rand.Text()
	_ = c.SetWriteDeadline(time.Time{}) // a closed connection needs none
	if made, _ := os.ReadDir(l.outgoing()); len(made) >= outgoingMax {
		controlapi.Unavailable(w, fmt.Sprintf("the leader already keeps %d snapshots", len(made)))
		return
	}
	to := filepath.Join(l.outgoing(), name)
	defer func() {
		if err := os.RemoveAll(to); err != nil {
			l.Logger.Warn("cannot delete a snapshot", "err", err)
		}
	}()
	var made shardSnapshot
	committed := l.Term.Log().Committed() // the snapshot closes the head after that
	info, err := snapshotReplica(r.Context(), l.Engine, member.Dir(l.Data, l.Shard), to)
	if err == nil {
		made, err = info.listed(to)
	}
	if err == nil {
		err = l.Term.Wait(r.Context()) // a deposed leader makes a snapshot without closing the head
	}
	if err != nil {
		controlapi.Unavailable(w, err.Error())
		return
	}
	made.Name = name
	if l.Uploader != nil {
		made.Index, made.Term = committed, l.Term.Number
	}
	if errors.Join(json.NewEncoder(w).Encode(made), c.Flush()) == nil {
		<-r.Context().Done()
	}
}

func (l Leader) serveFile(w http.ResponseWriter, r *http.Request) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // a closed connection needs none
	f, err := os.OpenInRoot(l.outgoing(), r.PathValue("path"))
	if err != nil {
		controlapi.Unavailable(w, "the shard's leader has changed, or cannot read its snapshot: "+err.Error())
		return
	}
	defer func() { _ = f.Close() }() // it was only read
	w.Header().Set("Content-Type", "application/octet-stream")
	http.ServeContent(w, r, "", time.Time{}, f)
}

// proxySnapshots adds the routes under shardsPath to a node's socket for tools.
func proxySnapshots(mux *http.ServeMux, client *peer.Client) {
	mux.HandleFunc("GET "+shardsPath, func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), controlapi.LeaderWait)
		defer cancel()
		m, err := client.AwaitMap(ctx)
		if err != nil {
			controlapi.Unavailable(w, "this node does not know the cluster's shards: "+err.Error())
			return
		}
		_ = json.NewEncoder(w).Encode(m) // the caller may have gone
	})
	proxy := func(w http.ResponseWriter, r *http.Request) {
		id, err := strconv.ParseUint(r.PathValue("id"), 10, 16)
		if err != nil {
			http.Error(w, "invalid shard ID", http.StatusBadRequest)
			return
		}
		(&httputil.ReverseProxy{
			Transport: controlapi.Transport(client.Shard(shard.ID(id)).Dial), FlushInterval: -1,
			Rewrite: func(p *httputil.ProxyRequest) {
				p.Out.URL = &url.URL{
					Scheme: "http", Host: "leader", Path: filepath.Join(shardSnapshotPath, r.PathValue("path")), RawQuery: r.URL.RawQuery,
				}
			},
			ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) { controlapi.Unavailable(w, err.Error()) },
		}).ServeHTTP(w, r)
	}
	mux.HandleFunc("POST "+shardsPath+"/{id}"+shardSnapshotPath, proxy)
	mux.HandleFunc(shardsPath+"/{id}"+shardSnapshotPath+"/{path...}", proxy)
}

// shardURL returns the path at which the socket for tools reaches a leader's snapshots.
func shardURL(id shard.ID) string { return fmt.Sprintf("%s/%d%s", shardsPath, id, shardSnapshotPath) }

// askLeaderForSnapshot returns what is to be closed when the snapshot is no longer needed.
func askLeaderForSnapshot(ctx context.Context, data string, id shard.ID) (s shardSnapshot, held io.Closer, err error) {
	r, err := controlapi.AskServer(ctx, data, http.MethodPost, shardURL(id))
	if err != nil {
		return s, nil, err
	}
	if err := json.NewDecoder(io.LimitReader(r.Body, 1<<30)).Decode(&s); err != nil {
		return s, nil, errors.Join(err, r.Body.Close())
	}
	return s, r.Body, nil
}

// openOnLeader reads a file of a leader's snapshot. Its errors match parley.Unavailable.
func openOnLeader(data string, id shard.ID, name string) fileOpener {
	return func(ctx context.Context, path string) (io.ReadCloser, error) {
		r, err := controlapi.AskServer(ctx, data, http.MethodGet, shardURL(id)+"/"+name+"/"+path)
		if err != nil {
			return nil, lostLeader(id, err)
		}
		return leaderFile{r.Body, id}, nil
	}
}

func lostLeader(id shard.ID, err error) error {
	return fmt.Errorf("%w: read from the leader of shard %d: %w", parley.Unavailable, id, err)
}

type leaderFile struct {
	io.ReadCloser
	id shard.ID
}

// Read implements io.Reader.
func (f leaderFile) Read(b []byte) (int, error) {
	n, err := f.ReadCloser.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		err = lostLeader(f.id, err)
	}
	return n, err
}

// listed adds the files of the snapshot in a directory to its description.
func (s Info) listed(dir string) (made shardSnapshot, err error) {
	made.Info = s
	made.Files, err = backup.ListFiles(vfs.Default, dir)
	return made, err
}
