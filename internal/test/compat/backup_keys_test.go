package compat

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

// addBackupKey adds a key to all.key, and writes it alone to newest.key.
func addBackupKey(t *testing.T, dir string) age.Identity {
	run(t, dir, "backup", "keygen", "all.key")
	text, err := os.ReadFile(filepath.Join(dir, "all.key"))
	must(t, err)
	words := strings.Fields(string(text))
	identity, err := age.ParseX25519Identity(words[len(words)-1])
	must(t, errors.Join(err, os.WriteFile(filepath.Join(dir, "newest.key"), []byte(words[len(words)-1]), 0o600)))
	return identity
}

// backupObjects lists the objects with content. If key is not nil, age must decrypt each with it.
func backupObjects(t *testing.T, dir string, key age.Identity) (all []object.Info) {
	s, err := object.Open(filepath.Join(dir, "backup"))
	must(t, err)
	defer s.Close()
	for info, err := range s.List(t.Context(), "") {
		must(t, err)
		if info.Size == 0 {
			continue
		}
		all = append(all, info)
		if key == nil {
			continue
		}
		r, err := s.Get(t.Context(), info.Name, 0, -1)
		must(t, err)
		plain, err := age.Decrypt(r, key)
		if err == nil {
			_, err = io.Copy(io.Discard, plain)
		}
		if err := errors.Join(err, r.Close()); err != nil {
			t.Errorf("%s: %v", info.Name, err)
		}
	}
	return all
}

func TestBackupKeysByCommand(t *testing.T) {
	testenv.LongOnly(t)
	t.Parallel()
	dir, want := unpack(t, "0.4.0", "data")
	with := func(file string, args ...string) []string {
		return slices.Concat([]string{"backup", args[0], "backup", "--backup-key-file", file}, args[1:])
	}
	addBackupKey(t, dir)
	run(t, dir, with("all.key", "create", "--new")...)
	run(t, dir, with("all.key", "log", "--once")...)
	key := addBackupKey(t, dir)

	before := backupObjects(t, dir, nil)
	for file, message := range map[string]string{"": "set --backup-key-file", "newest.key": "not in --backup-key-file", "x": "no such file"} {
		for _, line := range []string{"create", "create --new", "log --once", "list", "verify", "restore other", "prune --keep-last 1"} {
			refused(t, dir, message, with(file, strings.Fields(line)...)...)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "other")); err == nil || !slices.Equal(before, backupObjects(t, dir, nil)) {
		t.Error("a command without the key has written or deleted something")
	}

	run(t, dir, with("all.key", "create")...)
	run(t, dir, with("all.key", "verify")...)
	refused(t, dir, "nothing was deleted", with("newest.key", "prune", "--keep-last", "1")...)
	run(t, dir, with("all.key", "prune", "--keep-last", "1")...)
	backupObjects(t, dir, key)
	must(t, os.RemoveAll(filepath.Join(dir, "data")))
	run(t, dir, with("newest.key", "restore", "data")...)
	checkReads(t, serve(t, dir, want.flags()...), want)
}

// TestBackupKeysOfServers lets servers restore a released backup, add a key, replace it, and restore with the newest alone.
func TestBackupKeysOfServers(t *testing.T) {
	testenv.LongOnly(t)
	for _, fixture := range []string{"data", "cluster"} {
		t.Run(fixture, func(t *testing.T) {
			t.Parallel()
			dir, want := unpack(t, "0.4.0", fixture)
			servers := server.Group{server.Serve(filepath.Join(dir, "data"), slices.Concat(storeFlags, want.flags())...)}
			if fixture == "cluster" {
				servers = newCluster(t, dir, 3, nil, "--shards", "2", "--events").Nodes
			}
			location := filepath.Join(dir, "backup")
			start := func(keys string, wipe bool) {
				for _, p := range servers {
					if wipe {
						must(t, os.RemoveAll(p.Data))
					}
					p.Args = append(p.Args, "--backup-location", location, "--restore-from", location, "--backup-every", "1h",
						"--backup-keep-last", "1", "--backup-key-file", filepath.Join(dir, keys))
					server.Start(t, p)
				}
				must(t, servers.AwaitReady())
			}
			prunings := func() (n int) {
				for _, p := range servers {
					n += strings.Count(p.Log.String(), "pruned the backups")
				}
				return n
			}
			c := want.Conversations[0]
			var sent struct{ Seq uint64 }
			for round := range 2 {
				key, before := addBackupKey(t, dir), prunings()
				start("all.key", round == 0)
				testenv.Eventually(t, "a backup and pruning", func() bool { return prunings() > before })
				s := apiOf(servers[0])
				if round == 0 {
					checkReads(t, s, want)
				}
				s.call(t, s.token(t, c.User), "POST", c.Path+"/messages", `{"text": "only in the log"}`, &sent)
				must(t, servers.Stop())
				backupObjects(t, dir, key)
			}
			run(t, dir, "backup", "verify", "backup", "--backup-key-file", "newest.key")
			if fixture == "cluster" {
				one := newCluster(t, t.TempDir(), 1, nil)
				restore := one.tool("restore", location, "--data", "other", "--cluster-listen", one.Peers[0])
				refused(t, dir, "set --backup-key-file", restore...)
				run(t, dir, append(restore, "--backup-key-file", "newest.key")...)
			}
			start("newest.key", true)
			var restored struct{ Last uint64 }
			s := apiOf(servers[0])
			if s.call(t, s.token(t, c.User), "GET", c.Path, "", &restored); restored.Last != sent.Seq {
				t.Errorf("the restored conversation ends at %d, want %d", restored.Last, sent.Seq)
			}
		})
	}
}
