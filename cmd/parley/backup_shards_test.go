package main

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/base/child"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/node"
	"github.com/parleychat/parley/tiering/object"
)

func TestBackupCommandsWithShards(t *testing.T) {
	testenv.SkipSlow(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	prints := func(want string, args ...string) {
		t.Helper()
		if out := mustOutput(t, args...); !strings.Contains(out, want) {
			t.Errorf("%q does not print %q:\n%s", args, want, out)
		}
	}
	dir, place, restored := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "restored")
	port, err := child.FreePort()
	must(err)
	address := fmt.Sprint("127.0.0.1:", port)
	serve := func(dir string, f func()) {
		t.Helper()
		c := node.ReplicaConfig{ClusterListen: address, Peers: []string{address}, Replicas: 1}
		c.Config = node.Config{Data: dir, Listen: "127.0.0.1:0", Dev: true, Logger: slog.New(slog.DiscardHandler)}
		c.Chat.Engine = engine.Options{Partitions: 8, ReserveBytes: 1}
		r, err := node.OpenReplica(c)
		must(err)
		defer func() { must(r.Close()) }()
		mustOutput(t, "cluster", "set", "--peers", address) // waits for the leader
		f()
	}

	serve(dir, func() {
		mustOutput(t, "cluster", "split", "--into", "2", "--peers", address)
		prints("shards   2", "backup", "create", place, "--data", dir)

		// The node uploads a later revocation to the location of its backup.
		mustOutput(t, "key", "create", "leaked", "--scope", string(auth.Scopes[0]), "--data", dir)
		keys := strings.Split(strings.TrimSpace(mustOutput(t, "key", "list", "--data", dir)), "\n")
		revoked := strings.Fields(keys[len(keys)-1])[0]
		mustOutput(t, "key", "revoke", revoked, "--data", dir)
		testenv.Await(t, func() error {
			_, err := os.Stat(filepath.Join(place, "revoked", revoked))
			return err
		})
		mustOutput(t, "key", "create", "later", "--scope", string(auth.Scopes[0]), "--data", dir)
	})
	prints("shards   2", "backup", "create", place, "--data", dir) // with the raft logs of a stopped node

	// No log leads from the first backup to a time just before the second.
	store, err := object.Open(place)
	must(err)
	all, err := backup.List(t.Context(), store)
	must(errors.Join(err, store.Close()))
	cmd := backupRestoreCommand()
	cmd.SetArgs([]string{place, t.TempDir(), "--to", all[1].Newest.Add(-time.Microsecond).Format(time.RFC3339Nano)})
	cmd.SetOut(io.Discard)
	cmd.SetErr(io.Discard)
	if err, gap := cmd.ExecuteContext(t.Context()), new(backup.GapError); !errors.As(err, &gap) {
		t.Errorf("a restore to a time between backups: %v", err)
	}

	prints("deleted  1 backups", "backup", "prune", place, "--keep-last", "1")
	prints("sound", "backup", "verify", place)
	prints("shards   2", "backup", "restore", place, restored)
	must(clusterError(t, "init", "--data", restored, "--cluster-listen", address, "--peers", address))
	prints("shard          4", "verify", restored)
	serve(restored, func() {
		prints("later", "key", "list", "--data", restored)
		prints("shards   2", "backup", "create", place, "--data", restored)
	})
}
