package client

import (
	"bytes"
	"context"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// Annotation is the sum of a message's annotations of one type. A Store keeps it as it is, and
// applications read it through methods such as Message.Pinned.
type Annotation struct {
	Type       parley.AnnotationType
	Value      []byte  `json:",omitempty"` // of a type that has one value for the message
	Mine       []byte  `json:",omitempty"` // the user's own value
	Count      int     `json:",omitempty"` // the users who have a value
	Tallies    []Tally `json:",omitempty"` // by option; later options have no votes
	Incomplete bool    `json:",omitempty"` // this device cannot decrypt some values

	Thread *ThreadSummary `json:",omitempty"` // of parley.AnnotationThread
}

// Tally is the votes for one option.
type Tally struct {
	Count int
	Users []string // the first 20; none in an anonymous poll or a channel
}

// annotation returns the zero value if the message has none of the type.
func (m *Message) annotation(t parley.AnnotationType) (a Annotation, found bool) {
	i := slices.IndexFunc(m.Annotations, func(a Annotation) bool { return a.Type == t })
	if i < 0 {
		return Annotation{}, false
	}
	return m.Annotations[i], true
}

// annotationsAfter returns a message's annotations after an amendment. A push omits what differs between readers.
func (a *Amendment) annotationsAfter(m *Message) []Annotation {
	all := slices.Clone(a.Annotations)
	if !a.Pushed {
		return all
	}
	if thread, isRoot := m.annotation(parley.AnnotationThread); isRoot && a.Deleted { // the push may omit it
		return []Annotation{thread}
	}
	for i := range all {
		known, _ := m.annotation(all[i].Type)
		all[i].Thread = known.Thread
		if all[i].Type != a.Own {
			all[i].Mine = known.Mine
		}
	}
	return all
}

// names reports whether an annotation has a user's name.
func (a Annotation) names(user string) bool {
	return slices.ContainsFunc(a.Tallies, func(t Tally) bool { return slices.Contains(t.Users, user) }) ||
		(a.Thread != nil && slices.Contains(a.Thread.Authors, user))
}

// annotate sets an annotation, or removes it if the value is empty.
func (c *Client) annotate(ctx context.Context, id parley.ConversationID, seq parley.Seq, t parley.AnnotationType, value []byte) error {
	q := &wire.Annotate{Conversation: id[:], Seq: uint64(seq), Type: wire.AnnotationType(t), Value: value}
	return c.amend(ctx, id, &wire.Request{Annotate: q}, seq)
}

func annotationsOf(list []*wire.Annotation) (all []Annotation) {
	for _, w := range list {
		a := Annotation{
			Type: parley.AnnotationType(w.Type), Value: bytes.Clone(w.Value), Mine: bytes.Clone(w.Mine),
			Count: int(w.Count), Incomplete: w.Incomplete,
		}
		for _, t := range w.Tallies {
			a.Tallies = append(a.Tallies, Tally{Count: int(t.Count), Users: textsOf(t.Users)})
		}
		if w.Thread != nil {
			a.Thread = new(summaryOf(w.Thread))
		}
		all = append(all, a)
	}
	return all
}

func wireAnnotations(all []Annotation) (list []*wire.Annotation) {
	for _, a := range all {
		w := &wire.Annotation{Type: wire.AnnotationType(a.Type), Value: a.Value, Mine: a.Mine, Count: uint32(a.Count), Incomplete: a.Incomplete}
		for _, t := range a.Tallies {
			w.Tallies = append(w.Tallies, &wire.Tally{Count: uint32(t.Count), Users: t.Users})
		}
		w.Thread = wireSummary(a.Thread)
		list = append(list, w)
	}
	return list
}
