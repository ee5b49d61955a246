package member

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// A replica that has stopped with replica.ErrForked may have the only copy of acknowledged messages.
// It never runs again. Its store is linked into divergedDir, which only the operator empties.

const (
	divergedDir  = "diverged"
	divergedFile = "DIVERGED" // in replica.Dir

	// compareWithin limits the wait for another member's history, unless the replica is about to be deleted.
	compareWithin = 5 * time.Second
)

// divergence is the content of divergedFile.
type divergence struct {
	Name string `json:"name"`           // in divergedDir
	Kept bool   `json:"kept,omitempty"` // that directory was completed
}

func (m *Member) raftDir() *dataDirectory {
	return &dataDirectory{directory: directory{path: m.dir.join(replica.Dir)}}
}

// divergence reports false unless the replica is marked as diverged.
func (m *Member) divergence() (d divergence, marked bool) {
	if _, err := os.Stat(m.raftDir().join(divergedFile)); err != nil {
		return d, false
	}
	if m.raftDir().readJSON(divergedFile, &d) != nil || d.Name == "" {
		d = m.newDivergence()
	}
	return d, true
}

func (m *Member) newDivergence() divergence {
	return divergence{Name: fmt.Sprintf("shard-%d-%s", m.id, time.Now().UTC().Format("20060102T150405Z"))}
}

func (m *Member) keptAt(d divergence) string {
	return filepath.Join(m.host.data.path, divergedDir, d.Name)
}

// unlessForked returns why a replica has closed, but keeps one with lost entries from being replaced or deleted.
func (m *Member) unlessForked(cause error) error {
	deletes := errors.Is(cause, replica.ErrReleased) || (errors.Is(cause, replica.ErrNotMember) && !m.alone())
	switch _, marked := m.divergence(); {
	case marked && errors.Is(cause, replica.ErrForked):
		return cause
	case marked:
		return fmt.Errorf("%w; cannot set its data aside: %v", replica.ErrForked, cause) //nolint:errorlint // the cause must not be acted on
	case errors.Is(cause, replica.ErrForked):
	case !errors.Is(cause, replica.ErrBehind) && !errors.Is(cause, replica.ErrNotMember), !m.contradicted(compareWithin, deletes):
		return cause
	}
	if err := m.raftDir().writeJSON(divergedFile, m.newDivergence()); err != nil {
		return fmt.Errorf("%w; cannot set its data aside: %w", replica.ErrForked, err)
	}
	return fmt.Errorf("%w: it has diverged", replica.ErrFenced) // the store is opened again, for setAside
}

// contradicted reports whether the shard has gone on without entries that the closed replica has committed.
// It gives up after a limit, but with insist it waits until a member answers.
func (m *Member) contradicted(limit time.Duration, insist bool) bool {
	h, own := m.host, replica.ReadHistory(vfs.Default, m.dir.path)
	// After a forced recovery, the operator has given up those entries.
	for began := time.Now(); len(own) > 0 && own.Term() >= h.fencing.of(m.id).Term; {
		members, _ := m.shard.Members()
		ctx, cancel := context.WithTimeout(h.ctx, compareWithin)
		answers, answered := h.orderAll(ctx, members, peer.Order{History: &m.id}), false
		cancel()
		for _, a := range answers {
			if slices.ContainsFunc(a.Survivors, func(x peer.Survivor) bool { return own.Contradicts(x.History) }) {
				return true
			}
			answered = answered || len(a.Survivors) > 0
		}
		overdue := time.Since(began) >= limit
		if answered || (overdue && !insist) || !timing.Sleep(h.ctx, formInterval) {
			break
		}
		if overdue {
			m.enter(peer.StateStarting, "the replica was removed; it is deleted once a member of its shard has compared their logs")
		}
	}
	return false
}

// history answers peer.Order.History.
func (h *Host) history(ctx context.Context, id shard.ID) []peer.Survivor {
	g := h.Member(id).Group()
	if g == nil {
		return nil
	}
	done := make(chan replica.History, 1)
	g.History(func(x replica.History) { done <- x })
	select {
	case x := <-done:
		if x != nil {
			return []peer.Survivor{{History: x}}
		}
	case <-g.Done():
	case <-ctx.Done():
	}
	return nil
}

// setAside takes the place of running a replica that is marked as diverged.
func (m *Member) setAside(e *engine.Engine, d divergence) error {
	if d.Kept {
		return replica.ErrForked
	}
	h, to := m.host, m.keptAt(d)
	remains, err := replica.ReadRemains(vfs.Default, m.dir.path, e)
	if err == nil {
		err = remains.Salvage(h.ctx)
	}
	if err != nil {
		return err
	}
	err = errors.Join(h.losses.report(Loss(e.Incarnation())), os.RemoveAll(to), durable.MakeDir(vfs.Default, filepath.Dir(to)))
	if err == nil {
		_, err = e.Snapshot(h.ctx, to)
	}
	if err == nil {
		err = syncTree(filepath.Dir(to))
	}
	if err == nil {
		err = m.raftDir().writeJSON(divergedFile, divergence{d.Name, true})
	}
	if err != nil {
		return err
	}
	return replica.ErrForked
}

func syncTree(root string) error {
	return filepath.WalkDir(root, func(path string, _ os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		return errors.Join(f.Sync(), f.Close())
	})
}

// holdDiverged returns nil once the replica may be deleted: its store is set aside, and the operator
// has taken that away or the shard has removed the member.
func (m *Member) holdDiverged(cause error) error {
	h := m.host
	d, _ := m.divergence()
	detail := fmt.Sprintf(`%v; read them with "parley cluster lost %s", and move that directory elsewhere to let the replica rejoin`,
		cause, m.keptAt(d))
	id, _ := replica.ReadID(vfs.Default, m.dir.path) // 0 if its state is damaged too
	m.identify(id)
	if !d.Kept {
		if err := h.losses.report(Loss(id)); err != nil {
			m.logger.Error("cannot store that clients must be notified of lost messages", "err", err)
		}
		detail = fmt.Sprintf("%v; repair that and restart the node", cause)
		h.losses.unkept.Add(1)
	}
	m.logger.Error("acknowledged messages were lost; see docs/operate/rollbacks.md", "err", detail)
	m.enter(peer.StateStopped, detail)
	m.bound.Store(uint32(m.id))
	for signal(h.recheck); timing.Sleep(h.ctx, time.Second); {
		if _, err := os.Stat(m.keptAt(d)); d.Kept && (errors.Is(err, os.ErrNotExist) || m.removed() != nil) {
			return nil
		}
	}
	return h.ctx.Err()
}

// Diverged counts the stores with lost messages that the node keeps.
func (h *Host) Diverged() int {
	entries, _ := os.ReadDir(h.data.join(divergedDir)) // it is usually missing
	entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool { return !strings.HasPrefix(e.Name(), "shard-") })
	return len(entries) + int(h.losses.unkept.Load())
}
