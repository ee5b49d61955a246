package rules

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"sort"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// Thread is the row of a ThreadOf companion, which is read in place. A nil Thread has no followers and no replies.
//
//	't'  followers: count (2), each user (16) and on (1), ordered by user
//	replies, each: sequence (5)  author (16)  at (8)  thread only (1)
//
// A follower whose on is 0 has unfollowed. Replies are removed when they are deleted or expire.
// docs/internals/format/threads.md is the specification.
type Thread []byte

const (
	rowThread = 't'

	threadHeaderSize   = 1 + 2
	threadFollowerSize = 16 + 1
	threadReplySize    = 5 + 16 + 8 + 1

	summaryAuthors = 3
)

// ThreadReply is what a thread's row says about one reply.
type ThreadReply struct {
	Seq    parley.Seq
	Author parley.UserID
	At     int64 // microseconds since 1970
	Only   bool  // see parley.Extras.ThreadOnly
}

// ThreadOf returns the ID of the companion that stores a Thread.
func ThreadOf(c parley.ConversationID, root parley.Seq) parley.ConversationID {
	var whose [16]byte
	binary.LittleEndian.PutUint64(whose[:], uint64(root))
	return CompanionID(rowThread, c, whose)
}

func newThread(followers threadFollowers, replies ...[]byte) Thread {
	b := append(AppendU16([]byte{rowThread}, uint16(len(followers)/threadFollowerSize)), followers...)
	for _, some := range replies {
		b = append(b, some...)
	}
	return b
}

func (t Thread) repliesAt() int {
	if t == nil {
		return 0
	}
	return threadHeaderSize + int(binary.LittleEndian.Uint16(t[1:]))*threadFollowerSize
}

func (t Thread) followers() threadFollowers {
	if t == nil {
		return nil
	}
	return threadFollowers(t[threadHeaderSize:t.repliesAt()])
}

func (t Thread) replies() []byte { return t[t.repliesAt():] }

// Len counts the replies.
func (t Thread) Len() int { return len(t.replies()) / threadReplySize }

// Reply returns a reply by its index. The oldest is 0.
func (t Thread) Reply(i int) ThreadReply {
	b := t.replies()[i*threadReplySize:]
	return ThreadReply{parley.Seq(u40(b)), parley.UserID(b[5:]), int64(binary.LittleEndian.Uint64(b[21:])), b[29] == 1}
}

func (r ThreadReply) encode() []byte {
	return append(AppendU64(append(append40(nil, uint64(r.Seq)), r.Author[:]...), uint64(r.At)), byte(one(r.Only)))
}

// Search returns the index of the first reply at or after a sequence, or Len.
func (t Thread) Search(seq parley.Seq) int {
	return sort.Search(t.Len(), func(i int) bool { return t.Reply(i).Seq >= seq })
}

func (t Thread) find(seq parley.Seq) (ThreadReply, bool) {
	if i := t.Search(seq); i < t.Len() && t.Reply(i).Seq == seq {
		return t.Reply(i), true
	}
	return ThreadReply{}, false
}

// Follows reports whether a user follows the thread.
func (t Thread) Follows(u parley.UserID) bool {
	at, known := t.followers().find(u)
	return known && t.followers()[at+16] == 1
}

// Summary describes the replies that are visible to a reader.
func (t Thread) Summary(reader parley.UserID, visible func(ThreadReply) bool) parley.ThreadSummary {
	s := parley.ThreadSummary{Following: t.Follows(reader)}
	for i := t.Len() - 1; i >= 0; i-- {
		r := t.Reply(i)
		if !visible(r) {
			continue
		}
		if s.Replies == 0 {
			s.Newest, s.NewestAt = r.Seq, TimeOf(r.At)
		}
		s.Replies++
		if len(s.Authors) < summaryAuthors && !slices.Contains(s.Authors, r.Author) {
			s.Authors = append(s.Authors, r.Author)
		}
	}
	return s
}

func (t Thread) check() error {
	ok := len(t) >= threadHeaderSize && len(t) >= t.repliesAt() && len(t.replies())%threadReplySize == 0 && t.followers().valid()
	for i := 0; ok && i < t.Len(); i++ {
		ok = t.replies()[(i+1)*threadReplySize-1] <= 1 && (i == 0 || t.Reply(i-1).Seq < t.Reply(i).Seq)
	}
	if !ok {
		return fmt.Errorf("%w: invalid thread row (%d bytes)", engine.ErrCorrupt, len(t))
	}
	return nil
}

// threadIn returns a thread's row, which is valid until it is stored again.
func threadIn(tx *engine.Tx, c parley.ConversationID, root parley.Seq) Thread {
	if at := tx.Conversation(ThreadOf(c, root)); at != nil {
		return at.Row()
	}
	return nil
}

func (t Thread) store(tx *engine.Tx, c parley.ConversationID, root parley.Seq) {
	id := ThreadOf(c, root)
	if at := tx.Conversation(id); at != nil {
		copy(tx.Resize(at, len(t)), t)
	} else {
		tx.Create(id, t)
	}
}

// threadFollowers is that part of a Thread, without its count.
type threadFollowers []byte

// find returns the offset at which a user is, or would be.
func (f threadFollowers) find(u parley.UserID) (at int, known bool) {
	i, known := sort.Find(len(f)/threadFollowerSize, func(i int) int { return bytes.Compare(u[:], f[i*threadFollowerSize:][:16]) })
	return i * threadFollowerSize, known
}

// set records a user's choice. It may change f in place.
func (f threadFollowers) set(u parley.UserID, on bool) threadFollowers {
	at, known := f.find(u)
	if !known {
		f = slices.Insert(f, at, append(u[:], 0)...)
	}
	f[at+16] = byte(one(on))
	return f
}

func (f threadFollowers) valid() bool {
	var previous []byte
	for follower := range slices.Chunk(f, threadFollowerSize) {
		if follower[16] > 1 || bytes.Compare(previous, follower[:16]) >= 0 {
			return false
		}
		previous = follower[:16]
	}
	return true
}
