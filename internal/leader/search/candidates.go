package search

import (
	"bytes"

	"github.com/parleychat/parley"
)

// candidateBytesMax limits the bodies that a search holds. It is more than any one message has.
const candidateBytesMax = 1 << 20

// candidates are the newest messages of a chunk that match, or are Markdown and have yet to be parsed.
type candidates struct {
	list    []parley.Message // oldest first
	size    int              // of their bodies
	dropped bool             // older ones did not fit, and must be read again
}

func (c *candidates) add(m *parley.Message) {
	c.size += len(m.Body)
	for c.size > candidateBytesMax && len(c.list) > 0 {
		c.size -= len(c.list[0].Body)
		c.list[0].Body = nil
		c.list, c.dropped = c.list[1:], true
	}
	c.list = append(c.list, *m)
	c.list[len(c.list)-1].Body = bytes.Clone(m.Body)
}
