package backup

import (
	"errors"
	"io/fs"
	"path"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
)

// Source is what a backup is made of.
type Source struct {
	FS vfs.FS

	// Folder is what Engine.Snapshot made, and Snapshot what it said.
	Folder   string
	Snapshot engine.Snapshot

	// Data is the data folder, for what lies beside the store: the files that messages
	// show, the API keys and the Web Push key. It may be in use.
	Data string

	// Member is the ID of the cluster member whose store this is, or empty for a standalone
	// one. A member's API keys and erasures are in Folder instead of Data.
	Member string

	// Cluster replaces Folder for a cluster with several shards. Member is then that of shard 0.
	Cluster *Cluster
}

// item is a file that a backup is to have.
type item struct {
	File
	at       string       // where it is
	fleeting bool         // it may go at any moment
	shard    *ShardSource // that has it; nil for a local file
}

// vapidKeyFile is the generated Web Push key. Every subscription depends on it.
const vapidKeyFile = "vapid.key"

// productionFile keeps development mode away from a restored store too.
const productionFile = "PRODUCTION"

// beside is what is copied of the data folder.
var beside = []string{"media", keysFile, vapidKeyFile, productionFile}

func (s *Source) items() (all []item, err error) {
	if s.Cluster != nil {
		all, err = s.Cluster.items(), s.Cluster.Check()
	} else {
		all, err = walk(s.FS, nil, s.Folder, "", false)
	}
	for _, name := range beside {
		if err == nil && (s.Member == "" || name == vapidKeyFile || name == productionFile) {
			all, err = walk(s.FS, all, s.FS.PathJoin(s.Data, name), name, true)
		}
	}
	return all, err
}

// notices returns the directory that has the erasures and the revoked API keys.
func (s *Source) notices() string {
	if s.Member != "" {
		return s.Folder
	}
	return s.Data
}

// walk appends the files at and below a place, which are below to in the backup.
func walk(disk vfs.FS, all []item, at, to string, fleeting bool) ([]item, error) {
	if left(to) {
		return all, nil
	}
	info, err := disk.Stat(at)
	if fleeting && errors.Is(err, fs.ErrNotExist) {
		return all, nil
	}
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		f := File{Path: to, Size: info.Size(), Modified: info.ModTime().UnixNano()}
		return append(all, item{f, at, fleeting, nil}), nil
	}
	names, err := disk.List(at)
	if fleeting && errors.Is(err, fs.ErrNotExist) {
		return all, nil
	}
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if all, err = walk(disk, all, disk.PathJoin(at, name), path.Join(to, name), fleeting); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// left says which files a backup is without: locks; of media the key that signs URLs, what is
// on its way, and the notes that all files of a day are shown, which a restored store finds
// out for itself.
func left(to string) bool {
	name := path.Base(to)
	// Direct notes are left out because their senders repeat them.
	return name == "LOCK" || to == "media/key" || to == "media/partial" || to == "media/notes" ||
		strings.HasPrefix(to, "media/") && name == "settled"
}
