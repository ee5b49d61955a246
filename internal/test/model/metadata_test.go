package model

import (
	"fmt"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

const metadataMax = 2048

// metadataFaults returns what is wrong with metadata. All generated values are valid JSON.
func metadataFaults(text string) reasons {
	var no reasons
	no.when(len(text) > metadataMax, parley.TooLarge)
	no.when(text != "" && text[0] != '{', parley.BadRequest)
	return no
}

// setMetadata needs its own permission. In a direct conversation only the backend has it.
func (w *world) setMetadata(by string, q *wire.Describe) reasons {
	no := metadataFaults(*q.Metadata)
	c, m := w.place(by, q.Conversation)
	if m == nil {
		return append(no, parley.NotMember)
	}
	no = append(no, c.against(by, "set_metadata")...)
	no.when(c.isFollower(by), parley.NotMember)
	if len(no) == 0 && *q.Metadata != c.metadata {
		c.metadata, c.withheldFrom = *q.Metadata, ""
		w.tell(c, by, &wire.Event{Type: wire.EventType_EVENT_DESCRIBED})
	}
	return no
}

// metadata returns metadata one time in n. It is usually an object that contains the note.
func (p *play) metadata(n int, note string) string {
	switch {
	case !p.oneIn(n):
		return ""
	case p.oneIn(12):
		return "[1]"
	case p.oneIn(8):
		return `{"a":"` + strings.Repeat("x", metadataMax-len(`{"a":""}`)+p.rng.IntN(2)) + `"}`
	}
	return fmt.Sprintf(`{"note":%q,"id":900719925474099%d}`, note, 30+p.rng.IntN(3))
}

func (p *play) aMetadata(d *device) *wire.Request {
	q := &wire.Describe{Conversation: p.somewhere(d).id, Metadata: new("")}
	if !p.oneIn(4) {
		*q.Metadata = p.metadata(1, p.word())
	}
	return &wire.Request{Describe: q}
}
