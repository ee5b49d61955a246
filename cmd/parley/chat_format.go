package main

import (
	"cmp"
	"fmt"
	"strings"
	"unicode"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
)

// chatName is how a conversation is called.
func chatName(v client.Conversation) string {
	switch {
	case v.Title != "":
		return chatClean(v.Title)
	case v.Peer() != "":
		return chatClean(v.Peer())
	case v.Kind == parley.Direct:
		return chatErased
	}
	return v.ID.String()
}

// chatErased is shown for a user who was erased.
const chatErased = "(erased)"

func chatFrom(m *client.Message) string {
	if m.Event != nil && m.Event.ByOperator {
		return "(operator)"
	}
	if m.Notice {
		return strings.TrimSpace("(notice) " + chatClean(m.From))
	}
	return chatClean(cmp.Or(m.From, chatErased))
}

// chatText is what a message says.
func chatText(m *client.Message) string {
	if e := m.Event; e != nil {
		var names []string
		for _, user := range e.Users {
			names = append(names, cmp.Or(user, chatErased))
		}
		users := strings.Join(names, ", ")
		switch e.Type {
		case parley.EventCreated:
			return strings.TrimSpace("made " + e.Title)
		case parley.EventAdded:
			return "added " + users
		case parley.EventRemoved:
			return "removed " + users
		case parley.EventLeft:
			return "left"
		case parley.EventRole:
			return "made " + users + " " + e.Role.String()
		case parley.EventRenamed:
			return "named it " + e.Title
		case parley.EventDescribed:
			return "changed the description, picture or metadata"
		case parley.EventPolicy:
			return "changed the member permissions"
		case parley.EventJoined:
			return "joined"
		case parley.EventEncrypted:
			return "turned on end-to-end encryption"
		case parley.EventEncryptionReset:
			return "reset the encryption keys"
		case parley.EventFrozen:
			return "made the conversation read-only"
		case parley.EventUnfrozen:
			return "reopened the conversation"
		case parley.EventPinned:
			return fmt.Sprint("pinned message ", e.Seq)
		case parley.EventUnpinned:
			return fmt.Sprint("unpinned message ", e.Seq)
		case parley.EventTimer:
			if e.Timer == 0 {
				return "turned off disappearing messages"
			}
			return fmt.Sprint("set messages to disappear after ", e.Timer)
		}
		return "(unknown event)"
	}
	if m.Moderated {
		return "(removed by a moderator)" + chatThread(m)
	}
	if m.Deleted {
		return "(deleted)" + chatThread(m)
	}
	if p := m.Poll(); p != nil {
		return chatPoll(p) + chatMore(m)
	}
	if m.Kind != parley.KindText {
		return fmt.Sprintf("(%v of %d bytes)", m.Kind, len(m.Body)) + chatMore(m)
	}
	return m.Text() + chatMore(m)
}

// chatClean makes text of strangers harmless on a terminal: no control
// character passes, so a line is a line and nothing moves the cursor.
func chatClean(s string) string {
	return strings.Map(func(r rune) rune {
		if chatBad(r) {
			return '�'
		}
		return r
	}, s)
}

// chatBad reports what a terminal would obey, and what turns the direction of
// writing around.
func chatBad(r rune) bool {
	return unicode.IsControl(r) || r == '\u2028' || r == '\u2029' || unicode.Is(unicode.Bidi_Control, r)
}
