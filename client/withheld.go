package client

import (
	"slices"

	"github.com/parleychat/parley"
)

// withhold records ranges that the user cannot read. last is that of their page.
func (v *conversation) withhold(fresh []parley.SeqRange, last parley.Seq) {
	if len(fresh) == 0 || v.ID.IsDirect() {
		return
	}
	if len(v.Withheld) == 0 || last < v.WithheldAt {
		v.WithheldAt = last
	}
	for _, r := range fresh {
		v.Withheld = ranges(v.Withheld).add(r)
	}
}

// joins reports whether a message says that a user has become a member.
func joins(m *Message, user string) bool {
	e := m.Event
	return e != nil && ((e.Type == parley.EventAdded && slices.Contains(e.Users, user)) || (e.Type == parley.EventJoined && m.From == user))
}

// joined turns what was withheld before the user joined at seq into holes, so that it is fetched
// again. Encrypted messages stay withheld, because the user never gets their keys.
func (v *conversation) joined(seq parley.Seq) {
	if len(v.Withheld) == 0 || seq <= v.WithheldAt {
		return
	}
	if v.EncryptedSince > 0 {
		seq = min(seq, v.EncryptedSince)
	}
	again := ranges(v.Withheld).within(parley.SeqRange{From: 1, To: seq})
	var held ranges
	for _, r := range v.Held {
		for _, rest := range again.missing(r) {
			held = held.add(rest)
		}
	}
	v.Held, v.Withheld, v.WithheldAt = held, nil, 0
}
