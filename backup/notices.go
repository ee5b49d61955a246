package backup

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/object"
)

// The place has two lists that outlast every log and backup: of users who were erased, and of API keys that were
// revoked. Each entry is an object without bytes, whose name says it all, as the data folder has it. So it makes no
// difference who sends one and how often, and a restore knows of all, whatever store they were from.
const (
	erasures = "erased/"
	revoked  = "revoked/"
)

// noticesOf reads one of the lists.
func noticesOf(ctx context.Context, s object.Store, list string) (names []string, err error) {
	for info, err := range s.List(ctx, list) {
		if err != nil {
			return nil, err
		}
		names = append(names, strings.TrimPrefix(info.Name, list))
	}
	return names, nil
}

// noticeSender sends what a data folder has of both lists.
type noticeSender struct {
	store   object.Store
	fs      vfs.FS
	dir     string          // the data folder
	cluster *Cluster        // if not nil, it replaces dir
	sent    map[string]bool // by object; nil before the place was asked
}

func (s *noticeSender) send(ctx context.Context) error {
	noted, err := s.noted(ctx)
	if err != nil || len(noted) == 0 {
		return err
	}
	if s.sent == nil {
		sent := make(map[string]bool)
		for _, list := range []string{erasures, revoked} {
			names, err := noticesOf(ctx, s.store, list)
			if err != nil {
				return err
			}
			for _, name := range names {
				sent[list+name] = true
			}
		}
		s.sent = sent
	}
	for _, name := range noted {
		if s.sent[name] {
			continue
		}
		if _, err := s.store.Put(ctx, name, bytes.NewReader(nil), 0, object.PutOptions{}); err != nil {
			return err
		}
		s.sent[name] = true
	}
	return nil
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
	return noticeNames(erased, text), nil
}

// noticeNames returns the objects for the names in a directory of erasures, and for the content of revokedFile.
func noticeNames(erased []string, revokedKeys []byte) (all []string) {
	for _, name := range erased {
		if _, err := parley.ParseErasure(name); err == nil { // others are not ours
			all = append(all, erasures+name)
		}
	}
	for _, id := range strings.Fields(string(revokedKeys)) {
		all = append(all, revoked+id)
	}
	return all
}
