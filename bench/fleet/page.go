package fleet

import (
	"encoding/json"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
)

// server returns the plan for a standalone server. A small audience is more often
// online at the same time than a large one, and has sharper peaks.
func (p *Plan) server(users float64) (*Plan, error) {
	daily := 40 * users
	return p.with(map[string]float64{
		"users": users, "connections": users / 2, "online": 50, "daily": daily, "peak": 10 * daily / 86400, "history": 1,
	})
}

// WriteJSON writes every figure by its name, with its unit, as one object.
func (p *Plan) WriteJSON(w io.Writer) error {
	type figure struct {
		Value float64 `json:"value"`
		Unit  string  `json:"unit,omitempty"`
	}
	all, err := lines()
	if err != nil {
		return err
	}
	figures := make(map[string]figure, len(all))
	for _, l := range all {
		figures[l.name] = figure{p.Figure(l.name), l.unit}
	}
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(map[string]any{"schema": 1, "figures": figures})
}

// say is a figure with its unit.
func (p *Plan) say(name string) string {
	return strings.TrimSpace(round(p.Figure(name)) + " " + p.unit(name))
}

// round writes a number with three digits that count, or whole, with a comma at each
// thousand.
func round(v float64) string {
	if math.IsInf(v, 0) || math.IsNaN(v) {
		return "unbounded"
	}
	if v < 0 {
		return "-" + round(-v)
	}
	if v != math.Trunc(v) || v >= 1e6 {
		v, _ = strconv.ParseFloat(strconv.FormatFloat(v, 'e', 2, 64), 64)
	}
	whole, part, found := strings.Cut(strconv.FormatFloat(v, 'f', -1, 64), ".")
	for i := len(whole) - 3; i > 0; i -= 3 {
		whole = whole[:i] + "," + whole[i:]
	}
	if found {
		return whole + "." + part
	}
	return whole
}

// Section is some lines of the model for the page.
type Section struct {
	Title string
	Lines []Line
}

// Line is a figure, and how it came about.
type Line struct{ Name, Figure, How, What string }

// Sections are all lines, in their order.
func (p *Plan) Sections() (list []Section) {
	for _, s := range sheet {
		section := Section{Title: s.title}
		for _, l := range s.lines {
			section.Lines = append(section.Lines, Line{l.name, p.say(l.name), p.how(find(l.name)), l.what})
		}
		list = append(list, section)
	}
	return list
}

func (p *Plan) how(l *parsed) string {
	_, changed := p.changed[l.name]
	switch {
	case changed:
		return "set"
	case len(l.measurements) > 0:
		return "measured: `" + l.is + "`"
	case !l.leaf():
		return "`" + l.is + "`"
	case l.given:
		return "given"
	}
	return "assumed"
}

// Source is a file of measurements that the model uses.
type Source struct {
	Name, File, Command string
	Foreign             float64 // per cent of the machine that others took meanwhile
}

// Sources are the files that are used, by their names.
func (p *Plan) Sources() (list []Source) {
	all, _ := lines()
	for i := range all {
		for _, m := range all[i].measurements {
			name, _, _ := strings.Cut(m, ".")
			r := p.measured[name]
			if s := (Source{name, r.File, r.Command, r.Foreign}); !slices.Contains(list, s) {
				list = append(list, s)
			}
		}
	}
	if r, ok := p.measured[smallServer]; ok {
		list = append(list, Source{smallServer, r.File, r.Command, r.Foreign})
	}
	slices.SortFunc(list, func(a, b Source) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// Kind is what there is of one kind of machine, and why.
type Kind struct {
	Name     string
	Machines float64
	Limits   []Limit
}

// Kinds are gateways, stores and Redis.
func (p *Plan) Kinds() (list []Kind) {
	for _, k := range kinds {
		list = append(list, Kind{k.name, p.Figure(k.line), p.Limits(k.line)})
	}
	return list
}
