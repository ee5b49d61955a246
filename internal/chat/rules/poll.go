package rules

import (
	"encoding/binary"
	"math/bits"

	"github.com/parleychat/parley"
)

// isVote accepts a retraction, or two bytes with a bit for each chosen option.
func isVote(t Terms, value []byte) bool {
	if t.Options < parley.PollOptionsMin || t.Options > parley.PollOptionsMax || t.Most == 0 || t.Most > t.Options {
		return false
	}
	if len(value) != 2 {
		return len(value) == 0
	}
	chosen := binary.LittleEndian.Uint16(value)
	return chosen != 0 && chosen>>t.Options == 0 && bits.OnesCount16(chosen) <= int(t.Most)
}

// closingRefusal lets the author or an admin close a poll, unless a freeze or a silence would stop their vote.
func closingRefusal(row Conversation, a *Annotate, role parley.Role, now int64) parley.Code {
	if code := row.restriction(a.Actor, parley.MayReact, now); code != parley.OK {
		return code
	}
	if a.Actor != a.Author && role < row.least(parley.MayDeleteAny) {
		return parley.NotAllowed
	}
	return parley.OK
}
