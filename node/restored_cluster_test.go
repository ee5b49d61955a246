package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/apikeys"
	"github.com/parleychat/parley/internal/cluster/backups/restore"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

// countedStore counts the files of backups that pass through it.
type countedStore struct {
	object.Store
	files atomic.Int32
}

func (s *countedStore) count(name string) {
	if strings.HasPrefix(name, "data/") {
		s.files.Add(1)
	}
}

func (s *countedStore) Put(ctx context.Context, name string, body io.ReaderAt, size int64, o object.PutOptions) (object.Info, error) {
	s.count(name)
	return s.Store.Put(ctx, name, body, size, o)
}

func (s *countedStore) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	s.count(name)
	return s.Store.Get(ctx, name, offset, length)
}

// restoreAll runs restore.Run for each node at once. change may cancel that node's run.
func restoreAll(
	ctx context.Context, nodes []ReplicaConfig, base restore.Config, change func(i int, c *restore.Config, cancel func()),
) []error {
	failures := make([]error, len(nodes))
	var running sync.WaitGroup
	for i, n := range nodes {
		c := base
		c.Data, c.ClusterListen, c.Addresses, c.Logger = n.Data, n.ClusterListen, slices.Concat(n.Peers[i:], n.Peers[:i]), quiet()
		ctx, cancel := context.WithCancel(ctx)
		change(i, &c, cancel)
		running.Go(func() {
			defer cancel()
			_, failures[i] = restore.Run(ctx, c)
		})
	}
	running.Wait()
	return failures
}

func TestRestoreByShard(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	ctx, bucket := t.Context(), object.NewMemory(time.Now)
	place := &countedStore{Store: bucket}
	w := &backupWorld{backups: place}
	w.trio = startShards(t, 3, 1, func(_ int, c *ReplicaConfig) { c.Backups, c.shipEvery = bucket, 50*time.Millisecond })
	keys, err := apikeys.Open(ctx, w.configs[0].Data)
	w.check(err)
	leaked, err := keys.Create(ctx, "leaked", 0, auth.Scopes...)
	w.check(err)
	w.key, err = keys.Create(ctx, "test", 0, auth.Scopes...)
	w.check(err)
	ann, erased, suspended := w.newUser(0), w.newUser(1), w.newUser(2)
	sayAll := func(user, text string) {
		for _, group := range w.groups {
			w.say(user, group, text)
		}
	}
	for i := range w.groups {
		w.groups[i] = w.newGroup(i)
	}
	sayAll(ann, "in-the-backup")
	base := w.create(w.snapshot(1))
	w.same("the files that passed through the backup command", place.files.Load(), 1) // the Web Push key

	// The log leads through two splits and a change of leader to the chosen time.
	sayAll(erased, "secret")
	w.split(3)
	w.split(6)
	w.awaitShards(3)
	sayAll(ann, "after-the-splits")
	leader, _ := w.shardLeader(3)
	w.transferShard(3, (leader+1)%3)
	sayAll(ann, "after-the-transfer")
	chosen := time.Now()
	for _, r := range w.nodes { // a round that began earlier would count later entries as committed before that time
		testenv.Eventually(t, "a later round of shipping", func() bool { return r.Stats().Backups.Log.Sent.After(chosen) })
	}
	sayAll(ann, "too-late")
	for cursor, done := "", false; !done; done = cursor == "" {
		var answer struct{ Cursor string }
		w.must(w.key, "DELETE /v1/admin/users/"+erased+"?messages=true&cursor="+cursor, "", &answer)
		cursor = answer.Cursor
	}
	w.must(w.key, "PUT /v1/admin/users/"+suspended+"/suspension", "", nil)
	list, err := keys.List(ctx)
	w.check(err)
	w.check(keys.Revoke(ctx, list[slices.IndexFunc(list, func(k auth.APIKey) bool { return k.Name == "leaked" })].ID))
	end := time.Now()
	testenv.Eventually(t, "the log to be shipped", func() bool {
		until, _, err := base.Shipped(ctx, bucket)
		return err == nil && until.After(end) && w.nodes[0].Stats().Backups.Log.Sent.After(end)
	})
	for i := range w.nodes {
		w.kill(i)
	}
	if _, err := backup.Restore(ctx, bucket, "", vfs.Default, t.TempDir(), backup.RestoreOptions{Rules: Restored{}}); err == nil ||
		!strings.Contains(err.Error(), "cluster restore") {
		t.Errorf("a restore that would leave out the log: %v", err)
	}
	one, err := restore.Shard(ctx, bucket, base.Incarnation, shard.Range{From: 6}, t.TempDir(), restore.Options{Logger: quiet()})
	if w.check(err); one.Range != (shard.Range{From: 6, To: 8}) || one.Until.Before(end) {
		t.Errorf("one shard was restored to %+v", one)
	}

	var configs []ReplicaConfig
	w.trio = startNodes(t, 3, func(i int, c *ReplicaConfig) {
		configs = append(configs, *c)
		if i < 2 {
			return
		}
		config := restore.Config{From: place, To: chosen, Timeout: time.Minute} // a slow node may miss the news of the failure
		failures := restoreAll(ctx, configs, config, func(i int, c *restore.Config, cancel func()) {
			c.Progress = func(step string, _, _ int64) {
				if i == 1 && strings.HasPrefix(step, "repeating") {
					cancel()
				}
			}
		})
		if slices.Contains(failures, nil) {
			t.Fatalf("a restore that one node has left: %v", failures)
		}
		if _, err := OpenReplica(configs[0]); !errors.Is(err, engine.ErrRestoring) {
			t.Fatalf("a node on an unfinished restore: %v", err)
		}
		fetched := place.files.Load()
		w.check(errors.Join(restoreAll(ctx, configs, config, func(int, *restore.Config, func()) {})...))
		w.same("the files that were fetched again", place.files.Load()-fetched, 0)
		for i, id := range []shard.ID{0, 3, 6} {
			ids, err := member.Stores(configs[i].Data)
			w.check(err)
			w.same("the share of a node", ids, []shard.ID{id})
			e, err := engine.Open(vfs.Default, member.Dir(configs[i].Data, id), &chat.Machine{}, restore.Options{Logger: quiet()}.ShardEngine())
			w.check(err)
			members, err := replica.MembersAt(engine.ReplicaOf(e).Cut())
			w.check(errors.Join(err, e.Close()))
			w.same("the voters that a shard needs to serve", members.VotersMin, 2)
		}
	})
	w.tokens[0] = w.token(ann)
	for i, group := range w.groups {
		history := w.must(w.key, "GET /v1/admin"+group+"/messages?limit=100", "", nil)
		for text, want := range map[string]bool{
			"in-the-backup": true, "after-the-splits": true, "after-the-transfer": true, "too-late": false, "secret": false,
		} {
			w.same(fmt.Sprintf("whether group %d has %q", i, text), bytes.Contains(history, []byte(text)), want)
		}
		status, _ := w.final(leaked, "GET /v1/admin"+group, "")
		w.same("the status for a revoked key", status, http.StatusUnauthorized)
		w.send(0, i, "after the restore")
	}
	status, _ := w.final(w.key, "GET /v1/admin/users/"+erased+"/export", "")
	w.same("the status for an erased user", status, http.StatusNotFound)
	status, _ = w.final(w.token(suspended), "GET /v1/sync", "")
	w.same("the status for a suspended user", status, http.StatusForbidden)
	last := w.snapshot(2) // it fails unless all shards have one incarnation
	rival, err := last.Rival(ctx, bucket)
	if w.check(errors.Join(err, last.Close())); last.Snapshot.Incarnation == base.Incarnation || rival != nil {
		t.Errorf("the restored cluster has the old incarnation, or may not continue the backups: %v", rival)
	}
}
