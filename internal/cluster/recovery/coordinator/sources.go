package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// Source is a replica or a backup location that a shard might be recovered from.
type Source struct {
	Node     string    `json:"node,omitempty"`     // of a replica
	Location string    `json:"location,omitempty"` // of a backup
	Entry    uint64    `json:"entry,omitempty"`    // the last of its log; 0 if it has none
	Term     uint64    `json:"term,omitempty"`     // of that entry
	Newest   time.Time `json:"newest,omitzero"`    // it has the changes before this time
	Detail   string    `json:"detail,omitempty"`   // why it is unusable or incomplete
}

// orderFunc is peer.Client.Order.
type orderFunc func(ctx context.Context, address string, o peer.Order) (peer.Result, error)

// compareSources lists the sources of a shard, and chooses a backup location if that has more than the best replica.
func (p *Plan) compareSources(ctx context.Context, order orderFunc, g *group, l *Loss) error {
	for _, x := range g.copies {
		s := Source{Node: x.node, Entry: x.Last.Index, Term: x.Last.Term, Newest: x.Newest}
		if x.Members == nil {
			s.Detail = cmp.Or(x.Detail, "its store is not open")
		} else if x.Range != g.Range {
			s.Detail = "it has missed a split"
		}
		l.Sources = append(l.Sources, s)
	}
	var newest *peer.Survivor
	if best := g.best(); best != nil {
		newest = &best.Survivor
	}
	for _, location := range p.locations() {
		readers := p.readers(location)
		node := p.restoringNode(g, readers)
		dryRun := &peer.Restore{Range: g.Range, Location: location, Store: p.seen.store, DryRun: true}
		r, err := order(ctx, cmp.Or(node, readers[0]), peer.Order{Restore: dryRun})
		switch empty := errors.Is(err, peer.ErrEmptyLocation); {
		case errors.Is(err, peer.ErrMissedSplit):
			return fmt.Errorf(`%s is newer than the replicas: %w; start a node that has the split, or run "parley cluster restore"`, location, err)
		case empty && p.opts.From == "" && !p.opts.SkipRevocations:
			return fmt.Errorf("cannot compare the replicas with %s: %w; mount it and restart that node, or name the backups with --from. "+
				"If the cluster has never made a backup, pass --skip-revocations", location, err)
		case err != nil && location == p.opts.From:
			return fmt.Errorf("read %s: %w", location, err)
		case err != nil && !empty && !p.opts.SkipRevocations:
			return fmt.Errorf("cannot compare the replicas with %s; --skip-revocations goes on without it: %w", location, err)
		case err != nil:
			l.Sources = append(l.Sources, Source{Location: location, Detail: "not compared, and may be newer: " + err.Error()})
			continue
		case len(r.Survivors) == 0 || (r.Survivors[0].To == 0 && len(p.seen.shards) > 1): // the latter is from before the first split
			l.Sources = append(l.Sources, Source{Location: location, Detail: "it has no backup of this shard"})
			continue
		}
		x := &r.Survivors[0]
		s := Source{Location: location, Entry: x.Last.Index, Term: x.Last.Term, Newest: x.Newest, Detail: x.Detail}
		if s.Entry == 0 && newest != nil && newest.Logged.IsZero() {
			s.Detail = "the backup has no log, and may be newer: the replica reports no timestamp"
		} else if s.Entry == 0 {
			s.Detail = "the backup has no log, so it is compared by its time"
		}
		if x.Forked {
			s.Detail = "it has recorded a fork, so it may have another history than the cluster"
		}
		x.Logged = x.Newest
		l.Sources = append(l.Sources, s)
		// The terms of two histories do not say which is newer.
		switch contested := x.Forked && newest != nil; {
		case newest != nil && newest.Forked && !x.Forked && !isNewer(x, newest):
			return fmt.Errorf("%s has no fork, and may have everything since a rollback, but another location has recorded one "+
				"and would replace it; see docs/operate/rollbacks.md", location)
		case newest != nil && !isNewer(x, newest), contested && p.opts.SkipRevocations:
			continue
		case contested:
			return fmt.Errorf("%s has recorded a fork, so restoring from it could delete everything since a rollback; "+
				"--skip-revocations keeps the replicas instead. To use the location, see docs/operate/rollbacks.md", location)
		case node == "" && g.best() == nil:
			return fmt.Errorf("%s has the shard, but the unusable replica on %s is in the way; stop that node, "+
				"move %s out of its data directory, start it, and run this command again", location, readers[0], replicaDirs(g.From))
		case node == "":
			return fmt.Errorf("%s has the newest data, but no node that reads it can take the shard; "+
				"name it with --from, or start a node that has no replica of the shard", location)
		}
		newest = x
		l.Node, l.Restore, l.Location, l.Entry, l.Newest = node, true, location, x.Last.Index, x.Newest
	}
	return nil
}

// replicaDirs names the directories of a replica, within a data directory. A recovery leaves it to the operator to
// move those that do not open, because they may have the only copy of the last messages.
func replicaDirs(id shard.ID) string {
	if id != shard.Meta {
		return fmt.Sprint("shards/", id)
	}
	return strings.Join(replica.StoreDirs, ", ") + " and " + replica.Dir
}

// isNewer reports whether a backup has more than another source. Terms count first, as in an election:
// a longer log of an older term ends in entries that were never committed, or that a recovery has discarded.
func isNewer(backup, other *peer.Survivor) bool {
	if backup.Last.Index == 0 || other.Last.Index == 0 { // a backup without a log has no position
		return !other.Logged.IsZero() && backup.Newest.After(other.Logged)
	}
	if backup.Last.Term == 0 { // the backup has recorded none
		return backup.Last.Index > other.Last.Index && backup.Newest.After(other.Newest)
	}
	return other.Before(&backup.Holding)
}

// locations returns Options.From and the backup locations of the nodes.
func (p *Plan) locations() (all []string) {
	if p.opts.From != "" {
		all = append(all, p.opts.From)
	}
	for _, n := range p.seen.nodes {
		if n.Backup != "" && !slices.Contains(all, n.Backup) {
			all = append(all, n.Backup)
		}
	}
	return all
}

// readers returns the nodes that can open a location.
func (p *Plan) readers(location string) (nodes []string) {
	for _, n := range p.seen.nodes {
		if location == p.opts.From || location == n.Backup {
			nodes = append(nodes, n.Address)
		}
	}
	return nodes
}

// restoringNode returns which of some nodes would restore a shard, or "". It prefers those without a
// replica, spreads the restores, and chooses the same nodes in a repeated run, so that they resume.
func (p *Plan) restoringNode(g *group, nodes []string) string {
	vacant := slices.DeleteFunc(slices.Clone(nodes), func(address string) bool {
		return slices.ContainsFunc(g.copies, func(x held) bool { return x.node == address })
	})
	if len(vacant) > 0 {
		return vacant[slices.IndexFunc(p.seen.shards, func(x group) bool { return x.From == g.From })%len(vacant)]
	}
	if best := g.best(); best != nil && slices.Contains(nodes, best.node) {
		return best.node
	}
	return ""
}
