package member

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/cluster/peer"
)

// ErrCopy is the error of Start for a data directory that may be older than what its node has acknowledged.
var ErrCopy = errors.New("the data directory is a copy")

// checkCopy lets a copy that has replaced its original start only if its shards have leaders without
// it. A majority of old copies would otherwise give new messages the sequence numbers of acknowledged
// ones, under the same incarnation. A copy at another site may be a move, which must not fail:
// it starts, and the cluster gets a new incarnation unless other nodes vouch for it; see checkVoters.
func (h *Host) checkCopy() error {
	recorded, actual := h.data.origin, originOf(h.data.path, markerFile) // nothing else runs yet
	switch {
	case !actual.isCopyOf(recorded) || mutant.On(mutant.NodeStartsFromCopy):
		return h.losses.open(h.data, 0)
	case actual.Site != recorded.Site:
		h.opts.Logger.Warn("the data directory was copied to another disk, machine or path; unless a majority of other nodes "+
			"confirms it, the cluster starts a new incarnation; see docs/operate/backup.md", "dir", h.data.path)
		return h.losses.open(h.data, Loss(rand.Uint64()|1)) //nolint:gosec // no secret
	}
	ids, err := h.data.stored()
	if err != nil {
		return err
	}
	others := slices.DeleteFunc(slices.Clone(h.opts.Peers), func(address string) bool { return address == h.address })
	for _, id := range ids {
		if !slices.ContainsFunc(h.client.Shard(id).Ask(h.ctx, others), func(a peer.Answer) bool {
			return a.Err == nil && a.Status.Leader != "" && a.Status.Leader != h.address
		}) {
			return fmt.Errorf(`%w, and no other node leads shard %d. To go back to this copy, run "parley backup create" on it, `+
				`then "parley backup restore" and "parley cluster init"; see docs/operate/backup.md. `+
				`If the node has not run since it was copied, delete %s`, ErrCopy, id, h.data.join(markerFile))
		}
	}
	return h.losses.open(h.data, 0)
}

// origin says where and when the marker file was written. It is zero in a marker from version 0.2.0.
type origin struct {
	Created int64  `json:"created,omitempty"` // the file's own creation time, which a copy does not keep; 0 if unknown
	Site    string `json:"site,omitempty"`
}

// originOf returns the actual origin of a file in a data directory. Its site is a hash of what stays
// when the directory is replaced by a copy: the machine, the path, and the creation time of the
// enclosing directory on the same file system. Device and inode numbers can change at a restart.
func originOf(data, file string) origin {
	if abs, err := filepath.Abs(data); err == nil {
		data = abs
	}
	if resolved, err := filepath.EvalSymlinks(data); err == nil {
		data = resolved
	}
	machine, _ := os.ReadFile("/etc/machine-id") // a container may have none
	enclosing, device := createdAt(filepath.Dir(data))
	if own, ownDevice := createdAt(data); ownDevice != device { // a mount point
		enclosing = own
	}
	site := sha256.Sum256(fmt.Appendf(nil, "%q %q %d", machine, data, enclosing))
	created, _ := createdAt(filepath.Join(data, file))
	return origin{created, hex.EncodeToString(site[:8])}
}

func (o origin) isCopyOf(recorded origin) bool {
	return o.Created != 0 && recorded.Created != 0 && o.Created != recorded.Created
}
