package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/tiering/object"
)

// The place has three lists that outlast every log and backup: of users who were erased, of API keys that were
// revoked, and that of package revocation. Each entry is an object without bytes, whose name says it all, as the data folder has it. So it makes no
// difference who sends one and how often, and a restore knows of all, whatever store they were from.
const (
	erasures = "erased/"
	revoked  = "revoked/"
)

// noticesOf reads one of the lists.
func noticesOf(ctx context.Context, s object.Store, list string) (names []string, err error) {
	for info, err := range encrypted.Of(s).List(ctx, list) {
		if err != nil {
			return nil, err
		}
		names = append(names, strings.TrimPrefix(info.Name, list))
	}
	return names, nil
}

// noticeSender sends what a data folder has of the lists.
type noticeSender struct {
	store   object.Store
	fs      vfs.FS
	dir     string          // the data folder
	cluster *Cluster        // if not nil, it replaces dir
	sent    map[string]bool // by object; nil before the place was asked

	// How much of revocation.File was sent, and how much noted has read.
	offset, read int64
	// The lines at those two places, by which a file that the server has trimmed is recognised.
	atOffset, atRead []byte

	asked time.Time // when sent was listed
}

func (s *noticeSender) send(ctx context.Context) error {
	noted, err := s.noted(ctx)
	if err == nil {
		err = s.put(ctx, noted)
	}
	if err == nil {
		s.offset, s.atOffset = s.read, s.atRead
	}
	return err
}

// put creates the objects that the place lacks.
func (s *noticeSender) put(ctx context.Context, noted []string) error {
	if len(noted) == 0 {
		return nil
	}
	if s.sent == nil || time.Since(s.asked) > 24*time.Hour { // which forgets what was pruned
		sent := make(map[string]bool)
		for _, list := range []string{erasures, revoked, revocation.Prefix} {
			names, err := noticesOf(ctx, s.store, list)
			if err != nil {
				return err
			}
			for _, name := range names {
				sent[list+name] = true
			}
		}
		s.sent, s.asked = sent, time.Now()
	}
	noted = slices.DeleteFunc(noted, func(name string) bool { return s.sent[name] })
	slices.Sort(noted)
	noted = slices.Compact(noted) // the halves of a split have the same
	stored := make([]bool, len(noted))
	err := each(ctx, len(noted), func(ctx context.Context, i int) error {
		_, err := s.store.Put(ctx, noted[i], bytes.NewReader(nil), 0, object.PutOptions{})
		stored[i] = err == nil
		return err
	})
	for i, name := range noted {
		s.sent[name] = stored[i]
	}
	return err
}

// noted are the objects of what the data folder has.
func (s *noticeSender) noted(ctx context.Context) ([]string, error) {
	if s.cluster != nil {
		return s.cluster.notices(ctx)
	}
	erased, err := s.fs.List(s.fs.PathJoin(s.dir, parley.ErasuresFolder))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	text, err := readAll(s.fs, s.fs.PathJoin(s.dir, revokedFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	entries, err := s.readRevocations()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return noticeNames(erased, text, entries), nil
}

// readRevocations returns revocation.File from offset on. The last line may still grow, so it is read again.
func (s *noticeSender) readRevocations() ([]byte, error) {
	f, err := s.fs.Open(s.fs.PathJoin(s.dir, revocation.File))
	if err != nil {
		return nil, err
	}
	var text []byte
	info, err := f.Stat()
	if err == nil {
		text, err = io.ReadAll(io.NewSectionReader(f, s.offset, max(info.Size()-s.offset, 0)))
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	if !bytes.HasPrefix(text, s.atOffset) {
		s.offset, s.atOffset = 0, nil
		return s.readRevocations()
	}
	last := max(bytes.LastIndexByte(text, '\n'), 0)
	s.read, s.atRead = s.offset+int64(last), bytes.Clone(text[last:])
	return text, nil
}

// noticeNames returns the objects for the names in a directory of erasures, and for the contents of revokedFile
// and revocation.File.
func noticeNames(erased []string, revokedKeys, revocations []byte) (all []string) {
	for _, name := range erased {
		if _, err := parley.ParseErasure(name); err == nil { // others are not ours
			all = append(all, erasures+name)
		}
	}
	for _, id := range strings.Fields(string(revokedKeys)) {
		all = append(all, revoked+id)
	}
	for _, entry := range revocation.Intact(revocations) {
		all = append(all, revocation.Prefix+entry)
	}
	return all
}
