package crashtest

import (
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/verify"
	"github.com/parleychat/parley/wire"
)

// amended is what a user knows of a message of his that he has changed.
type amended struct {
	bodies  []string // one of which it has: the newest acknowledged, and what was asked for since; "" is the first
	dying   bool     // he has asked for its deletion
	deleted bool     // and was told that it is done
}

// change is one that is on its way. A user has one at a time, so that their order is
// known.
type change struct {
	id   uint32
	done func()
}

// amend changes a message that was acknowledged, now and then.
func (u *user) amend() {
	if u.changing.id != 0 || u.rng.IntN(4) > 0 || u.crowd.quiet {
		return
	}
	b := u.boxes[u.rng.IntN(len(u.boxes))]
	if len(b.told) == 0 {
		return
	}
	number := len(b.told) - u.rng.IntN(min(len(b.told), 100))
	seq := uint64(b.told[number-1])
	if seq == 0 {
		return
	}
	a := b.amended[number]
	if a == nil {
		a = &amended{bodies: []string{""}}
		b.amended[number] = a
	}
	u.askedAs = max(u.askedAs, otherIDs) + 1
	q := &wire.Request{Id: u.askedAs}
	if u.rng.IntN(3) == 0 {
		a.dying = true
		q.Delete = &wire.Delete{Conversation: b.room.id[:], Ranges: []*wire.SeqRange{{From: seq, To: seq}}, ForEveryone: true}
		u.changing = change{q.Id, func() { a.deleted = true }}
	} else {
		body := fmt.Sprint("edit ", q.Id)
		a.bodies = append(a.bodies, body)
		q.Edit = &wire.Edit{Conversation: b.room.id[:], Seq: seq, Text: body}
		u.changing = change{q.Id, func() { a.bodies = []string{body} }}
	}
	u.out = append(u.out, q)
}

// changed takes note of the answer to a change.
func (u *user) changed(m *wire.ServerMessage) error {
	x := u.changing
	u.changing = change{}
	switch {
	case m.Done != nil:
		x.done()
		u.figures.amended++
	case m.Error == nil || !parley.Code(m.Error.Code).Retry() && parley.Code(m.Error.Code) != parley.TooLate:
		return fmt.Errorf("%s: a change of a message of his is answered with %v", u.name, m)
	}
	return nil
}

// judgeAmended looks for every change that was acknowledged.
func (b *box) judgeAmended(conv *verify.Conversation) error {
	for number, a := range b.amended {
		has, deleted := conv.Amendments[b.told[number-1]], conv.IsGone(b.told[number-1])
		if a.deleted && !deleted || deleted && !a.dying {
			return strict.Errorf("%s is deleted: %v; asked for: %v, acknowledged: %v", b.name(number), deleted, a.dying, a.deleted)
		}
		if !deleted && !slices.ContainsFunc(a.bodies, func(body string) bool {
			if has == nil || has.Edit == 0 {
				return body == ""
			}
			return body != "" && has.Hash == crc32.Checksum([]byte(body), crc32.MakeTable(crc32.Castagnoli))
		}) {
			return strict.Errorf("%s has none of the bodies %q", b.name(number), a.bodies)
		}
	}
	return nil
}
