package search

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/text/match"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
)

// Limits of a page.
const (
	hitsUsual = 20
	hitsMax   = 100
	// pageBytesMax keeps a page within a session's outbox, even if the JSON subprotocol escapes
	// every byte as six. A page has room for one hit of any size.
	pageBytesMax = 128 << 10
	// pageTime is how long a request goes on reading, its rests included.
	pageTime = 250 * time.Millisecond
	// shardTimeout is how long another shard may take before it counts as unavailable.
	shardTimeout = 5 * time.Second
)

// Query is a request for one page of a search. Zero filters are off.
type Query struct {
	By      parley.Identity // whose history is searched; without a user, all of the tenant's
	Backend bool            // the backend asks, which does not count against the user's limit
	Text    string

	Conversation parley.ConversationID
	Sender       parley.UserID
	Kind         parley.Kind
	Kinds        []parley.Kind // of the message, or of any of its files
	Since, Until time.Time     // Since <= Message.At < Until, or Message.Imported if that is set
	Archive      bool          // also read archived messages

	Cursor []byte
	Limit  int
}

// Hit is a message that matches.
type Hit struct {
	Message parley.Message
	Text    string   // what was searched
	Ranges  []uint32 // the start and the end of each match in Text, in UTF-16 code units
}

// Page is what one request has found, which may be nothing.
type Page struct {
	Hits   []Hit
	Cursor []byte // nil after the last page
	// Reached is a time in microseconds after which no hit of a later page was sent, or 0 if that is unknown.
	Reached int64

	// What this request has left out.
	Encrypted             []parley.ConversationID
	Archived, Unavailable bool
}

// A part is the share of a request that one shard does.
type part struct {
	Query Query // with the hits that the page has room for as its limit
	At    position
	Bytes int // that the page has room for
	Time  time.Duration
}

type result struct {
	Page  Page
	At    position
	Bytes int  // left
	Spent bool // the page is full or the budget is used; otherwise At is after the shard's last conversation
}

var callScan = shard.Method[part, result]{Name: "search.scan"}

// Serve answers the other shards until the term ends.
func Serve(term context.Context, s *chat.Service) {
	peers := chat.PeersOf(s)
	if peers == nil {
		return
	}
	callSorted.HandleDuring(term, peers, func(ctx context.Context, p sortedPart) (sortedResult, error) { return answerSorted(ctx, s, p) })
	callScan.HandleDuring(term, peers, func(ctx context.Context, p part) (result, error) {
		m, err := p.Query.matcher()
		if err != nil {
			return result{}, err
		}
		leave, err := process.admit(s, &p.Query)
		if err != nil {
			return result{}, err
		}
		defer leave()
		return scan(ctx, s, m, p)
	})
}

// Messages returns one page of a search. Any shard can answer it. The users whom the hits name
// are in the directory cache.
func Messages(ctx context.Context, s *chat.Service, q Query) (Page, error) {
	m, err := q.matcher()
	if err != nil {
		return Page{}, err
	}
	if err := q.checkKinds(); err != nil {
		return Page{}, err
	}
	leave, err := process.admit(s, &q)
	if err != nil {
		return Page{}, err
	}
	defer leave()
	q.Limit = min(cmp.Or(max(q.Limit, 0), hitsUsual), hitsMax)
	var page Page
	if isSorted(&q) {
		page, err = gatherSorted(ctx, s, q, pageTime)
	} else {
		page, err = gather(ctx, s, m, q)
	}
	if err != nil {
		return Page{}, err
	}
	loadNames(ctx, s, &page)
	return page, ctx.Err() // after the end of a term, a split may have removed conversations during the scan
}

// gather asks the shards in the order of their partitions, pass after pass, until one has spent the budget.
func gather(ctx context.Context, s *chat.Service, m *match.Matcher, q Query) (page Page, err error) {
	at, err := start(s.Engine(), &q)
	if err != nil {
		return Page{}, err
	}
	q.Cursor = nil
	next := part{Query: q, At: at, Bytes: pageBytesMax}
	one, partitions := !next.Query.Conversation.IsZero(), parley.PartitionID(s.Engine().Partitions())
	var wanted shard.Set // nil for all
	if !one && !next.Query.By.User.IsZero() {
		wanted, err = chat.DirectoryOf(s).Partitions(ctx, next.Query.By.User)
		if err != nil {
			return Page{}, err
		}
	}
	deadline := time.Now().Add(pageTime)
	for first := true; ; first = false {
		for wanted != nil && next.At.Partition < partitions && !wanted.Has(next.At.Partition) {
			next.At = next.At.startOf(next.At.Partition + 1)
		}
		if next.At.Partition == partitions {
			if !next.At.Deeper {
				return page, nil
			}
			next.At = position{Pass: next.At.Pass + 1}
			continue
		}
		next.Time = time.Until(deadline)
		if !first && next.Time <= 0 {
			page.Cursor = next.At.encode()
			return page, nil
		}
		r, err := ask(ctx, s, m, next)
		if err != nil {
			return Page{}, err
		}
		page.Hits, page.Encrypted = append(page.Hits, r.Page.Hits...), append(page.Encrypted, r.Page.Encrypted...)
		page.Archived, page.Unavailable = page.Archived || r.Page.Archived, page.Unavailable || r.Page.Unavailable
		if r.Spent {
			page.Cursor = r.At.encode()
		}
		if r.Spent || one {
			return page, nil
		}
		next.At, next.Bytes, next.Query.Limit = r.At, r.Bytes, next.Query.Limit-len(r.Page.Hits)
	}
}

// ask has the owner of a part's position do it. A search of all conversations skips a shard that
// does not answer, or is of a release without search.
func ask(ctx context.Context, s *chat.Service, m *match.Matcher, p part) (result, error) {
	if own(s).Has(p.At.Partition) {
		return scan(ctx, s, m, p)
	}
	peers := chat.PeersOf(s)
	if peers == nil {
		return result{}, engine.ErrForeign
	}
	call, cancel := context.WithTimeout(ctx, shardTimeout)
	defer cancel()
	r, err := callScan.Call(call, peers, p.At.Partition, p)
	if err == nil || errors.Is(err, parley.Overloaded) || ctx.Err() != nil || !p.Query.Conversation.IsZero() {
		return r, err
	}
	return result{Page: Page{Unavailable: true}, At: p.At.startOf(peers.Map().Owner(p.At.Partition).To), Bytes: p.Bytes}, nil
}

func own(s *chat.Service) shard.Range {
	if peers := chat.PeersOf(s); peers != nil {
		return peers.Own()
	}
	return engine.Owned(s.Engine())
}

// loadNames drops the hits that name a user whose home does not answer, and who would appear as erased.
func loadNames(ctx context.Context, s *chat.Service, page *Page) {
	if !chat.PeersOf(s).Several() {
		return
	}
	var users []parley.UserID
	for i := range page.Hits {
		users = chat.Named(users, &page.Hits[i].Message)
	}
	ctx, cancel := context.WithTimeout(ctx, shardTimeout)
	defer cancel()
	if d := chat.DirectoryOf(s); d.Load(ctx, users...) != nil {
		page.Unavailable = true
		page.Hits = slices.DeleteFunc(page.Hits, func(h Hit) bool { return !d.Cached(chat.Named(nil, &h.Message)...) })
	}
}
