package node

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/backup"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/shard"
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
	snapshotInfo
	Name  string
	Files []backup.File

	// Index and Term are those of backup.Shard. A leader that sets them can upload the files itself.
	Index, Term uint64 `json:",omitempty"`
}

// serveSnapshots adds the routes for backups to a leader's handler.
func (s *serving) serveSnapshots(mux *http.ServeMux) {
	t, data := s.term, s.config.Data
	outgoing := member.Outgoing(data, t.store.id)
	mux.HandleFunc("POST "+shardSnapshotPath, func(w http.ResponseWriter, r *http.Request) {
		c, name := http.NewResponseController(w), rand.Text()
		_ = c.SetWriteDeadline(time.Time{}) // a closed connection needs none
		if made, _ := os.ReadDir(outgoing); len(made) >= outgoingMax {
			unavailable(w, fmt.Sprintf("the leader already keeps %d snapshots", len(made)))
			return
		}
		to := filepath.Join(outgoing, name)
		defer func() {
			if err := os.RemoveAll(to); err != nil {
				s.config.Logger.Warn("cannot delete a snapshot", "err", err)
			}
		}()
		var made shardSnapshot
		committed := t.Log().Committed() // the snapshot closes the head after that
		info, err := snapshotReplica(r.Context(), t.store.Engine(), member.Dir(data, t.store.id), to)
		if err == nil {
			made, err = info.listed(to)
		}
		if err == nil {
			err = t.Wait(r.Context()) // a deposed leader makes a snapshot without closing the head
		}
		if t.node.config.Backups != nil {
			made.Index, made.Term = committed, t.Number
		}
		if made.Name = name; err != nil {
			unavailable(w, err.Error())
		} else if errors.Join(json.NewEncoder(w).Encode(made), c.Flush()) == nil {
			<-r.Context().Done()
		}
	})
	mux.HandleFunc("POST "+shardSnapshotPath+"/{path...}", func(w http.ResponseWriter, r *http.Request) { t.node.backups.serveUpload(w, r, outgoing) })
	mux.HandleFunc("GET "+shardSnapshotPath+"/{path...}", func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // a closed connection needs none
		f, err := os.OpenInRoot(outgoing, r.PathValue("path"))
		if err != nil {
			unavailable(w, "the shard's leader has changed, or cannot read its snapshot: "+err.Error())
			return
		}
		defer func() { _ = f.Close() }() // it was only read
		w.Header().Set("Content-Type", "application/octet-stream")
		http.ServeContent(w, r, "", time.Time{}, f)
	})
}

// proxySnapshots adds the routes under shardsPath to a node's socket for tools.
func proxySnapshots(mux *http.ServeMux, client *peer.Client) {
	mux.HandleFunc("GET "+shardsPath, func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), backupLeaderWait)
		defer cancel()
		m, err := client.AwaitMap(ctx)
		if err != nil {
			unavailable(w, "this node does not know the cluster's shards: "+err.Error())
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
			Transport: keysTransport(client.Shard(shard.ID(id)).Dial), FlushInterval: -1,
			Rewrite: func(p *httputil.ProxyRequest) {
				p.Out.URL = &url.URL{Scheme: "http", Host: "leader", Path: filepath.Join(shardSnapshotPath, r.PathValue("path")), RawQuery: r.URL.RawQuery}
			},
			ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) { unavailable(w, err.Error()) },
		}).ServeHTTP(w, r)
	}
	mux.HandleFunc("POST "+shardsPath+"/{id}"+shardSnapshotPath, proxy)
	mux.HandleFunc(shardsPath+"/{id}"+shardSnapshotPath+"/{path...}", proxy)
}

// shardURL returns the path at which the socket for tools reaches a leader's snapshots.
func shardURL(id shard.ID) string { return fmt.Sprintf("%s/%d%s", shardsPath, id, shardSnapshotPath) }

// askLeaderForSnapshot returns what is to be closed when the snapshot is no longer needed.
func askLeaderForSnapshot(ctx context.Context, data string, id shard.ID) (s shardSnapshot, held io.Closer, err error) {
	r, err := askServer(ctx, data, http.MethodPost, shardURL(id))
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
		r, err := askServer(ctx, data, http.MethodGet, shardURL(id)+"/"+name+"/"+path)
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
func (s snapshotInfo) listed(dir string) (made shardSnapshot, err error) {
	made.snapshotInfo = s
	made.Files, err = backup.ListFiles(vfs.Default, dir)
	return made, err
}
