package userfile

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
)

// fill returns notes of several senders, each in a conversation of its own.
func fill(senders, each, size int, answers parley.DeviceID) (notes []Note) {
	for i := range senders * each {
		id := [16]byte{byte(i), byte(i >> 8)}
		from := parley.UserID{byte(i / each), byte(i / each >> 8)}
		notes = append(notes, Note{At: time.UnixMicro(int64(i)), Conversation: id, From: from, Size: size, Answers: answers})
	}
	return notes
}

func TestNoteLimits(t *testing.T) {
	first, stranger, device := parley.UserID{}, parley.UserID{0xff, 0xff}, parley.DeviceID{1}
	for name, c := range map[string]struct {
		senders, each, size int
		from                parley.UserID
	}{
		"count":          {NotesMax / SenderNotesMax, SenderNotesMax, 1, stranger},
		"bytes":          {NoteBytesMax / SenderNoteBytesMax, SenderNoteBytesMax / NoteSizeMax, NoteSizeMax, stranger},
		"sender's count": {1, SenderNotesMax, 1, first},
		"sender's bytes": {1, SenderNoteBytesMax / NoteSizeMax, NoteSizeMax, first},
	} {
		requests, answers := fill(c.senders, c.each, c.size, parley.DeviceID{}), fill(c.senders, c.each, c.size, device)
		request, answer := Note{From: c.from, Size: c.size}, Note{From: c.from, Size: c.size, Answers: device}
		if gone, err := Displaced(slices.Concat(requests, answers[1:]), answer); len(gone) != 0 || err != nil {
			t.Errorf("%s: the last answer that fits displaces %d: %v", name, len(gone), err)
		}
		if _, err := Displaced(answers, answer); !errors.Is(err, parley.OverQuota) {
			t.Errorf("%s: one answer too many: %v", name, err)
		}
		if gone, err := Displaced(slices.Concat(answers, requests[1:]), request); len(gone) != 0 || err != nil {
			t.Errorf("%s: the last request that fits displaces %d: %v", name, len(gone), err)
		}
		if gone, err := Displaced(slices.Concat(answers, requests), request); !slices.Equal(gone, requests[:1]) || err != nil {
			t.Errorf("%s: one request too many displaces %v: %v", name, gone, err)
		}
	}
}

func TestSenderCannotCrowdOutOtherRequests(t *testing.T) {
	for _, size := range []int{1, NoteSizeMax} {
		stored := fill(min(NotesMax, NoteBytesMax/size)-2, 1, size, parley.DeviceID{})
		greedy := parley.UserID{0xff, 0xff}
		for i := range byte(10) {
			n := Note{From: greedy, Conversation: [16]byte{i}, Size: size}
			gone, err := Displaced(stored, n)
			if err != nil || slices.ContainsFunc(gone, func(n Note) bool { return n.From != greedy }) || len(gone) != min(int(i)/2, 1) {
				t.Fatalf("request %d of %d bytes displaces %v: %v", i, size, gone, err)
			}
			stored = append(slices.DeleteFunc(stored, func(n Note) bool { return slices.Contains(gone, n) }), n)
		}
	}
}
