package fleet

import (
	"fmt"
	"maps"
	"math"
	"slices"
)

// checkChanged refuses a value that its line cannot have, whatever the other lines are.
func checkChanged(changed map[string]float64) error {
	for _, name := range slices.Sorted(maps.Keys(changed)) {
		l, v, wrong := find(name), changed[name], ""
		switch {
		case l == nil:
			wrong = "the model has no such name; --formulas lists them"
		case math.IsNaN(v) || math.IsInf(v, 0):
			wrong = "it must be a finite number"
		case v < 0:
			wrong = "it must not be negative"
		case l.unit == "%" && v > 100:
			wrong = "a share must not be above 100 %"
		case name == "spare" && v < 1:
			wrong = "the factor for headroom must be at least 1"
		case name == "copies" && (v < 1 || v > nodesMax || v != math.Trunc(v)):
			wrong = fmt.Sprint("it must be a whole number from 1 to ", nodesMax)
		default:
			continue
		}
		return fmt.Errorf("%w: %s=%v: %s", ErrInput, name, v, wrong)
	}
	return nil
}

// rounding is the factor by which a computed value may exceed a limit.
const rounding = 1 + 1e-9

// checkFigures refuses values that a formula cannot use.
func (p *Plan) checkFigures() error {
	if groups := p.Figure("groups_10") + p.Figure("groups_50") + p.Figure("groups_500"); groups > 100*rounding {
		return fmt.Errorf("%w: groups_10, groups_50 and groups_500 add up to %s %% of the messages", ErrInput, round(groups))
	}
	all, _ := lines() // they have been computed
	for i := range all {
		if v := p.Figure(all[i].name); math.IsNaN(v) || math.IsInf(v, 0) {
			return fmt.Errorf("%w: %s = %s has no finite value; one of its inputs is 0 or too large", ErrInput, all[i].name, all[i].is)
		}
	}
	return nil
}

// contradictions describes inputs that no real load has together. They are not errors, because a caller who
// sets one of them may read only the results that depend on it.
func (p *Plan) contradictions() []string {
	var all []string
	if p.Figure("connections") > p.Figure("users")*devicesMax*rounding {
		all = append(all, fmt.Sprintf("connections (%s) exceed users (%s) times their limit of %d devices, so set both",
			round(p.Figure("connections")), round(p.Figure("users")), devicesMax))
	}
	if mean := p.figures["daily"].value; mean > p.Figure("peak")*rounding {
		all = append(all, fmt.Sprintf("peak (%s) is below the mean rate of daily (%s messages/s), so set both", p.say("peak"), round(mean)))
	}
	return all
}
