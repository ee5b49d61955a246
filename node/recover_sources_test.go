package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/internal/cluster/backups/snapshot"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/recovery/coordinator"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

// recoveryOptions are those of "parley cluster recover --all".
func (w *trio) recoveryOptions(from string) coordinator.Options {
	o := coordinator.Options{Client: w.client(), Peers: w.configs[0].Peers, From: from, Progress: func(string) {}}
	o.Leader = func(_ context.Context, id shard.ID, method, path string, in, out any) error {
		body, err := json.Marshal(in)
		w.check(err)
		status, answer := w.toolAt(id, method, path, string(body))
		if status != http.StatusOK {
			return fmt.Errorf("%s: %d %s", path, status, answer)
		}
		return json.Unmarshal([]byte(answer), out)
	}
	return o
}

// refusesRecovery waits until the survivors have noticed their loss, and a recovery is refused for a reason.
func (w *trio) refusesRecovery(o coordinator.Options, why string) {
	w.t.Helper()
	testenv.Eventually(w.t, "the refusal "+why, func() bool {
		p, err := coordinator.Prepare(w.t.Context(), o)
		if err == nil && !p.Empty() {
			w.t.Fatalf("the recovery would go ahead: %+v", p.Shards)
		}
		return err != nil && strings.Contains(err.Error(), why)
	})
}

// recoverAll repeats a recovery that fails, as an operator would. It returns the loss that the first plan has found.
func (w *trio) recoverAll(o coordinator.Options) coordinator.Loss {
	w.t.Helper()
	var first []coordinator.Loss
	testenv.Await(w.t, func() error {
		p, err := coordinator.Prepare(w.t.Context(), o)
		if err != nil {
			return err
		}
		if len(first) == 0 {
			first = slices.Clone(p.Shards)
		}
		if len(first) == 0 {
			return errors.New("no shard is lost yet")
		}
		if !p.Empty() { // otherwise only the last answer of the previous run was lost
			_, err = p.Run(w.t.Context())
		}
		return err
	})
	return first[0]
}

func TestRecoveryTakesTheNewestSource(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	for _, c := range []struct {
		name            string
		stale, withFrom bool
	}{
		{"a stale disk, with --from", true, true},
		{"a stale disk, with the nodes' location", true, false},
		{"a disk that is ahead of the log", false, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			dir, location := openDirectory(t)
			from := ""
			w := startShipping(t, 1, location)
			w.transfer(0)
			if c.stale {
				w.stop(2)
				w.sayInAll("only-in-the-log")
				w.stop(0)
				w.stop(1)
				w.start(2)
			} else {
				w.kill(1) // so that node 2 has whatever is acknowledged
				w.sayInAll("only-on-the-disk")
				w.kill(0)
			}
			for i := range 2 {
				w.check(os.RemoveAll(w.configs[i].Data))
				w.start(i)
			}
			if c.withFrom {
				from = dir
			}
			w.same("whether the shard was restored from the location", w.recoverAll(w.recoveryOptions(from)).Restore, c.stale)
			w.awaitReady()
			w.sayInAll("after-the-recovery")
			w.wantAllSaid()
			w.closeGap()
		})
	}
}

func openDirectory(t *testing.T) (string, object.Store) {
	dir := t.TempDir()
	location, err := object.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	return dir, location
}

func TestRecoveryComparesABackupWithoutALog(t *testing.T) {
	testenv.LongOnly(t)
	t.Parallel()
	for name, backupIsNewer := range map[string]bool{"the backup is newer": true, "the restarted replica is newer": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, location := openDirectory(t)
			w := &shippingWorld{}
			w.backups, w.trio = location, startShards(t, 3, 1, nil)
			w.fill()
			w.transfer(0)
			if backupIsNewer {
				w.stop(2)
				w.sayInAll("only-in-the-backup")
				w.create(w.snapshot(0))
				w.kill(1)
				w.kill(0)
			} else {
				w.kill(1)
				w.sayInAll("only-on-the-disk")
				w.kill(0)
				w.kill(2)
			}
			w.start(2)
			for i := range 2 {
				w.check(os.RemoveAll(w.configs[i].Data))
				w.start(i)
			}
			w.same("whether the shard was restored from the location", w.recoverAll(w.recoveryOptions(dir)).Restore, backupIsNewer)
			w.awaitReady()
			w.wantAllSaid()
		})
	}
}

func TestRecoveryRefusesToIgnoreTheLocation(t *testing.T) {
	testenv.LongOnly(t)
	t.Parallel()
	dir, location := openDirectory(t)
	w := startShipping(t, 1, location)
	w.transfer(0)
	w.stop(2)
	w.split(3)
	testenv.Eventually(t, "a leader of the new shard", func() bool { return w.nodes[0].termOf(3) != nil || w.nodes[1].termOf(3) != nil })
	w.stop(0)
	w.stop(1)
	w.start(2)
	o := w.recoveryOptions("")
	w.refusesRecovery(o, "that all running nodes have missed")
	skipping := o
	skipping.SkipRevocations = true
	w.refusesRecovery(skipping, "that all running nodes have missed")

	manifests, err := filepath.Glob(filepath.Join(dir, "backups", "*"))
	w.check(err)
	w.check(os.WriteFile(manifests[0], []byte("unreadable"), 0o600))
	w.refusesRecovery(o, "cannot compare the replicas")
	o.SkipRevocations = true
	var p *coordinator.Plan
	testenv.Await(t, func() (err error) {
		p, err = coordinator.Prepare(t.Context(), o)
		return err
	})
	if sources := p.Shards[0].Sources; !strings.Contains(sources[len(sources)-1].Detail, "may be newer") {
		t.Errorf("the sources without the location: %+v", sources)
	}
	o.From = filepath.Join(dir, "absent")
	w.refusesRecovery(o, "read "+o.From)
}

func TestRecoveryPastAStoreThatDoesNotOpen(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	for id, moved := range map[shard.ID][]string{0: append(slices.Clone(replica.StoreDirs), replica.Dir), 4: {"shards/4"}} {
		t.Run(fmt.Sprint("shard ", id), func(t *testing.T) {
			t.Parallel()
			w := startShipping(t, 2, object.NewMemory(time.Now))
			w.sayInAll("in-the-log")
			w.stopAll()
			data := w.configs[0].Data
			w.check(os.RemoveAll(filepath.Join(member.Dir(data, id), "catalogue")))
			w.start(0)
			w.refusesRecovery(w.recoveryOptions(""), moved[len(moved)-1]+" out of its data directory")
			w.stop(0)
			for _, name := range moved {
				w.check(os.RemoveAll(filepath.Join(data, name)))
			}
			w.start(0)
			w.recoverAll(w.recoveryOptions(""))

			stopping := w.nodes[0]
			w.nodes[0] = nil
			if err := stopping.Close(); !errors.Is(err, shardlog.ErrGap) {
				t.Errorf("a stop before the next backup: got %v, want %v", err, shardlog.ErrGap)
			}
			w.startAll()
			w.awaitShards(2)
			w.wantAllSaid()
			w.closeGap()
		})
	}
}

// closeGap makes the backup without which a stop after a recovery fails. Leaders may still change while nodes rejoin.
func (w *backupWorld) closeGap() {
	w.t.Helper()
	testenv.Await(w.t, func() error {
		s, err := snapshot.OpenSource(w.t.Context(), w.configs[0].Data, quiet())
		if err != nil {
			return err
		}
		_, err = backup.Create(w.t.Context(), w.backups, s.Source, backup.CreateOptions{})
		return errors.Join(err, s.Close())
	})
}
