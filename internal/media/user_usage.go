package media

import (
	"encoding/json"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/media/userfile"
)

// usagesMax is how many users' totals a stripe keeps in memory.
const usagesMax = 256

// indexStripe is the part of the index of user files that one lock guards.
type indexStripe struct {
	mu sync.Mutex
	// usages spares an upload reading all its user's entries. It is not stored: only this folder
	// changes the entries while it is open, and a new leader has a new folder.
	usages map[parley.UserID]*usage
}

// usage is the total of a user's current files.
type usage struct {
	files int
	bytes int64
	// until is when the first of the files expires, in seconds. They are counted again then.
	until int64
}

func (f *Folder) indexStripe(user parley.UserID) *indexStripe {
	return &f.indexes[int(user[15])%len(f.indexes)]
}

func (u *usage) add(name string, e entry) {
	u.files++
	u.bytes += e.Size
	if userfile.IsTemporary(name) {
		u.until = min(u.until, e.At+int64(userfile.Lifetime/time.Second))
	}
}

// usageOf returns a user's total. indexLock must be held.
func (f *Folder) usageOf(user parley.UserID) (usage, error) {
	stripe := f.indexStripe(user)
	if u := stripe.usages[user]; u != nil && f.safeNow() < u.until {
		return *u, nil
	}
	u := &usage{until: math.MaxInt64}
	err := f.eachName(indexOf(user), func(_ parley.UserID, name string) error {
		e, err := f.entry(user, name)
		if f.current(name, e) {
			u.add(name, e)
		}
		return err
	})
	if err != nil {
		return usage{}, err
	}
	if stripe.usages == nil || len(stripe.usages) >= usagesMax {
		stripe.usages = make(map[parley.UserID]*usage)
	}
	stripe.usages[user] = u
	return *u, nil
}

// replaceEntry stores an entry in the place of old, and updates the user's total. The zero entry stands for none.
// indexLock must be held.
func (f *Folder) replaceEntry(user parley.UserID, name string, old, e entry) error {
	var b []byte
	if e != (entry{}) {
		b, _ = json.Marshal(e) // never fails
	}
	usages := f.indexStripe(user).usages
	if err := f.meta.writeEntry(entryPath(user, name), b); err != nil {
		delete(usages, user) // the entry may have changed all the same
		return err
	}
	u := usages[user]
	if u == nil {
		return nil
	}
	if f.current(name, old) { // if it has expired since it was counted, u.until has passed
		u.files--
		u.bytes -= old.Size
	}
	if b != nil {
		u.add(name, e)
	}
	return nil
}

// checkQuota returns parley.OverQuota if a user cannot store a file of this name and size. indexLock must be held.
func (f *Folder) checkQuota(user parley.UserID, name string, size int64) error {
	old, err := f.entry(user, name)
	if err != nil {
		return err
	}
	used, err := f.usageOf(user)
	if err != nil {
		return err
	}
	exists := f.current(name, old)
	if !exists {
		old.Size = 0
	}
	switch {
	case size > old.Size && used.bytes-old.Size+size > f.opts.UserStorageMax:
		err = fmt.Errorf("%w: the user's files take %d of %d bytes, and this one has %d; delete some first",
			parley.OverQuota, used.bytes, f.opts.UserStorageMax, size)
	case !exists && used.files >= userfile.CountMax:
		err = fmt.Errorf("%w: the user has %d files, which is the limit; delete some first", parley.OverQuota, used.files)
	default:
		return nil
	}
	f.counters.refusedQuota.Add(1)
	return err
}
