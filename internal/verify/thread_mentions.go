package verify

import (
	"cmp"
	"maps"
	"slices"

	"github.com/parleychat/parley"
)

// This file has the mention entries and the shares of docs/internals/format/threads.md#version-7.

const (
	smallGroupMax = 8

	mentionOfEveryone, mentionByName = 0x8000, 0x8001 // in place of an entry's count
)

// mentionsIn returns a member's mention entries for a thread.
func (who *Member) mentionsIn(root parley.Seq) []parley.Seq {
	return slices.DeleteFunc(slices.Clone(who.unreadReplies[root]), func(s parley.Seq) bool { return who.replyMentions[s] == 0 })
}

// threadMentions returns a member's mention entries in order.
func (who *Member) threadMentions() (list []parley.Seq) {
	for root := range who.unreadReplies {
		list = append(list, who.mentionsIn(root)...)
	}
	slices.Sort(list)
	return list
}

// UnreadMentions returns the unread messages that mention a member, in the timeline and in threads.
func (conv *Conversation) UnreadMentions(u parley.UserID) []parley.Seq {
	list := conv.timelineMentions(u)
	if who := conv.member(u); who != nil {
		list = append(list, who.threadMentions()...)
	}
	slices.Sort(list)
	return list
}

// share is the number of threads, and of mentions in them, that a member keeps after the next reply.
func (conv *Conversation) share() int {
	var entries [unreadThreadsMax + 1]int // by share
	for _, who := range conv.Members {
		wanted := 1 + max(len(who.unreadReplies), len(who.threadMentions()))
		for n := 0; who.Role != 0 && n < len(entries); n++ {
			entries[n] += min(wanted, n)
		}
	}
	n := unreadThreadsMax
	for entries[n] > unreadEntriesMax {
		n--
	}
	return n
}

// keepShare removes the entries beyond a member's share.
func (who *Member) keepShare(share int, reply parley.Seq) {
	protected := func(replies ...parley.Seq) int {
		if slices.ContainsFunc(replies, func(s parley.Seq) bool { return s == reply || who.replyMentions[s] == mentionByName }) {
			return 1
		}
		return 0
	}
	roots := slices.SortedFunc(maps.Keys(who.unreadReplies), func(a, b parley.Seq) int {
		x, y := who.unreadReplies[a], who.unreadReplies[b]
		return cmp.Or(protected(x...)-protected(y...), cmp.Compare(x[len(x)-1], y[len(y)-1]))
	})
	for _, root := range roots[:max(len(roots)-share, 0)] {
		delete(who.unreadReplies, root)
	}
	mentions := who.threadMentions()
	slices.SortStableFunc(mentions, func(a, b parley.Seq) int { return protected(a) - protected(b) })
	for _, s := range mentions[:max(len(mentions)-share, 0)] {
		delete(who.replyMentions, s)
	}
}

// mentionEntry checks a row's entry against its reply, and copies it into the model.
func (j *judge) mentionEntry(who *Member, e unreadEntry) {
	exists := slices.Contains(who.unreadReplies[e.Root], e.First) && slices.Contains(j.conv.mentions[e.user], e.First)
	how := mentionOfEveryone
	if slices.Contains(j.conv.namedIn[e.First], e.user) {
		how = mentionByName
	}
	if !exists || e.Newest != e.First || e.Count != how {
		j.flaw("%v has a mention in reply %d of thread %d, which is not unread or does not mention them in that way", e.user, e.First, e.Root)
	}
	put(&who.replyMentions, e.First, e.Count)
}
