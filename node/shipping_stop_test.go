package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/cluster/apikeys"
	"github.com/parleychat/parley/internal/cluster/backups/restore"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

// refusingStore fails the next uploads, as many as refusals says.
type refusingStore struct {
	object.Store
	refusals atomic.Int64
}

func (s *refusingStore) Put(ctx context.Context, name string, body io.ReaderAt, size int64, o object.PutOptions) (object.Info, error) {
	if s.refusals.Add(-1) >= 0 {
		return object.Info{}, object.ErrUnavailable
	}
	return s.Store.Put(ctx, name, body, size, o)
}

// shippingWorld is a cluster with a backup location, and a user in a group of each third of the partitions.
// Its nodes ship only when they stop.
type shippingWorld struct {
	backupWorld
	user string
	said []string
}

func startShipping(t *testing.T, shards int, location object.Store) *shippingWorld {
	w := &shippingWorld{}
	w.backups = location
	w.trio = startShards(t, 3, shards, func(_ int, c *ReplicaConfig) { c.Backups, c.shipEvery = location, time.Hour })
	w.fill()
	return w
}

// fill creates the user and the groups, and makes a backup.
func (w *shippingWorld) fill() {
	keys, err := apikeys.Open(w.t.Context(), w.configs[0].Data)
	w.check(err)
	w.key, err = keys.Create(w.t.Context(), "test", 0, auth.Scopes...)
	w.check(err)
	w.user = w.newUser(0)
	for i := range w.groups {
		w.groups[i] = w.newGroup(i)
	}
	w.sayInAll("in-the-backup")
	w.create(w.snapshot(0))
}

func (w *shippingWorld) sayInAll(text string) {
	for _, group := range w.groups {
		w.say(w.user, group, text)
	}
	w.said = append(w.said, text)
}

func (w *shippingWorld) wantAllSaid() {
	w.t.Helper()
	for i, group := range w.groups {
		history := w.must(w.key, "GET /v1/admin"+group+"/messages?limit=100", "", nil)
		for _, text := range w.said {
			w.same(fmt.Sprintf("the copies of %q in group %d", text, i), bytes.Count(history, fmt.Appendf(nil, `"text":%q`, text)), 1)
		}
	}
}

// restoreOntoNewNodes replaces the stopped cluster by one that has only what the location has.
func (w *shippingWorld) restoreOntoNewNodes(t *testing.T, to time.Time) {
	var configs []ReplicaConfig
	w.trio = startTrio(t, func(i int, c *ReplicaConfig) {
		configs = append(configs, *c)
		if i < 2 {
			return
		}
		config := restore.Config{From: w.backups, To: to, Timeout: time.Minute}
		w.check(errors.Join(restoreAll(t.Context(), configs, config, func(int, *restore.Config, func()) {})...))
	})
}

func TestCleanStopShipsTheEndOfTheLog(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	for name, stop := range map[string]func(*shippingWorld, *refusingStore){
		"all at once, while the location fails briefly": func(w *shippingWorld, location *refusingStore) {
			location.refusals.Store(12)
			var stopping sync.WaitGroup
			for i := range w.nodes {
				stopping.Go(func() { w.stop(i) })
			}
			stopping.Wait()
		},
		"the leader stops after it has lost its majority": func(w *shippingWorld, _ *refusingStore) {
			w.stop(2)
			w.transferShard(0, 0)
			w.sayInAll("after-the-first-stop")
			w.stop(1)
			testenv.Eventually(w.t, "the last leader to step down", func() bool { return w.nodes[0].termOf(shard.Meta) == nil })
			w.stop(0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			location := &refusingStore{Store: object.NewMemory(time.Now)}
			w := startShipping(t, 2, location)
			w.sayInAll("before-the-stop")
			stop(w, location)
			w.restoreOntoNewNodes(t, time.Time{})
			w.wantAllSaid()
		})
	}
}

func TestStopReportsAnUnshippedEnd(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	location := &refusingStore{Store: object.NewMemory(time.Now)}
	w := startShipping(t, 1, location)
	w.stop(0)
	w.configs[0].endWithin = time.Second
	w.start(0)
	w.awaitReady()
	w.transfer(0)
	w.sayInAll("not-shipped")
	location.refusals.Store(1 << 30)
	stopping := w.nodes[0]
	w.nodes[0] = nil
	if err := stopping.Close(); err == nil || !strings.Contains(err.Error(), "cannot ship the end of the log") {
		t.Errorf("the stop of a node whose log is incomplete: %v", err)
	}
	location.refusals.Store(0)
}

func TestStopBeforeTheFirstScheduledBackupIsReported(t *testing.T) {
	t.Parallel()
	location := &refusingStore{Store: object.NewMemory(time.Now)}
	location.refusals.Store(1 << 30)
	w := startShards(t, 1, 1, func(_ int, c *ReplicaConfig) {
		c.Backups, c.Backup = location, BackupConfig{Location: t.TempDir(), Every: time.Hour}
	})
	stopping := w.nodes[0]
	w.nodes[0] = nil
	if err := stopping.Close(); err == nil || !strings.Contains(err.Error(), "first scheduled backup") {
		t.Errorf("the stop of a node without a backup: %v", err)
	}
}
