package media

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/media/userfile"
	"github.com/parleychat/parley/internal/shard/values"
)

// The index of user files has one entry for each name, at users/USER/NAME.json with dots for the
// slashes of the name. That path is below the folder, or below sharedPrefix in a cluster's table.

const indexDir = "users"

// entry points from a name to the file that has it.
type entry struct {
	Media uuid  `json:"media"`
	Size  int64 `json:"size"`
	At    int64 `json:"at"`
	// Replaced had the name before. It is kept so that a deletion that failed is repeated.
	Replaced uuid `json:"replaced,omitzero"`
}

func indexOf(user parley.UserID) string { return indexDir + "/" + parley.MediaID(user).String() }

func entryPath(user parley.UserID, name string) string {
	return indexOf(user) + "/" + strings.ReplaceAll(name, "/", ".") + recordSuffix
}

// entry returns the entry of a name, which is zero if there is none.
func (f *Folder) entry(user parley.UserID, name string) (e entry, err error) {
	b, err := f.meta.readEntry(entryPath(user, name))
	if err == nil && b != nil {
		err = json.Unmarshal(b, &e)
	}
	if err != nil {
		return e, fmt.Errorf("media: read %s: %w", entryPath(user, name), err)
	}
	return e, nil
}

// current reports whether an entry exists and has not expired.
func (f *Folder) current(name string, e entry) bool {
	return e != entry{} && !userfile.Expired(name, time.Unix(e.At, 0), time.Unix(f.safeNow(), 0))
}

// eachName calls do for the entries below a directory of the index, those of one user together.
func (f *Folder) eachName(dir string, do func(user parley.UserID, name string) error) error {
	return f.meta.eachEntry(dir, func(at string) error {
		user, err := parley.ParseMediaID(path.Base(path.Dir(at)))
		if err != nil {
			return fmt.Errorf("media: invalid entry %s: %w", at, err)
		}
		return do(parley.UserID(user), strings.ReplaceAll(strings.TrimSuffix(path.Base(at), recordSuffix), ".", "/"))
	})
}

func (f localMetadata) readEntry(at string) ([]byte, error) {
	b, err := f.read(f.path(at))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return b, err
}

func (f localMetadata) writeEntry(at string, b []byte) error {
	dir := f.path(path.Dir(at))
	if b != nil {
		if err := durable.MakeDir(f.fs, dir); err != nil {
			return err
		}
		return f.write(b, at)
	}
	if err := f.fs.Remove(f.path(at)); err != nil {
		return err
	}
	err := f.sync(dir)
	_ = f.fs.Remove(dir) // fails unless it is empty
	return err
}

func (f localMetadata) eachEntry(dir string, do func(at string) error) error {
	names, err := f.fs.List(f.path(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for i := 0; i < len(names) && err == nil; i++ {
		if strings.HasSuffix(names[i], recordSuffix) {
			err = do(dir + "/" + names[i])
		} else if _, other := parley.ParseMediaID(names[i]); other == nil {
			err = f.eachEntry(dir+"/"+names[i], do)
		}
	}
	return err
}

func (f *sharedMetadata) readEntry(at string) ([]byte, error) { return f.table.Get(sharedPrefix + at) }

func (f *sharedMetadata) writeEntry(at string, b []byte) error {
	return f.table.Set(values.Value{Key: sharedPrefix + at, Value: b})
}

func (f *sharedMetadata) eachEntry(dir string, do func(at string) error) error {
	return values.Each(f.table, sharedPrefix+dir+"/", func(v values.Value) error { return do(strings.TrimPrefix(v.Key, sharedPrefix)) })
}
