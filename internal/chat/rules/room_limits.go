package rules

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/parleychat/parley"
)

// Version8 lets a channel's staff limit its followers. docs/internals/format/rooms.md is the specification.

// MaxLengthMax is the highest value of parley.Controls.MaxLength.
const MaxLengthMax = math.MaxUint16

// limitsSize is the size of fieldLimits, which is absent while all of it is 0:
//
//	max length (2)  joined before (8)
const limitsSize = 2 + 8

// newcomersLack are the permissions that parley.Controls.JoinedBefore withholds.
const newcomersLack = writes &^ (1 << parley.MayDelete)

func validTime(b []byte) bool {
	return len(b) == 8 && binary.LittleEndian.Uint64(b) <= uint64(lastMicros)
}

func timeIn(b []byte) time.Time {
	if micros := binary.LittleEndian.Uint64(b); micros != 0 {
		return TimeOf(int64(micros))
	}
	return time.Time{}
}

// MaxLength returns parley.Controls.MaxLength. The leader enforces it, not apply.
func (c Conversation) MaxLength() int {
	if b := c.fields().get(fieldLimits); b != nil {
		return int(binary.LittleEndian.Uint16(b))
	}
	return 0
}

// LimitsContent reports whether some senders can have a MaxLength, or lack parley.MayAttach.
func (c Conversation) LimitsContent() bool {
	return c.extended() && (c.least(parley.MayAttach) > parley.RoleMember || c.MaxLength() != 0)
}

// TooLong returns the error for a text above a channel's MaxLength.
func TooLong(limit int) error {
	return fmt.Errorf("%w: a follower's text can have at most %d characters in this channel (max_length)", parley.TooLarge, limit)
}

func (c Conversation) joinedBefore() time.Time {
	if b := c.fields().get(fieldLimits); b != nil {
		return timeIn(b[2:])
	}
	return time.Time{}
}

// limitsOf returns the value of fieldLimits, or nil.
func limitsOf(x *parley.Controls) []byte {
	if x.MaxLength == 0 && x.JoinedBefore.IsZero() {
		return nil
	}
	return AppendU64(AppendU16(nil, uint16(x.MaxLength)), uint64(Micros(x.JoinedBefore)))
}

// isNewcomer reports whether a follower has joined too late to write.
func (c Conversation) isNewcomer(f *Follower) bool {
	before := c.joinedBefore()
	return !before.IsZero() && f.Follows() && f.joined >= before.UnixMicro()
}

// LimitChangeOf returns the limits that an accepted control command sets. The others are nil.
func LimitChangeOf(body []byte) (maxLength *int, joinedBefore *time.Time) {
	d := Decoder{Rest: body[16+16:]}
	f := d.fields(validControlChange)
	if b := f.get(changeMaxLength); b != nil {
		maxLength = new(int(binary.LittleEndian.Uint16(b)))
	}
	if b := f.get(changeJoinedBefore); b != nil {
		joinedBefore = new(timeIn(b))
	}
	return maxLength, joinedBefore
}

// WithMaxLength adds a parley.Controls.MaxLength of at most MaxLengthMax to a change.
func (x ControlChange) WithMaxLength(n int) ControlChange {
	return ControlChange(fields(x).with(changeMaxLength, AppendU16(nil, uint16(n))))
}

// WithJoinedBefore adds parley.Controls.JoinedBefore to a change.
func (x ControlChange) WithJoinedBefore(t time.Time) ControlChange {
	return ControlChange(fields(x).with(changeJoinedBefore, AppendU64(nil, uint64(Micros(t)))))
}

func (x ControlChange) setsLimits() bool {
	return fields(x).has(changeMaxLength) || fields(x).has(changeJoinedBefore)
}

// Withdrawn returns the FollowerPermissions that an owner has taken from a channel's followers, and that nobody has
// given back or, as the backend, set since.
func (c Conversation) Withdrawn() parley.Permissions {
	if b := c.fields().get(fieldWithdrawn); b != nil {
		return parley.Permissions(b[0])
	}
	return 0
}

// withWithdrawn returns a channel's row, which has the new controls of a change, with Withdrawn up to date.
func (c Conversation) withWithdrawn(x ControlChange, before *parley.Controls, byBackend bool) Conversation {
	set := c.Withdrawn()
	for pair := range slices.Chunk(fields(x).get(changePermissions), 2) {
		switch p := parley.Permission(pair[0]); {
		case byBackend || c.least(p) == parley.RoleMember:
			set &^= 1 << p
		case before.Permissions[p] == parley.RoleMember && FollowerPermissions.Has(p):
			set |= 1 << p
		}
	}
	if set == 0 {
		return c.withField(fieldWithdrawn, nil)
	}
	return c.withField(fieldWithdrawn, []byte{byte(set)})
}
