package bench

import (
	"fmt"
	"html"
	"io"
	"strings"

	"github.com/parleychat/parley/bench/picture"
)

// The measures of a curve, in pixels.
const (
	curveHeight = 96
	curveGap    = 40
)

// curve is one figure over time.
type curve[T any] struct {
	name, format string
	of           func(*T) float64
}

var curves = []curve[GatewayInterval]{
	{"messages/s", "%.0f", func(i *GatewayInterval) float64 { return i.Messages }},
	{"delivery p99, ms", "%.3g", func(i *GatewayInterval) float64 { return i.P99 }},
	{"connections", "%.0f", func(i *GatewayInterval) float64 { return float64(i.Connected) }},
	{"server memory, MiB", "%.0f", func(i *GatewayInterval) float64 { return i.Resident }},
}

// writeCourse draws how a load on a gateway went, each figure above its own zero.
func (r *Report) writeCourse(w io.Writer) error {
	title := fmt.Sprintf("%v connected users for %.0f seconds", r.Params["users"], r.Intervals[len(r.Intervals)-1].At)
	return writeCurves(w, r, title, curves, r.Intervals, func(i *GatewayInterval) float64 { return i.At })
}

func writeCurves[T any](w io.Writer, r *Report, title string, curves []curve[T], points []T, at func(*T) float64) error {
	var b strings.Builder
	height := picture.Top + len(curves)*(curveHeight+curveGap) + picture.Foot
	r.beginSVG(&b, height, title, title)
	for i := range curves {
		curves[i].draw(&b, points, at, picture.Top+i*(curveHeight+curveGap))
	}
	picture.End(&b, height, r.Command)
	_, err := io.WriteString(w, b.String())
	return err
}

func (c *curve[T]) draw(b *strings.Builder, points []T, at func(*T) float64, y int) {
	most := 0.0
	for i := range points {
		most = max(most, c.of(&points[i]))
	}
	last := &points[len(points)-1]
	fmt.Fprintf(b, `<text x="0" y="%d">%s: max `+c.format+`, final `+c.format+`</text>`+"\n", y+12, html.EscapeString(c.name), most, c.of(last))
	bottom := y + 20 + curveHeight
	fmt.Fprintf(b, `<line class="grid" x1="0" y1="%d" x2="%d" y2="%d"/><polyline class="line" points="`, bottom, picture.Width, bottom)
	for i := range points {
		p := &points[i]
		fmt.Fprintf(b, "%.1f,%.1f ", at(p)/at(last)*picture.Width, float64(bottom)-c.of(p)/max(most, 1e-9)*curveHeight)
	}
	b.WriteString("\"/>\n")
}
