package events

import (
	"encoding/binary"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
)

// After a restore, an epoch begins where events were lost, so only a later cursor needs a gap. After a
// rollback of disks it begins late, when positions have been reused, so every earlier cursor needs one.

const (
	// lateKey is the replicated value with the last lateKept incarnations (8) whose epochs began late.
	lateKey  = "events/late"
	lateKept = 16
)

// LateEpoch returns the value that marks the epoch of a new incarnation as late.
func LateEpoch(e *engine.Engine, to parley.Incarnation) (engine.Value, error) {
	list, err := engine.ValuesOf(e).Get(lateKey)
	list = slices.Clone(list[max(len(list)-8*(lateKept-1), 0):])
	return engine.Value{Key: lateKey, Value: binary.LittleEndian.AppendUint64(list, uint64(to))}, err
}

// nextLate returns where the first late epoch after a position begins, or 0.
func (r *reader) nextLate(after chat.Position) (chat.Position, error) {
	e := r.outbox.Service.Engine()
	if engine.ReplicaOf(e) == nil {
		return 0, nil
	}
	epochs := r.outbox.State().Epochs
	for _, epoch := range epochs[min(len(epochs), 1):] { // the first began when the outbox was turned on
		if epoch.From <= after {
			continue
		}
		list, err := engine.ValuesOf(e).Get(lateKey)
		if err != nil {
			return 0, err
		}
		for ; len(list) >= 8; list = list[8:] {
			if parley.Incarnation(binary.LittleEndian.Uint64(list)) == epoch.Incarnation {
				return epoch.From, nil
			}
		}
	}
	return 0, nil
}

// scanForFeed is scan with a gap at each late epoch.
func (r *reader) scanForFeed(sel *selection) error {
	late, err := r.nextLate(sel.after)
	if err != nil {
		return err
	} else if late == 0 {
		return r.scan(sel)
	}
	err = r.scanToEpoch(*sel, late)
	r.full = true // the gap follows
	return err
}
