package member

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// Recovery is what a forced recovery needs from the owner of the stores.
type Recovery interface {
	// Prepare returns the start of a salvaged store's new history.
	Prepare(e *engine.Engine, o *peer.Refound) (Beginning, error)
	// Location returns the backup location to which the node uploads erasures and revocations, or "".
	Location() string
	// Restorable describes the store that Restore would write, if the location has the shard.
	Restorable(ctx context.Context, o *peer.Restore) ([]peer.Survivor, error)
	// Revocations returns the names of the erasures and revocations at a backup location.
	Revocations(ctx context.Context, o *peer.Revocations) ([]string, error)
	// Restore writes a shard's store from a backup to a directory. It resumes after an interruption.
	Restore(ctx context.Context, o *peer.Restore, dir string) error
}

// Beginning is what changes in a store when it is recovered.
type Beginning struct {
	Dropped  []string         // prefixes of values
	Commands []engine.Command // they get the first positions that the survivor lacks
	Values   []engine.Value
}

// UnfinishedKey is the replicated value that holds a peer.Unfinished.
const UnfinishedKey = revocation.UnfinishedKey

// ReadUnfinished returns nil unless a store's recovery is unfinished.
func ReadUnfinished(e *engine.Engine) (u *peer.Unfinished, err error) {
	b, err := engine.ValuesOf(e).Get(UnfinishedKey)
	if len(b) > 0 {
		err = json.Unmarshal(b, &u)
	}
	return u, err
}

// order implements peer.ServerOptions.Order.
func (h *Host) order(ctx context.Context, caller string, o *peer.Order) (r peer.Result, err error) {
	switch {
	case len(o.Moves) > 0:
		h.takeMoves(caller, o.Moves)
	case len(o.Fences) > 0:
		err = h.addFences(o.Fences)
	case o.Refound != nil:
		err = h.orderHeld(ctx, o.Refound.From, heldOrder{refound: o.Refound})
	case o.Restore != nil && o.Restore.DryRun:
		r.Survivors, err = h.opts.Recovery.Restorable(ctx, o.Restore)
	case o.Restore != nil:
		err = h.restore(ctx, o.Restore)
	case o.History != nil:
		r.Survivors = h.history(ctx, *o.History)
	case o.Revocations != nil:
		r.Names, err = h.opts.Recovery.Revocations(ctx, o.Revocations)
	default:
		r.Inventory = &peer.Inventory{
			Location: peer.Location{Address: h.address, Zone: h.opts.Zone, Region: h.opts.Region}, Cluster: h.data.marked().Cluster,
			Map: h.client.Map(), Nodes: h.client.Nodes(), Placed: h.Placed(), Fences: h.fencing.all(), Backup: h.opts.Recovery.Location(),
			Copy: uint64(h.losses.get().Copy),
		}
		for _, m := range h.Members() {
			r.Survivors = append(r.Survivors, m.survivor())
		}
	}
	return r, err
}

func (m *Member) survivor() peer.Survivor {
	if held := m.host.heldOf(m.id); held != nil {
		return held.survivor
	}
	p, s := m.currentPhase(), m.session()
	x := peer.Survivor{Holding: replica.Holding{ID: p.id}, Range: shard.Range{From: m.id}, State: p.state, Detail: p.detail}
	if s == nil || describeStore(&x, s.store.Engine()) != nil { // it is being closed
		return x
	}
	status := s.group.Status()
	x.Holding, x.Leader = status.Holding(), status.LeaderAddress()
	if x.Leader == "" {
		if entries, ok := s.group.LogEnd(); ok {
			x.Logged = newestLogged(x.Newest, entries)
		}
	}
	for _, other := range status.Members {
		if other.ID == status.Self {
			x.Suspect = other.Report.Suspect
		} else if other.Reachable {
			x.Hears = append(x.Hears, other.ID)
		}
	}
	return x
}

func describeStore(x *peer.Survivor, e *engine.Engine) (err error) {
	x.Range, x.Partitions, x.Newest = engine.Owned(e), e.Partitions(), time.UnixMicro(e.Floor()).UTC()
	x.Incarnation, x.Store = e.Incarnation(), engine.StoredIncarnation(e)
	x.Unfinished, err = ReadUnfinished(e)
	return err
}

// heldReplica is a fenced replica that waits to be recovered from, or deleted.
type heldReplica struct {
	survivor peer.Survivor
	orders   chan heldOrder
}

// heldOrder has either refound or restored.
type heldOrder struct {
	refound  *peer.Refound
	restored string     // the directory of a store that is to replace the replica's
	done     chan error // holds one
}

func (h *Host) heldOf(id shard.ID) *heldReplica {
	x, _ := h.fencing.held.Load(id)
	held, _ := x.(*heldReplica)
	return held
}

// holdIfFenced returns nil at once unless the store belongs to a discarded group. Such a store may
// be the last copy, so it is kept until a new group has a leader, or is founded on it.
func (m *Member) holdIfFenced(store Store) error {
	h, e := m.host, store.Engine()
	select {
	case <-h.fencing.asked:
	case <-h.ctx.Done():
		return h.ctx.Err()
	}
	if engine.ReplicaOf(e).Cut().Term >= h.fencing.of(m.id).Term {
		return nil
	}
	x := peer.Survivor{
		State:  peer.StateStopped,
		Fenced: true,
		Detail: `a forced recovery has discarded its group; if the shard has no leader, run "parley cluster recover" again`,
	}
	remains, unusable := replica.ReadRemains(vfs.Default, m.dir.path, e)
	unusable = cmp.Or(describeStore(&x, e), unusable)
	if unusable == nil {
		x.Holding = remains.Holding
		x.Logged = newestLogged(x.Newest, remains.Entries())
	} else {
		x.Detail = unusable.Error()
	}
	held := &heldReplica{x, make(chan heldOrder)}
	h.fencing.held.Store(m.id, held)
	defer h.fencing.held.Delete(m.id)
	m.bound.Store(uint32(x.To))
	m.enter(x.State, x.Detail)
	for !h.replaced(h.ctx, h.fencing.of(m.id)) {
		select {
		case o := <-held.orders:
			if o.restored != "" {
				return &supersededError{o}
			}
			err := unusable
			if err == nil {
				err = m.refound(e, remains, o.refound)
			}
			o.done <- err
			return replica.ErrFenced // it opens the store again
		case <-time.After(fenceInterval):
		case <-h.ctx.Done():
			return h.ctx.Err()
		}
	}
	m.logger.Warn("discarding the replica, because its shard was recovered from another", "last", x.Last)
	return replica.ErrReleased
}

// heldWithin limits the wait for a fenced replica to close its group and open its store again.
const heldWithin = 2 * time.Minute

// orderHeld has the fenced replica of a shard carry out an order.
func (h *Host) orderHeld(ctx context.Context, id shard.ID, order heldOrder) error {
	ctx, cancel := context.WithTimeout(ctx, heldWithin)
	defer cancel()
	order.done = make(chan error, 1)
	for h.Member(id) != nil && ctx.Err() == nil {
		var orders chan heldOrder
		if held := h.heldOf(id); held != nil {
			orders = held.orders
		}
		select {
		case orders <- order:
			select {
			case err := <-order.done:
				return err
			case <-h.ctx.Done():
				return h.ctx.Err()
			}
		case <-time.After(formInterval):
		}
	}
	return fmt.Errorf("this node has no fenced replica of shard %d", id)
}

func (m *Member) refound(e *engine.Engine, remains *replica.Remains, o *peer.Refound) error {
	h := m.host
	if f := h.fencing.of(m.id); f != o.Fence {
		return fmt.Errorf("another recovery of shard %d has begun, with the term %d", m.id, f.Term)
	} else if own := engine.Owned(e); own != o.Range {
		return fmt.Errorf("its replica has the partitions %v instead of %v", own, o.Range)
	}
	if err := remains.Salvage(h.ctx); err != nil {
		return err
	}
	unfinished, err := ReadUnfinished(e)
	if err != nil {
		return err
	} else if unfinished == nil {
		unfinished = &peer.Unfinished{Since: time.UnixMicro(e.Floor()).UTC(), Former: o.Former}
	}
	encoded, _ := json.Marshal(unfinished) //nolint:errchkjson // the time is in range
	b, err := h.opts.Recovery.Prepare(e, o)
	if err != nil {
		return err
	}
	cmds, err := engine.IncarnationCommands(e, o.Incarnation, append(b.Values, engine.Value{Key: UnfinishedKey, Value: encoded})...)
	if err != nil {
		return err
	}
	invited := slices.DeleteFunc(slices.Clone(unfinished.Former), func(a string) bool { return a == h.address || a == "" })
	members := replica.Members{
		Cluster: h.data.marked().Cluster,
		Version: o.Term,
		Placed:  o.Placed,
		Invited: invited[:min(len(invited), replica.MembersMax-1)],
	}
	if err := remains.Refound(h.ctx, o.Term, members, h.address, rand.Reader, b.Dropped, append(b.Commands, cmds...)); err != nil {
		return err
	}
	m.logger.Warn("the shard was recovered from this replica; later changes are lost", "since", unfinished.Since, "term", o.Term)
	return nil
}
