package restore

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/shard"
)

// repeatDecisions runs the leaders of this node's shards beside those of the other nodes, and repeats
// the erasures and revocations that came after the restored data. All of it can be done twice.
func (r *clusterRestore) repeatDecisions(ctx context.Context, b *backup.Backup) (err error) {
	d, err := backup.ReadDecisions(ctx, r.From)
	if err != nil {
		return err
	}
	deletions, err := r.laterDeletions(ctx, b, d.Erased)
	if err != nil {
		return err
	}
	if err := r.reach(ctx, stageBuilt); err != nil {
		return err
	}
	plan, own := r.saved().Plan, r.own()
	c, nodes := &restoredCluster{listeners: make(map[shard.ID]*controlapi.Listener)}, make(map[shard.ID]string)
	for _, s := range plan.Shards {
		c.shards, nodes[s.From] = append(c.shards, s.Range), s.Nodes[0]
	}
	for _, s := range own {
		c.listeners[s.From] = controlapi.NewListener()
	}
	c.dialOther = func(ctx context.Context, id shard.ID) (net.Conn, error) { return r.tls.Dial(ctx, nodes[id]) }
	defer func() {
		r.leading.Store(nil)
		err = errors.Join(err, c.close())
	}()
	r.Progress("repeating erasures and revocations", 0, 0)
	if err := c.leadAll(ctx, r.Data, r.options(), plan.Secrets, d.RevokedKeys); err != nil {
		return err
	}
	r.leading.Store(c)
	holds := revocation.Holds(revocation.ParseAll(d.Revocations), !r.SkipRevocations)
	if err := r.repeat(ctx, c, holds, nil); err != nil { // before any node erases
		return err
	}
	for _, s := range c.leaders {
		if err := s.EraseAgain(ctx, nil, deletions); err != nil {
			return err
		}
	}
	if err := r.reach(ctx, stageLeading); err != nil {
		return err
	}
	if err := c.eraseAgain(ctx, d.Erased, b.Time.Add(-erasureClockSlack)); err != nil {
		if r.Archive == nil { // the cause does not pass between shards
			return fmt.Errorf("%w; if the cluster has an archive, pass --archive on all nodes", err)
		}
		return err
	}
	if err := r.reach(ctx, stageErased); err != nil {
		return err
	}
	if r.SkipRevocations {
		err = r.repeat(ctx, c, holds, nil) // again, to report the erasures that they have stopped
	} else {
		err = r.revokeAgain(ctx, c, &d)
	}
	if err != nil {
		return err
	}
	return r.reach(ctx, stageRevoked)
}

// laterDeletions finds the messages of this node's shards that erased users deleted after the restored data.
func (r *clusterRestore) laterDeletions(ctx context.Context, b *backup.Backup, erased []parley.Erasure) (all []engine.Command, err error) {
	since := r.saved().Plan.Until
	erased = slices.DeleteFunc(slices.Clone(erased), func(e parley.Erasure) bool { return e.At.Before(since) })
	if len(erased) == 0 {
		return nil, nil
	}
	log, bases := ShippedLog(r.From, b)
	for _, s := range r.own() {
		if s.Last == 0 { // the log was left out
			s.Last = bases[slices.IndexFunc(bases, func(b shardlog.Base) bool { return b.From == s.From })].Index
		}
		if s.Last == 0 {
			continue
		}
		found, err := log.Later(ctx, &s.Target, chat.DeletedBy(erased))
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

func (r *clusterRestore) revokeAgain(ctx context.Context, c *restoredCluster, d *backup.Decisions) error {
	erased := make(map[[16]byte]bool, len(d.Erased))
	for _, e := range d.Erased {
		erased[e.User] = true
	}
	var entries []revocation.Entry
	var notKept []string
	for _, name := range d.Revocations {
		if e, ok := revocation.Parse(name); !ok {
			notKept = append(notKept, name+": this release cannot read the entry")
		} else if !e.Obsolete(erased) {
			entries = append(entries, e)
		}
	}
	return r.repeat(ctx, c, entries, notKept)
}

// repeat repeats entries in this node's shards, and replaces the outcome in the restore's state.
func (r *clusterRestore) repeat(ctx context.Context, c *restoredCluster, entries []revocation.Entry, notKept []string) error {
	count, built := 0, r.saved().Built
	for _, s := range c.leaders {
		n, lost, err := chat.RevokeAgain(ctx, s, entries, built[engine.Owned(s.Engine()).From])
		if err != nil {
			return err
		}
		count, notKept = count+n, append(notKept, lost...)
	}
	return r.change(func(s *restoreState) { s.Revocations, s.NotKept = count, notKept })
}
