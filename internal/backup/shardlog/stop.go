package shardlog

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/tiering/object"
)

// That a leader has stopped and shipped its term does not show that the log is complete, because it may have
// had a successor. So each node also leaves a note when it stops, and empties it when it starts. Any
// acknowledged entry is on one of a majority of stopped voters, and without them nothing more is acknowledged.

// notesPrefix is among the marks, where release 0.3.0 reads a note as claims that say nothing.
const notesPrefix = marksDir + "node-"

// StoppedReplica is what a voter had when its node stopped gracefully.
type StoppedReplica struct {
	Address   string    `json:"address"`
	At        time.Time `json:"at"`
	LastIndex uint64    `json:"last_index"` // of its log
	LastTerm  uint64    `json:"last_term"`
	Voters    []string  `json:"voters"`  // their addresses
	Version   uint64    `json:"version"` // of that membership
}

// Note replaces the note of the node at an address. A node that runs has no stopped replicas.
func (l Log) Note(ctx context.Context, address string, stopped map[shard.ID]StoppedReplica) error {
	if _, err := l.Store.Stat(ctx, l.prefix()+begunObject); errors.Is(err, object.ErrNotFound) {
		return ErrNotBegun
	} else if err != nil {
		return err
	}
	body, err := json.Marshal(stopped)
	if err != nil {
		return err
	}
	name := sha256.Sum256([]byte(address))
	return l.put(ctx, fmt.Sprintf("%s%s%x", l.prefix(), notesPrefix, name[:8]), body)
}

// stoppedReplicas reads all notes.
func (l Log) stoppedReplicas(ctx context.Context) (map[shard.ID][]StoppedReplica, error) {
	all := make(map[shard.ID][]StoppedReplica)
	for info, err := range l.Store.List(ctx, l.prefix()+notesPrefix) {
		if err != nil {
			return nil, err
		}
		body, err := l.get(ctx, info.Name)
		if errors.Is(err, object.ErrNotFound) { // it was pruned
			continue
		} else if err != nil {
			return nil, err
		}
		var note map[shard.ID]StoppedReplica
		if json.Unmarshal(body, &note) != nil {
			return nil, fmt.Errorf("%w: cannot decode %s", ErrDamaged, info.Name)
		}
		for id, r := range note {
			all[id] = append(all[id], r)
		}
	}
	return all, nil
}

// endsWithStop reports whether a majority of a shard's voters has stopped without an acknowledged entry after
// the target's last. termShipped says that the leader of that entry has shipped its whole term.
func endsWithStop(t *Target, termShipped bool, stopped []StoppedReplica) bool {
	var newest StoppedReplica
	for _, r := range stopped {
		if r.Version >= newest.Version {
			newest = r
		}
	}
	count, recent := 0, false
	for _, r := range stopped {
		covered := r.LastTerm < t.Term || (r.LastTerm == t.Term && (termShipped || r.LastIndex <= t.Last))
		if covered && slices.Contains(newest.Voters, r.Address) {
			count++
			recent = recent || t.Until.Sub(r.At) <= lagMax // otherwise they have run again, and could not say so
		}
	}
	return !t.Gap && recent && count > len(newest.Voters)/2
}

// Stopped reports whether the logs of all targets end with a graceful stop, and so lack no acknowledged entry.
func Stopped(targets []Target) bool {
	return !slices.ContainsFunc(targets, func(t Target) bool { return !t.Stopped })
}

// ErrGap says that a restore from the latest backup would not reach the end of a shard's log.
var ErrGap = errors.New("the shipped log has a gap after the latest backup")

// CheckReaches returns ErrGap unless the log leads from a backup to the last entries of some leaders that have Ended.
// A split that is not shipped yet is left to the leader of the shard that was split.
func (l Log) CheckReaches(ctx context.Context, bases []Base, leaders []Leader) error {
	bases = slices.DeleteFunc(slices.Clone(bases), func(b Base) bool {
		return !slices.ContainsFunc(leaders, func(x Leader) bool { return b.Has(x.Shard) })
	})
	targets, err := l.Plan(ctx, bases, time.Time{})
	if err != nil {
		return err
	}
	for _, x := range leaders {
		if !slices.ContainsFunc(targets, func(t Target) bool {
			short := t.From == x.Shard && ((t.Term <= x.Term && t.Last < x.Last) || recovered(t.Term, x.Term))
			return t.Has(x.Shard) && !t.Gap && !short
		}) {
			return fmt.Errorf("shard %d: %w", x.Shard, ErrGap)
		}
	}
	return nil
}
