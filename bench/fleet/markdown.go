package fleet

import (
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
)

// pageText has the placeholders of os.Expand. The server must not link text/template, whose use of reflection stops the
// linker from dropping unused methods.
//
//go:embed page.tmpl
var pageText string

// WritePage writes the estimate in Markdown, with its main inputs and its limits.
func (p *Plan) WritePage(w io.Writer) error {
	values, err := p.pageValues()
	if err != nil {
		return err
	}
	text := os.Expand(p.pageTemplate(), func(key string) string {
		if path, ok := strings.CutPrefix(key, "measured "); ok {
			v, missing := p.measured.value(path)
			err = errors.Join(err, missing)
			return round(v)
		}
		value, ok := values[key]
		if !ok {
			err = errors.Join(err, fmt.Errorf("page.tmpl has the unknown placeholder %q", key))
		}
		return value
	})
	if err != nil {
		return err
	}
	_, err = io.WriteString(w, text)
	return err
}

// smallServer is a result that the page shows if it exists, and that no formula uses.
const smallServer = "small_server"

// pageTemplate returns pageText without the lines that are marked for other results.
func (p *Plan) pageTemplate() string {
	_, small := p.measured[smallServer]
	applies := map[string]bool{"[one rate": !p.fitted(), "[two rates": p.fitted(), "[1 GB": small}
	var text strings.Builder
	for line := range strings.Lines(pageText) {
		mark, rest, _ := strings.Cut(line, "]")
		if shown, marked := applies[mark]; !marked {
			text.WriteString(line)
		} else if shown {
			text.WriteString(rest)
		}
	}
	return text.String()
}

// pageValues returns the text of each placeholder.
func (p *Plan) pageValues() (map[string]string, error) {
	small, smallErr := p.server(10_000)
	large, largeErr := p.server(100_000)
	changes, changesErr := p.Sensitivity()
	variants, variantsErr := p.Others()
	low, lowErr := p.low()
	if err := errors.Join(smallErr, largeErr, changesErr, variantsErr, lowErr); err != nil {
		return nil, err
	}
	values := map[string]string{
		"machine rows":      p.machineRows(),
		"sensitivity rows":  sensitivityRows(changes),
		"variant rows":      variantRows(variants),
		"source links":      sourceLinks(p.Sources()),
		"source builds":     p.sourceBuilds(),
		"partitions flag":   fmt.Sprintf("%.0f", p.Figure("partitions")),
		"warning paragraph": "",
	}
	if warning := p.Warning(); warning != "" {
		values["warning paragraph"] = "\n**Warning:** " + warning + "\n"
	}
	for name := range p.figures {
		values[name] = p.say(name)
		values["number "+name] = round(p.Figure(name))
		values["low "+name] = round(low.Figure(name))
		values["small "+name] = round(small.Figure(name))
		values["large "+name] = round(large.Figure(name))
	}
	return values, nil
}

func tableRow(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

func (p *Plan) machineRows() string {
	var rows strings.Builder
	for _, k := range append(p.Kinds(), Kind{"[shards](../operate/sharding.md)", p.Figure("shards"), p.Limits("shards")}) {
		var rest []string
		for _, l := range k.Limits[1:] {
			rest = append(rest, l.Resource+" "+round(l.Whole()))
		}
		rows.WriteString(tableRow(k.Name, round(k.Machines), k.Limits[0].Resource, strings.Join(rest, ", ")))
	}
	return rows.String()
}

func sensitivityRows(changes []Change) string {
	const shown = 8
	var rows strings.Builder
	for _, c := range changes[:min(shown, len(changes))] {
		rows.WriteString(tableRow("`"+c.Name+"`", c.Figure, round(c.Halved), round(c.Doubled)))
	}
	return rows.String()
}

func variantRows(variants []Row) string {
	var rows strings.Builder
	footnote := ""
	for _, v := range variants {
		cells := []string{v.What}
		if v.rateWarning() != "" {
			cells[0] += " †"
			footnote = "\n† Its shards have less than half or more than twice any measured rate, " +
				"so its CPU is underestimated or overestimated, respectively.\n"
		}
		for _, name := range []string{"machines", "gateways", "stores", "redis", "shards", "cost"} {
			cells = append(cells, round(v.Figure(name)))
		}
		if exceeded := v.exceeded(); exceeded != "" {
			cells[len(cells)-1] += " (" + exceeded + ")"
		}
		rows.WriteString(tableRow(cells...))
	}
	return rows.String() + footnote
}

// sourceBuilds says whether the inputs describe one build.
func (p *Plan) sourceBuilds() string {
	commits := map[string]bool{}
	for _, s := range p.Sources() {
		commits[p.measured[s.Name].commit] = true
	}
	if len(commits) > 1 {
		return fmt.Sprintf("**The inputs are from %d different builds,** so they do not describe the current one.", len(commits))
	}
	return fmt.Sprintf("All inputs were measured at commit %.8s.", p.measured["fleet"].commit)
}

func sourceLinks(sources []Source) string {
	var links []string
	for _, s := range sources {
		links = append(links, fmt.Sprintf("[%s](../bench/%[1]s)", s.File))
	}
	return strings.Join(links, ", ")
}

// WriteFormulas writes every input and formula in Markdown, and the possible savings.
func (p *Plan) WriteFormulas(w io.Writer) error {
	rows, err := p.Savings()
	if err != nil {
		return err
	}
	var text strings.Builder
	text.WriteString("# Inputs and formulas\n\n" +
		"Each formula uses the names above it, and units are converted and checked. `gateway_50k.users` is the field `users` in\n" +
		"the result file `gateway-50k.json`. `first(a, b)` is `b` if the results lack `a`.\n")
	if !p.fitted() {
		text.WriteString("\n**The results have only one rate,** so a cluster's marginal costs are averages, and its CPU is too high.\n")
	}
	for _, s := range p.Sections() {
		fmt.Fprintf(&text, "\n## %s\n\n", s.Title)
		if s.Title == serverSection {
			text.WriteString(p.serverVerdict() + "\n\n")
		}
		text.WriteString("| Name | Value | Source | Meaning |\n|---|---|---|---|\n")
		for _, l := range s.Lines {
			text.WriteString(tableRow("`"+l.Name+"`", l.Figure, l.How, l.What))
		}
	}
	text.WriteString("\n## Savings\n\nEach row includes the changes above it.\n\n| Change | Machines | USD/month |\n|---|---|---|\n")
	for _, r := range rows {
		text.WriteString(tableRow(r.What, round(r.Figure("machines")), round(r.Figure("cost"))))
	}
	_, err = io.WriteString(w, text.String())
	return err
}
