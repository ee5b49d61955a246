package verify

import (
	"errors"
	"fmt"

	"github.com/parleychat/parley"
)

// image is what a segment holds of a conversation or a companion, by
// docs/internals/format/keyspace.md: where its messages are, and a row, of which the first byte
// says what it is.
type image struct {
	last   parley.Seq
	newest uint64
	row    []byte
}

func decodeImage(b []byte) (image, error) {
	f := &fields{b: b}
	i := image{parley.Seq(f.num(8)), f.num(8), f.b}
	if f.short || len(i.row) == 0 {
		return i, fmt.Errorf("too short to contain a row (%d bytes)", len(b))
	}
	return i, nil
}

// row is a conversation's row, by docs/internals/format/chat.md.
type row struct {
	image
	tenant                      parley.TenantID
	kind                        parley.ConversationKind
	policy                      parley.Policy
	title, description, picture string
	metadata, externalID        string
	cutoffs                     [2]uint64 // by place
	withheld                    uint64    // 1 plus the place that is not shown the metadata, or 0
	dormant, closed             bool
	created, changed, active    int64
	hour                        uint32
	ordinal                     parley.Ordinal
	version, amended            uint64
	deletions                   uint32
	newestDeleted               parley.Seq
	present                     int
	asks, answered              bool
	followers                   uint32
	due, timer                  uint32
	terms                       []term
	invites                     []Invitation
	members                     []rowMember
	group                       *GroupState // nil unless it is encrypted
	deletion                    *deletion   // nil unless it was ever deleted
	tagged                      rowFields
	unread                      []unreadEntry
}

type rowMember struct {
	user            parley.UserID
	role            parley.Role
	replyFailed     bool
	flags           uint8
	muted           int64
	delivered, read parley.Seq
	ordinal         parley.Ordinal
	ownAtRead, own  uint64
	lastOwn         parley.Seq
	left            uint64
	gone            uint32
	belongs         []parley.SeqRange
	part            int // where it begins, behind the places
	forgotten       uint32
	streams         []stream
	mentions        []parley.Seq
}

// The flags of a member, and that of who follows a channel.
const (
	flagUnread uint8 = 1 << iota
	flagArchived
	flagPinned
	flagBlocks
	flagHides

	flagsOfMember       = 1<<iota - 1
	flagFollows   uint8 = 1 << 7
)

// The flags that rules version 2 adds to a place.
const (
	flagConcealed uint8 = 1 << (5 + iota)
	flagTookPart
	flagErased
)

const conversationVersion = 3

func decodeConversationRow(i image) (*row, error) {
	f := &fields{b: i.row}
	r := &row{image: i}
	if v := f.num(1); v != conversationVersion {
		return nil, fmt.Errorf("unknown version %d", v)
	}
	r.tenant, r.kind, r.policy = parley.TenantID(f.num(4)), parley.ConversationKind(f.num(1)), parley.Policy(f.num(1))
	r.kind, r.tagged.present = r.kind&0x7f, r.kind&0x80 != 0
	r.created, r.changed, r.active, r.hour = int64(f.num(8)), int64(f.num(8)), int64(f.num(8)), uint32(f.num(4))
	r.ordinal, r.version, r.amended = parley.Ordinal(f.num(5)), f.num(5), f.num(5)
	r.deletions, r.newestDeleted = uint32(f.num(4)), parley.Seq(f.num(5))
	members := int(f.num(2))
	r.present = int(f.num(2))
	flags, texts, invites := f.num(1), f.num(2), f.num(1)
	r.followers = uint32(f.num(4))
	r.asks, r.answered = flags&1 != 0, flags&2 != 0
	r.dormant, r.closed = flags&8 != 0, flags&16 != 0
	if flags > 127 || (r.dormant || r.closed) && r.kind != parley.Direct || r.answered && r.kind != parley.Channel || r.policy > 15 {
		return nil, fmt.Errorf("invalid flags %d or policy %d", flags, r.policy)
	}
	t := &fields{b: f.next(int(texts))}
	if r.tagged.present {
		if t.rowFields(&r.tagged, r.kind); t.short {
			return nil, errors.New("invalid tagged fields")
		}
	}
	if flags&64 != 0 {
		if r.deletion = (&deletion{parley.Seq(t.num(5)), parley.Seq(t.num(5))}); t.short {
			return nil, errors.New("text fields: too short for a deletion")
		}
	}
	if flags&32 != 0 {
		var err error
		if r.group, err = t.groupState(); err != nil {
			return nil, err
		}
	}
	if err := r.texts(t.b, flags&4 != 0); err != nil {
		return nil, err
	}
	for range invites {
		r.invites = append(r.invites, Invitation{f.code(), int64(f.num(8)), uint32(f.num(4)), f.user()})
	}
	for range members {
		if f.short {
			break
		}
		r.members = append(r.members, f.place())
	}
	parts := len(f.b)
	for i := range r.members {
		m := &r.members[i]
		if at := parts - len(f.b); m.part != at && !f.short {
			return nil, fmt.Errorf("data of member %d is at offset %d, but is recorded at %d", i, at, m.part)
		}
		f.part(m)
	}
	r.unread = f.unreadEntries(r.tagged.unreadEntries)
	return r, f.left(i.row)
}

// texts are the timers, if it has some, and what a group or channel says of itself; of that a
// direct conversation has nothing, unless a tail follows.
func (r *row) texts(b []byte, timed bool) error {
	f := &fields{b: b}
	r.terms = []term{{SeqRange: parley.SeqRange{From: 1}}}
	if timed {
		r.terms = nil
		if err := f.timers(r); err != nil {
			return err
		}
	}
	if r.kind == parley.Direct && len(f.b) == 0 && !f.short {
		return nil
	}
	r.title, r.description, r.picture = f.longText(), f.longText(), f.longText()
	tail := len(f.b) > 0
	if tail {
		r.metadata, r.externalID, r.cutoffs = f.longText(), f.longText(), [2]uint64{f.num(5), f.num(5)}
	}
	if len(f.b) == 1 && r.kind == parley.Direct && r.metadata != "" && (f.b[0] == 1 || f.b[0] == 2) {
		r.withheld = f.num(1)
	}
	if err := f.left(b); err != nil {
		return fmt.Errorf("text fields: %w", err)
	}
	if (tail || r.kind == parley.Direct) && !r.hasTail() {
		return errors.New("text fields: metadata, external ID and cutoffs are all empty")
	}
	return nil
}

func (r *row) hasTail() bool {
	return r.metadata != "" || r.externalID != "" || r.cutoffs != [2]uint64{}
}

// place is what of a member has one size.
func (f *fields) place() rowMember {
	m := rowMember{user: f.user(), role: parley.Role(f.num(1)), flags: uint8(f.num(1)), muted: int64(f.num(8))}
	m.role, m.replyFailed = m.role&0x7f, m.role&0x80 != 0
	m.delivered, m.read, m.ordinal = parley.Seq(f.num(5)), parley.Seq(f.num(5)), parley.Ordinal(f.num(5))
	m.ownAtRead, m.own, m.lastOwn, m.left, m.gone = f.num(5), f.num(5), parley.Seq(f.num(5)), f.num(5), uint32(f.num(4))
	m.belongs, m.streams, m.mentions = make([]parley.SeqRange, f.num(1)), make([]stream, f.num(1)), make([]parley.Seq, f.num(1))
	m.part = int(f.num(4))
	return m
}

// part is the rest of a member.
func (f *fields) part(m *rowMember) {
	for i := range m.belongs {
		m.belongs[i] = f.sequences()
	}
	for i := range m.streams {
		m.streams[i] = stream{
			id: parley.StreamID(f.num(8)), last: parley.Number(f.num(4)), seq: parley.Seq(f.num(5)), hash: uint32(f.num(4)),
		}
	}
	if len(m.streams) == streamsMax {
		m.forgotten = uint32(f.num(4))
	}
	for i := range m.mentions {
		m.mentions[i] = parley.Seq(f.num(5))
	}
}

func (f *fields) sequences() parley.SeqRange {
	return parley.SeqRange{From: parley.Seq(f.num(5)), To: parley.Seq(f.num(5))}
}

// end holds a row to its version, and to its bytes all being read.
func (f *fields) end(b []byte, version uint64) error {
	if err := f.left(b); err != nil {
		return err
	}
	if version != 1 {
		return fmt.Errorf("unknown version %d", version)
	}
	return nil
}

// left holds a row to its bytes all being read.
func (f *fields) left(b []byte) error {
	if f.short || len(f.b) > 0 {
		return fmt.Errorf("wrong length: %d bytes, %d left after decoding", len(b), len(f.b))
	}
	return nil
}
