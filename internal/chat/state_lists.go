package chat

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// StateLists has the lists of a State, which holds them by a pointer so that it stays comparable.
type StateLists struct {
	Pins    []parley.Seq
	Threads []parley.UnreadThread
	Calls   []parley.Seq // at most one
}

func listsOf(m rules.Member) *StateLists {
	pins, threads, calls := m.Listed(parley.AnnotationPin), m.UnreadThreads(), m.Listed(parley.AnnotationCall)
	if len(pins) == 0 && len(threads) == 0 && len(calls) == 0 {
		return nil
	}
	return &StateLists{Pins: pins, Threads: threads, Calls: calls}
}

// Call returns the message of the open call if it is within the user's membership, and otherwise 0.
func (st *State) Call() parley.Seq {
	if st.Lists == nil || len(st.Lists.Calls) == 0 {
		return 0
	}
	return st.Lists.Calls[0]
}

// Pins returns the pinned messages within the user's membership, the latest pin first.
func (st *State) Pins() []parley.Seq {
	if st.Lists == nil {
		return nil
	}
	return st.Lists.Pins
}

// UnreadThreads returns the followed threads in which the user has unread replies.
func (st *State) UnreadThreads() []parley.UnreadThread {
	if st.Lists == nil {
		return nil
	}
	return st.Lists.Threads
}

// TotalUnread counts the messages that wait for the user in the timeline and in threads.
func (st *State) TotalUnread() uint64 {
	return st.Unread() - st.UnreadBlocked + rules.UnreadReplies(st.UnreadThreads())
}
