package media

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/media/userfile"
)

// A direct note is small, so it is stored beside the index of user files, and needs no object store.

const notesDir = "notes"

// noteStore keeps direct notes in files, or in a cluster's table. list, add and remove need the recipient's lock.
type noteStore interface {
	// list returns a user's notes in any order, and reads none of their data.
	list(to parley.UserID) ([]userfile.Note, error)
	each(do func(to parley.UserID, n userfile.Note) error) error
	// read returns nil for a note that is deleted, or was not written completely.
	read(to parley.UserID, n userfile.Note) ([]byte, error)
	add(to parley.UserID, n userfile.Note, data []byte) error
	// remove does nothing if the note does not exist.
	remove(to parley.UserID, n userfile.Note) error
}

// directNotes implements userfile.Notes.
type directNotes struct {
	store noteStore
	now   func() time.Time
	locks [64]sync.Mutex // by recipient
}

func newDirectNotes(f *Folder) *directNotes {
	if f.opts.Shared != nil {
		return &directNotes{store: sharedNotes{f.opts.Shared}, now: f.opts.Now}
	}
	return &directNotes{store: localNotes{localMetadata{f}}, now: f.opts.Now}
}

// Notes implements userfile.Store.
func (f userFiles) Notes() userfile.Notes { return f.notes }

func notesOf(user parley.UserID) string { return notesDir + "/" + parley.MediaID(user).String() }

func (d *directNotes) lock(to parley.UserID) *sync.Mutex { return &d.locks[int(to[15])%len(d.locks)] }

// Put implements userfile.Notes. It deletes last, so a failure can leave two requests of a device, but never none.
func (d *directNotes) Put(to parley.UserID, n userfile.Note, data []byte) (changed bool, err error) {
	m := d.lock(to)
	m.Lock()
	defer m.Unlock()
	stored, err := d.list(to)
	if err != nil {
		return false, err
	}
	n.At, n.Size = d.now(), len(data)
	var kept, obsolete []userfile.Note
	for _, old := range stored {
		if n.At.UnixMicro() <= old.At.UnixMicro() {
			n.At = old.At.Add(time.Microsecond)
		}
		if n.Replaces(old) {
			obsolete = append(obsolete, old)
		} else {
			kept = append(kept, old)
		}
	}
	if len(data) == 0 {
		return len(obsolete) > 0, d.remove(to, obsolete...)
	}
	displaced, err := userfile.Displaced(kept, n)
	if err != nil {
		return false, err
	}
	repeated, err := d.endsWith(to, obsolete, data)
	if err != nil {
		return false, err
	}
	if repeated {
		obsolete = obsolete[:len(obsolete)-1]
	} else if err := d.store.add(to, n, data); err != nil {
		return false, fmt.Errorf("media: write a direct note for user %v: %w", to, err)
	}
	obsolete = append(obsolete, displaced...)
	return !repeated || len(obsolete) > 0, d.remove(to, obsolete...)
}

// endsWith reports whether the last of some notes has this data.
func (d *directNotes) endsWith(to parley.UserID, notes []userfile.Note, data []byte) (bool, error) {
	if len(notes) == 0 || notes[len(notes)-1].Size != len(data) {
		return false, nil
	}
	stored, err := d.Read(to, notes[len(notes)-1])
	return bytes.Equal(stored, data), err
}

// List implements userfile.Notes. Without the lock it could return a note and miss an older one.
func (d *directNotes) List(to parley.UserID) ([]userfile.Note, error) {
	m := d.lock(to)
	m.Lock()
	defer m.Unlock()
	return d.list(to)
}

func (d *directNotes) list(to parley.UserID) ([]userfile.Note, error) {
	notes, err := d.store.list(to)
	if err != nil {
		return nil, fmt.Errorf("media: list the direct notes for user %v: %w", to, err)
	}
	slices.SortFunc(notes, func(a, b userfile.Note) int { return a.At.Compare(b.At) })
	return notes, nil
}

// Read implements userfile.Notes.
func (d *directNotes) Read(to parley.UserID, n userfile.Note) ([]byte, error) {
	data, err := d.store.read(to, n)
	if err != nil {
		return nil, fmt.Errorf("media: read a direct note for user %v: %w", to, err)
	}
	return data, nil
}

// Delete implements userfile.Notes.
func (d *directNotes) Delete(to parley.UserID, n userfile.Note) error {
	m := d.lock(to)
	m.Lock()
	defer m.Unlock()
	return d.remove(to, n)
}

func (d *directNotes) remove(to parley.UserID, notes ...userfile.Note) error {
	for _, n := range notes {
		if err := d.store.remove(to, n); err != nil {
			return fmt.Errorf("media: delete a direct note for user %v: %w", to, err)
		}
	}
	return nil
}

// Each implements userfile.Notes.
func (d *directNotes) Each(do func(to parley.UserID, n userfile.Note) error) error {
	return d.store.each(do)
}

// eraseNotes deletes the direct notes from and to a user.
func (f *Folder) eraseNotes(user parley.UserID) error {
	return f.notes.Each(func(to parley.UserID, n userfile.Note) error {
		if to != user && n.From != user {
			return nil
		}
		return f.notes.Delete(to, n)
	})
}
