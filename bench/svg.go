package bench

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/parleychat/parley/bench/picture"
)

// bar is one line of the picture.
type bar struct {
	name      string
	rate, cpu float64
	ours      bool
}

// WriteSVG draws the rates of the run and of what it was compared with, the fastest
// above; of a long load on a gateway, which was compared with nothing, it draws how
// it went, and of a run through several sizes their figures. It stands on a light and on a dark page.
func (r *Report) WriteSVG(w io.Writer) error {
	if len(r.Intervals) > 1 && len(r.Baselines) == 0 {
		return r.writeCourse(w)
	}
	if _, daily := r.Metrics["peak_msgs_per_s"]; daily && len(r.Series) > 0 {
		return r.writeDaily(w)
	}
	if len(r.Rows) > 0 {
		return r.writeRowsSVG(w)
	}
	title, kind := "Durable messages per second, including flushes and compactions", r.Params["semantics"]
	if shape, ok := r.Params["shape"]; ok {
		title, kind = fmt.Sprintf("Messages per second over WebSockets, %v", shape), r.Params["backend"]
	}
	bars := []bar{{name: fmt.Sprintf("Parley, %v", kind), rate: r.Metrics["msgs_per_s"], cpu: r.Metrics["cpu_us_per_msg"], ours: true}}
	for _, name := range slices.Sorted(maps.Keys(r.Baselines)) {
		m := r.Baselines[name]
		bars = append(bars, bar{name: name, rate: m["msgs_per_s"], cpu: m["cpu_us_per_msg"]})
	}
	slices.SortStableFunc(bars, func(a, b bar) int {
		switch {
		case a.rate > b.rate:
			return -1
		case a.rate < b.rate:
			return 1
		}
		return 0
	})
	var b strings.Builder
	height := picture.Top + len(bars)*(picture.BarHeight+picture.Gap) + picture.Foot
	r.beginSVG(&b, height, title, title+": "+barWords(bars))
	for i := range bars {
		picture.Bar(&b, picture.Top+i*(picture.BarHeight+picture.Gap), bars[i].line(bars[0].rate))
	}
	picture.End(&b, height, r.Command)
	_, err := io.WriteString(w, b.String())
	return err
}

// beginSVG writes what every picture begins with; title is read, words are heard.
func (r *Report) beginSVG(b *strings.Builder, height int, title, words string) {
	picture.Begin(b, height, title, r.where(), words)
}

// line is the bar as it is drawn beside one of the rate most.
func (of *bar) line(most float64) picture.Line {
	figure := rateWords(of.rate)
	if of.cpu > 0 {
		figure += fmt.Sprintf(", %.2g µs CPU", of.cpu)
	}
	return picture.Line{Name: of.name, Share: of.rate / max(most, 1e-9), Figure: figure, Ours: of.ours}
}

// rateWords is a rate to three digits.
func rateWords(rate float64) string {
	switch {
	case rate >= 999_500:
		return fmt.Sprintf("%.2f M/s", rate/1e6)
	case rate >= 1000:
		return fmt.Sprintf("%.0f k/s", rate/1e3)
	}
	return fmt.Sprintf("%.0f/s", rate)
}

func barWords(bars []bar) string {
	var parts []string
	for _, of := range bars {
		parts = append(parts, of.name+" "+rateWords(of.rate))
	}
	return strings.Join(parts, "; ")
}

// where is the run in one line.
func (r *Report) where() string {
	words := []string{fmt.Sprintf("%d cores", r.Machine.Cores), cmp.Or(r.Machine.CPU, "unknown CPU")}
	for _, name := range []string{"locality", "conversations", "on_disk", "users", "gateways", "rate"} {
		if v, ok := r.Params[name]; ok {
			words = append(words, fmt.Sprintf("%s %v", strings.ReplaceAll(name, "_", " "), v))
		}
	}
	if rounds, ok := r.Params["rounds"]; ok {
		words = append(words, fmt.Sprintf("median of %v", rounds))
	}
	return strings.Join(words, ", ")
}
