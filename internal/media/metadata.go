package media

import (
	"github.com/parleychat/parley"
)

// metadata keeps all that a Folder knows besides the bytes of its files: on the local disk,
// or in a cluster's table.
type metadata interface {
	// open loads Folder.key and Folder.days.
	open() error
	// openDay must precede the first record of a day.
	openDay(d uint32) error
	// readRecord returns an error that matches fs.ErrNotExist if there is no record.
	readRecord(id parley.MediaID) ([]byte, error)
	// writeRecord stores a record durably, and adds to the totals of its day.
	writeRecord(r *Record, files, bytes int64) error
	removeRecord(id parley.MediaID) error
	// list returns the names of a day's records, and perhaps others.
	list(d uint32) ([]string, error)
	// writeSettled and writeUnsettled are called with Folder.settling held.
	writeSettled(d uint32, at day) error
	writeUnsettled(d uint32) error
	// charge counts an upload against its user's quota.
	charge(file *File) error
	// confirm fails if another server may have changed what was read.
	confirm() error

	// readEntry returns an entry of the index of user files, or nil.
	readEntry(at string) ([]byte, error)
	// writeEntry stores an entry durably, or with nil deletes one that exists.
	writeEntry(at string, b []byte) error
	// eachEntry calls do, until it fails, with the path of each entry below a directory.
	eachEntry(dir string, do func(at string) error) error
}

// localMetadata is the metadata of a standalone server.
type localMetadata struct{ *Folder }

func (f localMetadata) readRecord(id parley.MediaID) ([]byte, error) {
	return f.read(f.pathOf(id) + recordSuffix)
}

func (f localMetadata) writeRecord(r *Record, files, bytes int64) error {
	b, err := r.encode()
	if err == nil {
		err = f.write(b, dayName(dayOf(r.Media)), r.Media.String()+recordSuffix)
	}
	if err == nil && files != 0 {
		f.add(dayOf(r.Media), files, bytes)
	}
	return err
}

func (f localMetadata) list(d uint32) ([]string, error) { return f.fs.List(f.path(dayName(d))) }

func (localMetadata) confirm() error { return nil }
