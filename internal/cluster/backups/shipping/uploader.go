package shipping

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"path"
	"strings"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/term"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/tiering/object"
)

// A cluster may ship no log. So that a restore does not undo the erasures and revocations since the
// last backup, the node on which that was made uploads those of all shards to the same location.

const (
	uploadLocalEvery  = 500 * time.Millisecond
	uploadRemoteEvery = 3 * time.Second // for shards without a replica on this node
	uploadAllEvery    = time.Minute     // in between, only entries of about this age are read
	uploadRetryAfter  = 10 * time.Second
	uploadWarnEvery   = 10 * time.Minute
)

// RevocationUpload is a node's upload of erasures and revocations. The zero value is ready to use.
type RevocationUpload struct {
	Keys encrypted.Keys // set them before Run

	failingSince atomic.Int64 // in microseconds; 0 while it does not fail
}

// FailingFor returns how long the upload has failed, or 0.
func (r *RevocationUpload) FailingFor() time.Duration {
	if since := r.failingSince.Load(); since != 0 {
		return time.Since(time.UnixMicro(since))
	}
	return 0
}

// Lapse describes a lasting failure, or returns "".
func (r *RevocationUpload) Lapse() string {
	if r.FailingFor() < hangsAfter {
		return ""
	}
	return "erasures and revocations are not being uploaded, so a restore would undo them; see the log"
}

// Run uploads until stop ends, and then once more.
func (r *RevocationUpload) Run(stop context.Context, data string, client *peer.Client, stores *term.Stores, logger *slog.Logger) {
	finishAfter(stop, func(ctx context.Context) {
		u := revocationUploader{data: data, keys: r.Keys, client: client, stores: stores}
		defer u.disconnect()
		for last, warned := false, (time.Time{}); !last; {
			select {
			case <-stop.Done():
				last = true
			case <-time.After(uploadLocalEvery):
			}
			complete, err := u.upload(ctx, last)
			if err != nil {
				r.failingSince.CompareAndSwap(0, time.Now().UnixMicro())
			} else if complete {
				r.failingSince.Store(0)
			}
			if err != nil && (last || time.Since(warned) > uploadWarnEvery) {
				warned = time.Now()
				logger.Warn("cannot upload erasures and revocations, so a restore would undo those since the last backup; "+
					`give the server access to the location, or run "parley backup log --revocations-only"`, "location", u.location.URL, "err", err)
			}
		}
	})
}

// revocationUploader belongs to one goroutine.
type revocationUploader struct {
	data   string
	keys   encrypted.Keys
	client *peer.Client
	stores *term.Stores

	location member.BackupLocation
	store    object.Store    // nil until there is something to upload
	sent     map[string]bool // by object

	readAll, readRemote, failed time.Time
}

// upload sends what is due, or everything if it is the last time. It reports whether it has read all shards.
func (u *revocationUploader) upload(ctx context.Context, last bool) (complete bool, err error) {
	u.follow(member.ReadBackupLocation(u.data))
	now, since := time.Now(), u.location.Since
	backingOff := !last && now.Sub(u.failed) < uploadRetryAfter
	if u.location.URL == "" || backingOff {
		return u.location.URL == "", nil
	}
	all := last || now.Sub(u.readAll) >= uploadAllEvery
	if all {
		u.readAll = now
	} else if recent := u.readAll.Add(-uploadAllEvery); recent.After(since) {
		since = recent
	}
	var local, remote []shard.ID
	shards := u.client.Map()
	for _, r := range shards {
		if u.stores.Of(r.From) != nil {
			local = append(local, r.From)
		} else if all || now.Sub(u.readRemote) >= uploadRemoteEvery {
			remote = append(remote, r.From)
		}
	}
	if len(remote) > 0 {
		u.readRemote = now
	}
	var unread error
	for _, id := range append(local, remote...) {
		info, err := u.read(ctx, id, since)
		if err != nil {
			unread = fmt.Errorf("read shard %d: %w", id, err)
		} else if err := u.put(ctx, info); err != nil {
			u.disconnect()
			u.failed, u.readAll = time.Now(), time.Time{}
			return false, err
		}
	}
	return len(local)+len(remote) == len(shards), unread
}

// follow switches to the location of a new backup, and forgets what that has uploaded.
func (u *revocationUploader) follow(l member.BackupLocation) {
	if l.URL == u.location.URL && l.Since.Equal(u.location.Since) {
		return
	}
	if l.URL != u.location.URL {
		u.sent = make(map[string]bool)
	}
	since := fmt.Sprintf("%016d", l.Since.UnixMicro())
	maps.DeleteFunc(u.sent, func(name string, _ bool) bool { return path.Base(name) < since }) // names start with their time
	u.disconnect()
	u.location, u.readAll, u.failed = l, time.Time{}, time.Time{}
}

// read asks the node's own replica of a shard, or else its leader.
func (u *revocationUploader) read(ctx context.Context, id shard.ID, since time.Time) (info Revocations, err error) {
	if s := u.stores.Of(id); s != nil {
		return RevocationsOf(since, s)
	}
	ctx, cancel := context.WithTimeout(ctx, uploadRemoteEvery)
	defer cancel()
	r, err := controlapi.Ask(ctx, u.client.Shard(id).Dial, http.MethodGet, shardRevocationsPath+sinceQuery(since))
	if err != nil {
		return info, err
	}
	err = errors.Join(json.NewDecoder(r.Body).Decode(&info), r.Body.Close())
	return info, err
}

func (u *revocationUploader) put(ctx context.Context, info Revocations) error {
	for _, name := range info.Names {
		if u.sent[name] {
			continue
		}
		if err := u.connect(ctx, info); err != nil {
			return err
		}
		if _, err := u.store.Put(ctx, name, bytes.NewReader(nil), 0, object.PutOptions{}); err != nil {
			return err
		}
		u.sent[name] = true
	}
	return nil
}

// connect opens the location, and checks that a restore from it would give this cluster.
func (u *revocationUploader) connect(ctx context.Context, info Revocations) (err error) {
	if u.store != nil {
		return nil
	}
	if dir := strings.TrimPrefix(u.location.URL, "file://"); path.IsAbs(dir) {
		if _, err := os.Stat(dir); err != nil { // opening would create it, although its disk may not be mounted
			return err
		}
	}
	s, err := object.Open(u.location.URL)
	if err != nil {
		return err
	}
	u.store = s
	b, err := backup.Read(ctx, u.keys.Wrap(s, u.data), "")
	if err == nil && b.Incarnation != info.Incarnation {
		return fmt.Errorf("the latest backup there (%s) belongs to another store", b.ID)
	}
	return err
}

func (u *revocationUploader) disconnect() {
	if u.store != nil {
		_ = u.store.Close() // every upload has returned
		u.store = nil
	}
}
