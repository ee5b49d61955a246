package node

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
)

// writeOldProfiles changes a user's profile in a store that is held at a rules version below chat.OldestRules.
func writeOldProfiles(t *testing.T, dir string, version int, user string, changes ...chat.ProfileChange) {
	t.Helper()
	s, err := chat.OpenAtAnyRules(vfs.Default, dir, chat.Options{
		Rules: version, Engine: engine.Options{Partitions: 8, HeadSize: 1 << 20, Logger: quiet()},
	})
	if err != nil {
		t.Fatal(err)
	}
	who, err := s.Enter(t.Context(), parley.DefaultTenant, user, [16]byte{})
	for i := 0; i < len(changes) && err == nil; i++ {
		_, err = s.SetProfile(t.Context(), who, changes[i])
	}
	if err := errors.Join(err, s.Close()); err != nil {
		t.Fatal(err)
	}
}

// contentsOf returns the bytes of each file in a directory tree, and nothing for each directory.
func contentsOf(t *testing.T, dir string) map[string]string {
	t.Helper()
	contents := make(map[string]string)
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		var data []byte
		if err == nil && !entry.IsDir() {
			data, err = os.ReadFile(path)
		}
		contents[path] = string(data)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return contents
}

func TestOldStoreServesOnlyAtOldestRulesOrLater(t *testing.T) {
	t.Parallel()
	peers := freeAddresses(t, 1)
	held := replicaConfig(t, peers[0], peers)
	held.Chat.Rules = chat.OldestRules - 1
	writeOldProfiles(t, held.Data, held.Chat.Rules, "ann")
	before := contentsOf(t, held.Data)

	_, standalone := Open(held.Config)
	_, replica := OpenReplica(held)
	for i, err := range []error{standalone, replica, held.Config.Prepare(t.Context()), held.Config.Check(), held.Check()} {
		if err == nil || !strings.Contains(err.Error(), "--rules-version (8)") || !strings.Contains(err.Error(), "release 0.7.0") {
			t.Errorf("call %d: got %v, want a refusal that names the way to upgrade", i, err)
		}
	}
	if !maps.Equal(before, contentsOf(t, held.Data)) {
		t.Error("a refusal has changed the data directory")
	}

	n := start(t, held.Data, func(c *Config) { c.Chat.Rules = chat.OldestRules })
	_, body := get(t, n.AdminURL()+"/metrics")
	for name, version := range map[string]int{"parley_rules_version": chat.OldestRules, "parley_rules_version_max": NewestRules} {
		if line := fmt.Sprintln(name, version); !strings.Contains(body, "\n"+line) {
			t.Errorf("/metrics lacks %q", line)
		}
	}
}
