package verify

import (
	"encoding/binary"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/segment"
)

// This file checks the rows of docs/internals/format/audit.md. Their commands change no conversation, so they
// are decoded but not decided.

const (
	isAudit       = 'u'
	auditEntryMax = 49152
)

// auditEntry is the command that stores an entry.
type auditEntry struct {
	Account
	row  parley.ConversationID
	size int // 0 once it is erased
}

func (f *fields) auditBody(kind uint8) any {
	row := f.conv()
	if kind == 93 {
		f.num(8)
		return &Account{}
	}
	return &auditEntry{row: row, size: len(f.next(len(f.b)))}
}

func (f *folder) foldAudit(n int, m *segment.Placed, e *auditEntry) {
	x := f.companion(m.Conversation, m.Partition)
	x.judged, x.edits = true, append(x.edits, edit{erased: m.Erased})
	var records, index [16]byte
	binary.LittleEndian.PutUint64(records[:], uint64(m.Partition)<<32|uint64(m.Tenant))
	binary.LittleEndian.PutUint64(index[:], 1<<48|uint64(m.Partition)<<32)
	var none parley.ConversationID
	otherRow := e.row != companionID(isAudit, none, records) && e.row != companionID(isAudit, none, index)
	if e.row != m.Conversation || otherRow {
		f.report.flaw("%v/%d: %s stores an audit entry of tenant %d in the wrong place", m.Conversation, m.Seq, f.name(n), m.Tenant)
	}
	if int(m.Seq) != len(x.edits) || m.Ordinal != 0 || m.Erased != (e.size == 0) || e.size > auditEntryMax {
		f.report.flaw("%v: audit entry %d in %s has sequence %d, ordinal %d and %d bytes",
			m.Conversation, len(x.edits), f.name(n), m.Seq, m.Ordinal, e.size)
	}
	if version := f.report.Model.RulesVersion(m.Partition); version < rules6 {
		f.report.flaw("%v: an audit entry needs rules version 6, but its partition has version %d", m.Conversation, version)
	}
}

// checkAudit checks that only expired entries are erased.
func (f *folder) checkAudit() {
	for id, x := range f.companions {
		if len(x.row) == 0 || x.row[0] != isAudit {
			continue
		}
		row := &fields{b: x.row[1:]}
		expired := row.num(8)
		if row.short || len(row.b) > 0 || expired > uint64(len(x.edits)) {
			f.report.flaw("%v: invalid audit row (%d bytes, %d of %d entries expired)", id, len(x.row), expired, len(x.edits))
			continue
		}
		for i, e := range x.edits {
			if e.erased && uint64(i) >= expired {
				f.report.flaw("%v: audit entry %d is erased, but has not expired", id, i+1)
			}
		}
	}
}
