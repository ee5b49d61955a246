package replica

import (
	"context"
	"errors"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
)

// Alone leads a restored store without raft and without a log: every entry is applied at once,
// and is durable only after Finish.
type Alone struct {
	engine   *engine.Engine
	proposed chan struct{}
	stop     chan struct{}
	stopped  chan error
}

// LeadAlone makes a replicated engine take commands. Call Finish before the engine is closed.
func LeadAlone(e *engine.Engine) (*Alone, error) {
	a := &Alone{engine: e, proposed: make(chan struct{}, 1), stop: make(chan struct{}), stopped: make(chan error, 1)}
	r := engine.ReplicaOf(e)
	cut := r.Cut()
	entry := engine.Entry{Index: cut.Index + 1, Term: cut.Term + 1, Members: cut.Members}
	r.Start(a)
	if err := r.Feed(entry); err != nil {
		return nil, err
	}
	r.Elected(entry.Term)
	r.Lead(entry.Term)
	go func() { a.stopped <- a.feed(r, entry) }()
	return a, nil
}

func (a *Alone) feed(r *engine.Replica, entry engine.Entry) error {
	defer r.Resign()
	for {
		entry.Data = r.Take(entry.Term)
		if entry.Data != nil {
			entry.Index++
			if err := r.Feed(entry); err != nil {
				return err
			}
			continue
		}
		select {
		case <-a.proposed:
		case <-a.stop:
			return nil
		}
	}
}

// Finish flushes what was applied, and stops leading.
func (a *Alone) Finish(ctx context.Context) error {
	err := a.engine.Checkpoint(ctx)
	close(a.stop)
	return errors.Join(err, <-a.stopped)
}

// Proposed implements engine.Consensus.
func (a *Alone) Proposed() {
	select {
	case a.proposed <- struct{}{}:
	default:
	}
}

// Flushed implements engine.Consensus.
func (*Alone) Flushed(engine.ReplicaCut) {}

// Renew implements engine.Consensus.
func (*Alone) Renew() {}

// Renewed implements engine.Consensus.
func (*Alone) Renewed() bool { return true }

// NewID draws the ID of a cluster.
func NewID(random io.Reader) (ID, error) { return newID(random) }

// Refound makes the restored copy of a shard the only member of its group in a new cluster. It
// closes the engine.
func Refound(fs vfs.FS, data string, e *engine.Engine, cluster ID, address string, random io.Reader) error {
	err := fs.RemoveAll(fs.PathJoin(data, Dir))
	id, idErr := Identify(fs, data, random)
	if err := errors.Join(err, idErr); err != nil {
		return errors.Join(err, e.Close())
	}
	m := Members{Cluster: cluster, Members: []Member{{ID: id, Address: address}}, VotersMin: 1, Placed: true}
	return engine.ReplaceMembers(e, m.encode())
}
