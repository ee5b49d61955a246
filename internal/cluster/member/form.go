package member

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/peer"
)

const formInterval = 100 * time.Millisecond

// errUnlisted ends the member of an empty node that has found a cluster. The node joins the shards
// that list it.
var errUnlisted = errors.New("a cluster exists")

// form founds a cluster, or returns errUnlisted once another node has. Only the
// first of the peers founds one, and only when all others have said that they are empty and
// have the same peers: a node that cannot be reached may hold the data of an earlier cluster.
func (m *Member) form() error {
	h := m.host
	others := slices.DeleteFunc(slices.Clone(h.opts.Peers), func(address string) bool { return address == h.address })
	for {
		var obstacles []string
		for _, a := range h.client.Ask(h.ctx, others) {
			switch {
			case a.Err != nil:
				obstacles = append(obstacles, a.Err.Error())
			case !a.Status.Empty && m.dir.hasStore():
				return fmt.Errorf("%w, or empty it to join the cluster of %s", engine.ErrNotReplicated, a.Address)
			case !a.Status.Empty:
				return cmp.Or(h.data.mark(marker{}), errUnlisted)
			case a.Status.Hold:
				obstacles = append(obstacles, a.Address+" has not ruled out a restore")
			case !slices.Equal(a.Status.Peers, h.opts.Peers):
				obstacles = append(obstacles, fmt.Sprintf("%s has other --peers (%s)", a.Address, strings.Join(a.Status.Peers, ",")))
			}
		}
		switch {
		case len(obstacles) > 0:
			m.enter(peer.StateWaiting, "a new cluster needs all of --peers: "+strings.Join(obstacles, "; "))
		case h.holds():
			m.enter(peer.StateWaiting, "this node has not ruled out a restore")
		case h.address == h.opts.Peers[0]:
			return m.found()
		default:
			m.enter(peer.StateWaiting, h.opts.Peers[0]+" will found the cluster")
		}
		if !timing.Sleep(h.ctx, formInterval) {
			return h.ctx.Err()
		}
	}
}

// found can be repeated after a crash. The marker tells the unfinished store from a standalone one.
func (m *Member) found() error {
	h := m.host
	h.opts.Logger.Info("founding a new cluster", "peers", h.opts.Peers)
	err := h.data.mark(marker{Founding: true})
	if err == nil {
		err = m.dir.releaseStore()
	}
	if err == nil {
		err = h.opts.Found(slices.Clone(h.opts.Peers[:min(cmp.Or(h.opts.Replicas, PeersMax), len(h.opts.Peers))]))
	}
	if err != nil {
		return fmt.Errorf("found the cluster: %w", err)
	}
	h.empty.Store(false)
	return nil
}
