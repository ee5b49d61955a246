package rivals

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	testserver "github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// programs are where the servers are: ours is built, others may have been installed
// by scripts/peers.sh.
func programs(t *testing.T) []string {
	dir := t.TempDir()
	if err := testserver.Link(dir); err != nil {
		t.Fatal(err)
	}
	return []string{dir, "../../../bin/peers"}
}

// cheap are the servers that start at once. PARLEY_TEST_PEERS=all tests the others, too.
// NATS and PostgreSQL are installed only for make test-long.
var cheap = []string{"parley", "redis-always", "nats-always", "postgresql"}

// TestRivals has users talk through each server that is there, for a moment, and
// kills it.
func TestRivals(t *testing.T) {
	t.Parallel()
	cheap := cheap[:testenv.Size(1, 2, len(cheap))]
	o := Options{Programs: programs(t), Users: 10, InFlight: 4, Warmup: 100 * time.Millisecond, Duration: 3 * time.Second}
	for _, r := range Rivals {
		if os.Getenv("PARLEY_TEST_PEERS") != "all" && !slices.Contains(cheap, r.Name) {
			continue
		}
		t.Run(r.Name, func(t *testing.T) {
			if _, err := o.find(r.Program); errors.Is(err, exec.ErrNotFound) {
				if slices.Contains(cheap, r.Name) {
					t.Fatal("it is not installed: run scripts/peers.sh nats-server redis-server postgres")
				}
				t.Skip("it is not installed")
			}
			f, err := r.measure(t.Context(), &o)
			if err != nil {
				t.Fatal(err)
			}
			if f.flaws() > 0 || f["cpu_us_per_msg"] <= 0 {
				t.Errorf("figures: %v", f)
			}
			found, err := r.crash(t.Context(), &o, false)
			if err != nil {
				t.Fatal(err)
			}
			if found.acknowledged == 0 || found.missing+found.unknown > 0 && r.Promise != Held {
				t.Errorf("killed: %v", found)
			}
			t.Logf("%.0f messages/s, %.1f µs CPU each; killed: %v", f["msgs_per_s"], f["cpu_us_per_msg"], found)
		})
	}
}

// TestPowerCut sees what is synced stay on a volume, and what is not go.
func TestPowerCut(t *testing.T) {
	v, err := newVolume(t.TempDir())
	if errors.Is(err, errNoVolume) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := v.unmount(); err != nil {
			t.Error(err)
		}
	}()
	write := func(name string) {
		if err := os.WriteFile(filepath.Join(v.dir, name), []byte(name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("synced")
	if err := v.sync(); err != nil {
		t.Fatal(err)
	}
	write("unsynced")
	if err := errors.Join(v.cut(), v.restore()); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(filepath.Join(v.dir, "synced")); string(b) != "synced" {
		t.Errorf("what was synced: %q, %v", b, err)
	}
	if _, err := os.Stat(filepath.Join(v.dir, "unsynced")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("what was not synced is there: %v", err)
	}
}

// TestDiskWritten has the device below a folder count what is synced there.
func TestDiskWritten(t *testing.T) {
	if _, known := diskWritten("/proc"); known {
		t.Error("/proc is on a disk")
	}
	dir := t.TempDir()
	var at unix.Stat_t
	if err := unix.Stat(dir, &at); err != nil {
		t.Fatal(err)
	}
	before, known := diskWritten(dir)
	if device := unix.Major(at.Dev) != 0; known != device {
		t.Fatalf("known %v, with a device %v", known, device)
	} else if !device { // tmpfs, for instance
		return
	}
	f, err := os.Create(filepath.Join(dir, "file"))
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.Write(make([]byte, 1<<20))
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		t.Fatal(err)
	}
	if after, _ := diskWritten(dir); after < before+1<<20 {
		t.Errorf("%d bytes were written, of %d", after-before, 1<<20)
	}
}
