package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wal"
)

// Restored is what Restore has put into a folder.
type Restored struct {
	*Backup
	Records int       // of the log that was sent behind the backup
	Until   time.Time // the stamp of the newest command
	Lost    []string  // files of messages that are left out: the place has them not, or damaged

	// Corrupt are the files that were already corrupt when they were backed up, and are restored as they were.
	// If an attachment is listed, the fault may be in its record instead.
	Corrupt []string

	// Revocations counts the revocations, bans, blocks and removals that came after the restored
	// data, and NotKept describes those that could not be repeated. See RevocationRules.
	Revocations int
	NotKept     []string
}

// GapError says that something came behind what can be restored, and before the moment that is
// wanted: a part of the log was never sent, or was pruned. Restore can go to what is before.
type GapError struct{ Until time.Time }

// Error names the moment.
func (e *GapError) Error() string {
	return "the backed-up log has a gap; the latest restorable time is " + e.Until.Format(time.RFC3339Nano)
}

// replayFile stands in a folder beside engine.RestoringFile while the log is being replayed. A
// restore that breaks off then begins anew.
const replayFile = "RESTORING.log"

// choose finds the backup: that of an id, or the newest that has nothing behind to. With a moment
// it returns the one after it, too, if there is one.
func choose(ctx context.Context, s object.Store, id string, to time.Time) (b, next *Backup, err error) {
	if to.IsZero() {
		b, err = Read(ctx, s, id)
		return b, nil, err
	}
	ids, err := idsOf(ctx, s, backups)
	if err != nil {
		return nil, nil, err
	}
	type found struct{ b, next *Backup }
	var late []found // made after the moment, though nothing in them is
	for _, at := range slices.Backward(ids) {
		b, err := Read(ctx, s, at)
		switch {
		case err != nil:
			return nil, nil, err
		case at == id && b.Newest.After(to):
			return nil, nil, fmt.Errorf("backup %s contains data newer than %v; choose an older backup or a later time", id, to)
		case at == id:
			return b, next, nil
		case id != "" || b.Newest.After(to):
		case b.Time.After(to):
			late = append(late, found{b, next})
		default:
			// A late one may be of a store that was restored to what came before, and there was this one at the moment.
			if i := slices.IndexFunc(late, func(l found) bool { return l.b.Incarnation == b.Incarnation }); i >= 0 {
				return late[i].b, late[i].next, nil
			}
			return b, next, nil
		}
		next = b
	}
	if len(late) > 0 {
		oldest := late[len(late)-1].b.Incarnation
		i := slices.IndexFunc(late, func(l found) bool { return l.b.Incarnation == oldest })
		return late[i].b, late[i].next, nil
	}
	return nil, nil, fmt.Errorf("%w: none ends before %v", ErrNone, to)
}

// relog writes records behind those of a restored store, and has it replay them in parts: what
// is replayed at once must fit into memory.
type relog struct {
	r       *restore
	to      int64 // microseconds
	size    int   // of a log file
	next    wal.LSN
	log     *wal.Log
	written int      // records since log was opened
	files   []string // that they need
	records int
	newest  int64
}

// togetherMax is how many bytes of records the log gets at once: it refuses more than 4 MiB.
const togetherMax = 1 << 20

// relogFiles is in how many files the log is written anew that is replayed at once.
const relogFiles = 4

// catchUp replays the log that was sent behind a backup, if that is wanted, up to a moment.
func (r *restore) catchUp(ctx context.Context, b *Backup, o RestoreOptions, wanted bool) (*Restored, error) {
	done := &Restored{Backup: b, Until: b.Newest}
	all, err := pieces(ctx, r.store, b.Incarnation)
	if err != nil {
		return nil, err
	}
	if b.Member != "" {
		all = nil // they are of the standalone server from which the cluster was founded
	}
	line, whole := []piece(nil), true
	if wanted {
		line, whole = inLine(all, wal.LSN(b.Record)+1)
	}
	w := &relog{r: r, to: math.MaxInt64, next: wal.LSN(b.Record) + 1, size: max(cmp.Or(o.Memory, 256<<20), 1<<20) / relogFiles}
	if !o.To.IsZero() {
		w.to = o.To.UnixMicro()
	}
	if len(line) > 0 {
		if err := r.write(replayFile, ""); err != nil {
			return nil, err
		}
	}
	reached := false
	for i := 0; i < len(line) && err == nil && !reached; i++ {
		reached, err = w.piece(ctx, &line[i])
	}
	if err == nil {
		err = w.turn(ctx)
	} else if w.log != nil {
		err = errors.Join(err, w.log.Close())
	}
	if err != nil {
		return nil, err
	}
	if done.Records = w.records; w.records > 0 {
		done.Until = time.UnixMicro(w.newest).UTC()
	}
	if wanted && !reached && !done.Until.Equal(o.To.Truncate(time.Microsecond)) {
		if whole {
			whole, err = w.isAll(ctx, b)
		}
		if err != nil {
			return nil, err
		}
		if !whole {
			return nil, &GapError{done.Until}
		}
	}
	if err := r.holdAgain(ctx, new(*done), o); err != nil { // Restore counts and reports them after the erasures
		return nil, err
	}
	if b.Format == shardsFormat {
		return done, nil // restoreShards has erased the users
	}
	return done, w.erase(ctx, all)
}

// isAll reports whether nothing is known that came behind the end of the log, up to the moment:
// neither a later backup, nor the log of a store that was restored since.
func (w *relog) isAll(ctx context.Context, b *Backup) (bool, error) {
	if next := w.r.next; next != nil && (next.Incarnation != b.Incarnation || next.Record >= uint64(w.next)) {
		return false, nil
	}
	if next := w.r.next; next != nil && next.Format == shardsFormat && next.Newest.After(b.Newest) { // it has no Record
		return false, nil
	}
	for info, err := range w.r.store.List(ctx, logs) {
		if err != nil {
			return false, err
		}
		if strings.HasPrefix(info.Name, logOf(b.Incarnation)) || !info.Time.After(b.Time) {
			continue
		}
		if p, err := parsePiece(info); err != nil || p.newest <= w.to {
			return false, err
		}
	}
	return true, nil
}

// piece writes the records of one, and reports whether the moment was reached.
func (w *relog) piece(ctx context.Context, p *piece) (reached bool, err error) {
	records, err := p.read(ctx, w.r.store, w.next)
	if err != nil {
		return false, err
	}
	from, size := 0, 0
	for i := range records {
		c, err := engine.ParseRecord(records[i].Body)
		if err != nil {
			return false, err
		}
		if c.Time > w.to {
			return true, w.write(ctx, records[from:i])
		}
		if n := len(records[i].Body); size > 0 && size+n > min(w.size/8, togetherMax) {
			if err := w.write(ctx, records[from:i]); err != nil {
				return false, err
			}
			from, size = i, 0
		}
		size += len(records[i].Body)
		w.newest, w.files = c.Time, append(w.files, w.r.rules.Files(&c)...)
	}
	return false, w.write(ctx, records[from:])
}

func (w *relog) write(ctx context.Context, records []wal.Record) (err error) {
	for len(records) > 0 {
		if w.log == nil {
			if w.log, err = wal.Open(w.r.fs, w.r.path("wal"), wal.Options{From: w.next, FileSize: w.size, FilesMax: relogFiles, Logger: slog.New(slog.DiscardHandler)}); err != nil {
				return err
			}
		}
		last, err := w.log.AppendWait(ctx, records...)
		if errors.Is(err, wal.ErrFull) && w.written > 0 {
			if err := w.turn(ctx); err != nil {
				return err
			}
			continue
		}
		if err != nil {
			return err
		}
		w.next, w.written, w.records = last+1, w.written+len(records), w.records+len(records)
		return nil
	}
	return nil
}

// turn has the store take what was written, and gives it the files.
func (w *relog) turn(ctx context.Context) error {
	if w.log == nil {
		return nil
	}
	err := w.log.Close()
	w.log, w.written = nil, 0
	if err == nil {
		err = w.r.putFiles(ctx, w.files)
	}
	if err != nil {
		return err
	}
	w.files = nil
	return w.r.rules.Replay(w.r.dir)
}
