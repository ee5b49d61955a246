package parley

import "time"

// The limits of threads.
const (
	ThreadRepliesMax = 10_000
	UnreadThreadsMax = 100 // of a member in one conversation; an older one then counts as read
	SmallGroupMax    = 8   // members of a group in which everyone follows each thread
)

// ThreadSummary describes a thread for one reader. It leaves out replies that are deleted, expired,
// hidden by the reader or outside their membership.
type ThreadSummary struct {
	Replies   int
	Newest    Seq // 0 without replies
	NewestAt  time.Time
	Authors   []UserID // of the newest replies, newest first: up to three different users
	Following bool
}

// UnreadThread is a followed thread in which a member has not read all thread-only replies.
type UnreadThread struct {
	Root   Seq
	First  Seq // the first unread reply
	Newest Seq // the newest unread reply
	Count  int

	Mentions int // the unread replies that mention the member
}

// ReadScope says what a read mark does to a member's unread threads.
type ReadScope uint8

// The scopes of a read mark. Their numbers are stored; they never change.
const (
	// ReadFlat is for clients that show all replies in the timeline. It is ReadAll if the mark raises
	// the read watermark. Otherwise it clears nothing, because clients repeat their watermark.
	ReadFlat     ReadScope = 0
	ReadTimeline ReadScope = 1 // clears no thread
	ReadAll      ReadScope = 2 // clears each thread whose newest unread reply is at or below the mark
)
