package chat

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/fair"
	"github.com/parleychat/parley/internal/base/text/textfold"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Limits of a user search.
const (
	searchUsual = 20
	searchMax   = 50
)

// nameIndex is a copy of the display names in the form in which they are compared. A search
// refreshes the partitions that have changed, and then scans without blocking apply.
type nameIndex struct {
	mu         sync.Mutex // held by the one search that runs
	waiting    fair.Places[parley.Identity]
	partitions []indexedNames
}

// searchesWaitingMax is how many searches may run or wait.
const searchesWaitingMax = 32

type indexedNames struct {
	changes uint64 // plus one, so that 0 is never current
	names   []indexedName
}

type indexedName struct {
	user   parley.UserID
	tenant parley.TenantID
	name   string
}

// SearchUsers finds users of the searcher's tenant whose display name contains the query,
// ignoring case and accents. Equal names come first, then matches at the start of a word.
// It omits users who have blocked the searcher, and needs Options.UserSearch unless the
// searcher is the backend, whose user ID is zero.
func SearchUsers(ctx context.Context, s *Service, by parley.Identity, query string, limit int) ([]parley.UserID, error) {
	if !s.opts.UserSearch && !by.User.IsZero() {
		return nil, fmt.Errorf("%w: user search is disabled on this server", parley.Unsupported)
	}
	if utf8.RuneCountInString(query) > rules.NameMax || !utf8.ValidString(query) || strings.TrimSpace(query) == "" {
		return nil, fmt.Errorf("%w: query must be 1 to %d characters of UTF-8, and not only spaces", parley.BadRequest, rules.NameMax)
	}
	q := searchRequest{by, textfold.Fold(query), min(cmp.Or(max(limit, 0), searchUsual), searchMax)}
	if q.Query == "" {
		return nil, nil
	}
	var best []match
	var err error
	if s.shards == nil {
		best, err = s.names.search(ctx, s, q)
	} else {
		err = askAll(ctx, s, callSearch, s.peers.All(), q, func(found []match) { best = append(best, found...) })
		slices.SortFunc(best, match.compare)
	}
	if err != nil {
		return nil, err
	}
	users := make([]parley.UserID, min(len(best), q.Limit))
	for i := range users {
		users[i] = best[i].User
	}
	return users, DirectoryOf(s).Load(ctx, users...)
}

// search returns the best matches among the users of this shard.
func (x *nameIndex) search(ctx context.Context, s *Service, q searchRequest) ([]match, error) {
	by, query, limit := q.By, textfold.Fold(q.Query), q.Limit // an older node folds less
	if !x.waiting.Take(by, fair.WithReserve(searchesWaitingMax, 2)) {
		return nil, fmt.Errorf("%w: too many user searches at once; retry later", parley.Overloaded)
	}
	defer x.waiting.Release(by)
	x.mu.Lock()
	defer x.mu.Unlock()
	var best []match
	for p := range s.engine.Partitions() {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		names := x.current(s, parley.PartitionID(p))
		for i := range names {
			n := &names[i]
			if n.tenant != by.Tenant || !strings.Contains(n.name, query) {
				continue
			}
			m := match{n.user, n.name, rank(n.name, query)}
			if at, _ := slices.BinarySearchFunc(best, m, match.compare); at < limit && !s.hasBlocked(n.user, by.User) {
				best = slices.Insert(best[:min(len(best), limit-1)], at, m)
			}
		}
	}
	return best, nil
}

type match struct {
	User parley.UserID
	Name string
	Rank int
}

func (m match) compare(o match) int {
	return cmp.Or(cmp.Compare(m.Rank, o.Rank), strings.Compare(m.Name, o.Name), rules.CompareUsers(m.User, o.User))
}

func rank(name, query string) int {
	switch at := strings.Index(name, query); {
	case name == query:
		return 0
	case at == 0 || name[at-1] == ' ':
		return 1
	}
	return 2
}

func (x *nameIndex) current(s *Service, p parley.PartitionID) []indexedName {
	if x.partitions == nil {
		x.partitions = make([]indexedNames, s.engine.Partitions())
	}
	cached, changes := &x.partitions[p], rules.NameChanges(s.machine, p)+1
	if cached.changes == changes {
		return cached.names
	}
	names := make([]indexedName, 0, len(cached.names))
	s.engine.View(p, func(v *engine.View) {
		v.Each(rules.TableAccount, func(k engine.Key, slot *engine.Slot) {
			if a, u := slot.Row().(*rules.Account), v.Find(rules.UserKey(k.A)); a.Name != "" && !a.Service && u != nil {
				names = append(names, indexedName{k.A, u.Row().(*rules.User).Tenant, a.Name})
			}
		})
	})
	for i := range names {
		names[i].name = textfold.Fold(names[i].name)
	}
	*cached = indexedNames{changes, names}
	return names
}
