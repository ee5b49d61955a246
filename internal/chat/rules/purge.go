package rules

import (
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// A purge erases the data of a deleted conversation in bounded, idempotent steps. The leader
// proposes them, because it must read each message for its attachments before that is erased.

const tablePurges uint8 = 23

// PurgesMax limits the unfinished purges of a partition. It is part of the rules, so it never changes.
const PurgesMax = 10_000

// Purge is a deleted conversation whose data is not all erased yet.
type Purge struct {
	Conversation parley.ConversationID
	Tenant       parley.TenantID
	Next         parley.Seq // the first message that is not erased
}

// purges is the row of a partition's unfinished purges, oldest first.
//
//	version (1)  each: conversation (16) tenant (4) next (8)
type purges struct{ list []Purge }

// AppendTo implements engine.Row.
func (r *purges) AppendTo(b []byte) []byte {
	b = append(b, rowVersion)
	for _, p := range r.list {
		b = AppendU64(AppendU32(append(b, p.Conversation[:]...), uint32(p.Tenant)), uint64(p.Next))
	}
	return b
}

func decodePurges(b []byte) (engine.Row, error) {
	d := Decoder{Rest: b}
	v, r := d.U8(), &purges{}
	for len(d.Rest) > 0 && !d.Bad {
		r.list = append(r.list, Purge{d.Conversation(), parley.TenantID(d.U32()), parley.Seq(d.U64())})
	}
	if v != rowVersion || !d.Whole() || len(r.list) > PurgesMax {
		return nil, fmt.Errorf("%w: invalid purges row (%d bytes, version %d)", engine.ErrCorrupt, len(b), v)
	}
	return r, nil
}

// PurgesIn returns a copy of a partition's unfinished purges.
func PurgesIn(v *engine.View) []Purge {
	if row := v.Singleton(tablePurges); row != nil {
		return slices.Clone(row.(*purges).list)
	}
	return nil
}

// findPurge returns the row of purges, which may be nil, and the index of a conversation in it, or -1.
func findPurge(tx *engine.Tx, c parley.ConversationID) (*engine.Slot, int) {
	slot := tx.Find(engine.Key{Table: tablePurges})
	if slot == nil {
		return nil, -1
	}
	return slot, slices.IndexFunc(slot.Row().(*purges).list, func(p Purge) bool { return p.Conversation == c })
}

// listPurge adds a purge unless the conversation has one. It reports false if the list is full.
func listPurge(tx *engine.Tx, p Purge) bool {
	switch slot, i := findPurge(tx, p.Conversation); {
	case slot == nil:
		tx.Insert(engine.Key{Table: tablePurges}, &purges{[]Purge{p}})
	case i >= 0:
	case len(slot.Row().(*purges).list) == PurgesMax:
		return false
	default:
		r := tx.Change(slot).(*purges)
		r.list = append(r.list, p)
	}
	return true
}

// AppendPurge appends the body of a purge-messages command, or with a Deletion that of an end-purge command.
func AppendPurge(b []byte, c parley.ConversationID, first, second parley.Seq) []byte {
	return AppendU64(AppendU64(append(b, c[:]...), uint64(first)), uint64(second))
}

// purgeMessages erases the next messages of a purge, up to the end of their block, with their edits and reactions.
func (*Machine) purgeMessages(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, r := d.Conversation(), parley.SeqRange{From: parley.Seq(d.U64()), To: parley.Seq(d.U64())}
	if !d.Whole() || r.From == 0 || r.Empty() || r.From/AmendedTogether != r.To/AmendedTogether {
		return refuse(parley.BadRequest)
	}
	at := tx.Conversation(id)
	if row, ok := StoredRow(at, c.Tenant); !ok || r.To > row.Floor() {
		return refuse(parley.BadRequest)
	}
	slot, i := findPurge(tx, id)
	if i < 0 || slot.Row().(*purges).list[i].Next != r.From {
		return engine.Result{Repeat: true}
	}
	tx.Change(slot).(*purges).list[i].Next = r.To + 1
	tx.Erase(at, r)
	x, first := blockOf(tx, id, r.From), r.From/AmendedTogether*AmendedTogether
	if x.at == nil {
		return engine.Result{}
	}
	x.list = slices.DeleteFunc(x.list, func(a AmendedMessage) bool {
		seq := first + parley.Seq(a.Place) // after the block for PlaceExpired
		x.AmendedMessage = &a
		if r.Contains(seq) {
			x.eraseEdits(tx, id, seq)
			x.dropAnnotations(tx, at, seq)
		}
		return r.Contains(seq)
	})
	x.store(tx, false)
	tx.EraseRow(x.at)
	return engine.Result{}
}

// purgeFollower takes a deleted channel off the list of a current or former follower, and erases their reactions.
func (m *Machine) purgeFollower(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, who := d.Conversation(), d.User()
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	row, ok := StoredRow(tx.Conversation(id), c.Tenant)
	if !ok || !row.Deleted() || !id.IsChannel() {
		return refuse(parley.BadRequest)
	}
	f := followingOf(tx, id, who)
	if f.at == nil || f.settled == CountMax {
		return engine.Result{Repeat: true}
	}
	f.Follower = Follower{settled: CountMax}
	f.store(tx)
	tx.EraseRow(f.at)
	tx.Leave(who, id)
	tx.Leave(parley.UserID(id), parley.ConversationID(who))
	m.tell(tx, Told{Conversation: id, command: c, Deleted: true, only: who}, row)
	return engine.Result{}
}

// AppendPurgeThread appends the body of a purge-thread command. It begins like the other commands of a thread, without a user.
func AppendPurgeThread(b []byte, c parley.ConversationID, root parley.Seq) []byte {
	return AppendU64(AppendActor(b, c, parley.UserID{}), uint64(root))
}

// purgeThread erases the followers and the replies of a thread whose root was deleted with its conversation.
func (*Machine) purgeThread(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, user, root := d.Conversation(), d.User(), parley.Seq(d.U64())
	if !d.Whole() || !user.IsZero() || root == 0 {
		return refuse(parley.BadRequest)
	}
	if row, ok := StoredRow(tx.Conversation(id), c.Tenant); !ok || root > row.Floor() {
		return refuse(parley.BadRequest)
	}
	at := tx.Conversation(ThreadOf(id, root))
	if at == nil {
		return engine.Result{Repeat: true}
	}
	newThread(nil).store(tx, id, root)
	tx.EraseRow(at)
	return engine.Result{}
}

// KeptHandshake returns the entry of a group log that a purge does not erase, or 0. A direct
// conversation keeps its newest handshake, from which devices join when it starts again.
func KeptHandshake(c parley.ConversationID, r *Roster) parley.Seq {
	if !c.IsDirect() {
		return 0
	}
	return r.EntryOf(r.Count)
}

// endPurge erases the group log and ends a purge, unless the conversation was deleted again meanwhile.
func (*Machine) endPurge(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, seen := d.Conversation(), Deletion{parley.Seq(d.U64()), parley.Seq(d.U64())}
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	row, ok := StoredRow(tx.Conversation(id), c.Tenant)
	slot, i := findPurge(tx, id)
	if !ok || i < 0 || row.Deletion() != seen || slot.Row().(*purges).list[i].Next <= seen.Floor {
		return engine.Result{Repeat: true}
	}
	if log := tx.Conversation(GroupLogOf(id)); log != nil {
		kept := KeptHandshake(id, RosterIn(tx.Conversation(RosterOf(id))))
		if kept > 0 {
			tx.Erase(log, parley.SeqRange{From: 1, To: min(kept-1, seen.Entries)})
		}
		tx.Erase(log, parley.SeqRange{From: kept + 1, To: seen.Entries})
	}
	r := tx.Change(slot).(*purges)
	r.list = slices.Delete(r.list, i, i+1)
	return engine.Result{}
}
