package rules

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// This file applies what a member does to a thread for themselves. No permission or freeze restricts that.

// AppendMarkThread appends the body of a mark-thread command.
func AppendMarkThread(b []byte, c parley.ConversationID, u parley.UserID, root, upTo parley.Seq) []byte {
	return AppendU64(AppendU64(AppendActor(b, c, u), uint64(root)), uint64(upTo))
}

// markThread records that a member has read a thread's replies up to a sequence.
func (m *Machine) markThread(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, u, root, upTo := d.Conversation(), d.User(), parley.Seq(d.U64()), parley.Seq(d.U64())
	if !d.Whole() || root == 0 {
		return refuse(parley.BadRequest)
	}
	at, who := conversationOf(tx, c, id, u)
	switch {
	case who.None():
		return refuse(parley.NotMember)
	case who.Row.Full():
		return refuse(parley.NotAllowed)
	}
	changed := who.Waiting().Has(root, upTo) && uncountReplies(tx, at, u, root, parley.SeqRange{From: 1, To: min(upTo, at.Last())})
	who = who.in(at.Row())
	for i := who.mentionsUpTo(upTo) - 1; i >= 0; i-- {
		if _, ok := threadIn(tx, id, root).find(parley.Seq(u40(who.mentioned()[i*mentionSize:]))); ok {
			free := who.in(tx.Alter(at)).forgetMentions(i, i+1)
			who, changed = who.in(tx.Resize(at, len(who.Row)-free)), true
		}
	}
	if !changed {
		return engine.Result{Repeat: true, Version: who.Row.Version()}
	}
	return m.shownTo(tx, id, who, c, false)
}

// AppendFollowThread appends the body of a follow-thread command. The target is the root, with the result of RootAuthor.
func AppendFollowThread(b []byte, root *Target, on bool) []byte {
	return append(AppendTarget(b, root), byte(one(on)))
}

// followThread starts or ends following a thread, which needs no reply yet.
func (m *Machine) followThread(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	root, on := d.Target(), d.U8()
	if !d.Whole() || on > 1 {
		return refuse(parley.BadRequest)
	}
	id := root.Conversation
	at, who := conversationOf(tx, c, id, root.Actor)
	switch {
	case who.None():
		return refuse(parley.NotMember)
	case who.Row.Full() || who.Flag(FlagBlocks):
		return refuse(parley.NotAllowed)
	}
	if code := threadRefusal(tx, at, who, root.Seq, root.Author); code != parley.OK {
		return refuse(code)
	}
	t := threadIn(tx, id, root.Seq)
	followers := slices.Clone(t.followers()).set(root.Actor, on == 1)
	if slices.Equal(followers, t.followers()) {
		return engine.Result{Repeat: true, Version: who.Row.Version()}
	}
	newThread(followers, t.replies()).store(tx, id, root.Seq)
	if on == 0 {
		uncountReplies(tx, at, root.Actor, root.Seq, parley.SeqRange{From: 1, To: at.Last()})
	}
	r := m.shownTo(tx, id, who.in(tx.Alter(at)), c, false)
	markRoot(tx, at, root.Seq)
	return r
}
