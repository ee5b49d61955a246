package search

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
)

// sortedPart is what every shard is asked for one page of a sorted search.
type sortedPart struct {
	Query Query
	At    sortedCursor
	Time  time.Duration
}

type rankedHit struct {
	Hit  Hit
	Rank rank
}

// sortedResult has a shard's highest hits below the cursor.
type sortedResult struct {
	Hits      []rankedHit
	Rest      rank // none of the shard's other hits ranks higher; lowest if it has none
	Encrypted []parley.ConversationID
	Archived  bool
}

var callSorted = shard.Method[sortedPart, sortedResult]{Name: "search.sorted"}

// isSorted reports whether a query is answered in the order of time. A search that began unsorted stays so.
func isSorted(q *Query) bool {
	switch {
	case q.By.User.IsZero() || !q.Conversation.IsZero():
		return false
	case len(q.Cursor) > 0:
		return q.Cursor[0] == sortedVersion
	}
	return true
}

// gatherSorted returns one page of a search of all of a user's conversations.
func gatherSorted(ctx context.Context, s *chat.Service, q Query, budget time.Duration) (Page, error) {
	at, err := decodeSorted(q.Cursor, s.Engine().Partitions())
	if err != nil {
		return Page{}, err
	}
	q.Cursor = nil
	p := sortedPart{Query: q, At: at, Time: budget}
	results, err := askSorted(ctx, s, &p)
	if err != nil {
		return Page{}, err
	}
	return merge(results, p.At, q.Limit), nil
}

// askSorted asks the shards of the user's conversations at once, and notes in the cursor which do not answer.
func askSorted(ctx context.Context, s *chat.Service, p *sortedPart) (results []sortedResult, err error) {
	peers := chat.PeersOf(s)
	if !peers.Several() {
		r, err := scanSorted(ctx, s, *p)
		return []sortedResult{r}, err
	}
	partitions, err := chat.DirectoryOf(s).Partitions(ctx, p.Query.By.User)
	if err != nil {
		return nil, err
	}
	all := shard.Range{To: parley.PartitionID(s.Engine().Partitions())}
	var wanted, answered shard.Set
	for partition := range partitions.In(all) {
		if !p.At.Skipped.Has(partition) {
			wanted.Add(partition)
		}
	}
	_, leave := process.join(p)
	defer leave()
	call, cancel := context.WithTimeout(ctx, shardTimeout)
	defer cancel()
	err = callSorted.Each(call, peers, wanted, func(shard.Range) sortedPart { return *p }, func(owned shard.Range, r sortedResult) {
		results = append(results, r)
		for partition := range wanted.In(owned) {
			answered.Add(partition)
		}
	})
	failedHere := wanted.Meets(peers.Own()) && !answered.Meets(peers.Own())
	if err != nil && (failedHere || errors.Is(err, parley.Overloaded)) {
		return nil, err
	}
	for partition := range wanted.In(all) {
		if !answered.Has(partition) {
			p.At.Skipped.Add(partition)
		}
	}
	return results, nil
}

// answerSorted does a part for the shard that gathers the page.
func answerSorted(ctx context.Context, s *chat.Service, p sortedPart) (sortedResult, error) {
	first, leave := process.join(&p)
	defer leave()
	if first {
		release, err := process.admit(s, &p.Query)
		if err != nil {
			return sortedResult{}, err
		}
		defer release()
	}
	return scanSorted(ctx, s, p)
}

// merge makes a page of the hits that nothing unread can outrank. The shards offer the others again.
func merge(results []sortedResult, at sortedCursor, limit int) Page {
	page, rest := Page{Unavailable: len(at.Skipped) > 0}, lowest
	var hits []rankedHit
	for _, r := range results {
		hits = append(hits, r.Hits...)
		page.Encrypted, page.Archived = append(page.Encrypted, r.Encrypted...), page.Archived || r.Archived
		if r.Rest.above(rest) {
			rest = r.Rest
		}
	}
	slices.SortFunc(hits, func(a, b rankedHit) int { return b.Rank.compare(a.Rank) })
	for i, size := 0, 0; i < len(hits) && hits[i].Rank.above(rest); i++ {
		h := &hits[i]
		size += hitBytes(&h.Hit.Message, h.Hit.Text)
		if i == limit || (i > 0 && size > pageBytesMax) {
			rest = h.Rank
			break
		}
		page.Hits, at.Last = append(page.Hits, h.Hit), h.Rank
	}
	if rest == lowest {
		return page
	}
	if reached := min(rest.Sent, at.Last.Sent); reached != highest.Sent {
		page.Reached = reached
	}
	if rest.Sent < at.Last.Sent { // a shard that loses its queue must not find newer messages than the page has promised
		at.Last = rank{Sent: rest.Sent + 1}
	}
	at.Page++
	page.Cursor = at.encode()
	return page
}
