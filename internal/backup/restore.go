package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/tiering/object"
)

// RestoreOptions tune Restore.
type RestoreOptions struct {
	// Rules are those of the store. With them the log is restored, too, that SendLog has sent
	// behind the newest backup, and users stay erased who were erased since. Without them what
	// comes back is the backup alone; with an id it is without its log. A backup of a cluster needs them.
	Rules Rules

	// To is the moment to which the log is replayed: nothing with a later stamp comes back.
	// Zero is all there is. It needs Rules.
	To time.Time

	// SkipRevocations does not repeat what RevocationRules would. Holds, erased users and revoked API keys
	// still stay out.
	SkipRevocations bool

	// Memory is for the log that is replayed at once, in bytes: the more, the faster. Default
	// 256 MiB, at least 1 MiB.
	Memory int

	// Progress is told how many bytes are there, and of how many, from one goroutine at a
	// time.
	Progress func(done, total int64)
}

// Rules know what the log and the list of erasures mean for a store that is being restored. They
// open it with engine.Options.Restoring, and close it.
type Rules interface {
	// Replay has the store take the log that is in its folder. It makes a store from a cluster a
	// standalone one.
	Replay(dir string) error

	// Files are those that a command needs, as in LogOptions.
	Files(c *engine.Command) []string

	// DeletedBy judges commands that came after the moment to which the store is restored: it has
	// those by which some users have deleted messages.
	DeletedBy(users []parley.Erasure) func(c *engine.Command) bool

	// EraseAgain erases users who are there, and carries out what DeletedBy has found.
	EraseAgain(dir string, users []parley.Erasure, deletions []engine.Command) error
}

// restore is a Restore on its way.
type restore struct {
	store    object.Store
	fs       vfs.FS
	dir      string
	rules    Rules
	again    bool    // an earlier one may have left files that are whole
	next     *Backup // the one after that which is restored; nil where it does not matter
	progress progress

	mu   sync.Mutex      // guards below
	lost map[string]bool // files of messages that are left out

	corrupt []string // see Restored.Corrupt
}

// Restore puts a backup into a folder that is empty or not there; without an id it is the
// newest. Every byte is held to its digest (ErrDamaged); of the files that messages show, those that
// the place has not, or damaged, are left out and named. Until all of it is on stable storage no
// server opens the folder (engine.ErrRestoring), and a Restore that broke off is gone on with by
// the next one.
func Restore(ctx context.Context, s object.Store, id string, disk vfs.FS, dir string, o RestoreOptions) (*Restored, error) {
	r := &restore{store: encrypted.Of(s), fs: disk, dir: dir, rules: o.Rules, progress: progress{tell: o.Progress}}
	begun, err := r.begun()
	if err != nil {
		return nil, fmt.Errorf("restore: %w", err)
	}
	if begun != "" && id != "" && id != begun {
		return nil, fmt.Errorf("restore: %s contains a partial restore of backup %s; restore that backup again or empty the directory", dir, begun)
	}
	r.again = begun != ""
	b, next, err := choose(ctx, s, cmp.Or(id, begun), o.To)
	if err != nil {
		return nil, fmt.Errorf("restore: %w", err)
	}
	if b.Member != "" && o.Rules == nil {
		return nil, fmt.Errorf("restore: backup %s is of a cluster, and needs RestoreOptions.Rules", b.ID)
	}
	if _, ok := o.Rules.(ShardRules); !ok && b.Format == shardsFormat {
		return nil, fmt.Errorf("restore: backup %s has several shards, so RestoreOptions.Rules must implement ShardRules", b.ID)
	}
	if id == "" && b.shipsLog() {
		return nil, fmt.Errorf(`restore: a shipped log follows backup %s; run "parley cluster restore" to include it, or choose the backup by its ID to leave it out`, b.ID)
	}
	r.next = next
	lock, err := r.lock(begun)
	if err != nil {
		return nil, fmt.Errorf("restore: %w", err)
	}
	done, err := r.whole(ctx, b, o, id == "")
	if err := errors.Join(err, lock.Close()); err != nil {
		return nil, fmt.Errorf("restore: %w", err)
	}
	return done, nil
}

// whole makes the folder whole: with the files, the log if that is wanted, and no mark.
func (r *restore) whole(ctx context.Context, b *Backup, o RestoreOptions, logged bool) (done *Restored, err error) {
	if err := r.clear(); err != nil {
		return nil, err
	}
	if err := r.restore(ctx, b); err != nil {
		return nil, err
	}
	if err := r.revoke(ctx); err != nil {
		return nil, err
	}
	if b.Member != "" {
		if err := r.write(replayFile, ""); err != nil {
			return nil, err
		}
		if rules, ok := r.rules.(ShardRules); ok && b.Format == shardsFormat {
			err = r.restoreShards(ctx, b, rules, o)
		} else {
			err = r.rules.Replay(r.dir)
		}
		if err != nil {
			return nil, err
		}
	}
	done = &Restored{Backup: b, Until: b.Newest}
	if o.Rules != nil {
		if done, err = r.catchUp(ctx, b, o, logged); err != nil {
			return nil, err
		}
	}
	if rules, ok := o.Rules.(RevocationRules); ok && !o.SkipRevocations {
		if err := r.revokeAgain(ctx, done, rules); err != nil {
			return nil, err
		}
	} else if err := r.holdAgain(ctx, done, o); err != nil {
		return nil, err
	}
	done.Lost = slices.Sorted(maps.Keys(r.lost))
	done.Corrupt = slices.Sorted(slices.Values(r.corrupt))
	note, err := json.Marshal(b.Time)
	if err == nil {
		err = r.write(notesFile, string(note)+"\n") // or the next backup would be taken for that of another store
	}
	if err != nil {
		return nil, err
	}
	return done, r.unmark()
}

// lockFile is locked by whoever restores into a folder. Another one could take the marks away from
// what this one is still writing.
const lockFile = "RESTORING.lock"

// lock makes the folder this restore's alone, if it is still as it was found.
func (r *restore) lock(begun string) (io.Closer, error) {
	if err := durable.MakeDir(r.fs, r.dir); err != nil {
		return nil, err
	}
	lock, err := r.fs.Lock(r.path(lockFile))
	if err != nil {
		return nil, fmt.Errorf("another restore into %s is in progress: %w", r.dir, err)
	}
	now, err := r.begun()
	if err == nil && now != begun {
		err = fmt.Errorf("another restore into %s was in progress", r.dir)
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}

// begun is the backup of which the folder has a part, "" if it is empty.
func (r *restore) begun() (string, error) {
	names, err := r.fs.List(r.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	other := ""
	for _, name := range names {
		switch name {
		case engine.RestoringFile:
			return r.marked()
		case "lost+found", lockFile: // of a file system for itself; of one that had not begun
		default:
			if !strings.HasPrefix(name, ".") { // such as .aws, if the directory is the user's home
				other = name
			}
		}
	}
	if other != "" {
		return "", fmt.Errorf("%s is not empty: it contains %s", r.dir, other)
	}
	return "", nil
}

func (r *restore) marked() (string, error) {
	f, err := r.fs.Open(r.path(engine.RestoringFile))
	if err != nil {
		return "", err
	}
	id, err := io.ReadAll(io.LimitReader(f, 1<<10))
	return strings.TrimSpace(string(id)), errors.Join(err, f.Close())
}

func (r *restore) restore(ctx context.Context, b *Backup) error {
	r.progress.total = b.Size()
	if err := r.mark(b.ID); err != nil {
		return err
	}
	folders, err := r.makeFolders(b)
	if err != nil {
		return err
	}
	err = each(ctx, len(b.Files), func(ctx context.Context, i int) error { return r.put(ctx, &b.Files[i]) })
	if err == nil {
		r.checkAttachments(b)
	}
	for _, folder := range folders {
		if err == nil {
			err = r.sync(r.path(folder))
		}
	}
	return cmp.Or(err, r.sync(r.dir))
}

// unmark says that the folder is whole.
func (r *restore) unmark() error {
	for _, name := range []string{engine.RestoringFile, replayFile, lockFile} {
		if err := r.fs.Remove(r.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := r.sync(r.dir); err != nil {
			return err
		}
	}
	return nil
}

// clear empties a folder in which a store had begun to replay its log: it has files now that no
// backup has.
func (r *restore) clear() error {
	if _, err := r.fs.Stat(r.path(replayFile)); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	names, err := r.fs.List(r.dir)
	for _, name := range names {
		if name != engine.RestoringFile && name != replayFile && name != lockFile && name != "lost+found" && !strings.HasPrefix(name, ".") {
			err = errors.Join(err, r.fs.RemoveAll(r.path(name)))
		}
	}
	if err := errors.Join(err, r.sync(r.dir)); err != nil {
		return err
	}
	return errors.Join(r.fs.Remove(r.path(replayFile)), r.sync(r.dir))
}

// mark says that the folder is not whole, before anything else is there. What says so already
// stays: to write it anew could leave it empty, beside files of a backup that nobody knows.
func (r *restore) mark(id string) error {
	if r.again {
		return nil
	}
	return r.write(engine.RestoringFile, id+"\n")
}

// write writes a small file, and makes it durable.
func (r *restore) write(name, text string) error {
	f, err := r.fs.Create(r.path(name), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write([]byte(text))
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return r.sync(r.dir)
}

// makeFolders returns those of the files, with all above them.
func (r *restore) makeFolders(b *Backup) (folders []string, err error) {
	made := map[string]bool{".": true}
	for i := range b.Files {
		for at := path.Dir(b.Files[i].Path); !made[at]; at = path.Dir(at) {
			made[at] = true
			if err := r.fs.MkdirAll(r.path(at), 0o700); err != nil {
				return nil, err
			}
			folders = append(folders, at)
		}
	}
	return folders, nil
}

// put writes a file, unless it is there.
func (r *restore) put(ctx context.Context, f *File) error {
	var err error
	if !r.again || !r.has(f) {
		err = r.fetch(ctx, f)
	}
	if err == nil {
		err = r.checkRestored(f)
	}
	if err := r.leaveOut(f.Path, err); err != nil {
		return err
	}
	r.progress.add(f.Size)
	return nil
}

// leaveOut goes on without a file of messages that the place has not, or damaged: else a picture
// would keep all messages from coming back. What else err says it returns.
func (r *restore) leaveOut(name string, err error) error {
	if !isGone(err) || !strings.HasPrefix(name, "media/") {
		return err
	}
	if err := r.fs.Remove(r.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lost == nil {
		r.lost = make(map[string]bool)
	}
	r.lost[name] = true
	return nil
}

// isGone reports whether the place has not what was sent there.
func isGone(err error) bool {
	return errors.Is(err, ErrDamaged) || errors.Is(err, object.ErrCorrupt) || errors.Is(err, object.ErrNotFound)
}

func (r *restore) fetch(ctx context.Context, f *File) error {
	body, err := r.store.Get(ctx, f.object(), 0, -1)
	if err != nil {
		return fmt.Errorf("%s: %w", f.Path, err)
	}
	h, err := r.fs.Create(r.path(f.Path), vfs.WriteCategoryUnspecified)
	if err != nil {
		return errors.Join(err, body.Close())
	}
	if f.Path == vapidKeyFile && h.Fd() != vfs.InvalidFd { // vfs has no modes
		err = os.Chmod(r.path(f.Path), 0o600)
	}
	if err == nil {
		err = copyChecked(h, body, f)
	}
	return errors.Join(err, h.Sync(), h.Close(), body.Close())
}

// copyChecked copies the bytes of a file, and holds them to its digest.
func copyChecked(w io.Writer, body io.Reader, f *File) error {
	sum := sha256.New()
	n, err := io.Copy(io.MultiWriter(sum, w), body) // a vfs.File may change what it has written
	if errors.Is(err, object.ErrCorrupt) || err == nil && (n != f.Size || hex.EncodeToString(sum.Sum(nil)) != f.SHA256) {
		return errors.Join(f.mismatch(), err)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", f.Path, err)
	}
	return nil
}

func (r *restore) has(f *File) bool {
	h, err := r.fs.Open(r.path(f.Path))
	if err != nil {
		return false
	}
	defer func() { _ = h.Close() }()
	return copyChecked(io.Discard, h, f) == nil && h.Sync() == nil
}

func (r *restore) path(name string) string {
	return r.fs.PathJoin(append([]string{r.dir}, strings.Split(name, "/")...)...)
}

func (r *restore) sync(folder string) error { return durable.SyncDir(r.fs, folder) }
