package rules

import (
	"cmp"
	"slices"
	"sort"

	"github.com/parleychat/parley"
)

// unreadShare returns how many unread threads each member keeps after a reply, and how many mentions in them.
// It is the highest limit with which UnreadEntriesMax holds even if every member gets one more.
func (c Conversation) unreadShare() int {
	if c.unreadCount()+c.Present() <= UnreadEntriesMax {
		return parley.UnreadThreadsMax
	}
	var own memberUnread
	wanted := make([]int, 0, c.Present())
	for i := range c.Members() {
		if who := c.Place(i); who.Role() != 0 {
			own.load(who)
			wanted = append(wanted, max(len(own.threads), len(own.mentions))+1)
		}
	}
	return sort.Search(parley.UnreadThreadsMax, func(share int) bool {
		sum := 0
		for _, n := range wanted {
			sum += min(n, share+1)
		}
		return sum > UnreadEntriesMax
	})
}

// trim drops the threads and mentions beyond a member's share, the oldest first. Those that name the member go
// last. What the newest reply has added always stays, so that it is notified.
func (own *memberUnread) trim(share int, newest parley.Seq) {
	rank := func(seq parley.Seq, named bool) uint64 { return uint64(seq) + one(named || seq == newest)*CountMax }
	threadRank := func(t parley.UnreadThread) uint64 {
		named := t.Mentions > 0 && slices.ContainsFunc(own.mentions, func(x ThreadMention) bool { return x.Named && x.Root == t.Root })
		return rank(t.Newest, named)
	}
	for len(own.threads) > share {
		root := slices.MinFunc(own.threads, func(a, b parley.UnreadThread) int { return cmp.Compare(threadRank(a), threadRank(b)) }).Root
		own.threads = slices.DeleteFunc(own.threads, func(t parley.UnreadThread) bool { return t.Root == root })
		own.mentions = slices.DeleteFunc(own.mentions, func(x ThreadMention) bool { return x.Root == root })
	}
	for len(own.mentions) > share {
		least := slices.MinFunc(own.mentions, func(a, b ThreadMention) int { return cmp.Compare(rank(a.Seq, a.Named), rank(b.Seq, b.Named)) })
		own.mentions = slices.DeleteFunc(own.mentions, func(x ThreadMention) bool { return x == least })
	}
}
