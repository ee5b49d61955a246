package unattended

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/tiering/object"
)

// wantReport requires a part of the report, or with "" none.
func wantReport(t *testing.T, report, want string) {
	t.Helper()
	if !strings.Contains(report, want) || (want == "" && report != "") || strings.Contains(report, "private") {
		t.Errorf("the report is %q, want %q", report, want)
	}
}

func TestAnyLastingFailureIsReported(t *testing.T) {
	for want, err := range map[string]error{
		"no space left": syscall.ENOSPC, "request failed": errors.New("private"), "overdue": parley.Unavailable,
	} {
		synctest.Test(t, func(t *testing.T) {
			n := startNode(t, object.NewMemory(time.Now), Config{Location: "s3://b", Every: time.Minute}, t.TempDir(), false)
			n.before.Store(new(func(context.Context) error { return err }))
			n.leads.Store(true)
			after(5 * time.Second)
			wantReport(t, n.Failure()+n.Lapse(), "")
			after(12 * time.Minute)
			wantReport(t, n.Failure()+n.Lapse(), want)
			n.before.Store(nil)
			after(time.Minute + tick)
			wantReport(t, n.Failure()+n.Lapse(), "")
		})
	}
}

func TestLogThatCannotBeRestoredIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, data := object.NewMemory(time.Now), t.TempDir()
		n := startNode(t, s, Config{Location: "s3://b"}, data, true)
		after(2 * readEvery)
		wantReport(t, n.Lapse(), "no backup")
		_, err := backUp(t.Context(), s, data, ours, time.Now())
		must(t, err)
		after(2 * readEvery)
		wantReport(t, n.Lapse(), "")
		must(t, os.WriteFile(filepath.Join(data, logNotesFile), []byte(`{"skipped": 9}`), 0o600))
		after(2 * tick)
		wantReport(t, n.Lapse(), "has a gap")
	})
}

func TestFailedOrStalledShippingIsReported(t *testing.T) {
	data, logger := t.TempDir(), slog.New(slog.DiscardHandler)
	e, err := engine.Open(vfs.Default, data, engine.Plain{}, engine.Options{Partitions: 2, HeadSize: 64 << 10, ScrubEvery: -1, Logger: logger})
	must(t, err)
	must(t, e.Close())
	synctest.Test(t, func(t *testing.T) {
		c := Config{Location: t.TempDir()}
		stalled, err := vfs.Default.Lock(filepath.Join(data, LogLock)) // by another shipper
		must(t, err)
		s, err := StartServer(c, data, nil, nil, time.Minute, logger)
		must(t, err)
		after(70 * time.Second)
		wantReport(t, s.Failure(), "no progress")
		must(t, stalled.Close())
		after(15 * time.Second)
		wantReport(t, s.Failure(), "")

		obstacle := filepath.Join(c.Location, "revoked")
		must(t, errors.Join(os.WriteFile(obstacle, nil, 0o600), os.WriteFile(filepath.Join(data, "api-keys.revoked"), []byte("key"), 0o600)))
		after(15 * time.Second)
		wantReport(t, s.Failure(), "log shipping is failing")
		must(t, os.Remove(obstacle))
		after(15 * time.Second)
		wantReport(t, s.Failure(), "")
		s.StopBackups()
		must(t, s.ShipEnd())
	})
}

func TestACorruptFileIsReportedAndKeepsTheSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, data := object.NewMemory(time.Now), t.TempDir()
		keys := filepath.Join(data, "api-keys.json")
		must(t, os.WriteFile(keys, []byte("[}"), 0o600))
		n := startNode(t, s, Config{Location: "s3://b", Every: 10 * time.Minute}, data, true)
		after(15 * time.Minute)
		wantBackups(t, s, "with a corrupt file", 2)
		if !strings.Contains(n.Lapse(), "corrupt file") || n.Failure() != "" {
			t.Errorf("health reports %q and %q", n.Lapse(), n.Failure())
		}
		must(t, os.WriteFile(keys, []byte("[]"), 0o600))
		after(10 * time.Minute)
		if n.Lapse() != "" {
			t.Errorf("after the repair, health reports %q", n.Lapse())
		}
	})
}
