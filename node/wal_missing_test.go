package node

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/walrepair"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// eachLogFile changes the files of the log in a directory.
func eachLogFile(change func(path string) error) func(dir string) error {
	return func(dir string) error {
		paths, err := filepath.Glob(filepath.Join(dir, "*.wal"))
		for _, path := range paths {
			err = errors.Join(err, change(path))
		}
		return err
	}
}

func replaceFileByCopy(path string) error {
	content, err := os.ReadFile(path)
	return errors.Join(err, os.WriteFile(path+".copy", content, 0o600), os.Rename(path+".copy", path))
}

func deleteRaftLog(data string) error {
	return eachLogFile(os.Remove)(filepath.Join(data, replica.Dir, "log-*"))
}

// awaitMissingLog waits until /readyz gives the reason, with a status code.
func awaitMissingLog(t *testing.T, n server, want int) {
	t.Helper()
	testenv.Await(t, func() error {
		if code, body := get(t, n.URL()+"/readyz"); code != want || !strings.Contains(body, `"wal_missing"`) {
			return fmt.Errorf("/readyz answers %d %s", code, body)
		}
		return nil
	})
}

func TestServerNoticesThatItsLogIsGone(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(dir string) error{
		"deleted files":       eachLogFile(os.Remove),
		"replaced files":      eachLogFile(replaceFileByCopy),
		"truncated files":     eachLogFile(func(path string) error { return os.Truncate(path, 0) }),
		"a removed directory": func(dir string) error { return errors.Join(os.Rename(dir, dir+".gone"), os.RemoveAll(dir+".gone")) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			data, quick := t.TempDir(), func(c *Config) { c.DrainTimeout = 1 }
			n := start(t, data, quick)
			connect(t, n, "bob", wire.Binary)
			ann := connect(t, n, "ann", wire.Binary)
			room := ann.direct("bob")
			said := sayMore(t, n, room, nil)
			noError(t, lose(filepath.Join(data, "wal")))
			awaitMissingLog(t, n, http.StatusServiceUnavailable)
			if m := ann.askOnce(ann.text(room, 1, "too late")); parley.Code(m.GetError().GetCode()) != parley.Unavailable {
				t.Errorf("a send gets %v", m)
			}
			// What was acknowledged must not depend on a graceful stop.
			testenv.Eventually(t, "the flush", func() bool { return n.service.Engine().Stats().Flushes > 0 })
			noError(t, n.Close())
			if _, err := walrepair.Log(vfs.Default, data, true); !errors.Is(err, walrepair.ErrIntact) {
				noError(t, err)
			}
			texts := historyTexts(connect(t, start(t, data, quick), "bob", wire.Binary), room)
			slices.Sort(texts)
			wantTexts(t, "after the restart", texts, said...)
		})
	}
}

func TestReplicaNoticesThatItsLogIsGone(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	for name, losers := range map[string][]int{"the leader": {0}, "a follower": {1}, "all nodes": {0, 1, 2}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := startTrio(t, nil)
			w.transfer(0)
			connect(t, w.nodes[2], "bob", wire.Binary)
			room := connect(t, w.nodes[2], "ann", wire.Binary).direct("bob")
			said := sayMore(t, w.nodes[2], room, nil)
			var stores []*engine.Replica
			for _, i := range losers {
				stores = append(stores, engine.ReplicaOf(w.nodes[i].host.Member(0).Store().Engine()))
			}
			acknowledged := w.nodes[0].host.Status(0).Node(w.configs[0].ClusterListen).Applied
			for _, i := range losers {
				w.check(deleteRaftLog(w.configs[i].Data))
			}
			for _, i := range losers {
				testenv.Eventually(t, "the replica to stop", func() bool {
					return w.nodes[i].host.Status(0).Node(w.configs[i].ClusterListen).State == peer.StateStopped
				})
				awaitMissingLog(t, w.nodes[i], http.StatusServiceUnavailable)
			}
			if len(losers) == len(w.nodes) {
				if !slices.ContainsFunc(stores, func(r *engine.Replica) bool { return r.Cut().Index >= acknowledged }) {
					t.Error("no store has the acknowledged messages")
				}
				return
			}
			said = sayMore(t, w.nodes[2], room, said)
			w.stop(losers[0])
			w.start(losers[0])
			w.awaitReady()
			w.transfer(losers[0])
			texts := historyTexts(connect(t, w.nodes[losers[0]], "bob", wire.Binary), room)
			slices.Sort(texts)
			wantTexts(t, "after the restart", texts, said...)
		})
	}
}

func TestOnlyVoterWithoutItsLogCanBeBackedUp(t *testing.T) {
	t.Parallel()
	w := newRestoreWorld(t)
	data, stop := w.serve(1)
	n := w.server.(*Replica)
	connect(t, n, "bob", wire.Binary)
	ann := connect(t, n, "ann", wire.Binary)
	room := ann.direct("bob")
	said := sayMore(t, n, room, nil)
	w.check(deleteRaftLog(data))
	awaitMissingLog(t, n, http.StatusOK) // where replicas are placed, one shard does not make a node unready
	if m := ann.askOnce(ann.text(room, 1, "too late")); parley.Code(m.GetError().GetCode()) != parley.Unavailable {
		t.Errorf("a send gets %v", m)
	}
	id := w.backUp(data)
	stop()
	w.restore(id, backup.RestoreOptions{})
	texts := historyTexts(connect(t, w.server, "bob", wire.Binary), room)
	slices.Sort(texts)
	wantTexts(t, "after the restore", texts, said...)
}
