package unattended

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/backups/shipping"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/tiering/object"
)

const (
	tick       = time.Second
	readEvery  = time.Minute     // the location
	backoffMax = 5 * time.Minute // between failed attempts
	aheadMax   = time.Minute     // a backup from further in the future is from a wrong clock
	stopWithin = time.Second
)

// scheduledFile, in the data directory, names the location of the last scheduled backup.
const scheduledFile = "backup-scheduled"

// errForeign says that the latest backup is that of another store.
var errForeign = errors.New("--backup-location belongs to another server or cluster, so nothing is written or deleted there")

// errAhead says that a standalone server runs on old data.
var errAhead = errors.New("the backup location has acknowledged changes that this data directory lacks, so nothing is written or " +
	"deleted there; the directory was rolled back or is an old copy. To get the changes back, restore into an empty directory. " +
	"To go on without them, stop the server, delete INCARNATION in its data directory, and choose another --backup-location")

// Stats are the source of a Keeper's metrics.
type Stats struct {
	Every        time.Duration
	Failures     uint64 // attempts at a scheduled backup
	PruneFailing bool   // the last attempt has failed
	Foreign      bool   // the location belongs to another store, or is ahead of this one
}

// KeeperOptions connect a Keeper to a running server.
type KeeperOptions struct {
	Config
	Data   string
	Store  object.Store // Location, opened
	Logger *slog.Logger

	// Incarnation returns that of the server's stores, or 0 while it has none.
	Incarnation func() parley.Incarnation
	// Leads reports whether this server is the one that makes the backups.
	Leads func() bool
	// Gaps counts the gaps in the log that this server has shipped.
	Gaps func() uint64
	// AllHaveKey, in a cluster, returns an error unless all nodes have the same newest key. Before the first backup,
	// those that are down do not count.
	AllHaveKey func(ctx context.Context, first bool) error
	// NoneHasKey, in a cluster, returns an error if a running node has a key. A node without one asks before the first backup.
	NoneHasKey func(ctx context.Context) error
	// Damaged reports whether a standalone store has a corrupt file. It is nil in a cluster, whose nodes repair each other.
	Damaged func() bool
}

// Keeper makes and prunes backups. On every node of a cluster it also follows the age of the latest one.
type Keeper struct {
	KeeperOptions
	create  func(context.Context) (*backup.Backup, error)
	started time.Time

	// Owned by Run.
	latest         *backup.Backup // at the location, whoever made it
	read           time.Time      // when that was
	corrupt        string         // the ID of a later one whose manifest is corrupt
	compared       bool           // the location is known not to be ahead
	led            bool
	leading        time.Time // since when
	gaps           uint64
	gap, gapClosed time.Time // the last that any node has found, and the last that this one has made a backup for
	gapToPublish   bool
	gapBackups     backoff   // since the last regular one
	followed       time.Time // when this node made the latest backup, or took over; see checkLog
	restoreToNoted bool
	pruneDue       bool
	work, pruning  backoff
	former         former
	key            string // the ID of the one that the location uses
	postponed      string // why that is not the newest
	owned          bool   // at the last look, this store could use the location and had its latest backup
	createFailed   bool   // since the last reclaim
	refusals       uint64 // of the location, at that time
	reclaiming     backoff

	newest       atomic.Int64  // when this store's latest backup began, in microseconds
	record       atomic.Uint64 // the last one in that backup
	failures     atomic.Uint64
	pruneFailing atomic.Bool
	filesCorrupt atomic.Bool // the last backup that this server has made found some
	foreign      atomic.Bool
	keyPending   atomic.Bool
	gapStays     atomic.Bool           // a gap follows the latest backup, and no schedule closes it
	results      shipping.Attempts     // of keep
	lastErr      atomic.Pointer[error] // of keep
	writable     atomic.Bool           // the location was found to be this store's, or free
}

// backoff doubles the time between failed attempts.
type backoff struct {
	pause time.Duration
	until time.Time
}

func (b *backoff) over() bool { return !time.Now().Before(b.until) }

func (b *backoff) fail(limit time.Duration) {
	b.pause = min(max(2*b.pause, retryMin), limit)
	b.until = time.Now().Add(b.pause)
}

// NewKeeper returns a Keeper that has not looked at the location yet.
func NewKeeper(o KeeperOptions) *Keeper {
	k := &Keeper{KeeperOptions: o, gaps: o.Gaps(), started: time.Now()}
	k.create = func(ctx context.Context) (*backup.Backup, error) {
		return Create(ctx, o.Store, CreateOptions{
			CreateOptions: backup.CreateOptions{Rate: o.Rate}, Data: o.Data, Location: o.Location, Logger: o.Logger, UploadRevocations: true,
			scheduled: true,
		})
	}
	return k
}

// Stats returns the counts, and advances notes.Newest to this store's latest backup at the location. k may be nil.
func (k *Keeper) Stats(notes *backup.Notes) Stats {
	if k == nil {
		return Stats{}
	}
	if at := k.newest.Load(); at != 0 && time.UnixMicro(at).After(notes.Newest) {
		notes.Newest = time.UnixMicro(at)
	}
	return Stats{Every: k.Every, Failures: k.failures.Load(), PruneFailing: k.pruneFailing.Load(), Foreign: k.foreign.Load()}
}

// Run works until ctx ends. It does not wait for an upload that hangs.
func (k *Keeper) Run(ctx context.Context) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ; ctx.Err() == nil; timing.Sleep(ctx, tick) {
			k.step(ctx)
		}
	}()
	<-ctx.Done()
	select {
	case <-done:
	case <-time.After(stopWithin):
	}
}

func (k *Keeper) step(ctx context.Context) {
	leads := k.Leads()
	if leads != k.led {
		k.led, k.read, k.work, k.pruneDue = leads, time.Time{}, backoff{}, false
		k.leading, k.followed = time.Now(), time.Now().Add(-followFor/4)
		k.foreign.Store(false)
		k.keyPending.Store(false)
		k.pruneFailing.Store(false)
		k.filesCorrupt.Store(false)
	}
	if gaps := k.Gaps(); gaps != k.gaps {
		k.gaps, k.gap, k.gapToPublish = gaps, time.Now(), k.Every > 0
	}
	if leads {
		var stop func()
		ctx, stop = k.whileLeading(ctx)
		defer stop()
	}
	k.reclaim(ctx)
	limit := min(cmp.Or(k.Every, backoffMax), backoffMax)
	if !k.work.over() {
		return
	}
	err := k.keep(ctx)
	k.lastErr.Store(&err)
	k.observe(err)
	switch {
	case ctx.Err() != nil:
	case err != nil && leads && k.Every > 0:
		k.work.fail(limit)
		k.failures.Add(1)
		k.Logger.Error("cannot make the scheduled backup; retrying", "after", k.work.pause, "err", err)
	case err != nil:
		k.work.fail(limit)
		k.Logger.Warn("cannot use --backup-location; retrying", "after", k.work.pause, "err", err)
	default:
		k.work = backoff{}
		if k.pruneDue && k.pruning.over() {
			k.prune(ctx, false)
		}
	}
}

// whileLeading returns a context that ends when another node takes over.
func (k *Keeper) whileLeading(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for timing.Sleep(ctx, tick) && k.Leads() {
		}
		cancel()
	})
	return ctx, func() {
		cancel()
		watching.Wait()
	}
}

// keep reads the location now and then, and always before it writes there.
func (k *Keeper) keep(ctx context.Context) error {
	if k.gapToPublish {
		if err := putJSON(ctx, k.Store, gapObject, k.gap); err != nil {
			return err
		}
		k.gapToPublish = false
	}
	if !k.due() && time.Since(k.read) < k.readInterval() && (!k.pruneDue || !k.pruning.over()) {
		return nil
	}
	if err := k.look(ctx); err != nil || !k.due() {
		return err
	}
	gap, began, early := k.gap, time.Now(), !k.old()
	b, err := k.create(ctx)
	if b != nil { // another attempt would not repair a damaged file
		k.filesCorrupt.Store(slices.ContainsFunc(b.Files, func(f backup.File) bool { return f.Recovered || f.Damaged }))
		err = nil
	}
	k.createFailed = isLocationFault(err) && !errors.Is(err, object.ErrUnavailable) // another node may have done the upload
	if err != nil {
		return err
	}
	files, bytes := b.Sent()
	k.Logger.Info("made a scheduled backup", "id", b.ID, "files_sent", files, "bytes_sent", bytes, "took", time.Since(began))
	b.Files = nil
	k.latest, k.corrupt, k.gapClosed, k.followed = b, "", gap, time.Now()
	if early {
		k.gapBackups.fail(k.Every)
	} else {
		k.gapBackups = backoff{}
	}
	k.record.Store(b.Record)
	k.newest.Store(b.Time.UnixMicro())
	_, _, k.pruneDue = k.Config.pruning()
	if err := datadir.WritePrivate(k.Data, scheduledFile, []byte(k.Location)); err != nil {
		k.Logger.Warn("cannot record the location of the backup", "err", err)
	}
	return nil
}

// due reports whether this server should make a backup, by what it has last read.
func (k *Keeper) due() bool {
	if k.keyPending.Load() && k.latest == nil && k.key == "" {
		return false // a node that lacks the key must not cause plaintext at a new location
	}
	return k.led && k.Every > 0 && (k.old() || (k.gapOpen() && k.gapBackups.over()))
}

// gapOpen reports whether a gap follows the latest backup, which must exist.
func (k *Keeper) gapOpen() bool {
	return (k.gap.After(k.latest.Time) && k.gap.After(k.gapClosed)) || k.precedesGap(k.latest)
}

// old reports whether the schedule calls for a backup.
func (k *Keeper) old() bool {
	if k.latest == nil || k.corrupt != "" || k.latest.Incarnation != k.Incarnation() || k.latest.Key != k.key {
		return true
	}
	age := time.Since(k.latest.Time)
	return age >= k.Every || age < -aheadMax
}

// look reads the latest backup. On the server that leads, it fails unless that may write to the location.
func (k *Keeper) look(ctx context.Context) error {
	k.owned = false
	if _, err := encrypted.Of(k.Store).State(ctx); err != nil {
		return err
	}
	ids, err := backupIDs(ctx, k.Store)
	if err != nil {
		return err
	}
	latest, err := findAmong(ctx, k.Store, ids, k.latest, anyBackup)
	if err != nil {
		return err
	}
	if len(ids) == 0 || (latest != nil && latest.ID == ids[0]) {
		k.corrupt = ""
	} else if k.corrupt != ids[0] {
		k.corrupt = ids[0]
		k.Logger.Error("the manifest of the latest backup is corrupt, and can make restores and pruning fail; delete it at --backup-location",
			"object", manifests+k.corrupt)
	}
	own := k.Incarnation()
	ours := latest != nil && (latest.Incarnation == own || own == 0)
	k.latest = latest
	if ours {
		k.record.Store(latest.Record)
		k.newest.Store(latest.Time.UnixMicro())
	} else {
		k.newest.Store(0)
	}
	if k.led {
		err = k.checkNotAhead(ctx, own)
		if err == nil {
			err = k.checkOwner(ctx, own)
		}
		k.compared = k.compared || err == nil
		if err == nil {
			k.owned = ours
			err = k.adoptKey(ctx)
		}
		k.foreign.Store(errors.Is(err, errForeign) || errors.Is(err, errAhead))
		k.writable.Store(err == nil)
	}
	if err == nil && k.led && ours {
		k.checkLog(ctx)
		err = k.readNotes(ctx)
	}
	if err == nil {
		k.read = time.Now()
	}
	return err
}

// checkNotAhead lists the whole shipped log, so it does that only until the server may write. In a cluster, the shards check.
func (k *Keeper) checkNotAhead(ctx context.Context, own parley.Incarnation) error {
	if k.compared || member.IsNode(k.Data) {
		return nil
	}
	ahead, err := backup.Ahead(ctx, k.Store, vfs.Default, k.Data, own, k.latest)
	if ahead {
		return errAhead
	}
	return err
}

// checkOwner allows a location that is free, this store's, or that of the store from which this one was restored or
// copied if that has stopped.
func (k *Keeper) checkOwner(ctx context.Context, own parley.Incarnation) error {
	if k.latest == nil {
		if last, _ := os.ReadFile(filepath.Join(k.Data, scheduledFile)); string(last) != k.Location || !isDirectory(k.Location) {
			return nil
		}
		return CheckMounted(ctx, k.Store, k.Location, k.Data)
	}
	if k.latest.Incarnation == own {
		return nil
	}
	source := backup.Source{FS: vfs.Default, Data: k.Data, Snapshot: engine.Snapshot{Incarnation: own}}
	rival, err := source.Rival(ctx, k.Store)
	if err != nil {
		return err
	}
	if began := backup.ReadNotes(vfs.Default, k.Data).Newest; rival == nil {
		// Rival also accepts a stranger whose backups have ended before this store began.
		origin, err := findBackup(ctx, k.Store, k.latest, func(b *backup.Backup) bool { return b.Time.Equal(began) })
		if err != nil {
			return err
		}
		var f former // if this store has taken over before, and the manifests of its own backups are corrupt or deleted
		if err := getJSON(ctx, k.Store, k.formerObject(), &f); err != nil && origin == nil {
			return fmt.Errorf("read %s: %w", k.formerObject(), err)
		}
		if origin != nil || f.Incarnation == k.latest.Incarnation {
			return k.checkStopped(ctx, k.latest.Incarnation)
		}
	}
	return fmt.Errorf(`%w; its latest backup is %s. Choose another location, or take this one over with "parley backup create --new"`,
		errForeign, k.latest.ID)
}

// readNotes learns of the gaps that other nodes have found, and starts the life of a --restore-to.
func (k *Keeper) readNotes(ctx context.Context) error {
	if !k.RestoreTo.IsZero() && !k.restoreToNoted {
		k.Logger.Warn("--restore-to has no effect on a server that has data; remove it once the restore is done")
		if _, err := k.useRestoreTo(ctx, k.Store, k.latest); err != nil {
			return err
		}
		k.restoreToNoted = true
	}
	var gap time.Time
	if k.Every > 0 {
		if err := getJSON(ctx, k.Store, gapObject, &gap); err != nil { // no reason to make no backup
			k.Logger.Warn("cannot read the time of the last gap in the log", "err", err)
		}
	}
	if gap.After(k.gap) {
		k.gap = gap
	}
	return nil
}

func (k *Keeper) prune(ctx context.Context, reclaim bool) {
	keep, o, _ := k.Config.pruning()
	o.Reclaim = reclaim
	var p *backup.Pruned
	err := k.checkPrunable(ctx)
	if err == nil {
		p, err = backup.Prune(ctx, k.Store, keep, o)
	}
	if ctx.Err() != nil {
		return
	}
	if p != nil && len(p.Backups)+p.Objects > 0 {
		k.Logger.Info("pruned the backups", "backups", len(p.Backups), "objects", p.Objects, "bytes", p.Bytes)
	}
	if k.pruneFailing.Store(err != nil); err != nil {
		k.pruning.fail(k.Every)
		what := "cannot prune the backups; retrying"
		if p != nil {
			what = "pruning has kept an expired backup; retrying"
		}
		k.Logger.Error(what, "after", k.pruning.pause, "err", err)
		return
	}
	k.pruneDue, k.pruning = false, backoff{}
}
