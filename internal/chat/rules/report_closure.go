package rules

import (
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// ClosedRangesMax limits the ranges of a ClosedReports. An open report lies between any two,
// so the limit is reached only while that many older reports are left open.
const ClosedRangesMax = 2048

// ClosedReports lists the reports that a moderator has closed, as ascending ranges that do not touch.
//
//	row:  'r'  [from (5)  to (5)]...
type ClosedReports []parley.SeqRange

// DecodeClosedReports reads the row of a tenant's reports.
func DecodeClosedReports(row []byte) (c ClosedReports, err error) {
	d := Decoder{Rest: row}
	what := d.U8()
	for len(d.Rest) > 0 && !d.Bad {
		r := parley.SeqRange{From: parley.Seq(d.u40()), To: parley.Seq(d.u40())}
		touchesPrevious := len(c) > 0 && c[len(c)-1].To+1 >= r.From
		d.Bad = d.Bad || r.From == 0 || r.Empty() || touchesPrevious
		c = append(c, r)
	}
	if what != rowReports || d.Bad {
		return nil, fmt.Errorf("%w: invalid reports row (%d bytes)", engine.ErrCorrupt, len(row))
	}
	return c, nil
}

func (c ClosedReports) encode() []byte {
	row := Hidden(c).Encode()
	row[0] = rowReports
	return row
}

// with returns a copy in which a report is closed or open.
func (c ClosedReports) with(seq parley.Seq, closed bool) ClosedReports {
	if closed {
		return ClosedReports(Hidden(c).With(parley.SeqRange{From: seq, To: seq}))
	}
	i := slices.IndexFunc(c, func(r parley.SeqRange) bool { return r.From <= seq && seq <= r.To })
	if i < 0 {
		return c
	}
	rest := ClosedReports{{From: c[i].From, To: seq - 1}, {From: seq + 1, To: c[i].To}}
	return slices.Concat(c[:i], slices.DeleteFunc(rest, parley.SeqRange.Empty), c[i+1:])
}

// AppendCloseReport appends the body of a close-report command.
//
//	reports (16)  sequence (8)  closed (1)
func AppendCloseReport(b []byte, t parley.TenantID, seq parley.Seq, closed bool) []byte {
	id := ReportsOf(t)
	b = AppendU64(append(b, id[:]...), uint64(seq))
	if closed {
		return append(b, 1)
	}
	return append(b, 0)
}

// closeReport closes or reopens a report.
func (*Machine) closeReport(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, seq, closed := d.Conversation(), parley.Seq(d.U64()), d.U8()
	if !d.Whole() || closed > 1 || id != ReportsOf(c.Tenant) {
		return refuse(parley.BadRequest)
	}
	at := tx.Conversation(id)
	if at == nil || seq == 0 || seq > at.Last() {
		return refuse(parley.BadRequest)
	}
	before, _ := DecodeClosedReports(at.Row()) // CheckConversation has read it
	now := before.with(seq, closed == 1)
	switch {
	case slices.Equal(now, before):
		return engine.Result{Repeat: true}
	case len(now) > ClosedRangesMax:
		return refuse(parley.TooLarge)
	}
	row := now.encode()
	copy(tx.Resize(at, len(row)), row)
	return engine.Result{}
}
