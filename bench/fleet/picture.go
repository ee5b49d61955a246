package fleet

import (
	"fmt"
	"io"
	"strings"

	"github.com/parleychat/parley/bench/picture"
)

// WriteSVG draws how many machines each resource takes. Of each kind of machine there
// are as many as the longest bar says.
func (p *Plan) WriteSVG(w io.Writer) error {
	const heading = 30
	rows, most := 0, 0.0
	var words []string
	for _, k := range p.Kinds() {
		rows += len(k.Limits)
		most = max(most, k.Limits[0].Machines)
		words = append(words, fmt.Sprintf("%s %s, limited by %s", round(k.Machines), k.Name, k.Limits[0].Resource))
	}
	height := picture.Top + len(kinds)*heading + rows*(picture.BarHeight+picture.Gap) + picture.Foot
	title := fmt.Sprintf("%s machines for %s", round(p.Figure("machines")), p.say("peak"))
	if !p.fitted() {
		title += ", with costs from one rate"
	}
	where := fmt.Sprintf("machines needed for each resource, with %s", p.say("connections"))
	var b strings.Builder
	picture.Begin(&b, height, title, where, title+": "+strings.Join(words, "; "))
	y := picture.Top
	for _, k := range p.Kinds() {
		fmt.Fprintf(&b, `<text x="0" y="%d" font-weight="600">%s %s</text>`+"\n", y+16, round(k.Machines), k.Name)
		y += heading
		for i, l := range k.Limits {
			picture.Bar(&b, y, picture.Line{Name: l.Resource, Share: l.Machines / most, Figure: round(l.Whole()), Ours: i == 0})
			y += picture.BarHeight + picture.Gap
		}
	}
	picture.End(&b, height, "estimated by parley bench model, not measured")
	_, err := io.WriteString(w, b.String())
	return err
}
