package node

import (
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/testenv"
)

// production returns the change that makes a server verify tokens with a key file.
func production(t *testing.T) func(*Config) {
	t.Helper()
	_, file, err := auth.LoadOrCreateDevelopmentKey(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return func(c *Config) { c.Dev, c.Keys = false, file }
}

func wantDevRefused(t *testing.T, dir string) {
	t.Helper()
	n, err := Open(Config{Data: dir, Listen: "127.0.0.1:0", Dev: true, Logger: quiet()})
	if err == nil {
		err = n.Close()
	}
	if err == nil || !strings.Contains(err.Error(), "--dev-on-production-data") {
		t.Errorf("--dev on production data: %v", err)
	}
	if _, err := os.Stat(filepath.Join(dir, auth.DevelopmentKeyFile)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the refused server has left a development key: %v", err)
	}
}

func TestDevIsRefusedOnProductionData(t *testing.T) {
	t.Parallel()
	w, dir, restored := newRestoreWorld(t), t.TempDir(), t.TempDir()
	n := start(t, dir, production(t))
	wantDevRefused(t, dir)
	w.backUp(dir)
	w.check(n.Close())
	wantDevRefused(t, dir)
	_, err := backup.Restore(t.Context(), w.place, "", vfs.Default, restored, backup.RestoreOptions{})
	w.check(err)
	wantDevRefused(t, restored)
	start(t, restored, func(c *Config) { c.DevOnProductionData = true })
}

// A server of version 0.2.0 has not marked its directory.
func TestDevLeavesNoKeyBesideAnotherServer(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	start(t, dir, production(t))
	if err := os.Remove(filepath.Join(dir, datadir.ProductionFile)); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(Config{Data: dir, Listen: "127.0.0.1:0", Dev: true, Logger: quiet()}); err == nil {
		t.Fatal("two servers have one directory")
	}
	if _, err := os.Stat(filepath.Join(dir, auth.DevelopmentKeyFile)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the refused server has left a development key: %v", err)
	}
}

func TestDevNodeIsRefusedByProductionCluster(t *testing.T) {
	t.Parallel()
	credentials, keys := filepath.Join(t.TempDir(), "cluster"), production(t)
	if err := peer.Create(credentials); err != nil {
		t.Fatal(err)
	}
	w := startTrio(t, func(_ int, c *ReplicaConfig) {
		keys(&c.Config)
		c.Credentials = credentials
	})
	w.stop(2)
	c := &w.configs[2]
	c.Dev, c.Keys = true, ""
	r, err := OpenReplica(*c)
	if err == nil {
		err = r.Close()
	}
	if err == nil || !strings.Contains(err.Error(), "--dev-on-production-data") {
		t.Errorf("--dev on a node's directory: %v", err)
	}

	c.Data = t.TempDir()
	w.start(2)
	refused := func() bool { return strings.Contains(w.logs[2].String(), "development mode mismatch") }
	joined := func() bool { return w.nodes[2].replicas.Of(shard.Meta) != nil }
	testenv.Eventually(t, "a refusal", func() bool { return refused() || joined() })
	if joined() {
		t.Error("an empty node with --dev has joined")
	}
}

func TestProfilesHideTheCommandLine(t *testing.T) {
	t.Parallel()
	status, text := get(t, start(t, t.TempDir(), nil).AdminURL()+"/debug/pprof/cmdline")
	if status != http.StatusOK || text != os.Args[0] {
		t.Errorf("status %d with %q, want the program's name alone", status, text)
	}
}
