package crashtest

import (
	"hash/crc32"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/verify"
)

// event is the part of a CloudEvent that is the same in every delivery, and its text.
type event struct {
	ID, Type, Subject, Time string
	Data                    struct {
		Version, Seq   parley.Seq
		Actor          struct{ User string }
		Text, Redacted string
	}
}

// judgeEvents compares what a sink received with what package verify found in the data
// directory, and returns the number of distinct events.
func judgeEvents(c *crowd, judged *verify.Report, events []event) (int, error) {
	seen, histories := make(map[string]event), make(map[string][]event)
	for _, e := range events {
		if strings.HasPrefix(e.Type, "parley.user.") { // only conversations are compared
			continue
		}
		first, duplicate := seen[e.ID]
		if !duplicate {
			seen[e.ID], histories[e.Subject] = e, append(histories[e.Subject], e)
			continue
		}
		first.Data.Text, first.Data.Redacted = e.Data.Text, e.Data.Redacted
		if first != e {
			return 0, strict.Errorf("one ID names two events: %+v and %+v", first, e)
		}
	}
	if len(histories) != len(c.rooms) {
		return 0, strict.Errorf("events of %d subjects, but there are %d conversations; without a subject: %+v",
			len(histories), len(c.rooms), histories[""])
	}
	for i := 0; i < len(c.boxes); i += 2 {
		h := history{
			boxes:   c.boxes[i : i+2],
			judged:  judged,
			edits:   make(map[parley.Seq]int),
			deleted: make(map[parley.Seq]bool),
			read:    make(map[string]parley.Seq),
		}
		h.conv, _ = c.boxes[i].conversation(judged)
		if err := h.judge(histories[c.boxes[i].room.id.String()]); err != nil {
			return 0, strict.Errorf("conversation %v: %w", c.boxes[i].room.id, err)
		}
	}
	return len(seen), nil
}

// history is a direct conversation as its events tell it.
type history struct {
	boxes  []*box // of its two users
	judged *verify.Report
	conv   *verify.Conversation

	version, last parley.Seq
	edits         map[parley.Seq]int
	deleted       map[parley.Seq]bool
	read          map[string]parley.Seq
}

func (h *history) judge(events []event) error {
	for i, e := range events {
		if (i == 0) != (e.Type == "parley.conversation.created.v1") || e.Data.Version <= h.version || (i > 0 && !h.accepts(&e)) {
			return strict.Errorf("after version %d and message %d, this event is out of order or was never stored: %+v", h.version, h.last, e)
		}
		h.version = e.Data.Version
	}
	if int(h.last) != len(h.conv.Messages) {
		return strict.Errorf("%d of %d messages have an event", h.last, len(h.conv.Messages))
	}
	for seq, a := range h.conv.Amendments {
		if a.Deleted != h.deleted[seq] || (a.Edit != 0 && h.edits[seq] != a.Earlier+1) {
			return strict.Errorf("message %d has %d edit events, a deletion event: %v, and is stored as %+v", seq, h.edits[seq], h.deleted[seq], a)
		}
	}
	for _, b := range h.boxes {
		if stored := h.conv.Members[b.user.id(h.judged)].Read; h.read[b.user.name] != stored {
			return strict.Errorf("%s has read up to %d, the events say %d", b.user.name, stored, h.read[b.user.name])
		}
	}
	return nil
}

// accepts adds the next event, and reports whether it agrees with the stored conversation.
func (h *history) accepts(e *event) bool {
	seq, a := e.Data.Seq, h.conv.Amendments[e.Data.Seq]
	redacted := e.Data.Redacted == "deleted" && e.Data.Text == "" && h.conv.IsGone(seq)
	switch e.Type {
	case "parley.message.created.v1":
		h.last++
		if seq != h.last || int(seq) > len(h.conv.Messages) {
			return false
		}
		m, author := h.conv.Messages[seq-1], h.boxes[0]
		if author.user.id(h.judged) != m.From {
			author = h.boxes[1]
		}
		return e.Data.Actor.User == author.user.name && (redacted || e.Data.Text == author.body(int(m.Number)))
	case "parley.message.edited.v1":
		h.edits[seq]++
		return seq <= h.last && !h.deleted[seq] && a != nil &&
			(a.Deleted || (a.Edit != 0 && (h.edits[seq] <= a.Earlier ||
				crc32.Checksum([]byte(e.Data.Text), crc32.MakeTable(crc32.Castagnoli)) == a.Hash)))
	case "parley.message.deleted.v1":
		again := h.deleted[seq]
		h.deleted[seq] = true
		return seq <= h.last && !again && h.conv.IsGone(seq)
	case "parley.conversation.read.v1":
		before := h.read[e.Data.Actor.User]
		h.read[e.Data.Actor.User] = seq
		return seq <= h.last && seq > before
	}
	return false
}
