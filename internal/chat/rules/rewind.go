package rules

import (
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

const tableRewind uint8 = 20

// Rewind records the last time that a partition's time was set back; see engine.Rewind. The zero value says never.
//
//	version (1)  from (8)  to (8)  index (8)
type Rewind struct {
	From  int64  // the highest time before any rewind, in microseconds since 1970
	To    int64  // the time of the last rewind
	Index uint64 // of its command
}

// AppendTo implements engine.Row.
func (r *Rewind) AppendTo(b []byte) []byte {
	return AppendU64(AppendU64(AppendU64(append(b, rowVersion), uint64(r.From)), uint64(r.To)), r.Index)
}

func decodeRewind(b []byte) (engine.Row, error) {
	d := Decoder{Rest: b}
	v, r := d.U8(), &Rewind{From: int64(d.U64()), To: int64(d.U64()), Index: d.U64()}
	if v != rowVersion || !d.Whole() {
		return nil, fmt.Errorf("%w: invalid rewind row (%d bytes, version %d)", engine.ErrCorrupt, len(b), v)
	}
	return r, nil
}

// RewindIn returns a partition's last rewind.
func RewindIn(v *engine.View) Rewind {
	if row := v.Singleton(tableRewind); row != nil {
		return *row.(*Rewind)
	}
	return Rewind{}
}

// SentBy returns the time from which the life of the message with an index and a timestamp counts.
func (r *Rewind) SentBy(index uint64, at int64) int64 {
	if index < r.Index {
		return min(at, r.To)
	}
	return at
}

func noteRewind(tx *engine.Tx, c *engine.Command, from int64) engine.Result {
	key, r := engine.Key{Table: tableRewind}, Rewind{From: from, To: tx.Time(), Index: c.Index}
	if slot := tx.Find(key); slot != nil {
		row := tx.Change(slot).(*Rewind)
		r.From = max(r.From, row.From)
		*row = r
	} else {
		tx.Insert(key, &r)
	}
	return engine.Result{}
}

// NeedsRetime reports whether the retime command would change a row at a time.
func (c Conversation) NeedsRetime(now int64) bool {
	return max(c.Changed(), c.Active()) > now || c.Timers().Due > MinuteAfter(now)+1
}

// retime moves the times of a conversation from the future to the present, and has its expiry planned again.
func (m *Machine) retime(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, now := d.Conversation(), tx.Time()
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	at, row := conversationIn(tx, c, id)
	switch {
	case at == nil:
		return refuse(parley.NotMember)
	case row.Full():
		return refuse(parley.NotAllowed)
	case !row.NeedsRetime(now):
		return engine.Result{Repeat: true, Version: row.Version()}
	}
	if t, due := row.Timers(), MinuteAfter(now)+1; t.Due > due {
		tx.Plan(at, t.Due, due)
		t.Due = due
		row = replace(tx, at, row.withTimers(t))
	}
	if max(row.Changed(), row.Active()) > now {
		row = tx.Alter(at)
		row.setActive(min(row.Active(), now))
		m.changed(tx, id, row)
	}
	return engine.Result{Version: row.Version()}
}
