package events

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// A cursor is a version (1), an incarnation (8) and a position (8), in base64.
const (
	cursorVersion = 1
	cursorSize    = 1 + 8 + 8
)

// Two cursors have names.
const (
	Oldest = "oldest" // before the oldest event that the outbox still has; the same as no cursor
	Now    = "now"    // after the newest event
)

var errCursor = fmt.Errorf("%w: invalid cursor; use one from the event feed, an event's id, %q or %q", parley.BadRequest, Oldest, Now)

func cursorAt(state *chat.OutboxState, p chat.Position) string {
	b := binary.BigEndian.AppendUint64([]byte{cursorVersion}, uint64(state.IncarnationAt(p)))
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint64(b, uint64(p)))
}

// positionOf returns the position of a cursor from cursorAt.
func positionOf(cursor string) chat.Position {
	b, _ := base64.RawURLEncoding.DecodeString(cursor)
	return chat.Position(binary.BigEndian.Uint64(b[cursorSize-8:]))
}

// appendID appends an event's ID: incarnation, partition, position and number.
func appendID(b []byte, state *chat.OutboxState, c *chat.Change) []byte {
	var incarnation [8]byte
	binary.BigEndian.PutUint64(incarnation[:], uint64(state.IncarnationAt(c.Position)))
	b = append(hex.AppendEncode(b, incarnation[:]), '-')
	b = append(strconv.AppendUint(b, uint64(c.Partition), 10), '-')
	b = append(strconv.AppendUint(b, uint64(c.Position), 10), '-')
	return strconv.AppendUint(b, uint64(c.Number), 10)
}

// parseCursor reads a cursor, or the ID of the event after which to continue. If the store has
// since been restored to an earlier point, it returns that point and reports restored.
func parseCursor(state *chat.OutboxState, text string) (after chat.Position, restored bool, err error) {
	var incarnation parley.Incarnation
	again := false
	if b, err := base64.RawURLEncoding.DecodeString(text); err == nil && len(b) == cursorSize && b[0] == cursorVersion {
		incarnation, after = parley.Incarnation(binary.BigEndian.Uint64(b[1:])), chat.Position(binary.BigEndian.Uint64(b[9:]))
	} else if id, ok := parseID(text); ok {
		incarnation, after, again = parley.Incarnation(id[0]), chat.Position(id[2]), id[3] == 1 // another event of its command follows
	} else {
		return 0, false, errCursor
	}
	if state.IncarnationAt(after) != incarnation {
		next := slices.IndexFunc(state.Epochs, func(e chat.Epoch) bool { return e.Incarnation == incarnation }) + 1
		if next == 0 || next == len(state.Epochs) {
			next = len(state.Epochs) - 1
		}
		return state.Epochs[next].From - 1, true, nil
	}
	if again {
		after--
	}
	return after, false, nil
}

func parseID(text string) (id [4]uint64, ok bool) {
	parts := strings.SplitN(text, "-", len(id))
	for i, base := range [len(id)]int{16, 10, 10, 10} {
		var err error
		if len(parts) != len(id) {
			return id, false
		}
		id[i], err = strconv.ParseUint(parts[i], base, 64)
		if err != nil {
			return id, false
		}
	}
	return id, id[2] > 0
}
