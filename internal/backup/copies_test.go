package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"log/slog"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

// An outcome is what becomes of a changed byte.
type outcome string

const (
	unnoticed outcome = "copied without notice" // never right
	refused   outcome = "refused"               // no copy is made
	flagged   outcome = "flagged"               // the copy has the byte, and reports it
	replaced  outcome = "replaced"              // the copy has the intact file
	absent    outcome = "not copied this way"
)

// A storedFile is a row of the table.
type storedFile struct {
	name, pattern string
	after         string // the changed byte follows this text; by default it is in the middle, or in a segment's first block

	firstBackup, laterBackup, oldBackup, leaderUpload, shippedLog, archive, snapshot, split outcome
}

var storedFiles = []storedFile{
	{"segment", "segments/*.seg", "", flagged, replaced, flagged, refused, absent, absent, refused, flagged},
	{"rest", "rest/*.seg", "", flagged, replaced, flagged, refused, absent, absent, refused, flagged},
	{"pages", "pages/*.seg", "", flagged, replaced, flagged, refused, absent, refused, refused, flagged},
	{"index of pages", "pages/*.seg.dir", "", flagged, replaced, flagged, flagged, absent, replaced, flagged, flagged},
	{"events", "events/*.events", "", flagged, replaced, flagged, flagged, absent, absent, flagged, flagged},
	{"catalogue table", "catalogue/*.sst", "\x00", refused, replaced, flagged, refused, absent, absent, refused, refused},
	{"catalogue log", "catalogue/*.log", "", refused, refused, flagged, refused, absent, absent, refused, refused},
	{"catalogue manifest", "catalogue/MANIFEST-*", "", refused, refused, flagged, refused, absent, absent, refused, refused},
	{"catalogue options", "catalogue/OPTIONS-*", "comparer=", refused, replaced, flagged, refused, absent, absent, refused, refused},
	{"attachment", attachment, "", flagged, replaced, flagged, absent, refused, absent, absent, absent},
	{"attachment record", record, `"sha256"`, flagged, flagged, flagged, absent, refused, absent, absent, absent},
	{"checksum in a record", record, `"sha256":"`, flagged, flagged, flagged, absent, refused, absent, absent, absent},
	{"API keys", keysFile, "[", flagged, flagged, flagged, absent, absent, absent, absent, absent},
}

// notOriginals are the files that each snapshot writes from nothing.
var notOriginals = []string{"catalogue/marker.*", "wal/*.wal"}

func TestEveryCopyChecksItsOriginal(t *testing.T) {
	for _, f := range storedFiles {
		for name, way := range map[string]struct {
			copy func(*original) outcome
			want outcome
		}{
			"first backup":     {(*original).firstBackup, f.firstBackup},
			"later backup":     {(*original).laterBackup, f.laterBackup},
			"backup of 0.6.0":  {(*original).oldBackup, f.oldBackup},
			"upload by leader": {(*original).leaderUpload, f.leaderUpload},
			"shipped log":      {(*original).shippedLog, f.shippedLog},
			"archive":          {(*original).archived, f.archive},
			"replica snapshot": {(*original).replicaSnapshot, f.snapshot},
			"split of a shard": {(*original).split, f.split},
		} {
			t.Run(f.name+"/"+name, func(t *testing.T) {
				if got := way.copy(newOriginal(t, f)); got != way.want {
					t.Errorf("the changed byte is %s, want %s", got, way.want)
				}
			})
		}
	}
}

func TestEveryFileOfABackupHasARow(t *testing.T) {
	patterns := slices.Clone(notOriginals)
	for _, f := range storedFiles {
		patterns = append(patterns, f.pattern)
	}
	for _, f := range newOriginal(t, storedFile{}).open().mustBackUp().Files {
		if !slices.ContainsFunc(patterns, func(pattern string) bool { return matches(pattern, f.Path) }) {
			t.Errorf("storedFiles has no row for %s", f.Path)
		}
	}
}

func matches(pattern, name string) bool {
	ok, _ := path.Match(pattern, name)
	return ok
}

// emitting gives a store events files.
type emitting struct{ engine.Plain }

func (m emitting) Apply(tx *engine.Tx, c *engine.Command) engine.Result {
	result := m.Plain.Apply(tx, c)
	if result.Code == parley.OK {
		tx.Emit([]byte("event"))
	}
	return result
}

// original is a store with a file of every kind, one of which gets a changed byte.
type original struct {
	*shop
	file    storedFile
	options engine.Options

	path            string // of the changed file in the data directory
	intact, changed []byte
}

const (
	attachment = "media/2026-03-01/a"
	record     = attachment + attachmentRecord
)

// newOriginal returns a closed store.
func newOriginal(t *testing.T, f storedFile) *original {
	o := &original{shop: &shop{t: t, disk: vfs.NewMem(), clock: newClock()}, file: f, options: options()}
	o.place, o.options.Now = object.NewMemory(o.clock.Now), o.clock.Now
	sum := sha256.Sum256([]byte("a picture"))
	text, err := json.Marshal(map[string][]byte{"sha256": sum[:]})
	noError(t, err)
	o.write("data/"+attachment, "a picture")
	o.write("data/"+record, string(text))
	o.write("data/"+keysFile, "[]")
	o.start()
	for o.sent < 2*segment.PageMessages+5 {
		o.grow()
	}
	o.clock.pass(45 * 24 * time.Hour)
	noError(t, errors.Join(o.engine.Settle(t.Context()), o.engine.Close()))
	return o
}

func (o *original) start() {
	e, err := engine.Open(o.disk, "data", emitting{}, o.options)
	noError(o.t, err)
	o.engine = e
	o.t.Cleanup(func() { _ = e.Close() }) // the damage may have ended it
}

func (o *original) open() *original {
	o.start()
	o.grow()
	return o
}

// lead opens the store as the leader of a shard.
func (o *original) lead() *engine.Replica {
	o.start()
	noError(o.t, engine.Replicate(o.t.Context(), o.engine, nil, nil))
	o.options.Replicated = true
	o.start()
	leader, err := replica.LeadAlone(o.engine)
	noError(o.t, err)
	o.t.Cleanup(func() { noError(o.t, leader.Finish(context.Background())) })
	o.grow()
	return engine.ReplicaOf(o.engine)
}

// firstBlock is where the header of a segment ends. A store that opens the file reads the header, but no block.
const firstBlock = 4096

// change changes one byte of the newest file that the row stands for.
func (o *original) change() {
	noError(o.t, o.engine.Settle(o.t.Context())) // or the work after a start could meet the damage before the copy does
	dir := path.Dir(o.file.pattern)
	names, err := o.disk.List(path.Join("data", dir))
	noError(o.t, err)
	for _, name := range names {
		name = path.Join(dir, name)
		if matches(o.file.pattern, name) {
			o.path = max(o.path, name)
		}
	}
	o.intact = o.content()
	at := len(o.intact) / 2
	if path.Ext(o.path) == ".seg" {
		at = firstBlock + 40
	} else if o.file.after != "" {
		at = bytes.Index(o.intact, []byte(o.file.after)) + len(o.file.after)
	}
	o.changed = slices.Clone(o.intact)
	o.changed[at] ^= 1
	o.overwrite(o.changed)
}

func (o *original) content() []byte {
	b, err := readAll(o.disk, "data/"+o.path)
	noError(o.t, err)
	return b
}

// overwrite keeps the file's links and open handles, as damage does.
func (o *original) overwrite(b []byte) {
	h, err := o.disk.OpenReadWrite("data/"+o.path, vfs.WriteCategoryUnspecified)
	noError(o.t, err)
	_, err = h.WriteAt(b, 0)
	noError(o.t, errors.Join(err, h.Close()))
}

func (o *original) backUp() (*Backup, error) { return o.backUpFrom(o.disk) }

func (o *original) backUpFrom(disk vfs.FS) (*Backup, error) {
	o.clock.pass(time.Hour)
	noError(o.t, o.disk.RemoveAll("snapshot"))
	taken, err := o.engine.Snapshot(o.t.Context(), "snapshot")
	if err != nil {
		return nil, err
	}
	from := Source{FS: disk, Folder: "snapshot", Snapshot: taken, Data: "data"}
	return Create(o.t.Context(), o.place, from, CreateOptions{Now: o.clock.Now})
}

func (o *original) mustBackUp() *Backup {
	o.t.Helper()
	b, err := o.backUp()
	noError(o.t, err)
	return b
}

func (o *original) flaws() []string {
	r, err := Verify(o.t.Context(), o.place, VerifyOptions{Sample: 1})
	noError(o.t, err)
	return r.Flaws
}

// isFlaw reports whether verify names the changed file. An attachment and its record stand for each other.
func (o *original) isFlaw() bool {
	return strings.Contains(strings.Join(o.flaws(), "\n"), strings.TrimSuffix(o.path, attachmentRecord))
}

func (o *original) prune() (*Pruned, error) {
	return Prune(o.t.Context(), o.place, Keep{Last: 1}, PruneOptions{Reclaim: true, Now: o.clock.Now})
}

// restoredFile returns the changed file as a backup has it.
func (o *original) restoredFile(id string) []byte {
	disk := vfs.NewMem()
	_, err := Restore(o.t.Context(), o.place, id, disk, "new/data", RestoreOptions{})
	noError(o.t, err)
	return []byte(tree(o.t, disk, "new/data")[o.path])
}

// refusal fails the test for an error that does not report damage.
func (o *original) refusal(err error) outcome {
	o.t.Helper()
	if !engine.IsDamage(err) {
		o.t.Errorf("the error does not report damage: %v", err)
	}
	return refused
}

// backUpChanged changes the file, adds messages, makes a backup and prunes the others.
func (o *original) backUpChanged() outcome {
	o.change()
	o.grow()
	before := o.objects(backups)
	b, err := o.backUp()
	if b == nil {
		if !slices.Equal(o.objects(backups), before) {
			o.t.Error("a failed backup was stored")
		}
		return o.refusal(err)
	}
	if _, err := o.prune(); err != nil {
		o.t.Errorf("prune: %v", err)
	}
	switch {
	case err == nil && bytes.Equal(o.restoredFile(""), o.intact):
		o.sound()
		o.holds("", o.sent)
		return replaced
	case errors.Is(err, ErrDamaged) && o.isFlaw():
		o.wantReportedByRestore()
		if left := o.objects(backups); len(left) != len(before)+1 {
			o.t.Errorf("the last intact backup was pruned: %q are left of %q", left, before)
		}
		return flagged
	}
	return unnoticed
}

func (o *original) firstBackup() outcome { return o.open().backUpChanged() }

func (o *original) laterBackup() outcome {
	o.open().mustBackUp()
	return o.backUpChanged()
}

// backUpUnchecked adds the backup that release 0.6.0 would make after the change.
func (o *original) backUpUnchecked() {
	b := o.mustBackUp()
	o.change()
	sum := sha256.Sum256(o.changed)
	f := &b.Files[slices.IndexFunc(b.Files, func(f File) bool { return f.Path == o.path })]
	info, err := o.disk.Stat("data/" + o.path)
	noError(o.t, err)
	f.Size, f.Modified, f.SHA256, f.Run = info.Size(), info.ModTime().UnixNano(), hex.EncodeToString(sum[:]), b.ID
	_, err = o.place.Put(o.t.Context(), f.object(), bytes.NewReader(o.changed), f.Size, object.PutOptions{})
	noError(o.t, errors.Join(err, b.write(o.t.Context(), o.place, backups)))
}

func (o *original) oldBackup() outcome {
	o.open().mustBackUp()
	o.backUpUnchecked()
	if _, err := o.prune(); !errors.Is(err, ErrDamaged) || !o.isFlaw() {
		return unnoticed
	}
	o.wantReportedByRestore()
	sum := sha256.Sum256(o.changed)
	if flaws := o.flaws(); len(flaws) != 1 || !strings.Contains(flaws[0], hex.EncodeToString(sum[:])) {
		o.t.Errorf("verify must name only the changed object, and reports %q", flaws)
	}
	return flagged
}

// wantReportedByRestore restores the latest backup, which has the changed byte.
func (o *original) wantReportedByRestore() {
	disk := vfs.NewMem()
	r, err := Restore(o.t.Context(), o.place, "", disk, "new/data", RestoreOptions{})
	noError(o.t, err)
	if len(r.Lost) != 0 || len(r.Corrupt) != 1 || !strings.HasPrefix(r.Corrupt[0], strings.TrimSuffix(o.path, attachmentRecord)) {
		o.t.Errorf("the restore reports %q as lost and %q as corrupt", r.Lost, r.Corrupt)
	}
	if got, want := tree(o.t, disk, "new/data")[attachment], tree(o.t, o.disk, "data/media")["2026-03-01/a"]; got != want || got == "" {
		o.t.Errorf("the restored attachment is %q, want %q", got, want)
	}
}

// A backup after the upgrade takes over what 0.6.0 has copied, without reading it.
func TestPruneKeepsTheLastIntactCopy(t *testing.T) {
	for _, f := range storedFiles {
		t.Run(f.name, func(t *testing.T) {
			o := newOriginal(t, f).open()
			o.mustBackUp()
			intact := o.mustBackUp()
			o.backUpUnchecked()
			latest, err := Read(t.Context(), o.place, "")
			noError(t, err)
			latest.ID, err = newID(o.clock.Now(), latest.ID)
			noError(t, errors.Join(err, latest.write(t.Context(), o.place, backups)))

			_, err = Prune(t.Context(), o.place, Keep{Last: 2}, PruneOptions{Reclaim: true, Now: o.clock.Now})
			if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), backups+intact.ID) || !strings.Contains(err.Error(), o.path) {
				t.Errorf("prune: %v", err)
			}
			if left := o.objects(backups); len(left) != 3 || left[0] != backups+intact.ID {
				t.Fatalf("%q are left, want %s and the last two", left, intact.ID)
			}
			o.holds(intact.ID, o.sent)
		})
	}
}

func TestPruneSparesNoOtherVersionOfAGrowingFile(t *testing.T) {
	o := newOriginal(t, storedFile{}).open()
	expiring := o.mustBackUp()
	o.grow()
	kept := o.mustBackUp()
	noError(t, o.engine.Close())
	latest, lost := o.open().mustBackUp(), 0
	for _, f := range kept.Files {
		if old := expiring.file(f.Path); grows(f.Path) && old != nil && old.SHA256 != f.SHA256 && latest.file(f.Path) == nil {
			noError(t, o.place.Delete(t.Context(), f.object()))
			lost++
		}
	}
	if lost == 0 {
		t.Fatal("no file has grown")
	}
	p, err := Prune(t.Context(), o.place, Keep{Last: 2}, PruneOptions{Now: o.clock.Now})
	if err != nil || !slices.Equal(p.Backups, []string{expiring.ID}) {
		t.Errorf("pruned %+v: %v", p, err)
	}
}

// inSnapshot changes the file, and checks its copy in a snapshot.
func (o *original) inSnapshot(check func() error) outcome {
	o.change()
	if _, err := o.engine.Snapshot(o.t.Context(), "snapshot"); err != nil {
		return o.refusal(err)
	}
	if _, err := o.disk.Stat("snapshot/" + o.path); err != nil {
		return absent
	}
	if err := check(); err != nil {
		return o.refusal(err)
	}
	return o.inCopy("snapshot")
}

// inCopy checks the changed file in another directory, as Verify would.
func (o *original) inCopy(dir string) outcome {
	b, err := readAll(o.disk, dir+"/"+o.path)
	noError(o.t, err)
	if found, err := inspect(o.path, bytes.NewReader(b), int64(len(b))); err == nil && found.damage != nil {
		return flagged
	}
	return unnoticed
}

func (o *original) leaderUpload() outcome {
	o.lead()
	return o.inSnapshot(func() error {
		upload := func(ctx context.Context, _ string, u Upload) (string, error) {
			return NewUploader(o.place).Do(ctx, bytes.NewReader(o.changed), int64(len(o.changed)), u)
		}
		shard := ShardSource{Shard: Shard{To: 2}, Files: []File{{Path: o.path, Size: int64(len(o.changed))}}, Upload: upload}
		from := Source{FS: o.disk, Data: "other", Member: "m", Cluster: &Cluster{Partitions: 2, Shards: []ShardSource{shard}}}
		_, err := Create(o.t.Context(), o.place, from, CreateOptions{})
		return err
	})
}

func (o *original) replicaSnapshot() outcome {
	r := o.lead()
	got := o.inSnapshot(func() error { return r.CheckFile(o.t.Context(), "snapshot", o.path) })
	if asks := r.Damage() != nil; asks != (got == refused) {
		o.t.Errorf("the file is %s, and the replica asks for its repair: %t", got, asks)
	}
	return got
}

func (o *original) shippedLog() outcome {
	o.open().mustBackUp()
	o.grow()
	o.change()
	needs := func(*engine.Command) []string { return []string{attachment, record} }
	options := LogOptions{Once: true, Files: needs, Logger: slog.New(slog.DiscardHandler)}
	noError(o.t, SendLog(o.t.Context(), o.place, o.disk, "data", options))
	switch {
	case len(o.objects(logs)) == 0:
		o.t.Error("the log was not shipped")
	case !strings.HasPrefix(o.path, attachment):
		return absent
	case len(o.objects(files)) < 2:
		return refused
	}
	return unnoticed
}

func (o *original) archived() outcome {
	o.options.Archive, o.options.ArchiveAfter = o.place, 50*24*time.Hour
	o.open().change()
	o.clock.pass(20 * 24 * time.Hour)
	noError(o.t, o.engine.Settle(o.t.Context()))
	switch sent := o.objects(""); {
	case len(sent) == 0 && o.engine.Health().Damaged > 0:
		return refused
	case len(sent) != 1:
		o.t.Errorf("the archive has %q", sent)
	case !strings.HasPrefix(o.path, "pages/"):
		return absent
	case bytes.Equal(o.content(), o.intact):
		return replaced
	}
	return unnoticed
}

func (o *original) split() outcome {
	r, applied := o.lead(), make(chan error, 1)
	o.change()
	noError(o.t, r.ProposeSplit(r.Cut().Term, 1, func(err error) { applied <- err }))
	noError(o.t, <-applied)
	err := r.WriteChild("child")
	noError(o.t, r.FinishSplit())
	if err != nil {
		return o.refusal(err)
	}
	if strings.HasPrefix(o.path, "media/") || o.path == keysFile {
		return absent
	}
	child, err := engine.Open(o.disk, "child", emitting{}, o.options)
	if err != nil {
		return o.refusal(err)
	}
	defer func() { noError(o.t, child.Close()) }()
	return o.inCopy("child") // it is a hard link
}

// The advice of verify leads back to the good copy, also past a backup with the damage.
func TestCopiedDamageIsReplacedFromAnOlderBackup(t *testing.T) {
	o := newOriginal(t, storedFiles[0]).open()
	o.mustBackUp()
	o.backUpUnchecked()
	flaws := o.flaws()
	if len(flaws) != 1 {
		t.Fatalf("verify reports %q", flaws)
	}
	name := data + strings.TrimSuffix(strings.Fields(strings.SplitN(flaws[0], " object "+data, 2)[1])[0], ":")
	noError(t, o.place.Delete(t.Context(), name))
	o.mustBackUp()
	_, err := o.prune()
	noError(t, err)
	o.sound()
	o.holds("", o.sent)
}

func TestBackupsGoOnPastADamagedFile(t *testing.T) {
	o := newOriginal(t, storedFiles[0]).open()
	intact := o.mustBackUp()
	o.grow()
	o.change()
	for range 2 {
		o.grow()
		b, err := o.backUp()
		if b == nil || !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), o.path) || b.Record <= intact.Record {
			t.Fatalf("a backup with a damaged file: %v", err)
		}
		if _, err := o.prune(); err != nil || !slices.Equal(o.objects(backups), []string{backups + intact.ID, backups + b.ID}) {
			t.Fatalf("%q are left: %v", o.objects(backups), err)
		}
		if r, err := Verify(t.Context(), o.place, VerifyOptions{}); err != nil || len(r.Flaws) != 1 {
			t.Errorf("verify without a sample: %+v, %v", r, err)
		}
	}
	o.overwrite(o.intact)
	o.mustBackUp()
	if _, err := o.prune(); err != nil || len(o.objects(backups)) != 1 {
		t.Errorf("after the repair, %q are left: %v", o.objects(backups), err)
	}
	o.sound()
	o.holds("", o.sent)
}

func TestAnAttachmentWithoutAChecksumMustNotChange(t *testing.T) {
	o := newOriginal(t, storedFile{pattern: attachment})
	o.write("data/"+record, "{}")
	if got := o.laterBackup(); got != replaced {
		t.Errorf("the changed byte is %s", got)
	}

	o = newOriginal(t, storedFile{pattern: attachment})
	o.write("data/"+record, "{}")
	o.open().mustBackUp()
	o.backUpUnchecked()
	if _, err := o.prune(); !errors.Is(err, ErrDamaged) || len(o.objects(backups)) != 2 {
		t.Errorf("after a backup of 0.6.0, %q are left: %v", o.objects(backups), err)
	}
}

// countingDisk counts the bytes that are read.
type countingDisk struct {
	vfs.FS
	read atomic.Int64
}

type countedFile struct {
	vfs.File
	disk *countingDisk
}

func (d *countingDisk) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	f, err := d.FS.Open(name, o...)
	if err != nil {
		return nil, err
	}
	return countedFile{f, d}, nil
}

func (f countedFile) Read(b []byte) (int, error) {
	n, err := f.File.Read(b)
	f.disk.read.Add(int64(n))
	return n, err
}

func (f countedFile) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(b, at)
	f.disk.read.Add(int64(n))
	return n, err
}

// Release 0.6.0 reads each file with a new modification time once, and what it uploads once more.
func TestChecksReadNothingMoreOfUnchangedData(t *testing.T) {
	o := newOriginal(t, storedFiles[0]).open()
	for _, touched := range []bool{false, true} {
		previous := o.mustBackUp()
		if touched {
			o.change()
			o.overwrite(o.intact)
		}
		disk := &countingDisk{FS: o.disk}
		b, err := o.backUpFrom(disk)
		noError(t, err)
		_, want := b.Sent()
		for _, f := range b.Files {
			if !slices.Contains(previous.Files, f) {
				want += f.Size
			}
		}
		if got := disk.read.Load(); got != want {
			t.Errorf("with a touched segment: %t, the backup read %d bytes, want %d", touched, got, want)
		}
	}
}
