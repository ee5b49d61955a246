package model

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/parleychat/parley/wire"
)

// unknowable are the fields whose values are the server's choice: versions, times, and the
// words for developers.
var unknowable = map[protoreflect.Name]bool{"version": true, "amended": true, "changed": true, "active": true, "at": true,
	"stream": true, "number": true, "cursor": true, "incarnation": true, "last_at": true}

// names are short ones for conversations, by their ids.
type names map[string]string

// plain is a copy of a message without what a model cannot know, with short names for
// conversations, and with pages that say of each sequence by itself what it has.
func (n names) plain(m *wire.ServerMessage) *wire.ServerMessage {
	if m == nil {
		return nil
	}
	c := proto.Clone(m).(*wire.ServerMessage)
	c.ReplyTo = 0
	if c.Error != nil {
		c.Error = &wire.Error{Code: c.Error.Code, Expected: c.Error.Expected}
	}
	if c.Page != nil {
		c.Page.Items = apart(c.Page.Items)
	}
	n.strip(c.ProtoReflect())
	return c
}

// strip takes away what is unknowable, gives short names, and sorts what has no order that
// is promised.
func (n names) strip(m protoreflect.Message) {
	replaceUsers(m.Interface(), func(u string) string {
		if isErased(u) {
			return ""
		}
		return u
	})
	switch x := m.Interface().(type) {
	case *wire.Presences:
		slices.SortFunc(x.Presences, func(a, b *wire.Presence) int { return strings.Compare(a.User, b.User) })
	case *wire.Presence:
		if !x.Hidden {
			x.Online, x.LastSeen = false, 0 // the server notices a closed socket a little later
		}
	case *wire.Tally:
		slices.Sort(x.Users)
	case *wire.Voters:
		slices.Sort(x.Users)
	case *wire.Event:
		slices.Sort(x.Users)
	case *wire.Message:
		x.Streaming = false // a device keeps the flag after its user has left or blocked the peer
		sortReactions(x.Reactions)
		x.Annotations = slices.DeleteFunc(x.Annotations, isEmptySummary)
	case *wire.Members:
		slices.SortFunc(x.Members, func(a, b *wire.Member) int { return strings.Compare(a.User, b.User) })
	}
	for i := range m.Descriptor().Fields().Len() {
		f := m.Descriptor().Fields().Get(i)
		switch {
		case !m.Has(f):
		case unknowable[f.Name()]:
			m.Clear(f)
		case f.Name() == "conversation":
			m.Set(f, protoreflect.ValueOfBytes([]byte(n.of(m.Get(f).Bytes()))))
		case f.Name() == "edited_at":
			m.Set(f, protoreflect.ValueOfInt64(1))
		case f.Message() == nil:
		case f.IsList():
			for j := range m.Get(f).List().Len() {
				n.strip(m.Get(f).List().Get(j).Message())
			}
		default:
			n.strip(m.Get(f).Message())
		}
	}
}

func (n names) of(id []byte) string {
	if name := n[string(id)]; name != "" {
		return name
	}
	return fmt.Sprintf("?%x", id)
}

// apart says of each sequence by itself that it is withheld.
func apart(items []*wire.Item) []*wire.Item {
	var all []*wire.Item
	for _, i := range items {
		if i.Withheld == nil {
			all = append(all, i)
			continue
		}
		for seq := i.Withheld.From; seq <= i.Withheld.To; seq++ {
			all = append(all, withheld(seq, i.Withheld.Reason))
		}
	}
	return all
}

func sortReactions(all []*wire.Reaction) {
	slices.SortFunc(all, func(a, b *wire.Reaction) int { return strings.Compare(a.Emoji, b.Emoji) })
	for _, r := range all {
		slices.Sort(r.Users)
	}
}

// request is a request as the log tells it.
func (n names) request(q *wire.Request) string {
	c := proto.Clone(q).(*wire.Request)
	c.Id = 0
	if c.Send != nil && c.Send.Stream != 0 {
		c.Send.Stream = 1 // one of a device is enough
	}
	n.short(c.ProtoReflect())
	return clip(text(c))
}

// short gives short names to the conversations in a request, and leaves the rest as it is.
func (n names) short(m protoreflect.Message) {
	for i := range m.Descriptor().Fields().Len() {
		f := m.Descriptor().Fields().Get(i)
		switch {
		case !m.Has(f):
		case f.Name() == "conversation":
			m.Set(f, protoreflect.ValueOfBytes([]byte(n.of(m.Get(f).Bytes()))))
		case f.Message() == nil:
		case f.IsList():
			for j := range m.Get(f).List().Len() {
				n.short(m.Get(f).List().Get(j).Message())
			}
		default:
			n.short(m.Get(f).Message())
		}
	}
}

// text is a message on one line.
func text(m proto.Message) string {
	return strings.ReplaceAll(prototext.MarshalOptions{}.Format(m), "  ", " ")
}

func clip(s string) string {
	if len(s) > 300 {
		return s[:300] + "…"
	}
	return s
}

// difference names the lines in which two messages differ, empty if there are none.
func difference(got, want proto.Message) string {
	if proto.Equal(got, want) {
		return ""
	}
	lines := func(m proto.Message) []string {
		return strings.Split(strings.ReplaceAll(prototext.MarshalOptions{Multiline: true}.Format(m), ":  ", ": "), "\n")
	}
	return compare(lines(got), lines(want))
}

// compare shows two lists of lines with what stands in one alone marked, and a little around it.
func compare(got, want []string) string {
	type line struct {
		text string
		same bool
	}
	var all []line
	for len(got)+len(want) > 0 {
		switch i, j := meet(got, want); {
		case i == 0 && j == 0:
			all = append(all, line{"    " + got[0], true})
			got, want = got[1:], want[1:]
		default:
			for _, g := range got[:i] {
				all = append(all, line{text: "got " + g})
			}
			for _, w := range want[:j] {
				all = append(all, line{text: "want" + " " + w})
			}
			got, want = got[i:], want[j:]
		}
	}
	var out strings.Builder
	for i, l := range all {
		if slices.ContainsFunc(all[max(0, i-6):min(len(all), i+4)], func(l line) bool { return !l.same }) {
			out.WriteString(l.text + "\n")
		}
	}
	return out.String()
}

// meet is how many lines of each have no partner before the next that both have.
func meet(got, want []string) (int, int) {
	for sum := range len(got) + len(want) {
		for i := range sum + 1 {
			if j := sum - i; i < len(got) && j < len(want) && got[i] == want[j] {
				return i, j
			}
		}
	}
	return len(got), len(want)
}
