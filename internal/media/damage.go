package media

import (
	"errors"
	"io/fs"

	"github.com/parleychat/parley"
)

// damagedMax limits the damaged attachments that are remembered.
const damagedMax = 1000

// isDamaged reports whether a local attachment has a file or a record, but not both intact.
func (f *Folder) isDamaged(id parley.MediaID) bool {
	r, recordErr := f.load(id)
	file, fileErr := f.fs.Stat(f.pathOf(id))
	_, systemErr := errors.AsType[*fs.PathError](recordErr)
	switch {
	case systemErr && !errors.Is(recordErr, fs.ErrNotExist): // as when the process has no descriptor left
		return false
	case recordErr != nil:
		return fileErr == nil
	case r.away:
		return false
	case fileErr != nil:
		return errors.Is(fileErr, fs.ErrNotExist)
	}
	return file.Size() != r.Size
}

// checkDamage counts an attachment that a reader did not find whole, until it is found whole or deleted.
func (f *Folder) checkDamage(id parley.MediaID) {
	if f.opts.Shared != nil || !f.isDamaged(id) {
		return
	}
	f.mu.Lock()
	added := !f.coming[id] && !f.damaged[id] && len(f.damaged) < damagedMax
	if added {
		f.damaged[id] = true
	}
	f.mu.Unlock()
	if !f.isDamaged(id) { // an upload or a deletion has finished meanwhile
		f.forgetDamage(id)
	} else if added {
		f.opts.Logger.Warn("an attachment or its .json record is missing or incomplete", "file", f.pathOf(id))
	}
}

func (f *Folder) forgetDamage(id parley.MediaID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.damaged, id)
}
