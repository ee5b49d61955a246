package media

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/tiering/object"
)

// A file that nobody claims stays for so long, in seconds; one that was claimed stays for so
// long since, for its message may be on its way.
const (
	unclaimedTime = daySeconds
	undecidedTime = 60 * 60
)

// Shown says whether there is a message that shows a file: stored, and not deleted for
// everyone. Where it can not tell, it is an error, and the file stays.
type Shown func(ctx context.Context, r *Record) (bool, error)

const settledFile = "settled"

// settled is how much is there of a day, as its file has it.
type settled struct {
	Files int64 `json:"files"`
	Bytes int64 `json:"bytes"`
}

// count is how much is there of a day.
func (f *Folder) count(name string) (*day, error) {
	b, err := f.read(f.path(name, settledFile))
	if err == nil {
		var s settled
		err = json.Unmarshal(b, &s)
		return &day{files: s.Files, bytes: s.Bytes, settled: true}, err
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	d := &day{}
	names, err := f.fs.List(f.path(name))
	here := make(map[string]bool)
	for _, n := range names {
		if strings.HasSuffix(n, recordSuffix) {
			continue
		}
		file, err := f.fs.Stat(f.path(name, n))
		if err != nil {
			return nil, err
		}
		here[n] = true
		d.files, d.bytes = d.files+1, d.bytes+file.Size()
	}
	f.countAway(d, names, here)
	return d, err
}

// countAway adds what is in the store, by the records that have no file here.
func (f *Folder) countAway(d *day, names []string, here map[string]bool) {
	for _, n := range names {
		text, is := strings.CutSuffix(n, recordSuffix)
		if !is || here[text] {
			continue
		}
		id, err := parley.ParseMediaID(text)
		if err != nil {
			continue // not ours
		}
		if r, err := f.load(id); err == nil && r.away && !r.moving {
			d.files, d.bytes = d.files+1, d.bytes+r.Size
		}
	}
}

// Sweep deletes the files that no message shows, once the day after theirs is over. Each day
// is swept until all its files are shown, and then no more. What can not be decided keeps
// nothing else: the first error is returned at the end. It also deletes expired unfinished uploads.
func (f *Folder) Sweep(ctx context.Context, shown Shown) error {
	f.mu.Lock()
	var due []uint32
	for d, at := range f.days {
		if !at.settled && f.isDue(d) {
			due = append(due, d)
		}
	}
	f.mu.Unlock()
	slices.Sort(due)
	first := cmp.Or(f.parts.expire(ctx), f.sweepUserFiles(ctx, shown))
	for _, d := range due {
		if err := f.sweepDay(ctx, d, shown); err != nil && first == nil {
			first = fmt.Errorf("media: clean up %s: %w", dayName(d), err)
		}
	}
	return first
}

// isDue reports whether a day is old enough to be swept.
func (f *Folder) isDue(d uint32) bool { return d+2 <= uint32(f.safeNow()/daySeconds) }

// safeNow is a time that has certainly passed, in seconds.
func (f *Folder) safeNow() int64 {
	if f.opts.Clock != nil {
		return f.opts.Clock.Safe().Unix()
	}
	return f.now()
}

func (f *Folder) sweepDay(ctx context.Context, d uint32, shown Shown) error {
	again := f.dayAt(d).again
	names, err := f.meta.list(d)
	if err != nil {
		return err
	}
	all, ids := true, make(map[parley.MediaID]bool)
	for _, name := range names {
		if id, err := parley.ParseMediaID(strings.TrimSuffix(name, recordSuffix)); err == nil { // others are not ours
			ids[id] = true
		}
	}
	var first error
	for id := range ids {
		if err := ctx.Err(); err != nil {
			return err
		}
		decided, err := f.judge(ctx, id, shown)
		if errors.Is(err, object.ErrUnavailable) || err != nil && f.meta.confirm() != nil {
			return err // and so would be all others
		}
		if err != nil && first == nil {
			first = fmt.Errorf("%v: %w", id, err)
		}
		all = all && decided && err == nil
	}
	if !all {
		return first
	}
	return f.settle(d, again)
}

// judge deletes a file that no message shows. It reports false where that is not decided
// yet.
func (f *Folder) judge(ctx context.Context, id parley.MediaID, shown Shown) (decided bool, err error) {
	r, err := f.Find(id)
	if errors.Is(err, parley.NoMedia) { // half of what a crash left, or of what was deleted before
		return true, f.delete(ctx, id)
	}
	if err != nil {
		return false, err
	}
	if r.name != "" {
		return f.judgeUserFile(ctx, r)
	}
	if f.fresh(r) {
		return false, nil
	}
	if len(r.Claims) > 0 {
		if is, err := shown(ctx, r); errors.Is(err, ErrHeld) {
			return false, f.withhold(r)
		} else if is || err != nil {
			return is, err
		}
	}
	return f.remove(ctx, r)
}

// fresh reports whether a message may still be on its way that shows a file.
func (f *Folder) fresh(r *Record) bool {
	now := f.safeNow()
	return now-r.at < unclaimedTime || now-r.claimed < undecidedTime
}

// unfound is how many claims there are of which no message is known yet.
func (r *Record) unfound() (n int) {
	for i := range r.Claims {
		if r.Claims[i].Seq == 0 {
			n++
		}
	}
	return n
}

// Release deletes a file if no message shows it any more: at once, or, where one that shows
// it may be on its way or has to be looked for, or the store does not answer, by the next sweeps.
func (f *Folder) Release(ctx context.Context, id parley.MediaID, shown Shown) error {
	r, err := f.Find(id)
	if errors.Is(err, parley.NoMedia) {
		return nil
	}
	if err != nil {
		return err
	}
	if f.safeNow()-r.claimed < undecidedTime {
		return f.unsettle(dayOf(id))
	}
	if len(r.Claims) > 1 && r.unfound() > 0 {
		return f.unsettle(dayOf(id)) // to look for the messages may take long, and others wait for whoever asks
	}
	is, err := shown(ctx, r)
	if errors.Is(err, ErrHeld) {
		return errors.Join(f.unsettle(dayOf(id)), f.withhold(r))
	}
	if err != nil {
		return errors.Join(err, f.unsettle(dayOf(id)))
	}
	if is {
		return nil
	}
	if r.away {
		return f.releaseAway(ctx, r)
	}
	_, err = f.remove(ctx, r)
	return err
}

// remove deletes a file, unless it was claimed since r was read. What fails is left to the next
// sweeps.
func (f *Folder) remove(ctx context.Context, r *Record) (removed bool, err error) {
	d := dayOf(r.Media)
	settled := f.dayAt(d).settled
	if settled && r.away { // a crash may come between the record and the store
		if err := f.unsettle(d); err != nil {
			return false, err
		}
	}
	if mutant.On(mutant.ReplicaDeletesUnlogged) && f.opts.Shared != nil {
		_ = f.opts.Store.Delete(ctx, r.nameOf())
	}
	again := f.dayAt(d).again
	removed, err = f.forget(ctx, r)
	if removed && err == nil && r.away {
		err = f.delete(ctx, r.Media)
	}
	if !removed || err != nil {
		return false, errors.Join(err, f.unsettle(d))
	}
	f.counters.swept.Add(1)
	if settled {
		err = f.settle(d, again)
	}
	return true, err
}

// forget takes a file from those that are there, unless it was claimed since r was read. A
// store is not waited for here: who claims a file waits for the same lock.
func (f *Folder) forget(ctx context.Context, r *Record) (removed bool, err error) {
	m := f.lock(r.Media)
	m.Lock()
	defer m.Unlock()
	now, err := f.Find(r.Media)
	switch {
	case errors.Is(err, parley.NoMedia): // somebody else has
		return true, nil
	case err != nil || now.claimed != r.claimed || len(now.Claims) > len(r.Claims) || len(now.Holds) > len(r.Holds):
		return false, err
	case r.away:
		return true, f.leave(now)
	}
	return true, f.delete(ctx, r.Media)
}

// delete removes what there is of a file that is not there for anybody, or not in the store.
func (f *Folder) delete(ctx context.Context, id parley.MediaID) error {
	defer f.forgetDamage(id)
	if r, err := f.load(id); err == nil && r.away {
		return f.deleteAway(ctx, r)
	} else if errors.Is(err, errForeign) {
		return nil // the object is another shard's; DropForeign removes the record
	} else if f.opts.Shared != nil && !errors.Is(err, fs.ErrNotExist) {
		return err // the record is all that leads to the object
	} else if err == nil {
		_ = f.store(r) // a backup keeps a missing file whose record is unchanged; a full disk must not stop the deletion
	}
	path := f.pathOf(id)
	file, err := f.fs.Stat(path)
	if err == nil {
		if err = f.fs.Remove(path); err == nil {
			f.add(dayOf(id), -1, -file.Size())
		}
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return f.meta.removeRecord(id)
}

func (f localMetadata) removeRecord(id parley.MediaID) error {
	err := f.fs.Remove(f.pathOf(id) + recordSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// settle notes that all files of a day are shown, and how many they are: unless the day is to
// be swept again since so many times were.
func (f *Folder) settle(d uint32, again int) error {
	f.settling.Lock()
	defer f.settling.Unlock()
	at := f.dayAt(d)
	if at.again != again {
		return nil
	}
	err := f.meta.writeSettled(d, at)
	if err == nil {
		f.setSettled(d, true)
	}
	return err
}

func (f localMetadata) writeSettled(d uint32, at day) error {
	b, err := json.Marshal(settled{at.files, at.bytes})
	if err != nil {
		return err
	}
	return f.write(b, dayName(d), settledFile)
}

// unsettle has a day swept again.
func (f *Folder) unsettle(d uint32) error {
	f.settling.Lock()
	defer f.settling.Unlock()
	f.setSettled(d, false)
	return f.meta.writeUnsettled(d)
}

func (f localMetadata) writeUnsettled(d uint32) error {
	err := f.fs.Remove(f.path(dayName(d), settledFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(err, f.sync(f.path(dayName(d)))) // or the file would stay for ever after a power cut
}

func (f *Folder) setSettled(d uint32, on bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.days[d].settled = on
	if !on {
		f.days[d].again++
	}
}
