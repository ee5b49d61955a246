package verify

import (
	"errors"

	"github.com/parleychat/parley"
)

// setsTime reports whether a record is the engine's control command 4, which may lower the time.
func setsTime(record []byte) bool {
	const header = 17
	return len(record) == header+9 && record[0] == 0 && record[1] == 0x7f && record[header] == 4
}

// retime changes only a row's times and version, which no message gives.
type retime struct{ conversation parley.ConversationID }

func (b *retime) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	switch {
	case !m.allows(c, rules5):
		return 0, parley.Unsupported
	case m.of(c, b.conversation) == nil:
		return 0, parley.NotMember
	}
	return 0, parley.OK
}

func (f *folder) readRewindRow(p parley.PartitionID, id [16]byte, b []byte) error {
	r := &fields{b: b}
	v := r.num(1)
	r.next(8 + 8) // from and to
	index := r.num(8)
	f.rewound = true
	switch {
	case id != [16]byte{}:
		return errors.New("rewind row has a non-zero ID")
	case f.report.Model.recorded < rules5:
		return errors.New("rewind row needs rules version 5")
	case index > f.cut[p].index:
		return errors.New("rewind row is newer than the checkpoint")
	}
	return r.end(b, v)
}
