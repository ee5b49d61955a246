package rules

import (
	"fmt"
	"testing"

	"github.com/parleychat/parley"
)

func TestCallGolden(t *testing.T) {
	call := Call{Phase: PhaseEnded, Video: true, Moved: true, Started: 1, Answered: 2, Ended: 3, Follows: 4}
	same(t, fmt.Sprintf("%x", call.AppendTo(nil)), "0503"+"0100000000000000"+"0200000000000000"+"0300000000000000"+"0400000000000000")
	same(t, CallOf(call.AppendTo(nil)), call)
}

func TestOneCallIsOpenUntilItsFinalValue(t *testing.T) {
	r := newRig(t, parley.Group)
	first, second := r.send(bob), r.send(bob)
	for _, step := range []struct {
		seq   parley.Seq
		phase CallPhase
		code  parley.Code
		open  parley.Seq
	}{
		{first, 0, parley.BadRequest, 0},
		{first, PhaseRinging, parley.OK, first},
		{second, PhaseRinging, parley.TooLarge, first},
		{first, PhaseActive, parley.OK, first},
		{first, PhaseEnded, parley.OK, 0},
		{first, PhaseActive, parley.TooLate, 0},
		{first, PhaseMissed, parley.TooLate, 0},
		{second, PhaseRinging, parley.OK, second},
	} {
		r.expect(step.code, r.annotate(bob, step.seq, parley.AnnotationCall, Terms{}, Call{Phase: step.phase}.AppendTo(nil)...))
		same(t, r.row().OpenCall(), step.open)
	}
}
