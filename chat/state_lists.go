package chat

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/rules"
)

// StateLists has the lists of a State, which holds them by a pointer so that it stays comparable.
type StateLists struct {
	Pins []parley.Seq
}

func listsOf(m rules.Member) *StateLists {
	pins := m.Listed(parley.AnnotationPin)
	if len(pins) == 0 {
		return nil
	}
	return &StateLists{Pins: pins}
}

// Pins returns the pinned messages within the user's membership, the latest pin first.
func (st *State) Pins() []parley.Seq {
	if st.Lists == nil {
		return nil
	}
	return st.Lists.Pins
}
