package node

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOpenDispatcherKeepsItsVAPIDKey(t *testing.T) {
	data := t.TempDir()
	file := filepath.Join(data, "vapid.key") // package backup has the same name
	if d, err := OpenDispatcher(PushConfig{}, data, nil, nil); d != nil || err != nil {
		t.Fatalf("without providers: %v, %v", d, err)
	}
	if _, err := os.Stat(file); err == nil {
		t.Error("a key was generated although Web Push is off")
	}
	key := func(c PushConfig, data string) []byte {
		t.Helper()
		d, err := OpenDispatcher(c, data, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer d.Close()
		return d.WebKey()
	}
	c := PushConfig{Contact: DevPushContact}
	first, restarted, notifier := key(c, data), key(c, data), key(PushConfig{Contact: DevPushContact, VAPIDKeyFile: file}, "")
	if len(first) != 65 || !bytes.Equal(restarted, first) || !bytes.Equal(notifier, first) {
		t.Errorf("public keys %x, %x and %x, want the same", first, restarted, notifier)
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v; want mode 0600", info, err)
	}
	if _, err := OpenDispatcher(c, "", nil, nil); err == nil || !strings.Contains(err.Error(), "--vapid-key-file") {
		t.Errorf("without a key or a data directory: %v", err)
	}
	if err := os.WriteFile(file, []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenDispatcher(c, data, nil, nil); err == nil || !strings.Contains(err.Error(), file) {
		t.Errorf("a damaged key must be reported, not replaced: %v", err)
	}
}

// Opening the store can enable new rules, after which the previous release cannot start either.
func TestUnusablePushKeyIsFoundBeforeTheStoreOpens(t *testing.T) {
	c := Config{Data: t.TempDir(), Listen: "127.0.0.1:0", Dev: true, Logger: quiet()}
	c.Push.VAPIDKeyFile = filepath.Join(t.TempDir(), "missing.pem")
	if _, err := Open(c); err == nil || !strings.Contains(err.Error(), "missing.pem") {
		t.Fatalf("got %v, want an error that names the file", err)
	}
	if logs, _ := filepath.Glob(filepath.Join(c.Data, "wal*")); len(logs) > 0 {
		t.Errorf("the store was opened: %v", logs)
	}
}
