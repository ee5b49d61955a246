package replica

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/mutant"
)

// PassID gives this member's ID to the node's replica of a child that the member never made,
// because it installed a snapshot from after the split. The child lists that ID as a voter, and
// would have to drop it to admit another, which leaves no room for a fault during the copy. The ID
// has cast no vote there, so the replica can fetch a snapshot with or without a leader, and vote.
//
// The replica must have called Identify, and never have been open. PassID reports false if the
// child is not this group's, or if the member has made it or passed its ID before.
func (g *Group) PassID(child parley.PartitionID) (bool, error) {
	own := engine.Owned(g.engine)
	direct := func(s engine.Split) bool { return s.At == child && s.Parent.From == own.From }
	if own.Has(child) || !slices.ContainsFunc(engine.Splits(g.engine), direct) || mutant.On(mutant.SplitMissedJoinsAnew) {
		return false, nil
	}
	fs, dir := g.storage.fs, g.opts.ChildDir(child)
	s, err := readState(fs, dir)
	if err != nil || s.Log != 0 || s.Term != 0 {
		return false, err
	}
	reserved, err := reserveID(fs, g.childMarker(child), s.ID)
	if g.Err() != nil { // the marker may have been missing because the member is being deleted
		return false, nil
	} else if err != nil || !reserved {
		return false, err
	}
	s.ID = g.id
	return true, s.write(fs, dir)
}

// reserveID creates a child's marker with the heir's present ID, and reports whether it has that.
// While the heir still has that ID it cannot have used the parent's, so a crash loses nothing.
func reserveID(fs vfs.FS, marker string, heir ID) (bool, error) {
	f, err := fs.Open(marker)
	if err == nil {
		named, err := io.ReadAll(io.LimitReader(f, 64))
		err = errors.Join(err, f.Close(), durable.SyncDir(fs, fs.PathDir(marker)))
		return (string(named) == heir.String() && !mutant.On(mutant.SplitIDLostInCrash)) || mutant.On(mutant.SplitIDPassedTwice), err
	} else if !errors.Is(err, os.ErrNotExist) {
		return false, err
	}
	err = durable.Replace(fs, marker, ".new", durable.Bytes([]byte(heir.String())))
	return err == nil, err
}

// childMarker returns the file whose existence says that this member's ID was used in a child.
func (g *Group) childMarker(child parley.PartitionID) string {
	return g.storage.fs.PathJoin(g.storage.data, Dir, fmt.Sprintf("child-%d", child))
}
