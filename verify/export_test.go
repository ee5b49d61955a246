package verify

import (
	"fmt"
	"strings"
)

// FormatEventBlock lists the fields of a block's events, one event a line.
func FormatEventBlock(block []byte) (string, error) {
	events, err := decodeEventBlock(block)
	var b strings.Builder
	for _, e := range events {
		fmt.Fprintf(&b, "position=%d time=%d partition=%d type=%d flags=%#x conversation=%x actor=%x "+
			"tenant=%d version=%d sequence=%d size=%d user=%x value=%d role=%d emoji=%q\n",
			e.position, e.time, e.partition, e.kind, e.flags, e.conversation[:], e.actor[:],
			e.tenant, e.version, e.seq, e.size, e.user[:], e.detail, e.role, e.emoji)
	}
	return b.String(), err
}
