package rules

import (
	"testing"

	"github.com/parleychat/parley/engine"
)

func TestRepeatableChangesLeaveSpaceForDeletions(t *testing.T) {
	for _, c := range []struct {
		kind          uint8
		ample, scarce bool
	}{{KindDelete, true, true}, {KindRevoke, true, true}, {KindFreeze, true, false}, {KindBan, true, false}, {KindConnect, false, false}} {
		var m Machine
		command := &engine.Command{Kind: c.kind}
		if ample, scarce := m.UsesReserve(command, false), m.UsesReserve(command, true); ample != c.ample || scarce != c.scarce {
			t.Errorf("kind %d is accepted: %v, and %v when space is scarce", c.kind, ample, scarce)
		}
	}
}

func TestOnlyAnErasureChangesAProfileWhenSpaceIsScarce(t *testing.T) {
	for what, want := range map[uint8]bool{ChangeName | ChangePicture: true, ChangePrivacy: false} {
		command := &engine.Command{Kind: KindProfile, Body: AppendProfile(nil, [16]byte{1}, what, &Account{})}
		if got := new(Machine).UsesReserve(command, true); got != want {
			t.Errorf("a change of the fields %b is accepted: %v", what, got)
		}
	}
}
