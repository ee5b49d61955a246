package rules

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// A reply in a thread is a send whose kind has replyBit. Its header continues with a part that outlasts an erasure:
//
//	root (5)  thread only (1)  the root's author (16)
//
// The proposer looks the author up. Zero says that the root cannot have a thread.
const (
	replyBit = 0x20

	atThreadOnly    = SendHeaderSize + 5
	atRootAuthor    = atThreadOnly + 1
	replyHeaderSize = atRootAuthor + 16
)

func isReply(body []byte) bool {
	return len(body) >= SendHeaderSize && body[SendHeaderSize-1]&replyBit != 0
}

// afterHeader returns the extras and the content of a send.
func afterHeader(body []byte) []byte {
	if isReply(body) {
		return body[min(replyHeaderSize, len(body)):]
	}
	return body[SendHeaderSize:]
}

func appendReplyHeader(b []byte, x *parley.Extras) []byte {
	var author parley.UserID
	return append(append(append40(b, min(uint64(x.Thread), CountMax)), byte(one(x.ThreadOnly))), author[:]...)
}

// replyOf returns the root 0 if a send is no valid reply.
func replyOf(body []byte) (root parley.Seq, only bool) {
	if !isReply(body) || len(body) < replyHeaderSize || body[atThreadOnly] > 1 {
		return 0, false
	}
	return parley.Seq(u40(body[SendHeaderSize:])), body[atThreadOnly] == 1
}

// SetRoot completes the body that AppendSend has written for a reply with the result of RootAuthor.
func SetRoot(body []byte, author parley.UserID) { copy(body[atRootAuthor:replyHeaderSize], author[:]) }

// RootAuthor returns the author of a message, even an erased one, or zero if it cannot have a thread.
func RootAuthor(m *engine.Message) parley.UserID {
	if m.Kind != KindSend || isReply(m.Body) {
		return parley.UserID{}
	}
	from, _, _, _ := SendOf(m.Body)
	return from
}

// CountsAsUnread reports whether a stored send has raised the conversation's ordinal.
func CountsAsUnread(body []byte) bool {
	_, only := replyOf(body)
	return !only
}

// HasThread reports whether the message has a Thread row, which may have no replies.
func (a *AmendedMessage) HasThread() bool {
	_, ok := a.findSet(parley.AnnotationThread)
	return ok
}

// threadRefusal returns OK if a member can read a thread's root or one of its replies. The backend, which has
// no place or imports for a former member, can read all of them.
func threadRefusal(tx *engine.Tx, at *engine.Conversation, by Member, root parley.Seq, rootAuthor parley.UserID) parley.Code {
	row := Conversation(at.Row())
	if row.Kind() == parley.Channel || root <= row.Floor() || root > at.Last() || rootAuthor.IsZero() {
		return parley.BadRequest
	}
	reads := func(seq parley.Seq) bool { return by.None() || by.Role() == 0 || by.BelongsAt(seq) }
	t := threadIn(tx, at.ID(), root)
	for i := t.Len() - 1; i >= 0; i-- {
		if reads(t.Reply(i).Seq) {
			return parley.OK
		}
	}
	switch x := changeOf(tx, at.ID(), root); {
	case !reads(root):
		return parley.BadRequest
	case x.gone(root):
		return parley.TooLate
	}
	return parley.OK
}

// replyRefusal returns OK if the thread of a valid reply accepts it.
func replyRefusal(tx *engine.Tx, at *engine.Conversation, by Member, body []byte) parley.Code {
	root, _ := replyOf(body)
	code := threadRefusal(tx, at, by, root, parley.UserID(body[atRootAuthor:]))
	if code == parley.OK && threadIn(tx, at.ID(), root).Len() >= parley.ThreadRepliesMax {
		return parley.TooLarge
	}
	return code
}

// addReply adds the conversation's last message to its thread, after the version has risen. It returns the
// conversation's row, and the members whose unread threads have changed.
func addReply(tx *engine.Tx, at *engine.Conversation, body []byte, x *parley.Extras) (_ Conversation, readers []parley.UserID) {
	row := Conversation(at.Row())
	if !row.HasThreads() {
		row = replace(tx, at, row.withField(fieldThreads, AppendU16(nil, 0)))
	}
	from, _, _, _ := SendOf(body)
	reply := ThreadReply{Seq: at.Last(), Author: from, At: tx.Time(), Only: x.ThreadOnly}
	t := threadIn(tx, at.ID(), x.Thread)
	followers, rootAuthor := slices.Clone(t.followers()), parley.UserID(body[atRootAuthor:])
	small := row.Present() <= parley.SmallGroupMax && enabled(tx, Version7)
	allFollow := row.Kind() == parley.Direct || small || row.controlFlag(controlFollowThreads)
	for i := range row.Members() {
		who := row.Place(i)
		u := who.User()
		involved := u == from || x.MentionsEveryone || slices.Contains(x.Mentions, u)
		if !involved && (u == rootAuthor || allFollow) {
			_, hasChosen := followers.find(u)
			involved = !hasChosen
		}
		if involved && who.Role() != 0 && !who.Flag(FlagBlocks) {
			followers = followers.set(u, true)
		}
	}
	t = newThread(followers, t.replies(), reply.encode())
	t.store(tx, at.ID(), x.Thread)
	if reply.Only {
		readers = countReply(tx, at, t, reply, x)
	}
	return markRoot(tx, at, x.Thread), readers
}

// countReply adds a thread-only reply to the entries of the thread's followers.
func countReply(tx *engine.Tx, at *engine.Conversation, t Thread, reply ThreadReply, x *parley.Extras) []parley.UserID {
	row, hasShares := Conversation(at.Row()), enabled(tx, Version7)
	share, free := parley.UnreadThreadsMax, UnreadEntriesMax-row.unreadCount()
	if hasShares {
		share = row.unreadShare()
	}
	add := func(u parley.UserID, own *memberUnread) {
		i, ok := own.threads.find(x.Thread)
		if !ok {
			takesFree := !hasShares && len(own.threads) < share
			if x.Quiet || (takesFree && free <= 0) {
				return
			}
			free -= int(one(takesFree))
			own.threads = slices.Insert(own.threads, i, parley.UnreadThread{Root: x.Thread, First: reply.Seq})
		}
		own.threads[i].Newest = reply.Seq
		own.threads[i].Count++
		if named := slices.Contains(x.Mentions, u); hasShares && (named || x.MentionsEveryone) {
			own.mentions = append(own.mentions, ThreadMention{x.Thread, reply.Seq, named})
		}
	}
	return editUnread(tx, at, func(who Member, own *memberUnread) {
		if u := who.User(); who.Role() != 0 && !who.Flag(FlagBlocks) && u != reply.Author && t.Follows(u) {
			add(u, own)
		}
		own.trim(share, reply.Seq)
	})
}

// markRoot gives a root the conversation's version, so that devices read its summary again. It returns the
// conversation's row. A caller that has changed the same block must have stored it.
func markRoot(tx *engine.Tx, at *engine.Conversation, root parley.Seq) Conversation {
	version := Conversation(at.Row()).Version()
	if x := changeOf(tx, at.ID(), root); !x.expired(root) {
		x.setOf(parley.AnnotationThread).version = version
		x.store(tx, false)
	}
	row := Conversation(tx.Alter(at))
	row.setAmended(version)
	return row
}

// removeReplies takes deleted or expired replies out of their thread, after the version has risen. It reports
// whether an unread entry has changed.
func removeReplies(tx *engine.Tx, at *engine.Conversation, root parley.Seq, r parley.SeqRange) (wereUnread bool) {
	t := threadIn(tx, at.ID(), root)
	from, to := t.Search(r.From), t.Search(r.To+1)
	if from == to {
		return false
	}
	rest := newThread(t.followers(), t.replies()[:from*threadReplySize], t.replies()[to*threadReplySize:])
	wereUnread = uncountReplies(tx, at, parley.UserID{}, root, r)
	rest.store(tx, at.ID(), root)
	markRoot(tx, at, root)
	return wereUnread
}

// AppendDelete appends the body of a delete command. root is the message's parley.Extras.Thread.
func AppendDelete(b []byte, t *Target, root parley.Seq) []byte {
	return appendRoot(AppendTarget(b, t), root)
}

// appendRoot ends a delete or expire command that removes replies.
func appendRoot(b []byte, root parley.Seq) []byte {
	if root == 0 {
		return b
	}
	return append40(b, uint64(root))
}

// root reads what appendRoot wrote, if that is all that is left.
func (d *Decoder) root() parley.Seq {
	if len(d.Rest) != 5 || u40(d.Rest) == 0 {
		return 0
	}
	return parley.Seq(d.u40())
}

// rootOf returns the thread that a command changes, or 0.
func rootOf(c *engine.Command) (root parley.Seq) {
	d := Decoder{Rest: c.Body}
	switch c.Kind {
	case KindSend:
		root, _ = replyOf(c.Body)
	case KindDelete:
		d.Target()
		root, _ = d.deleteTail()
	case KindExpire:
		root = d.expiry().Thread
	case KindMarkThread, KindFollowThread, KindPurgeThread:
		_, _, root = d.Conversation(), d.User(), parley.Seq(d.U64())
	}
	return root
}
