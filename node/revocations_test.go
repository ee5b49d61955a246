package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/access/tokenid"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/cluster/apikeys"
	"github.com/parleychat/parley/internal/cluster/backups/shipping"
	"github.com/parleychat/parley/internal/cluster/backups/snapshot"
	"github.com/parleychat/parley/internal/cluster/convert"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/valuestore"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wire"
)

// restoreWorld backs a server up, and makes REST requests to it.
type restoreWorld struct {
	t      *testing.T
	place  object.Store
	server server
	key    string

	holdsKey string // see scene.keyForHolds
}

func newRestoreWorld(t *testing.T) *restoreWorld {
	t.Helper()
	return &restoreWorld{t: t, place: object.NewMemory(time.Now)}
}

func (w *restoreWorld) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// serve starts a server, which is standalone for 0 shards, and returns its directory and a function that stops it.
func (w *restoreWorld) serve(shards int) (dir string, stop func()) {
	w.t.Helper()
	if shards == 0 {
		dir = w.t.TempDir()
		n := start(w.t, dir, nil)
		w.server, stop = n, func() { w.check(n.Close()) }
	} else {
		cluster := startShards(w.t, 1, shards, nil)
		dir, w.server, stop = cluster.configs[0].Data, cluster.nodes[0], func() { cluster.stop(0) }
	}
	keys, err := apikeys.Open(w.t.Context(), dir)
	w.check(err)
	w.key, err = keys.Create(w.t.Context(), "test", 0, auth.Scopes...)
	w.check(err)
	return dir, stop
}

func (w *restoreWorld) backUp(dir string) string {
	w.t.Helper()
	s, err := snapshot.OpenSource(w.t.Context(), dir, quiet())
	w.check(err)
	b, err := backup.Create(w.t.Context(), w.place, s.Source, backup.CreateOptions{})
	w.check(errors.Join(err, s.Close()))
	return b.ID
}

// restore restores a backup, and starts a server on it.
func (w *restoreWorld) restore(id string, o backup.RestoreOptions) *backup.Restored {
	w.t.Helper()
	dir := w.t.TempDir()
	o.Rules = Restored{Logger: quiet()}
	done, err := backup.Restore(w.t.Context(), w.place, id, vfs.Default, dir, o)
	w.check(err)
	if len(done.Shards) == 0 {
		w.server = start(w.t, dir, nil)
		return done
	}
	w.server = startNodes(w.t, 1, func(_ int, c *ReplicaConfig) {
		c.Data = dir
		_, err := convert.Run(w.t.Context(), convert.Config{Data: dir, Addresses: c.Peers, Logger: quiet()})
		w.check(err)
	}).nodes[0]
	return done
}

func (w *restoreWorld) token(user string) string {
	w.t.Helper()
	return tokenOf(w.t, w.server, fmt.Sprintf(`{"user":%q}`, user))
}

// try repeats a request while the server is unavailable.
func (w *restoreWorld) try(token, route, body string) (status int, answer string) {
	w.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	testenv.Eventually(w.t, route, func() bool {
		q, err := http.NewRequestWithContext(w.t.Context(), method, w.server.URL()+"/v1"+path, strings.NewReader(body))
		w.check(err)
		q.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}
		r, err := http.DefaultClient.Do(q)
		w.check(err)
		b, err := io.ReadAll(r.Body)
		w.check(errors.Join(err, r.Body.Close()))
		status, answer = r.StatusCode, string(b)
		return status != http.StatusServiceUnavailable
	})
	return status, answer
}

// must returns the ID or the code in the answer, if it has one.
func (w *restoreWorld) must(token, route, body string) string {
	w.t.Helper()
	status, answer := w.try(token, route, body)
	if status >= http.StatusMultipleChoices {
		w.t.Fatalf("%s: %d %s", route, status, answer)
	}
	var made struct{ ID, Code string }
	_ = json.Unmarshal([]byte(answer), &made)
	return made.ID + made.Code
}

func (w *restoreWorld) want(what string, status int, token, route, body string) {
	w.t.Helper()
	if got, answer := w.try(token, route, body); got != status {
		w.t.Errorf("%s: %s gives %d %s, want %d", what, route, got, answer, status)
	}
}

func dashed(id string) string {
	return strings.Join([]string{id[:8], id[8:12], id[12:16], id[16:20], id[20:]}, "-")
}

func TestRestoreKeepsRevocations(t *testing.T) {
	t.Parallel()
	for shards, name := range []string{"standalone", "one shard", "two shards"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			restoreKeepsRevocations(newRestoreWorld(t), shards)
		})
	}
}

func restoreKeepsRevocations(w *restoreWorld, shards int) {
	t := w.t
	dir, stop := w.serve(shards)
	w.must(w.key, "POST /admin/users", `{"users":[{"user":"bob"},{"user":"cem"},{"user":"dora"},{"user":"eve"},{"user":"fay"}]}`)
	ann := w.token("ann")
	group := "/conversations/" + w.must(ann, "POST /conversations", `{"kind":"group","title":"g","members":["bob","cem","dora","eve"]}`)
	code := w.must(ann, "POST "+group+"/invitations", `{}`)
	onDevice(t, w.server, w.token("ann"), phone)
	loggedOut := onDevice(t, w.server, w.token("dora"), phone)
	w.must(ann, "DELETE "+group+"/members/eve", "")
	w.must(ann, "POST "+group+"/members", `{"users":["eve"]}`)
	first := w.backUp(dir)

	stolen := w.token("ann")
	onDevice(t, w.server, stolen, laptop)
	w.must(w.key, "DELETE /admin/users/ann/devices", "")
	if m := loggedOut.persist(&wire.Request{WithdrawDevice: &wire.WithdrawDevice{}}); m.Done == nil {
		t.Fatal(m)
	}
	w.must(w.key, "PUT /admin"+group+"/bans/bob", "")
	w.must(ann, "DELETE "+group+"/members/cem", "")
	w.must(ann, "DELETE /invitations/"+code, "")
	w.must(ann, "PUT /blocks/dora", "")
	w.must(w.key, "PUT /admin"+group+"/bans/fay", "")
	w.must(w.key, "DELETE /admin"+group+"/bans/fay", "")
	w.must(w.token("newcomer"), "GET /profile", "")
	w.must(w.key, "PUT /admin"+group+"/bans/newcomer", "")
	w.want("a member removes another", http.StatusForbidden, w.token("dora"), "DELETE "+group+"/members/eve", "")
	w.backUp(dir)
	stop()

	done := w.restore(first, backup.RestoreOptions{})
	if len(done.NotKept) != 1 || !strings.HasPrefix(done.NotKept[0], "ban of user") {
		t.Errorf("not kept: %q, want the ban of the newcomer", done.NotKept)
	}
	ann = w.token("ann")
	for _, id := range []string{phone, laptop} {
		if _, list := w.try(ann, "GET /devices", ""); strings.Contains(list, dashed(id)) {
			t.Errorf("the revoked device is listed: %s", list)
		}
		// Only a device that is or was revoked can be revoked without an error.
		w.want("a revoked device", http.StatusNoContent, ann, "DELETE /devices/"+dashed(id), "")
	}
	if _, list := w.try(w.token("dora"), "GET /devices", ""); strings.Contains(list, dashed(phone)) {
		t.Errorf("the device that logged out is listed: %s", list)
	}
	w.want("a banned member", http.StatusNotFound, w.token("bob"), "GET "+group+"/members", "")
	w.want("a removed member", http.StatusNotFound, w.token("cem"), "GET "+group+"/members", "")
	w.want("a member who was added again", http.StatusOK, w.token("eve"), "GET "+group+"/members", "")
	w.want("a revoked invitation", http.StatusNotFound, w.token("fay"), "GET /invitations/"+code, "")
	w.want("a block", http.StatusForbidden, w.token("dora"), "POST /conversations", `{"kind":"group","title":"g","members":["ann"]}`)
	if _, list := w.try(w.key, "GET /admin"+group+"/bans", ""); !strings.Contains(list, `["bob"]`) {
		t.Errorf("the bans: %s", list)
	}
	if shards > 0 {
		return
	}
	n, _ := w.server.(*Node)
	if _, err := n.service.Enter(t.Context(), 0, "ann", tokenid.Of(stolen)); !errors.Is(err, parley.Revoked) {
		t.Errorf("the token of a revoked device: %v", err)
	}
	w.restore(first, backup.RestoreOptions{SkipRevocations: true})
	w.want("a skipped ban", http.StatusOK, w.token("bob"), "GET "+group+"/members", "")
}

func TestClusterUploadsErasuresWithoutABackup(t *testing.T) {
	t.Parallel()
	w, once := newRestoreWorld(t), backup.LogOptions{Once: true, Logger: quiet()}
	dir, stop := w.serve(1)
	w.must(w.key, "POST /admin/users", `{"users":[{"user":"ann"},{"user":"bob"},{"user":"cem"}]}`)
	first := w.backUp(dir)

	ctx, cancel := context.WithCancel(t.Context())
	sent := make(chan error, 1)
	go func() {
		sent <- shipping.SendRevocations(ctx, w.place, dir, backup.LogOptions{Every: 20 * time.Millisecond, Logger: quiet()})
	}()
	w.must(w.key, "DELETE /admin/users/ann", "")
	testenv.Eventually(t, "the upload", func() bool {
		for _, err := range w.place.List(ctx, valuestore.ErasurePrefix) {
			return err == nil
		}
		return false
	})
	cancel()
	w.check(<-sent)

	w.must(w.key, "DELETE /admin/users/bob", "")
	stop()
	w.check(shipping.SendRevocations(t.Context(), w.place, dir, once))
	w.restore(first, backup.RestoreOptions{})
	for user, status := range map[string]int{"ann": http.StatusNotFound, "bob": http.StatusNotFound, "cem": http.StatusOK} {
		w.want(user, status, w.key, "GET /admin/users/"+user+"/export", "")
	}

	n, _ := w.server.(*Node)
	w.backUp(n.config.Data)
	if err := shipping.SendRevocations(t.Context(), w.place, dir, once); err == nil || !strings.Contains(err.Error(), "another store") {
		t.Errorf("an upload by the replaced cluster: %v", err)
	}
}

func TestNodeUploadsRevocationsOfAllShards(t *testing.T) {
	t.Parallel()
	w, location := newRestoreWorld(t), t.TempDir()
	place, err := object.Open(location)
	w.check(err)
	t.Cleanup(func() { _ = place.Close() })
	cluster := startNodes(t, 2, func(_ int, c *ReplicaConfig) { c.Replicas = 1 })
	has := 0
	testenv.Eventually(t, "a node without a replica", func() bool {
		has, _ = cluster.shardLeader(shard.Meta)
		return cluster.nodes[1-has].replicas.Of(shard.Meta) == nil
	})
	dir := cluster.configs[has].Data
	keys, err := apikeys.Open(t.Context(), dir)
	w.check(err)
	w.place, w.server = place, cluster.nodes[has]
	w.key, err = keys.Create(t.Context(), "test", 0, auth.Scopes...)
	w.check(err)
	w.must(w.key, "POST /admin/users", `{"users":[{"user":"ann"},{"user":"bob"}]}`)
	w.backUp(dir)

	for n, node := range []int{1 - has, has} {
		data := cluster.configs[node].Data
		w.must(w.key, "DELETE /admin/users/"+[]string{"ann", "bob"}[n], "")
		w.check(member.SetBackupLocation(data, member.BackupLocation{URL: location}))
		testenv.Eventually(t, "the upload", func() bool {
			uploaded, _ := os.ReadDir(filepath.Join(location, valuestore.ErasurePrefix))
			return len(uploaded) > n
		})
		cluster.stop(node)
	}
}

func TestRevocationEndsSessionsWithTheSameToken(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]func(t *testing.T) server{
		"one process": func(t *testing.T) server { t.Helper(); return start(t, t.TempDir(), nil) },
		"cluster":     func(t *testing.T) server { t.Helper(); return startNodes(t, 1, nil).nodes[0] },
		"gateway": func(t *testing.T) server {
			t.Helper()
			dir := t.TempDir()
			start(t, dir, split)
			return startGateway(t, dir, "1", "127.0.0.1:0")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := open(t)
			shared, other := tokenOf(t, n, `{"user":"ann"}`), tokenOf(t, n, `{"user":"ann"}`)
			lost, named := onDevice(t, n, shared, phone), onDevice(t, n, shared, laptop)
			nameless, innocent := onDevice(t, n, shared, ""), onDevice(t, n, other, "")
			if m := named.ask(&wire.Request{RevokeDevice: &wire.RevokeDevice{Device: lost.conn.Welcome().Device}}); m.Done == nil {
				t.Fatal(m)
			}
			for i, d := range []*device{lost, named, nameless} {
				if code := d.ends(); code != wire.CloseRevoked {
					t.Errorf("session %d ends with %v", i, code)
				}
			}
			if m := innocent.ask(&wire.Request{Sync: &wire.Sync{}}); m.Error != nil {
				t.Errorf("the session with another token: %v", m)
			}
		})
	}
}

// copyData copies the directory of a stopped node, and deletes the original.
func copyData(t *testing.T, from, to string) {
	t.Helper()
	sockets, _ := filepath.Glob(filepath.Join(from, "*.sock"))
	for _, name := range sockets {
		_ = os.Remove(name)
	}
	if err := errors.Join(os.CopyFS(to, os.DirFS(from)), os.RemoveAll(from)); err != nil {
		t.Fatal(err)
	}
}

func replaceByCopy(t *testing.T, dir string) {
	t.Helper()
	aside := t.TempDir()
	copyData(t, dir, aside)
	copyData(t, aside, dir)
}

func recordsCreation(data string) bool {
	marker, _ := os.ReadFile(filepath.Join(data, "cluster.json"))
	return bytes.Contains(marker, []byte(`"created"`))
}

func TestCopiedNodeStartsOnlyBesideALeader(t *testing.T) {
	testenv.LongOnly(t)
	t.Parallel()
	w := startTrio(t, nil)
	if !recordsCreation(w.configs[0].Data) {
		t.Skip("this file system records no creation times")
	}
	w.stop(2)
	replaceByCopy(t, w.configs[2].Data)
	testenv.Eventually(t, "the copied node to start", func() bool { // the others may be between leaders
		w.nodes[2], _ = OpenReplica(w.configs[2])
		return w.nodes[2] != nil
	})
	w.awaitReady()
	for i := range w.nodes {
		w.stop(i)
	}
	w.start(2) // it is no longer a copy
	w.stop(2)

	for i := range w.nodes {
		replaceByCopy(t, w.configs[i].Data)
		var err error
		w.nodes[i], err = OpenReplica(w.configs[i])
		if err == nil || !strings.Contains(err.Error(), "parley backup restore") {
			t.Fatalf("node %d on a copy: %v", i, err)
		}
	}
	for i := range w.nodes {
		w.check(os.Remove(filepath.Join(w.configs[i].Data, "cluster.json")))
		w.start(i)
	}
	w.awaitReady()
}

func TestClusterIsNotPutBackFromACopy(t *testing.T) {
	t.Parallel()
	w := startNodes(t, 1, nil)
	if !recordsCreation(w.configs[0].Data) {
		t.Skip("this file system records no creation times")
	}
	w.stop(0)
	replaceByCopy(t, w.configs[0].Data)
	var err error
	w.nodes[0], err = OpenReplica(w.configs[0])
	if !errors.Is(err, member.ErrCopy) {
		t.Errorf("a start from a copy: %v", err)
	}
}

func TestMovedClusterStarts(t *testing.T) {
	t.Parallel()
	volume := filepath.Join(t.TempDir(), "volume")
	w := startNodes(t, 1, func(_ int, c *ReplicaConfig) { c.Data = filepath.Join(volume, "data") })
	c := &w.configs[0]
	for _, to := range []string{c.Data, t.TempDir()} { // a new volume at the same path, and another path
		w.stop(0)
		w.check(member.SetBackupLocation(c.Data, member.BackupLocation{URL: t.TempDir()}))
		old := filepath.Join(t.TempDir(), "old")
		w.check(os.Rename(volume, old))
		copyData(t, filepath.Join(old, "data"), to)
		c.Data = to
		w.start(0)
		w.awaitReady()
		if l := member.ReadBackupLocation(to); l.URL != "" && recordsCreation(to) {
			t.Errorf("the copy uploads to %s", l.URL)
		}
	}
}
