package restore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
)

// A restore that a server runs has nobody to empty a directory or to run a command again. So it has no time limit,
// and deletes its own uncommitted work when the coordinator has another plan, or when a node turns out to have data.

// ErrDataExists says that the restore must be abandoned, because one of the nodes has data.
var ErrDataExists = errors.New("a node has data")

// errOtherPlan is the coordinator's objection to a node that has part of another restore.
var errOtherPlan = errors.New("the first of --peers has begun another restore")

// errSuperseded ends an attempt in which another node fails, and whose plan is superseded.
var errSuperseded = errors.New("a node cannot restore the chosen backup, and the location has a newer one")

const (
	supersededEvery = 10 * time.Second

	forever    = 100 * 365 * 24 * time.Hour
	watchEvery = time.Second
)

// Phase is how far the restore in a data directory has come.
type Phase int

// The phases, in order.
const (
	None      Phase = iota // there is none, or it is over
	Due                    // the nodes have agreed on nothing yet
	Planned                // the directory has part of the data
	Committed              // it has its whole share
)

// PhaseOf returns the phase of a restore that a server is to continue. It leaves an uncommitted one of
// "parley cluster restore" to that command, and then refuses to open the directory.
func PhaseOf(data string) (Phase, error) {
	s, err := readState(data)
	switch {
	case errors.Is(err, fs.ErrNotExist), member.IsNode(data):
		return None, nil
	case err != nil, s.Finished, !s.Unattended && (!s.Committed || !isThere(filepath.Join(data, engine.RestoringFile))):
		return None, err
	case s.Plan == nil:
		return Due, nil
	case s.Committed:
		return Committed, nil
	}
	return Planned, nil
}

func readState(data string) (s restoreState, err error) {
	text, err := os.ReadFile(filepath.Join(data, StateFile))
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	return s, err
}

// MarkDue begins a restore in the directory of a stopped, empty node.
func MarkDue(data string) error {
	return member.Disown(data, func() error {
		entries, err := os.ReadDir(data)
		if err != nil {
			return err
		}
		r := &clusterRestore{Config: Config{Data: data}}
		return r.change(func(s *restoreState) {
			s.Unattended = true
			for _, e := range entries {
				s.Kept = append(s.Kept, e.Name())
			}
		})
	})
}

// Abandon deletes an uncommitted restore, and leaves the directory as MarkDue found it.
func Abandon(data string) (err error) {
	lock, err := lockData(data)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	r := &clusterRestore{Config: Config{Data: data}}
	r.state, err = readState(data)
	if err == nil {
		err = r.reset()
	}
	for _, name := range []string{engine.RestoringFile, StateFile} {
		if err == nil {
			err = errors.Join(os.RemoveAll(filepath.Join(data, name)), durable.SyncDir(vfs.Default, data))
		}
	}
	return err
}

// reset forgets the plan, and then deletes what was built for it.
func (r *clusterRestore) reset() error {
	if r.saved().Committed {
		return fmt.Errorf("%s has its share of a finished restore", r.Data)
	}
	if err := r.change(func(s *restoreState) { *s = restoreState{Unattended: true, Kept: s.Kept} }); err != nil {
		return err
	}
	kept := append([]string{"lost+found", lockFile, StateFile, engine.RestoringFile}, r.saved().Kept...)
	entries, err := os.ReadDir(r.Data)
	for _, e := range entries {
		if !slices.Contains(kept, e.Name()) && !strings.HasPrefix(e.Name(), ".") {
			err = errors.Join(err, os.RemoveAll(filepath.Join(r.Data, e.Name())))
		}
	}
	return errors.Join(err, durable.SyncDir(vfs.Default, r.Data))
}

// Attempt is Run for a directory whose Phase is not None. location names c.From. After ErrDataExists call Abandon, and
// after any other error Attempt again.
func Attempt(ctx context.Context, c Config, location string) (*Result, error) {
	c.Timeout = forever
	return run(ctx, &clusterRestore{Config: c, unattended: true, location: location})
}

// resume prepares the saved state for the current arguments. Only the coordinator knows that a plan is not
// committed, so the others keep theirs until it objects.
func (r *clusterRestore) resume() error {
	s := r.saved()
	changed := s.Arguments != r.arguments() || (s.Unattended && s.Location != r.location)
	if s.Plan == nil || (!s.Committed && changed && r.self() == r.coordinator()) {
		if err := r.reset(); err != nil {
			return err
		}
	}
	return r.change(func(s *restoreState) { s.Unattended, s.Arguments, s.Location = true, r.arguments(), r.location })
}

// superseded reports on the coordinator whether the location has another backup to restore than that of the uncommitted
// plan. The planned one or its log may then have been pruned. A location that looks empty may only be unmounted.
func (r *clusterRestore) superseded(ctx context.Context) bool {
	s := r.saved()
	if r.self() != r.coordinator() || s.Plan == nil || s.Committed {
		return false
	}
	b, err := backup.Choose(ctx, r.From, r.Backup, r.To)
	return err == nil && b.ID != s.Plan.Backup
}

// status is what other nodes and tools see. It names no peers, so that no release founds a cluster beside it.
func (r *clusterRestore) status() *peer.Status {
	status := &peer.Status{Self: r.self(), Empty: true, Hold: true, Nodes: []peer.Node{
		{Address: r.self(), Role: peer.RoleNone, Reachable: true, State: peer.StateRestoring},
	}}
	if s := r.saved(); s.Committed {
		status.Empty, status.Cluster = false, s.Plan.Cluster
	}
	return status
}

// watch follows the other nodes until ctx ends.
func (r *clusterRestore) watch(ctx context.Context) error {
	client := peer.NewClient(r.Addresses, r.tls)
	client.Logger = r.Logger
	defer client.Close()
	for checked := (time.Time{}); ctx.Err() == nil; timing.Sleep(ctx, watchEvery) {
		if r.meeting != nil && r.meeting.hasFailingNode() && time.Since(checked) >= supersededEvery {
			checked = time.Now()
			if r.superseded(ctx) {
				return errSuperseded
			}
		}
		for _, a := range client.Ask(ctx, r.Addresses[1:]) {
			if a.Err != nil || a.Status.Self != a.Address {
				continue
			}
			if err := r.observe(a.Status); err != nil {
				return err
			}
		}
	}
	return nil
}

// observe learns from another node's status what its reports can no longer say.
func (r *clusterRestore) observe(other *peer.Status) error {
	s, left := r.saved(), other.Node(other.Self).State != peer.StateRestoring
	switch {
	case s.Committed && left && r.meeting != nil && !slices.Contains(s.Done, other.Self):
		return r.change(func(s *restoreState) { s.Done = append(slices.Clip(s.Done), other.Self) })
	case s.Committed, other.Empty:
	case s.Plan != nil && other.Cluster == s.Plan.Cluster:
		if r.meeting == nil && !slices.ContainsFunc(r.own(), func(p plannedShard) bool { _, built := s.Built[p.From]; return !built }) {
			return r.change(func(s *restoreState) { s.Committed = true })
		}
	case s.Plan == nil || other.Cluster != 0: // a restored node names its cluster only once its store is open
		return fmt.Errorf("%w: %s", ErrDataExists, other.Self)
	}
	return nil
}
