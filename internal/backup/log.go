package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wal"
)

// LogOptions tune SendLog. The zero value is ready for production.
type LogOptions struct {
	// Every is how often is looked for new records. Default 2 s.
	Every time.Duration

	// Once ends it when all that there is was sent.
	Once bool

	// Finish, once it is closed, has the effect of Once on a SendLog that runs.
	Finish <-chan struct{}

	// Files, where set, are those that a command needs, by their paths in the data folder. They are
	// sent with it.
	Files func(c *engine.Command) []string

	// Logger is told of gaps, and of an object store that is away. Default slog.Default().
	Logger *slog.Logger
}

// SendLog sends the log of a data folder, as it is written, so that Restore can go to any moment.
// It reads behind the server, or behind what a killed one has left, and holds nothing back: who
// falls behind by all log files leaves a gap, which is logged, and closed by the next backup. It
// goes on until ctx ends, which is no error, or until the folder was restored.
func SendLog(ctx context.Context, s object.Store, disk vfs.FS, dir string, o LogOptions) error {
	f := newSending(ctx, s, disk, dir, o)
	err := f.begin()
	for err == nil && ctx.Err() == nil {
		more, last := false, o.Once || isClosed(o.Finish)
		if more, err = f.step(); err == nil && !more {
			if last {
				break
			}
			err = f.rest(o.Finish)
		}
	}
	if f.log != nil {
		f.log.Close()
	}
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("log: %w", err)
	}
	return nil
}

// CheckStandalone returns an error for the data directory of a cluster node, which has no log
// that SendLog could send.
func CheckStandalone(disk vfs.FS, dir string) error {
	_, err := disk.Stat(disk.PathJoin(dir, "raft"))
	shards, _ := disk.List(disk.PathJoin(dir, "shards"))
	if files, _ := wal.List(disk, disk.PathJoin(dir, "wal")); err == nil && len(files) == 0 || len(shards) > 0 {
		return fmt.Errorf(`%s belongs to a cluster, which does not support log shipping by this command; start the nodes with --backup-location, or add --revocations-only to upload only erasures and revocations`, dir)
	}
	return nil
}

// sending is a SendLog on its way.
type sending struct {
	ctx   context.Context //nolint:containedctx // it is that of the one call
	store object.Store
	fs    vfs.FS
	dir   string
	o     LogOptions

	incarnation parley.Incarnation
	log         *wal.Reader
	notices     noticeSender
	next        wal.LSN // behind what was sent or is in piece; 0 before the first
	number      uint64  // of the last piece
	notes       logFile
	piece       piece // that is being filled
	body        []byte
	files       []string // that it needs
}

func newSending(ctx context.Context, s object.Store, disk vfs.FS, dir string, o LogOptions) *sending {
	o.Every, o.Logger = cmp.Or(o.Every, 2*time.Second), cmp.Or(o.Logger, slog.Default())
	return &sending{ctx: ctx, store: encrypted.Of(s), fs: disk, dir: dir, o: o, notices: noticeSender{store: s, fs: disk, dir: dir}}
}

// pieceMax is from which size on a piece is sent while there is more.
const pieceMax = 4 << 20

// begin goes on where the last piece ends.
func (f *sending) begin() (err error) {
	if err := CheckStandalone(f.fs, f.dir); err != nil {
		return err
	}
	if f.incarnation, err = engine.ReadIncarnation(f.fs, f.dir); err != nil {
		return err
	}
	all, err := pieces(f.ctx, f.store, f.incarnation)
	if err != nil {
		return err
	}
	place := wal.Place{}
	if n := len(all); n > 0 {
		place, f.number = all[n-1].place, all[n-1].number
		if _, err := hasShipped(f.fs, f.dir, place); err != nil {
			return err
		}
	}
	if readNote(f.fs, f.fs.PathJoin(f.dir, logNotesFile), &f.notes); f.notes.Offered.Incarnation != f.incarnation {
		f.notes.Offered, f.notes.Skipped = offer{Incarnation: f.incarnation}, 0
		for i := range all {
			f.notes.Offered.Record = max(f.notes.Offered.Record, uint64(all[i].end())-1)
		}
	}
	f.next = place.Next
	f.log = wal.ReadBehind(f.fs, f.fs.PathJoin(f.dir, "wal"), place)
	return nil
}

// step sends a piece, and reports false where there is no more for now.
func (f *sending) step() (more bool, err error) {
	for {
		now := time.Now()
		g, ok, err := f.log.Next()
		if err != nil {
			return false, err
		}
		if !ok {
			if err := f.send(); err != nil {
				return false, err
			}
			f.notes.Sent = now
			f.note()
			return false, nil
		}
		if g.First < f.next {
			return false, errLogBehind
		}
		if g.First > f.next {
			f.notes.Skipped = uint64(g.First) - 1
		}
		if f.next > 0 && g.First > f.next {
			f.notes.Gaps++
			f.o.Logger.Error("log records were deleted before they were backed up; take a new backup to close the gap", "from", f.next, "to", g.First-1)
		}
		if f.piece.count > 0 && g.First != f.next {
			if err := f.send(); err != nil {
				return false, err
			}
		}
		if err := f.add(g); err != nil {
			return false, err
		}
		if len(f.body) >= pieceMax {
			return true, f.send()
		}
	}
}

func (f *sending) add(g wal.Group) error {
	if f.piece.count == 0 {
		f.piece.first = g.First
	}
	for _, record := range g.Records() {
		f.body = binary.LittleEndian.AppendUint32(f.body, uint32(len(record)))
		f.body = append(f.body, record...)
		c, err := engine.ParseRecord(record)
		if err != nil {
			return err
		}
		if f.o.Files != nil {
			f.files = append(f.files, f.o.Files(&c)...)
		}
		f.piece.newest = c.Time
	}
	f.piece.count += uint64(g.Count)
	f.piece.place, f.next = f.log.Place(), g.Last()+1
	return nil
}

// send sends the piece, if there is one, and the notices, however long that takes. The
// folder may have been restored since: that begins another incarnation before the log goes on, so
// what was read is of this one if it still holds.
func (f *sending) send() error {
	if err := CheckStandalone(f.fs, f.dir); err != nil && f.piece.count == 0 {
		return err
	}
	now, err := engine.ReadIncarnation(f.fs, f.dir)
	if err != nil {
		return err
	}
	if now != f.incarnation {
		return errors.New("the data directory was restored; restart the log backup")
	}
	if f.piece.count > 0 {
		if err := f.syncLog(); err != nil {
			return err
		}
		f.number++
		f.piece.number = f.number
		f.notes.Offered.Record = max(f.notes.Offered.Record, uint64(f.piece.end())-1)
		if err := writeOffer(f.fs, f.dir, logNotesFile, f.notes); err != nil {
			f.o.Logger.Warn("cannot write the log backup status file; a rollback to this state would not be noticed", "err", err)
		}
	}
	for {
		err := f.put()
		if err == nil && f.piece.count == 0 {
			return nil
		}
		if err == nil {
			f.notes.Sent = time.UnixMicro(f.piece.newest)
			f.note()
			f.piece, f.body, f.files = piece{}, f.body[:0], nil
			return nil
		}
		f.notes.Failures++
		f.note()
		if !errors.Is(err, object.ErrUnavailable) {
			return err
		}
		f.o.Logger.Warn("log backup upload failed; retrying", "err", err)
		if err := f.rest(nil); err != nil {
			return err
		}
	}
}

// syncLog makes the piece's last frame durable. It may have been read while the server was still writing it.
func (f *sending) syncLog() error {
	file, err := f.fs.Open(f.fs.PathJoin(f.dir, "wal", fmt.Sprintf("%012d.wal", f.piece.place.File)))
	if errors.Is(err, fs.ErrNotExist) { // it was recycled
		return nil
	} else if err != nil {
		return err
	}
	if err := file.SyncData(); err != nil { // the log of a failing disk needs shipping most
		f.o.Logger.Warn("cannot sync the log before shipping it", "err", err)
	}
	return file.Close()
}

// note tells the server how it goes.
func (f *sending) note() {
	if err := writeNote(f.fs, f.fs.PathJoin(f.dir, logNotesFile), f.notes); err != nil {
		f.o.Logger.Warn("cannot write the log backup status file; the server's backup metrics will be stale", "err", err)
	}
}

// put sends the piece, and before it the notices of the erasures that are in it and the files that it needs. The log
// says nothing of keys that were revoked, so notices are sent without a piece, too.
func (f *sending) put() error {
	if err := f.notices.send(f.ctx); err != nil || f.piece.count == 0 {
		return err
	}
	if err := f.sendFiles(); err != nil {
		return err
	}
	_, err := f.store.Put(f.ctx, f.piece.nameIn(f.incarnation), bytes.NewReader(f.body), int64(len(f.body)), object.PutOptions{})
	return err
}

// rest waits until it is time to look again.
func (f *sending) rest(early <-chan struct{}) error {
	select {
	case <-early:
		return nil
	case <-time.After(f.o.Every):
		return nil
	case <-f.ctx.Done():
		return f.ctx.Err()
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
