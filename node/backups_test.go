package node

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/s3test"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func prepare(ctx context.Context, data, listen string, b BackupConfig) error {
	return Config{Data: data, Listen: listen, Dev: true, Logger: quiet(), Backup: b}.Prepare(ctx)
}

func TestStandaloneBacksUpAndRestoresItself(t *testing.T) {
	location := t.TempDir()
	b := BackupConfig{Location: location, Every: time.Hour, RestoreFrom: location}
	var newest time.Time
	var config Config
	open := func(data string) *Node {
		t.Helper()
		if err := prepare(t.Context(), data, "127.0.0.1:0", b); err != nil {
			t.Fatal(err)
		}
		n := start(t, data, func(c *Config) {
			c.Backup = b
			config = *c
		})
		testenv.Eventually(t, "a new backup", func() bool { return n.Stats().Backups.Newest.After(newest) })
		newest = n.Stats().Backups.Newest
		return n
	}
	first := t.TempDir()
	n := open(first)
	room, picture := sendPicture(t, n, n)
	if err := n.Close(); err != nil { // which ships the message
		t.Fatal(err)
	}

	second := t.TempDir()
	err := prepare(t.Context(), second, "127.0.0.1:0", BackupConfig{Location: location})
	if err == nil || !strings.Contains(err.Error(), "--restore-from") {
		t.Errorf("an empty server without --restore-from: %v", err)
	}
	// What the interrupted restore of another backup has left, in a home directory.
	for name, text := range map[string]string{"RESTORING": "2020-01-01T00-00-00.000-other\n", "segments": "", ".profile": ""} {
		if err := os.WriteFile(filepath.Join(second, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	n = open(second)
	down := connect(t, n, "bob", wire.Binary).ask(&wire.Request{Download: &wire.Download{Conversation: room, Media: picture}})
	if down.Ticket == nil {
		t.Fatalf("download: %v", down)
	}
	if status, _, got := do(t, "GET", n.URL()+down.Ticket.Url, nil, ""); status != http.StatusOK || !bytes.Equal(got, fileOver()) {
		t.Errorf("fetched: %d with %d bytes", status, len(got))
	}
	if _, err := os.Stat(filepath.Join(second, ".profile")); err != nil {
		t.Error(err)
	}

	// The first directory has data, so it starts, but the location is no longer its own.
	if err := prepare(t.Context(), first, "127.0.0.1:0", b); err != nil {
		t.Fatal(err)
	}
	config.Data = first
	old, err := Open(config)
	if err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "the old server to notice", func() bool { return old.Stats().Schedule.Foreign })
	if err := old.Close(); err == nil || !strings.Contains(err.Error(), "keep the data directory") {
		t.Errorf("a stop that ships nothing: %v", err)
	}
}

func TestEmptyServerWaitsForItsLocation(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", s3test.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", s3test.SecretKey)
	addresses := freeAddresses(t, 2)
	location := "s3://backups/parley?style=path&endpoint=http://" + addresses[1]
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	prepared := make(chan error, 1)
	go func() {
		prepared <- prepare(ctx, t.TempDir(), addresses[0], BackupConfig{Location: location, RestoreFrom: location})
	}()
	for path, want := range map[string]int{"/healthz": http.StatusOK, "/readyz": http.StatusServiceUnavailable} {
		testenv.Eventually(t, path+" to name the cause", func() bool {
			q, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addresses[0]+path, nil) // the URL is valid
			r, err := http.DefaultClient.Do(q)
			if err != nil {
				return false
			}
			var body bytes.Buffer
			_, err = body.ReadFrom(r.Body)
			err = errors.Join(err, r.Body.Close())
			return err == nil && r.StatusCode == want && strings.Contains(body.String(), "waiting for the backup location")
		})
	}
	stop()
	if err := <-prepared; !errors.Is(err, context.Canceled) {
		t.Errorf("after a stop: %v", err)
	}
}

func TestServerWithDataStartsWithoutItsLocation(t *testing.T) {
	data, file := t.TempDir(), filepath.Join(t.TempDir(), "file")
	if err := errors.Join(start(t, data, nil).Close(), os.WriteFile(file, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	b := BackupConfig{Location: filepath.Join(file, "backups"), Every: time.Second, RestoreFrom: filepath.Join(file, "backups")}
	if err := prepare(t.Context(), data, "127.0.0.1:0", b); err != nil {
		t.Fatal(err)
	}
	n := start(t, data, func(c *Config) { c.Backup = b })
	testenv.Eventually(t, "a failure", func() bool { return n.Stats().Schedule.Failures > 0 })
	if s := n.Stats().Backups; !s.Newest.IsZero() || s.Log.Sent.IsZero() {
		t.Errorf("the alerts would not fire: %+v", s)
	}
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "a backup", func() bool { return !n.Stats().Backups.Newest.IsZero() })
}
