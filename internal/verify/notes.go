package verify

import (
	"slices"

	"github.com/parleychat/parley"
)

// This file decodes, decides and checks the notes of docs/internals/format/encryption.md.

const noteMax = 32 << 10

// note is an entry of a group log. An erased one keeps the first two fields.
type note struct {
	conversation parley.ConversationID
	from         parley.UserID
	delivered    parley.Seq
	data         ciphertext
}

// eraseNotes has notes erased. The model keeps no entries, so only what decides the result is decoded.
type eraseNotes struct {
	conversation parley.ConversationID
	next         parley.Seq
}

func (f *fields) note() *note {
	return &note{f.conv(), f.user(), parley.Seq(f.num(5)), readCiphertext(f.next(len(f.b)))}
}

func (f *fields) eraseNotes() *eraseNotes {
	conversation, _, next, _ := f.conv(), f.user(), f.num(5), f.num(8)
	f.next(10 * int(f.num(2)))
	return &eraseNotes{conversation, parley.Seq(next)}
}

func (b *note) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	switch {
	case !m.allows(c, rules5):
		return 0, parley.Unsupported
	case b.data.size > noteMax:
		return 0, parley.TooLarge
	}
	conv, code := m.committer(c, b.conversation, b.from)
	if code == parley.OK {
		code = conv.Encryption.checkEpoch(b.conversation, b.data)
	}
	if code == parley.OK {
		conv.Encryption.end.entries++
		conv.Encryption.hasNotes = true
	}
	return 0, code
}

func (b *eraseNotes) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	switch conv := m.of(c, b.conversation); {
	case !m.allows(c, rules5):
		return 0, parley.Unsupported
	case conv == nil:
		return 0, parley.NotMember
	case conv.Encryption == nil || !conv.Encryption.hasNotes || b.next > conv.Encryption.end.entries:
		return 0, parley.BadRequest
	}
	return 0, parley.OK
}

func (r *groupReplay) note(x entry, n *note) {
	if !x.erased {
		r.ciphertext("note", x.number, n.data)
	}
	if r.j.conv.Members[n.from] == nil || n.delivered > x.after {
		r.j.flaw("note %d is from a user who was never a member, or has a watermark (%d) beyond message %d", x.number, n.delivered, x.after)
	}
}

// notes compares the row of a group log with its notes.
func (j *judge) notes(row []byte, entries []entry) {
	f := &fields{b: row[1:]}
	var next, at uint64
	var erased []parley.UserID
	if len(f.b) > 0 {
		next, at = f.num(5), f.num(8)
		f.short = f.short || next == 0 || next > uint64(len(entries)) || entries[next-1].Time != int64(at)
	}
	for len(f.b) > 0 && !f.short {
		erased = append(erased, f.user())
	}
	e := j.conv.Encryption
	for _, x := range entries {
		n, ok := x.Body.(*note)
		e.hasNotes = e.hasNotes || ok
		if ok && x.erased && uint64(x.number) >= next && !slices.Contains(erased, n.from) && !j.conv.purges(x.number) {
			j.flaw("note %d is erased, but the group log's row keeps it", x.number)
		}
	}
	if f.short || e.hasNotes != (next != 0) {
		j.flaw("invalid group log row (%d bytes)", len(row))
	}
}
