package engine

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/store/kv"
	"github.com/parleychat/parley/wal"
)

// The log has the bodies of erased messages too: its files are used again, and what stood in
// one stays until something is written over it, which on a quiet server is never. So when the
// time of an erasure is nearly over, all files of the log that there are by then are deleted,
// once their records are in segments, and others are made. That takes a record that is newer
// than theirs; where nobody sends one, the engine appends a command of kind 0, which every
// machine refuses. Segments that a start has set aside are deleted with them.

// The catalogue has rows that were removed, too, such as the name of a user who was erased: Pebble
// keeps what stood there until it happens to merge the tables that have it. It does so for a
// renewal.

// remains is what may be there yet of what was erased: in the log, and of rows in old tables of
// the catalogue, which has it under a key of its own.
type remains struct {
	since    int64              // stamp of the oldest erasure; 0: there is none
	from, to parley.PartitionID // of the removed rows, to is the first behind; the same where there are none
}

// renewal is what is known of it. Without remains there is nothing to do.
type renewal struct {
	remains
	later remains // what came since the renewal under way began
	under bool
	aside int64 // when the segments would have been erased that the start has set aside; 0: there are none
}

// add takes a head that has something erased.
func (r *remains) add(h *head) {
	r.since = older(r.since, h.erased.Load())
	for i := range h.slots {
		if s := &h.slots[i]; s.removed {
			r.addRows(s.partition, s.partition+1)
		}
	}
}

func (r *remains) addRows(from, to parley.PartitionID) {
	if r.from == r.to {
		r.from, r.to = from, to
	} else if from != to {
		r.from, r.to = min(r.from, from), max(r.to, to)
	}
}

// remainsSize is that of the value with rows: since (8), from (2), to (2). Without them it ends behind since.
const remainsSize = 8 + 2 + 2

// loadRenewal reads since when the log has something erased.
func (c *catalogue) loadRenewal() error {
	v, err := c.get([]byte{keyLogged})
	if err != nil || v == nil {
		return err
	}
	if len(v) != 8 && len(v) != remainsSize {
		return fmt.Errorf("%w: invalid log erasure timestamp (%d bytes)", ErrCorrupt, len(v))
	}
	c.log.since = int64(binary.LittleEndian.Uint64(v))
	if len(v) == remainsSize {
		c.log.from, c.log.to = parley.PartitionID(binary.LittleEndian.Uint16(v[8:])), parley.PartitionID(binary.LittleEndian.Uint16(v[10:]))
	}
	return nil
}

// asideFor is how long segments that a start has set aside stay, if no other start deletes them
// before: a merge that a crash interrupted may have erased something of them.
const asideFor = time.Hour

// setAside has the next renewal come as if something had been erased at a time.
func (c *catalogue) setAside(at time.Time) {
	c.erasures.Lock()
	defer c.erasures.Unlock()
	c.log.aside = older(c.log.aside, at.UnixMicro())
}

// logged notes what a head has erased. The lines are locked.
func (c *catalogue) logged(b kv.Batch, h *head) error {
	if h.erased.Load() == 0 {
		return nil
	}
	if c.log.under {
		c.log.later.add(h)
	} else {
		c.log.add(h)
	}
	return c.log.put(b)
}

func (r *renewal) put(b kv.Batch) error {
	all := r.remains
	if all.since = older(r.since, r.later.since); all.since == 0 {
		return b.Delete([]byte{keyLogged})
	}
	all.addRows(r.later.from, r.later.to)
	v := binary.LittleEndian.AppendUint64(nil, uint64(all.since))
	if all.from != all.to {
		v = binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint16(v, uint16(all.from)), uint16(all.to))
	}
	return b.Set([]byte{keyLogged}, v)
}

func (c *catalogue) loggedSince() int64 {
	c.erasures.Lock()
	defer c.erasures.Unlock()
	return older(c.log.since, c.log.later.since)
}

func (c *catalogue) renewing() bool {
	c.erasures.Lock()
	defer c.erasures.Unlock()
	return c.log.under
}

// beginRenewal reports whether something was erased before a time, and a renewal is to be
// begun for it. under says that one is under way.
func (c *catalogue) beginRenewal(o *Options, before time.Time) (begun, under bool) {
	c.erasures.Lock()
	defer c.erasures.Unlock()
	since := older(c.log.since, c.log.aside)
	if c.log.under || since == 0 || !o.erasureDue(since, before.UnixMicro()) {
		return false, c.log.under
	}
	c.log.under = true
	return true, true
}

func (c *catalogue) endRenewal() error {
	c.erasures.Lock()
	defer c.erasures.Unlock()
	c.log = renewal{remains: c.log.later}
	b := c.db.NewBatch()
	defer func() { _ = b.Close() }()
	if err := c.log.put(b); err != nil {
		return err
	}
	return commitBatch(b)
}

// dropRows has Pebble write the tables anew that may have removed rows.
func (c *catalogue) dropRows(ctx context.Context) error {
	c.erasures.Lock()
	r := c.log.remains
	c.erasures.Unlock()
	if r.from == r.to {
		return nil
	}
	key := func(p parley.PartitionID) []byte { return binary.BigEndian.AppendUint16([]byte{keyRow}, uint16(p)) }
	return c.db.Compact(ctx, key(r.from), key(r.to))
}

// renewLog takes the next step, if what was erased before a time may be in the log.
func (e *Engine) renewLog(ctx context.Context, before time.Time) error {
	if e.diskLow.Load() || e.roomForCatalogue() != nil {
		return nil
	}
	begun, under := e.catalogue.beginRenewal(&e.opts, before)
	if !under {
		return nil
	}
	log, ok := e.log.(interface {
		Renew()
		Renewed() bool
	}) // another log sees to it by itself
	switch {
	case begun:
		if ok && !mutant.On(mutant.LogNotRenewed) {
			log.Renew()
		}
		return e.removeAside()
	case !ok || log.Renewed():
		err := e.catalogue.dropRows(ctx)
		if err == nil && e.replica != nil {
			err = e.catalogue.compactValues(ctx)
		}
		if err != nil {
			if ctx.Err() == nil {
				e.opts.Logger.Warn("cannot purge erased data from the catalogue; retrying", "dir", e.dir, "err", err)
			}
			return nil
		}
		return e.catalogue.endRenewal()
	}
	e.log.Trim(wal.LSN(e.trimmed.Load())) // a file that was kept for its last record alone
	if e.replica != nil {
		return nil // its consensus protocol asks the leader for a newer record
	}
	// What is refused now is tried again at the next look.
	_ = e.Append(&Batch{Commands: make([]Command, 1), Done: func(*Batch) {}})
	return nil
}

// removeAside deletes the segments that a start has set aside. Their directories have no text, and are the next start's
// to delete: the archive may be writing one under such a name.
func (e *Engine) removeAside() error {
	var errs []error
	for _, folder := range roleFolders {
		dir := e.fs.PathJoin(e.dir, folder)
		names, err := e.fs.List(dir)
		errs = append(errs, err)
		for _, name := range names {
			if !strings.HasSuffix(name, asideSuffix) || strings.HasSuffix(name, directorySuffix+asideSuffix) {
				continue
			}
			if err := e.fs.Remove(e.fs.PathJoin(dir, name)); !errors.Is(err, os.ErrNotExist) {
				errs = append(errs, err)
			}
		}
	}
	return errors.Join(errs...)
}
