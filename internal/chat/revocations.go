package chat

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/internal/chat/rules"
)

// revocationList adds to the list that backups upload, and drops its expired entries; see package revocation.
type revocationList struct {
	order  revocationOrder
	paused bool // nothing is added; only Open changes it

	mu     sync.Mutex // guards below, and writes to the file
	synced bool       // the file's directory entry is durable

	trimmed int64  // the time of the entry at which the file was last trimmed
	added   int    // replicated values since the last search for expired ones
	swept   string // the key at which that search has ended
}

const (
	trimFileEvery = 24 * time.Hour
	valuesAtOnce  = 48               // their keys fill half of the smallest raft entry
	sweepEvery    = valuesAtOnce / 3 // new values, so that deletions outpace them
)

// listRevocations adds the entries for an accepted command before that is acknowledged. They cannot come
// first, because only apply checks permissions. A repeat adds them again unless this service knows
// that they are there, because the first attempt may have ended in between.
func (s *Service) listRevocations(ctx context.Context, p parley.PartitionID, turn revocationTurn, entries []revocation.Entry) (err error) {
	if s.opts.Engine.Restoring || s.revocations.paused {
		return nil
	}
	l := &s.revocations
	var lines []string
	var begun []revocation.Entry
	for _, e := range entries {
		e.At = turn.at
		if !l.order.begin(e, turn.repeat) {
			continue
		}
		begun = append(begun, e)
		if e.Kind == revocation.Device {
			s.addLastToken(p, &e)
		}
		lines = append(lines, e.String())
	}
	if len(lines) == 0 {
		return nil
	}
	defer yield.Park(ctx, yield.Call).Resume() // the file's sync holds a thread
	if engine.ReplicaOf(s.engine) != nil {
		err = l.set(ctx, engine.ValuesOf(s.engine), lines, turn.time)
	} else if err := l.write(s.fs, s.dir, lines, turn.time); err != nil {
		return fmt.Errorf("%w: record the change for backups: %w", parley.Unavailable, err)
	}
	if err == nil {
		l.order.stored(begun)
	}
	return err
}

func (s *Service) addLastToken(p parley.PartitionID, e *revocation.Entry) {
	s.engine.View(p, func(v *engine.View) {
		if a := rules.AccountOf(v, e.Of); a != nil {
			for _, r := range a.Revoked {
				if r.ID == e.Target {
					e.Token, e.TokenExpires = r.Token, r.Expires
				}
			}
		}
	})
}

// valueTable is what the list needs of engine.Values.
type valueTable interface {
	Set(ctx context.Context, changes ...engine.Value) error
	List(prefix, after string, limit int) ([]engine.Value, error)
}

// set adds entries to the replicated values.
func (l *revocationList) set(ctx context.Context, table valueTable, lines []string, now int64) error {
	for some := range slices.Chunk(lines, sweepEvery) {
		changes, err := l.expiredValues(table, len(some), now)
		if err != nil {
			return err
		}
		for _, line := range some {
			changes = append(changes, engine.Value{Key: revocation.Prefix + line, Value: []byte{}})
		}
		if err := table.Set(ctx, changes...); err != nil {
			return err
		}
	}
	return nil
}

// expiredValues counts new values, and returns the deletions of the next expired ones when it is time.
func (l *revocationList) expiredValues(table valueTable, added int, now int64) (deletions []engine.Value, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.added += added
	if l.added < sweepEvery {
		return nil, nil
	}
	l.added -= sweepEvery
	before := now - revocation.KeptFor.Microseconds()
	page, err := table.List(revocation.Prefix, l.swept, valuesAtOnce)
	for _, v := range page {
		line := strings.TrimPrefix(v.Key, revocation.Prefix)
		if !revocation.Before(line, before) {
			break
		}
		l.swept = v.Key
		if revocation.Expired(line, before) {
			deletions = append(deletions, engine.Value{Key: v.Key})
		}
	}
	return deletions, err
}

// write appends lines. Concurrent calls sync together.
func (l *revocationList) write(fs vfs.FS, dir string, lines []string, now int64) error {
	f, err := l.appendLines(fs, dir, lines, now)
	if f != nil {
		err = errors.Join(err, f.Sync(), f.Close())
	}
	return err
}

func (l *revocationList) appendLines(fs vfs.FS, dir string, lines []string, now int64) (vfs.File, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	path := fs.PathJoin(dir, revocation.File)
	if max(now-l.trimmed, l.trimmed-now) >= trimFileEvery.Microseconds() {
		replaced, err := trimRevocations(fs, path, now-revocation.KeptFor.Microseconds())
		l.trimmed, l.synced = now, l.synced && !replaced
		if err != nil {
			return nil, err
		}
	}
	f, err := fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err == nil {
		_, err = f.WriteAt(revocation.Lines(lines), info.Size())
	}
	if err == nil && !l.synced {
		err = durable.SyncDir(fs, dir)
		l.synced = err == nil
	}
	return f, err
}

// trimRevocations replaces the file by one without the entries that expire before a time, if it has any.
func trimRevocations(fs vfs.FS, path string, before int64) (replaced bool, err error) {
	f, err := fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return false, err
	}
	text, err := io.ReadAll(f)
	if err := errors.Join(err, f.Close()); err != nil {
		return false, err
	}
	var kept []byte
	for line := range bytes.SplitSeq(text, []byte("\n")) {
		if entry, _, _ := bytes.Cut(line, []byte(" ")); revocation.Expired(string(entry), before) {
			replaced = true
		} else if len(line) > 0 {
			kept = append(append(kept, '\n'), line...)
		}
	}
	if !replaced {
		return false, nil
	}
	return true, durable.Replace(fs, path, ".new", durable.Bytes(kept))
}
