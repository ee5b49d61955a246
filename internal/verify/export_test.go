package verify

import (
	"fmt"
	"slices"
	"strings"

	"github.com/parleychat/parley"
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

// Root returns the root of a reply, or 0.
func (m *Message) Root() parley.Seq { return m.root }

// RootAuthor returns what a proposer looks up for a reply.
func (conv *Conversation) RootAuthor(s parley.Seq) parley.UserID { return conv.rootAuthor(s) }

// MarkFacts returns what a proposer looks up for a read mark.
func (conv *Conversation) MarkFacts(u parley.UserID, read parley.Seq) (ordinal parley.Ordinal, own uint64, gone, deletions uint32) {
	ordinal, own = conv.count(u, read)
	return ordinal, own, conv.gone(u, read), uint32(len(conv.deleted))
}

// FormatAnnotations lists all that annotations and threads keep, in sorted lines.
func (m *Model) FormatAnnotations() (lines []string) {
	for id, conv := range m.Conversations {
		add := func(what ...any) { lines = append(lines, fmt.Sprint(conv.Kind, id, what)) }
		add("listings", conv.listings)
		for s, a := range conv.Amendments {
			for kind, set := range a.sets {
				add("set", s, kind, *set)
			}
		}
		for root, t := range conv.threads {
			add("thread", root, *t)
		}
		for u, who := range conv.Members {
			add("member", u, who.Read, who.unreadReplies, who.threadMentions())
		}
		for u, w := range conv.Followers {
			if len(w.annotated.values) > 0 {
				add("follower", u, w.annotated)
			}
		}
	}
	slices.Sort(lines)
	return lines
}
