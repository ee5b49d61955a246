package replica

import (
	"crypto/rand"
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
)

// servesOneCopy is a fault that TestRestoreByShard catches.
const servesOneCopy mutant.Name = "restore-serves-one-copy"

// InstallFrom moves a closed store into a replica's directory. FinishInstall completes an interrupted call.
func InstallFrom(fs vfs.FS, store, data string) error {
	if err := fs.Rename(store, fs.PathJoin(data, installing)); err != nil {
		return err
	}
	return FinishInstall(fs, data)
}

// RefoundAmong is Refound at the first of some addresses. It invites the others, and the shard
// serves only once a majority of them votes.
func RefoundAmong(fs vfs.FS, data string, e *engine.Engine, cluster ID, addresses []string) error {
	err := fs.RemoveAll(fs.PathJoin(data, Dir))
	id, idErr := Identify(fs, data, rand.Reader)
	if err := errors.Join(err, idErr); err != nil {
		return errors.Join(err, e.Close())
	}
	m := Members{
		Cluster:   cluster,
		Members:   []Member{{ID: id, Address: addresses[0]}},
		Invited:   addresses[1:],
		VotersMin: len(addresses)/2 + 1,
		Placed:    true,
	}
	if mutant.On(servesOneCopy) {
		m.VotersMin = 1
	}
	return engine.ReplaceMembers(e, m.encode())
}
