package verify

import (
	"slices"

	"github.com/parleychat/parley"
)

// closeReport closes or reopens a report.
type closeReport struct {
	reports parley.ConversationID
	seq     parley.Seq
	closed  bool
}

const closedRangesMax = 2048

func (f *fields) closeReport() *closeReport {
	b := &closeReport{reports: f.conv(), seq: parley.Seq(f.num(8))}
	closed := f.num(1)
	b.closed, f.short = closed == 1, f.short || closed > 1
	return b
}

func (b *closeReport) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	switch {
	case !m.allows(c, rules5):
		return 0, parley.Unsupported
	case b.reports != reportsID(c.Tenant) || b.seq == 0 || b.seq > m.reports[c.Tenant]:
		return 0, parley.BadRequest
	}
	// An edge is a report whose state differs from that of the one before it. Each range has two.
	edges := m.closedEdges[c.Tenant]
	if passed, _ := slices.BinarySearch(edges, b.seq+1); (passed%2 == 1) == b.closed {
		return 0, parley.OK
	}
	edges = slices.Clone(edges)
	for _, edge := range []parley.Seq{b.seq, b.seq + 1} {
		if i, found := slices.BinarySearch(edges, edge); found {
			edges = slices.Delete(edges, i, i+1)
		} else {
			edges = slices.Insert(edges, i, edge)
		}
	}
	if len(edges) > 2*closedRangesMax {
		return 0, parley.TooLarge
	}
	m.closedEdges[c.Tenant] = edges
	return 0, parley.OK
}

// checkClosedReports checks the rows of reports, from which the model learns which are closed.
func (f *folder) checkClosedReports() {
	m := f.report.Model
	for tenant, last := range m.reports {
		x := f.companions[reportsID(tenant)]
		if x == nil || len(x.row) == 0 {
			continue
		}
		closed, err := decodeHidden(x.row) // the layout is the same
		pastEnd := len(closed) > 0 && closed[len(closed)-1].To > last
		if err != nil || len(closed) > closedRangesMax || pastEnd {
			f.report.flaw("tenant %d has %d reports, but an invalid list of closed ones %v: %v", tenant, last, closed, err)
		}
		for _, r := range closed {
			m.closedEdges[tenant] = append(m.closedEdges[tenant], r.From, r.To+1)
		}
	}
}
