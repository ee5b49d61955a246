package rules

import (
	"testing"

	"github.com/parleychat/parley/engine"
)

func TestRepeatableChangesLeaveSpaceForDeletions(t *testing.T) {
	for _, c := range []struct {
		kind          uint8
		ample, scarce bool
	}{{KindDelete, true, true}, {KindRevoke, true, true}, {KindFreeze, true, false}, {KindBlock, true, false}, {KindConnect, false, false}} {
		var m Machine
		command := &engine.Command{Kind: c.kind}
		if ample, scarce := m.UsesReserve(command, false), m.UsesReserve(command, true); ample != c.ample || scarce != c.scarce {
			t.Errorf("kind %d is accepted: %v, and %v when space is scarce", c.kind, ample, scarce)
		}
	}
}
