package userfile

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/parleychat/parley"
)

// Note describes a direct note: a request of a member of an encrypted conversation to a former member, or an answer to one.
// docs/reference/protocol-encryption.md is the view of a client.
type Note struct {
	At           time.Time // when it was stored, to the microsecond; no two notes for one user have the same
	Conversation parley.ConversationID
	From         parley.UserID
	Device       parley.DeviceID // the sender's
	Answers      parley.DeviceID // the recipient's device that asked; zero in a request
	Size         int
}

// Notes keeps the direct notes for the users whose home is this shard.
type Notes interface {
	// Put stores a note for a user, sets its At and Size itself, and reports whether anything has changed. A request replaces
	// the one of the same device in the same conversation, and without data only deletes that. Displaced applies the limits.
	Put(to parley.UserID, n Note, data []byte) (changed bool, err error)
	// List returns the notes for a user, the oldest first. It reads none of their data.
	List(to parley.UserID) ([]Note, error)
	// Read returns the data of a note, or nil if it has been deleted or its Put has failed.
	Read(to parley.UserID, n Note) ([]byte, error)
	// Delete deletes a note if it exists.
	Delete(to parley.UserID, n Note) error
	// Each calls do for the notes of all users, until it fails.
	Each(do func(to parley.UserID, n Note) error) error
}

// IsRequest reports whether a note is from the member to the former member.
func (n Note) IsRequest() bool { return n.Answers.IsZero() }

// Name encodes a note, so that a listing reads no data.
func (n Note) Name() string {
	text := func(id [16]byte) string { return parley.MediaID(id).String() }
	return fmt.Sprintf("%d.%d.%s.%s.%s.%s", n.At.UnixMicro(), n.Size, text(n.Conversation), text(n.From), text(n.Device), text(n.Answers))
}

// ParseNote decodes the result of Note.Name.
func ParseNote(name string) (Note, error) {
	parts := strings.Split(name, ".")
	if len(parts) != 6 {
		return Note{}, fmt.Errorf("the name of a direct note has %d parts, expected 6", len(parts))
	}
	at, err := strconv.ParseInt(parts[0], 10, 64)
	if err != nil {
		return Note{}, err
	}
	size, err := strconv.Atoi(parts[1])
	if err != nil {
		return Note{}, err
	}
	var ids [4][16]byte
	for i, text := range parts[2:] {
		ids[i], err = parley.ParseMediaID(text)
		if err != nil {
			return Note{}, err
		}
	}
	return Note{At: time.UnixMicro(at), Size: size, Conversation: ids[0], From: ids[1], Device: ids[2], Answers: ids[3]}, nil
}
