package rules

import (
	"encoding/binary"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// extendedBit, in the kind of a conversation's row, says that its texts begin with fields. A row
// without it needs none of their checks.
const extendedBit = 0x80

// The fields of a conversation's row.
const (
	fieldBackendOwned    uint8 = 1 // no value
	fieldControls        uint8 = 2 // see controls.go
	fieldNotices         uint8 = 3 // see notice.go
	fieldSilences        uint8 = 4 // userValues: when each silence ends
	fieldReminders       uint8 = 5 // userValues: see reminder
	fieldBackendSilences uint8 = 6 // userValues: those of fieldSilences that the backend has set
	fieldListed          uint8 = 7 // see annotation_list.go
	fieldThreads         uint8 = 8 // see thread_unread.go
	fieldReminderThreads uint8 = 9 // userValues: see reminder

	fieldLimits    uint8 = 10  // see room_limits.go
	fieldWithdrawn uint8 = 11  // see Conversation.Withdrawn
	fieldHold      uint8 = 12  // 1 while the conversation is on hold, and 0 afterwards
	fieldNewcomer  uint8 = 255 // no value; never stored, and only in the row that Conversation.Following returns

	rowFieldsMax = 2 + 8*fieldHeaderSize + controlsSize + noticesSizeMax + (2*SilencesMax+RemindedBelow)*userValueSize +
		listingsMax*listingSize + 2 + fieldHeaderSize + RemindedBelow*userValueSize + 2*fieldHeaderSize + limitsSize + 1 +
		fieldHeaderSize + 1
)

func validRowField(tag uint8, value []byte) bool {
	switch tag {
	case fieldBackendOwned:
		return len(value) == 0
	case fieldControls:
		return validControls(value)
	case fieldNotices:
		return len(value) > 5 && engine.Streams(value[5:]).Check() == nil
	case fieldSilences, fieldBackendSilences:
		return userValues(value).valid(SilencesMax)
	case fieldReminders, fieldReminderThreads:
		return userValues(value).valid(RemindedBelow)
	case fieldLimits:
		return len(value) == limitsSize && slices.Max(value) > 0 && validTime(value[2:])
	case fieldWithdrawn:
		return len(value) == 1 && value[0] != 0 && parley.Permissions(value[0])&^FollowerPermissions == 0
	case fieldHold:
		return len(value) == 1 && value[0] <= 1
	case fieldListed:
		return validListings(value)
	case fieldThreads:
		return len(value) == 2 && binary.LittleEndian.Uint16(value) <= 2*UnreadEntriesMax
	}
	return false
}

func (c Conversation) extended() bool { return c[atKind]&extendedBit != 0 }

// deletionAt is the offset of the texts that follow the fields, if there are any.
func (c Conversation) deletionAt() int {
	if !c.extended() {
		return conversationSize
	}
	return conversationSize + 2 + int(binary.LittleEndian.Uint16(c[conversationSize:]))
}

func (c Conversation) fields() fields {
	if !c.extended() {
		return nil
	}
	return fields(c[conversationSize+2 : c.deletionAt()])
}

// hasFields reports whether the fields are valid, if the row has any.
func (c Conversation) hasFields() bool {
	d := Decoder{Rest: c[conversationSize : conversationSize+c.texts()]}
	return !c.extended() || d.fields(validRowField) != nil
}

// withField returns a copy of the row in which a field has a value. A nil value removes the field.
func (c Conversation) withField(tag uint8, value []byte) Conversation {
	f := c.fields().with(tag, value)
	out := append(make(Conversation, 0, len(c)+2+fieldHeaderSize+len(value)), c[:conversationSize]...)
	out[atKind] &^= extendedBit
	if len(f) > 0 {
		out[atKind] |= extendedBit
		out = f.appendTo(out)
	}
	binary.LittleEndian.PutUint16(out[atTexts:], uint16(c.texts()+len(out)-c.deletionAt()))
	return append(out, c[c.deletionAt():]...)
}

// BackendOwned reports whether the backend created the conversation for itself. Nobody inherits it.
func (c Conversation) BackendOwned() bool { return c.fields().has(fieldBackendOwned) }
