package node

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/backups/restore"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/cluster/valuestore"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/tiering/object"
)

// Restored are the rules of chat for a store that is being restored from a backup.
type Restored struct {
	Logger  *slog.Logger
	Archive object.Store // that of the store, if it has one: for messages there that are to be erased
}

func (r Restored) options() engine.Options { return restore.Options(r).Engine() }

// Replay has the store take the log that is in its folder. A store from a cluster becomes a standalone one.
func (r Restored) Replay(data string) error {
	e, err := engine.Open(vfs.Default, data, &chat.Machine{}, r.options())
	if err != nil {
		return err
	}
	if replicated, err := engine.IsReplicated(e); err != nil || !replicated {
		return errors.Join(err, e.Close())
	}
	// The backup has the API keys and the erasures as files already.
	if err := errors.Join(media.Export(valuestore.ReaderOf(e), vfs.Default, filepath.Join(data, datadir.Media)), chat.RecordRules(e)); err != nil {
		return errors.Join(err, e.Close())
	}
	return engine.Detach(context.Background(), e)
}

// Files are those that the message shows which a command sends, with their records, by their paths
// in the data folder.
func (Restored) Files(c *engine.Command) (paths []string) {
	for _, id := range chat.FilesOf(c) {
		file, record := media.Names(id)
		paths = append(paths, datadir.Media+"/"+file, datadir.Media+"/"+record)
	}
	return paths
}

// DeletedBy judges commands: it has those by which some users have deleted messages.
func (Restored) DeletedBy(users []parley.Erasure) func(c *engine.Command) bool {
	return chat.DeletedBy(users)
}

// EraseAgain erases users who are there again, and carries out their deletions.
func (r Restored) EraseAgain(data string, users []parley.Erasure, deletions []engine.Command) error {
	return r.withService(data, func(s *chat.Service) error { return s.EraseAgain(context.Background(), users, deletions) })
}

// withService opens the store for f. It lifts the settings meanwhile, so that no deletion is too
// late, and then puts them back: a cluster that is founded on the store takes them from there.
func (r Restored) withService(data string, f func(*chat.Service) error) error {
	e, err := engine.Open(vfs.Default, data, &chat.Machine{}, r.options())
	if err != nil {
		return err
	}
	settings := chat.StoredSettings(e)
	if err := e.Close(); err != nil {
		return err
	}
	s, err := chat.Open(vfs.Default, data, chat.Options{Engine: r.options()})
	if err != nil {
		return err
	}
	if err = f(s); err == nil {
		err = chat.ChangeSettings(context.Background(), s, settings)
	}
	return errors.Join(err, s.Close())
}
