package member

import (
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/shard"
)

// surveyor returns the host's peer.ServerOptions.Survey.
func (h *Host) surveyor() func(shard.ID, peer.Scope) []*peer.Status {
	started := time.Now().UnixMicro()
	return func(id shard.ID, scope peer.Scope) []*peer.Status {
		if scope == peer.ScopeShard {
			if m := h.Member(id); m != nil {
				return []*peer.Status{m.Status()}
			}
			return []*peer.Status{h.describe(id, phase{state: peer.StateSpare}, nil)}
		}
		all := []*peer.Status{h.Status(shard.Meta)}
		for _, hosted := range all[0].Node(h.address).Shards {
			if m := h.Member(hosted.From); m != nil && scope.Covers(hosted) {
				all = append(all, m.Status())
			}
		}
		for _, s := range all {
			s.Peers = nil
			if s.Leader == s.Self {
				s.Usage = h.Member(s.Range.From).usage()
			}
		}
		all[0].Machine = &peer.Machine{Started: started, More: len(all) - 1}
		if disk, err := vfs.Default.GetDiskUsage(h.opts.Data); err == nil {
			all[0].Machine.DiskFree, all[0].Machine.DiskSize = int64(disk.AvailBytes), int64(disk.TotalBytes)
		}
		return all
	}
}

// usage reads only counters, so it neither waits for the store nor minds that it is being closed.
func (m *Member) usage() *peer.Usage {
	store := m.Store()
	if store == nil {
		return nil
	}
	s := store.Engine().Stats()
	return &peer.Usage{Bytes: s.SegmentBytes + s.PageBytes + s.Archive.Local, Commands: s.Applied}
}
