package fleet

import (
	"errors"
	"fmt"
	"sync"
)

// ErrInput is wrapped by the error for an unknown name or an impossible value.
var ErrInput = errors.New("fleet: invalid input")

// Plan is a fleet, computed.
type Plan struct {
	measured Measurements
	changed  map[string]float64
	figures  map[string]quantity
}

// parsed is a line, ready to be computed.
type parsed struct {
	line
	*formula
	scale float64 // of its unit
	of    dimension
	given bool
}

// leaf says whether the line depends on no other: it is measured, assumed or given.
func (p *parsed) leaf() bool { return len(p.names) == 0 }

// lines are those of the sheet, in its order.
var lines = sync.OnceValues(func() ([]parsed, error) { return parse(sheet) })

func parse(sheet []section) (list []parsed, err error) {
	for _, s := range sheet {
		for _, l := range s.lines {
			p := parsed{line: l, given: s.given}
			if p.formula, err = parseFormula(l.is); err != nil {
				return nil, err
			}
			if p.scale, p.of, err = parseUnit(l.unit); err != nil {
				return nil, err
			}
			list = append(list, p)
		}
	}
	return list, nil
}

// New computes a fleet. What is changed replaces lines of the model by their names, in
// their units.
func New(measured Measurements, changed map[string]float64) (*Plan, error) {
	if err := checkChanged(changed); err != nil {
		return nil, err
	}
	p, err := computePlan(measured, changed)
	if err != nil {
		return nil, err
	}
	if err := p.checkFigures(); err != nil {
		return nil, err
	}
	return p, nil
}

// computePlan is New without its checks. The variants of a plan change one line at a time, and may contradict the others.
func computePlan(measured Measurements, changed map[string]float64) (*Plan, error) {
	all, err := lines()
	if err != nil {
		return nil, err
	}
	p := &Plan{measured: measured, changed: changed, figures: make(map[string]quantity, len(all))}
	for i := range all {
		if err := p.add(&all[i]); err != nil {
			return nil, fmt.Errorf("fleet: %s = %s: %w", all[i].name, all[i].is, err)
		}
	}
	return p, nil
}

// add computes one line. What is measured, assumed or changed is in the line's unit;
// what is computed of others must come out in it.
func (p *Plan) add(l *parsed) error {
	if v, ok := p.changed[l.name]; ok {
		p.figures[l.name] = quantity{v * l.scale, l.of}
		return nil
	}
	q, err := compute(l.tree, p.look)
	if err != nil {
		return err
	}
	if l.leaf() {
		q = quantity{q.value * l.scale, l.of}
	}
	if q.of != l.of {
		return fmt.Errorf("%w: the result is not in %q", errUnits, l.unit)
	}
	p.figures[l.name] = q
	return nil
}

func (p *Plan) look(name string) (quantity, error) {
	if q, ok := p.figures[name]; ok {
		return q, nil
	}
	v, err := p.measured.value(name)
	return quantity{value: v}, err
}

// Figure is a line's value in its unit; zero for one that is not there.
func (p *Plan) Figure(name string) float64 {
	if l := find(name); l != nil {
		return p.figures[name].value / l.scale
	}
	return 0
}

func (p *Plan) unit(name string) string {
	if l := find(name); l != nil {
		return l.unit
	}
	return ""
}

// find is the line of a name, nil where there is none.
func find(name string) *parsed {
	all, _ := lines()
	for i := range all {
		if all[i].name == name {
			return &all[i]
		}
	}
	return nil
}
