package fleet

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
)

// kinds are the machines of a fleet, by the lines that count them, and their names.
var kinds = []struct{ line, name string }{{"gateways", "gateway machines"}, {"stores", "store machines"}, {"redis", "Redis machines"}}

// Limit is how many machines one resource takes by itself.
type Limit struct {
	Resource string // such as CPU; copies where a machine for each is what it takes
	Machines float64
}

// Whole is the number without parts of machines.
func (l Limit) Whole() float64 { return math.Ceil(l.Machines) }

// Limits are the resources of a kind of machine, the one that runs out first in front.
// Kinds are gateways, stores, redis, shards and servers.
func (p *Plan) Limits(kind string) []Limit {
	var list []Limit
	for _, name := range find(kind).names {
		_, resource, found := strings.Cut(name, "_by_")
		switch {
		case !found:
			resource = name
		case resource == "cpu":
			resource = "CPU"
		}
		list = append(list, Limit{resource, p.Figure(name)})
	}
	slices.SortStableFunc(list, func(a, b Limit) int { return cmp.Compare(b.Machines, a.Machines) })
	return list
}

// Change is what the fleet becomes when one line of the model is another.
type Change struct {
	Name, What      string
	Figure          string  // as it is
	Halved, Doubled float64 // machines with half of it, and with twice of it
}

// Sensitivity changes whatever was given, measured or assumed, one thing at a time, the
// weightiest first. What moves the fleet by less than a tenth is left out.
func (p *Plan) Sensitivity() ([]Change, error) {
	all, err := lines()
	if err != nil {
		return nil, err
	}
	var list []Change
	machines := p.Figure("machines")
	weight := func(c Change) float64 {
		return max(math.Abs(c.Halved-machines), math.Abs(c.Doubled-machines)) / machines
	}
	for i := range all {
		if !all[i].leaf() || all[i].name == "sample" { // which is what it was
			continue
		}
		halved, err := p.scaled(scale{all[i].name: 0.5})
		if err != nil {
			return nil, err
		}
		doubled, err := p.scaled(scale{all[i].name: 2})
		if err != nil {
			return nil, err
		}
		c := Change{all[i].name, all[i].what, p.say(all[i].name), halved.Figure("machines"), doubled.Figure("machines")}
		if weight(c) >= 0.1 {
			list = append(list, c)
		}
	}
	slices.SortStableFunc(list, func(a, b Change) int { return cmp.Compare(weight(b), weight(a)) })
	return list, nil
}

// scale is by what lines are multiplied, by their names.
type scale map[string]float64

// scaled is the same fleet with some lines multiplied. Shares end at 100 %.
func (p *Plan) scaled(by scale) (*Plan, error) {
	lines := map[string]float64{}
	for name, factor := range by {
		lines[name] = p.Figure(name) * factor
		if p.unit(name) == "%" {
			lines[name] = min(lines[name], 100)
		}
	}
	return p.with(lines)
}

// with is the same fleet with other values for some lines, in their units.
func (p *Plan) with(lines map[string]float64) (*Plan, error) {
	changed := map[string]float64{}
	maps.Copy(changed, p.changed)
	maps.Copy(changed, lines)
	return computePlan(p.measured, changed)
}

// low is the low end of the estimate, of which p is the high end. A busy gateway shares each wake-up among more messages.
func (p *Plan) low() (*Plan, error) {
	return p.with(map[string]float64{"gateway": min(p.Figure("gateway"), p.Figure("gateway_busy"))})
}

// scenario is another fleet, in words: some lines multiplied, or with other values.
type scenario struct {
	What string
	by   scale
	to   map[string]float64
}

// savings make the fleet smaller, each on top of those before it.
var savings = []scenario{
	{What: "Archive messages four times sooner", by: scale{"local": 0.25}},
	{What: "Halve the CPU per message, with fewer socket reads and writes", by: scale{"direct": 0.5}},
	{What: "Halve Redis lookups, with more caching", by: scale{"lookups": 0.5}},
}

// others are fleets for others.
var others = []scenario{
	{What: "One tenth of the load", by: scale{"users": 0.1, "connections": 0.1, "peak": 0.1, "daily": 0.1}},
	{What: "One hundredth of the load", by: scale{"users": 0.01, "connections": 0.01, "peak": 0.01, "daily": 0.01}},
	{What: "All messages encrypted", to: map[string]float64{"encrypted": 100}},
	{What: "No messages encrypted", to: map[string]float64{"encrypted": 0}},
	{What: "Twice as many group messages", by: scale{"groups_10": 2, "groups_50": 2, "groups_500": 2}},
	{What: "All history on local disks", to: map[string]float64{"local": 1e6}},
}

// Row is a fleet of a table.
type Row struct {
	What string
	*Plan
}

// Savings are fleets that get smaller, each by one more change.
func (p *Plan) Savings() (rows []Row, err error) {
	for _, s := range savings {
		if p, err = p.scaled(s.by); err != nil {
			return nil, err
		}
		rows = append(rows, Row{s.What, p})
	}
	return rows, nil
}

// Others are fleets that differ by one thing each.
func (p *Plan) Others() (rows []Row, err error) {
	for _, s := range others {
		other, err := p.scaled(s.by)
		if err == nil {
			other, err = other.with(s.to)
		}
		if err != nil {
			return nil, err
		}
		rows = append(rows, Row{s.What, other})
	}
	return rows, nil
}
