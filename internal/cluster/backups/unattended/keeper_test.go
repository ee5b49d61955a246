package unattended

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/tiering/object"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// backUp makes the backup of a store without files, as of a time. It leaves its notes in data.
func backUp(ctx context.Context, s object.Store, data string, of parley.Incarnation, at time.Time) (*backup.Backup, error) {
	empty := filepath.Join(data, "snapshot")
	if err := os.MkdirAll(empty, 0o700); err != nil {
		return nil, err
	}
	from := backup.Source{FS: vfs.Default, Folder: empty, Data: data, Snapshot: engine.Snapshot{Incarnation: of, Newest: at}}
	return backup.Create(ctx, s, from, backup.CreateOptions{Now: func() time.Time { return at }})
}

func count(t *testing.T, s object.Store) int {
	t.Helper()
	ids, err := backupIDs(t.Context(), s)
	must(t, err)
	return len(ids)
}

// testNode is a Keeper whose backups are empty.
type testNode struct {
	*Keeper
	leads    atomic.Bool
	damaged  atomic.Bool
	keyless  atomic.Bool // another node lacks the key
	keyed    atomic.Bool // another node has a key
	gaps     atomic.Uint64
	attempts atomic.Int32
	before   atomic.Pointer[func(context.Context) error] // each backup
	shards   atomic.Pointer[backup.Cluster]              // nil for a single store
	stop     func()
}

const ours = 7

func startNode(t *testing.T, s object.Store, c Config, data string, leads bool) *testNode {
	n := &testNode{}
	n.leads.Store(leads)
	n.Keeper = NewKeeper(KeeperOptions{
		Config: c, Data: data, Store: s, Logger: slog.New(slog.DiscardHandler),
		Incarnation: func() parley.Incarnation { return ours }, Leads: n.leads.Load, Gaps: n.gaps.Load, Damaged: n.damaged.Load,
		NoneHasKey: func(context.Context) error {
			if n.keyed.Load() {
				return errors.New("another node has a key")
			}
			return nil
		},
		AllHaveKey: func(context.Context, bool) error {
			if n.keyless.Load() {
				return errors.New("a node lacks the key")
			}
			return nil
		},
	})
	n.create = func(ctx context.Context) (*backup.Backup, error) {
		n.attempts.Add(1)
		began := time.Now()
		if f := n.before.Load(); f != nil {
			if err := (*f)(ctx); err != nil {
				return nil, err
			}
		}
		if c := n.shards.Load(); c != nil {
			from := backup.Source{FS: vfs.Default, Data: data, Member: "m", Cluster: c, Snapshot: engine.Snapshot{Incarnation: ours}}
			return backup.Create(ctx, s, from, backup.CreateOptions{})
		}
		return backUp(ctx, s, data, ours, began)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		n.Run(ctx)
	}()
	n.stop = func() {
		cancel()
		<-done
	}
	t.Cleanup(n.stop)
	return n
}

func (n *testNode) stats() (Stats, time.Time) {
	var notes backup.Notes
	return n.Stats(&notes), notes.Newest
}

func after(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func wantBackups(t *testing.T, s object.Store, when string, want int) {
	t.Helper()
	if got := count(t, s); got != want {
		t.Fatalf("%s there are %d backups, want %d", when, got, want)
	}
}

func TestScheduleFollowsTheLocation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c, data := object.NewMemory(time.Now), Config{Location: "s3://b", Every: 10 * time.Minute}, t.TempDir()
		follower := startNode(t, s, c, t.TempDir(), false)
		if after(time.Minute); count(t, s) != 0 {
			t.Fatal("a follower has made a backup")
		}
		if _, newest := follower.stats(); !newest.IsZero() {
			t.Errorf("without a backup, the newest is of %v", newest)
		}
		began, leader := time.Now(), startNode(t, s, c, data, true)
		after(0)
		wantBackups(t, s, "at once", 1)
		after(3 * time.Minute)
		if _, newest := follower.stats(); !newest.Equal(began) {
			t.Errorf("the follower reports a backup of %v, want %v", newest, began)
		}
		leader.stop()
		leader = startNode(t, s, c, data, true)
		after(3 * time.Minute)
		leader.leads.Store(false)
		follower.leads.Store(true)
		after(3 * time.Minute)
		wantBackups(t, s, "after a restart and a failover", 1)
		after(time.Minute + tick)
		wantBackups(t, s, "after one interval", 2)

		after(2 * time.Minute)
		leader.gaps.Add(1) // which no longer leads shard 0
		after(readEvery + 2*tick)
		wantBackups(t, s, "after a gap on another node", 3)
		after(8 * time.Minute)
		wantBackups(t, s, "once the gap is closed", 3)
	})
}

func TestBackupThatNoLogContinuesIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, data := object.NewMemory(time.Now), t.TempDir()
		n := startNode(t, s, Config{Location: "s3://b", Every: 24 * time.Hour}, data, false)
		n.shards.Store(&backup.Cluster{Partitions: 1, Shards: []backup.ShardSource{{Shard: backup.Shard{To: 1, Index: 5, Term: 1}}}})
		n.leads.Store(true)
		after(lagMax - tick)
		wantBackups(t, s, "while the log may still come", 1)
		after(lagMax)
		wantBackups(t, s, "without a log", 2)
		if after(time.Hour); count(t, s) > 16 {
			t.Errorf("%d backups in an hour", count(t, s))
		}
	})
}

func TestBackupFromTheFutureDoesNotStopTheSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, data := object.NewMemory(time.Now), t.TempDir()
		_, err := backUp(t.Context(), s, data, ours, time.Now().AddDate(1, 0, 0))
		must(t, err)
		startNode(t, s, Config{Location: "s3://b", Every: time.Hour}, data, true)
		after(5 * time.Minute)
		wantBackups(t, s, "after a wrong clock", 2)
	})
}

func TestFailedBackupsBackOffAndHangingOnesAreLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := object.NewMemory(time.Now)
		n := startNode(t, s, Config{Location: "s3://b", Every: time.Hour}, t.TempDir(), false)
		n.before.Store(new(func(context.Context) error { return errors.New("no leader") }))
		n.leads.Store(true)
		after(20 * time.Minute)
		if stats, _ := n.stats(); stats.Failures < 8 || stats.Failures > 14 {
			t.Errorf("%d failures in 20 minutes", stats.Failures)
		}

		var interrupted atomic.Bool
		n.before.Store(new(func(ctx context.Context) error {
			<-ctx.Done()
			interrupted.Store(true)
			return ctx.Err()
		}))
		after(backoffMax + tick)
		n.leads.Store(false)
		if after(2 * tick); !interrupted.Load() {
			t.Error("the backup goes on although another node leads")
		}

		release := make(chan struct{})
		defer close(release)
		n.before.Store(new(func(context.Context) error {
			<-release
			return errors.New("too late")
		}))
		n.leads.Store(true)
		after(2 * tick)
		n.stop() // a deadlock fails the test
	})
}

func TestPruningThatKeepsABackupIsLoggedAsDone(t *testing.T) {
	s, data := object.NewMemory(time.Now), t.TempDir()
	keys := filepath.Join(data, "api-keys.json")
	var latest *backup.Backup
	for i, text := range []string{"[]", "[ ]", "[  ]", ""} {
		err := os.WriteFile(keys, []byte(text), 0o600)
		if text == "" {
			err = os.Remove(keys)
		}
		must(t, err)
		latest, err = backUp(t.Context(), s, data, ours, time.Now().Add(time.Duration(i-4)*time.Minute))
		must(t, err)
	}
	for info, err := range s.List(t.Context(), "data/") {
		if must(t, err); info.Size == int64(len("[  ]")) { // the only copy in the backups that stay
			must(t, s.Delete(t.Context(), info.Name))
		}
	}
	var log strings.Builder
	k := NewKeeper(KeeperOptions{
		Config: Config{Location: "s3://b", Every: time.Minute, Keep: backup.Keep{Last: 2}}, Data: data, Store: s,
		Logger: slog.New(slog.NewTextHandler(&log, nil)), Incarnation: func() parley.Incarnation { return ours },
		Gaps: func() uint64 { return 0 },
	})
	k.latest = latest
	k.prune(t.Context(), false)
	text := log.String()
	if count(t, s) != 3 || !strings.Contains(text, "pruned the backups") || !strings.Contains(text, "kept an expired backup") {
		t.Errorf("%d backups are left, and the log has %s", count(t, s), text)
	}
}

func TestPruning(t *testing.T) {
	for name, test := range map[string]struct {
		config Config
		want   int
	}{
		"no setting":   {Config{}, 5},
		"only the log": {Config{KeepLog: time.Hour}, 5},
		"the last two": {Config{Keep: backup.Keep{Last: 2}}, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			var denied atomic.Bool
			denied.Store(true)
			s := &object.Faulty{Store: object.NewMemory(time.Now), Fault: func(call, _ string) object.Fault {
				if call == "delete" && denied.Load() {
					return object.Refused
				}
				return object.None
			}}
			test.config.Location, test.config.Every = "s3://b", time.Minute
			n := startNode(t, s, test.config, t.TempDir(), true)
			after(3*time.Minute + 30*time.Second)
			wantBackups(t, s, name+": while deletions fail", 4)
			if stats, _ := n.stats(); stats.PruneFailing != (test.want < 5) {
				t.Errorf("%s: while deletions fail: %+v", name, stats)
			}
			if test.want < 5 {
				wantReport(t, n.Lapse(), "pruning is failing")
			}
			denied.Store(false)
			after(80 * time.Second)
			wantBackups(t, s, name+": in the end", test.want)
			if stats, _ := n.stats(); stats.PruneFailing {
				t.Errorf("%s: in the end: %+v", name, stats)
			}
		})
	}
}

func TestOnlyOwnLocationIsWritten(t *testing.T) {
	for name, test := range map[string]struct {
		restoredFrom time.Duration // the age of the backup that the data directory's notes name; 0 for none
		foreign      bool
	}{
		"a new store":                         {0, true},
		"a store with backups somewhere else": {time.Minute, true},
		"a store that was restored from it":   {2 * time.Hour, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, data := object.NewMemory(time.Now), t.TempDir()
			for _, age := range []time.Duration{3 * time.Hour, 2 * time.Hour, time.Hour} {
				_, err := backUp(t.Context(), s, t.TempDir(), ours+1, time.Now().Add(-age))
				must(t, err)
			}
			if test.restoredFrom != 0 {
				must(t, backup.NoteRestored(vfs.Default, data, time.Now().Add(-test.restoredFrom)))
			}
			n := startNode(t, s, Config{Location: "s3://b", Every: 24 * time.Hour, Keep: backup.Keep{Last: 1}}, data, true)
			after(time.Minute)
			stats, newest := n.stats()
			if stats.Foreign != test.foreign || newest.IsZero() != test.foreign || (n.attempts.Load() == 0) != test.foreign ||
				(count(t, s) > 2) != test.foreign { // pruning leaves the last backup of each store
				t.Errorf("%s: %+v, newest %v, %d attempts, %d backups", name, stats, newest, n.attempts.Load(), count(t, s))
			}
		})
	}
}

func TestUnmountedDirectoryIsNotWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, data := Config{Location: "/mnt/backups", Every: time.Hour}, t.TempDir()
		n := startNode(t, object.NewMemory(time.Now), c, data, true)
		after(tick)
		n.stop()

		empty := object.NewMemory(time.Now)
		n = startNode(t, empty, c, data, true)
		after(tick)
		n.stop()
		wantBackups(t, empty, "below the mount point", 0)

		c.Location = "/mnt/other"
		startNode(t, empty, c, data, true)
		after(tick)
		wantBackups(t, empty, "at a new location", 1)
	})
}

func TestSettingsThatCannotWork(t *testing.T) {
	for want, c := range map[string]Config{
		"--backup-every requires --backup-location":          {Every: time.Hour},
		"--backup-every (-1h0m0s) must be at least":          {Location: "x", Every: -time.Hour},
		"--backup-every (5ms) must be at least":              {Location: "x", Every: 5 * time.Millisecond},
		"--backup-keep-daily requires --backup-every":        {Location: "x", Keep: backup.Keep{Daily: 1}},
		"--backup-keep-last (-1) must not":                   {Location: "x", Every: time.Hour, Keep: backup.Keep{Last: -1}},
		"--backup-keep-log requires --backup-every":          {Location: "x", KeepLog: time.Hour},
		"--backup-keep-log (-1s) must not":                   {Location: "x", Every: time.Hour, KeepLog: -time.Second},
		"--backup-rate requires --backup-every":              {Location: "x", Rate: 1},
		"--restore-to requires --restore-from":               {RestoreTo: time.Unix(1, 0)},
		"--restore-allow-incomplete requires --restore-from": {RestoreAllowIncomplete: true},
	} {
		if err := c.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", c, err, want)
		}
	}
}

func TestDamagedStoreIsBackedUpButNotPruned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := object.NewMemory(time.Now)
		n := startNode(t, s, Config{Location: "s3://b", Every: time.Minute, Keep: backup.Keep{Last: 1}}, t.TempDir(), true)
		after(10 * tick)
		n.damaged.Store(true)
		after(2 * time.Minute)
		wantBackups(t, s, "while the store is damaged", 3)
		wantReport(t, n.Lapse(), "pruning")
		n.damaged.Store(false)
		after(2 * time.Minute)
		wantBackups(t, s, "after the repair", 1)
		wantReport(t, n.Lapse(), "")
	})
}
