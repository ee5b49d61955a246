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

// checkFigures refuses values that contradict each other, or that a formula cannot use.
func (p *Plan) checkFigures() error {
	const rounding = 1 + 1e-9
	groups, mean := p.Figure("groups_10")+p.Figure("groups_50")+p.Figure("groups_500"), p.figures["daily"].value
	switch {
	case groups > 100*rounding:
		return fmt.Errorf("%w: groups_10, groups_50 and groups_500 add up to %s %% of the messages", ErrInput, round(groups))
	case p.Figure("connections") > p.Figure("users")*devicesMax*rounding:
		return fmt.Errorf("%w: connections (%s) must not exceed users (%s) times their limit of %d devices; set both",
			ErrInput, round(p.Figure("connections")), round(p.Figure("users")), devicesMax)
	case mean > p.Figure("peak")*rounding:
		return fmt.Errorf("%w: peak (%s) must be at least the mean rate of daily, which is %s messages/s; set both",
			ErrInput, p.say("peak"), round(mean))
	}
	all, _ := lines() // they have been computed
	for i := range all {
		if v := p.Figure(all[i].name); math.IsNaN(v) || math.IsInf(v, 0) {
			return fmt.Errorf("%w: %s = %s has no finite value; one of its inputs is 0 or too large", ErrInput, all[i].name, all[i].is)
		}
	}
	return nil
}
