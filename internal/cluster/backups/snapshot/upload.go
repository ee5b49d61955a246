package snapshot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/shard"
)

// A leader with a backup location uploads the files of its snapshot itself, on POST …/NAME/PATH
// below shardSnapshotPath.

// shippingPath is on a node's socket for tools. GET reports whether the node has a backup location.
// A node that knows the path also passes on requests for uploads.
const shippingPath = "/shipping"

// uploaded is a leader's answer to a request for an upload.
type uploaded struct {
	SHA256    string `json:",omitempty"`
	Error     string `json:",omitempty"`
	Elsewhere bool   `json:",omitempty"` // the leader's location is not that of the backup
	Corrupt   bool   `json:",omitempty"` // the file fails its own checksums
}

func (l Leader) serveUpload(w http.ResponseWriter, r *http.Request) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // a closed connection needs none
	f, err := os.OpenInRoot(l.outgoing(), r.PathValue("path"))
	if err != nil || l.Uploader == nil {
		controlapi.Unavailable(w, "the shard's leader has changed, or cannot read its snapshot")
		return
	}
	defer func() { _ = f.Close() }() // it was only read
	var answer uploaded
	q := r.URL.Query()
	rate, _ := strconv.ParseInt(q.Get("rate"), 10, 64) // otherwise there is no limit
	snapshot, name, _ := strings.Cut(r.PathValue("path"), "/")
	info, err := f.Stat()
	if err == nil {
		u := backup.Upload{Run: q.Get("run"), Rate: rate, SHA256: q.Get("sha256"), Path: name}
		answer.SHA256, err = l.Uploader.Do(r.Context(), f, info.Size(), u)
	}
	if err != nil {
		answer = uploaded{Error: err.Error(), Elsewhere: errors.Is(err, errors.ErrUnsupported), Corrupt: errors.Is(err, engine.ErrCorrupt)}
	}
	if answer.Corrupt { // the replica must find that itself, to hand over and be repaired
		_ = engine.ReplicaOf(l.Engine).CheckFile(r.Context(), filepath.Join(l.outgoing(), snapshot), name)
	}
	_ = json.NewEncoder(w).Encode(answer) // the caller may have gone
}

// uploadOnLeader is backup.ShardSource.Upload. A lost leader gives an error that matches parley.Unavailable.
func uploadOnLeader(data string, id shard.ID, name string) func(context.Context, string, backup.Upload) (string, error) {
	return func(ctx context.Context, path string, u backup.Upload) (string, error) {
		q := url.Values{"run": {u.Run}, "rate": {fmt.Sprint(u.Rate)}, "sha256": {u.SHA256}}
		var answer uploaded
		r, err := controlapi.AskServer(ctx, data, http.MethodPost, shardURL(id)+"/"+name+"/"+path+"?"+q.Encode())
		if err == nil {
			err = errors.Join(json.NewDecoder(io.LimitReader(r.Body, 1<<16)).Decode(&answer), r.Body.Close())
		}
		switch {
		case err != nil:
			return "", lostLeader(id, err)
		case answer.Elsewhere:
			return "", errors.ErrUnsupported
		case answer.Corrupt: // the next leader has other files
			return "", lostLeader(id, errors.New(answer.Error))
		case answer.Error != "":
			return "", fmt.Errorf("the leader of shard %d cannot upload to its --backup-location: %s", id, answer.Error)
		}
		return answer.SHA256, nil
	}
}

// askShipping reports whether a running node has a backup location, and whether its release knows of them.
func askShipping(ctx context.Context, data string) (ships, knows bool) {
	r, err := controlapi.AskServer(ctx, data, http.MethodGet, shippingPath)
	if err == nil {
		err = errors.Join(json.NewDecoder(io.LimitReader(r.Body, 1<<10)).Decode(&ships), r.Body.Close())
	}
	return ships, err == nil
}
