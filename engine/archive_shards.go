package engine

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
)

// All shards of a cluster share one archive. The name of an object says which shard uploaded it,
// and only that one deletes it. After a split both halves read the parent's objects, until each
// has uploaded its part under a name of its own. So the uploader asks all other shards before it
// logs an object as unused. No shard starts to use another's object except by a split, so an
// answer stays true.

// uploaderShift is the position of the shard's ID in upload.Random.
const uploaderShift = 48

// ArchivePeers returns those of some archive objects that other shards use; see Replica.ArchiveUses.
// It fails unless every shard has answered.
type ArchivePeers func(ctx context.Context, names []string) (used []string, err error)

// SetArchivePeers connects a leader to the other shards, or with nil disconnects it. Without them
// a store that was split finds no more unused objects.
func (r *Replica) SetArchivePeers(ask ArchivePeers) { r.archivePeers.Store(&ask) }

// ArchiveUses returns those of some archive objects that this shard uses.
func (r *Replica) ArchiveUses(names []string) ([]string, error) {
	if err := r.e.hold(); err != nil {
		return nil, err
	}
	defer r.e.readers.RUnlock()
	s := &sharedArchive{archive: &r.e.archive}
	if err := s.load(0); err != nil {
		return nil, err
	}
	used := s.used()
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !used[name] }), nil
}

// deletes reports whether this shard is the one to delete an object.
func (s *sharedArchive) deletes(name string) bool {
	var u upload
	if _, err := fmt.Sscanf(path.Base(name), "%d-%16x_", &u.Term, &u.Random); err != nil {
		u = upload{} // of the standalone store that became shard 0
	}
	own, uploader := s.catalogue.owned(), parley.PartitionID(u.Random>>uploaderShift)
	if strings.HasPrefix(name, fmt.Sprintf(archiveFolder, uint64(s.incarnation))) {
		return uploader == own.From // a child may upload before this replica has finished the split
	}
	return s.opts.ArchiveAlone && own.Has(uploader) // the restored cluster may not have that shard
}

// unusedByPeers filters objects that this shard was found not to use before the call.
func (s *sharedArchive) unusedByPeers(names []string) []string {
	if len(names) == 0 || !s.catalogue.wasSplit() || mutant.On(mutant.SplitSharedObjectDeleted) {
		return names
	}
	ask := s.log.e.replica.archivePeers.Load()
	if ask == nil || *ask == nil {
		return nil
	}
	used, err := (*ask)(s.ctx, names)
	if err != nil {
		s.opts.Logger.Warn("cannot ask the other shards which archive objects they use; keeping the objects", "err", err)
		return nil
	}
	slices.Sort(used)
	return slices.DeleteFunc(names, func(name string) bool {
		_, found := slices.BinarySearch(used, name)
		return found
	})
}
