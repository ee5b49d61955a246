package userfile

import (
	"fmt"
	"slices"

	"github.com/parleychat/parley"
)

// The limits of direct notes, which do not count against the quota of user files. Requests and answers are counted
// separately, so that requests cannot keep answers out.
const (
	NoteSizeMax = 32 << 10 // bytes of one note

	NotesMax     = 1024    // of one kind that wait for one user
	NoteBytesMax = 8 << 20 // of those together

	SenderNotesMax     = 128     // of one kind that wait for one user and are from one other
	SenderNoteBytesMax = 2 << 20 // of those together

	ConversationRequestsMax = 16 // of one sender's requests that are in one conversation; a user has no more devices
)

// load is the total of some notes.
type load struct{ notes, bytes int }

func (l load) with(n Note) load { return load{l.notes + 1, l.bytes + n.Size} }

// loadOf returns the total of a new note and others, and each sender's part of it.
func loadOf(others []Note, n Note) (total load, senders map[parley.UserID]load) {
	total = total.with(n)
	senders = map[parley.UserID]load{n.From: total}
	for _, other := range others {
		total, senders[other.From] = total.with(other), senders[other.From].with(other)
	}
	return total, senders
}

// Replaces reports whether both notes are requests of one device in one conversation.
func (n Note) Replaces(old Note) bool {
	return n.IsRequest() && old.IsRequest() && n.Conversation == old.Conversation && n.From == old.From && n.Device == old.Device
}

// Displaced returns the notes that must go for a new one. stored has the recipient's other notes, the oldest first.
//
// A request always fits: its sender repeats it in each session, and an error would reveal that it was permitted. An answer
// is sent once, so none is dropped, and the error is parley.OverQuota if it does not fit.
func Displaced(stored []Note, n Note) (displaced []Note, err error) {
	others := slices.DeleteFunc(slices.Clone(stored), func(other Note) bool { return other.IsRequest() != n.IsRequest() })
	for {
		i := nextDisplaced(others, n)
		if i < 0 {
			return displaced, nil
		}
		if !n.IsRequest() {
			return nil, fmt.Errorf("%w: too many answers wait for the recipient; retry later", parley.OverQuota)
		}
		displaced = append(displaced, others[i])
		others = slices.Delete(others, i, i+1)
	}
}

// nextDisplaced returns -1 if a new note fits beside others of its kind. Otherwise it returns the index of the oldest
// note of the sender who is over a limit, or who has the largest part of a total that is.
func nextDisplaced(others []Note, n Note) int {
	isSibling := func(other Note) bool { return other.From == n.From && other.Conversation == n.Conversation }
	siblings := 0
	for _, other := range others {
		if isSibling(other) {
			siblings++
		}
	}
	total, senders := loadOf(others, n)
	switch own := senders[n.From]; {
	case n.IsRequest() && siblings >= ConversationRequestsMax:
		return slices.IndexFunc(others, isSibling)
	case own.notes > SenderNotesMax || own.bytes > SenderNoteBytesMax:
		return slices.IndexFunc(others, func(other Note) bool { return other.From == n.From })
	case total.notes > NotesMax:
		return firstHeaviest(others, func(other Note) int { return senders[other.From].notes })
	case total.bytes > NoteBytesMax:
		return firstHeaviest(others, func(other Note) int { return senders[other.From].bytes })
	}
	return -1
}

func firstHeaviest(notes []Note, weight func(Note) int) (first int) {
	for i, n := range notes {
		if weight(n) > weight(notes[first]) {
			first = i
		}
	}
	return first
}
