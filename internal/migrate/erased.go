package migrate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

// The server forgets an erased user's name, but keeps their imported messages without an author, and their closed direct
// conversations. This file finds the users of an export to whom those belong, so that a run does not undo an erasure.

// erasedNamesMax limits the users that an error names.
const erasedNamesMax = 100

// traces are the imported messages of conversations with an erased user.
type traces struct {
	authors export.Table[bool] // of the messages that are not deleted, by time and author, who is empty if erased
	known   map[string]bool    // the authors who are not erased
	holes   []hole
}

// hole counts the deleted messages of erased authors between two times. Such a message has no date of its own.
type hole struct {
	from, until time.Time // from is zero at the start of a conversation
	count       int
}

func (l *loader) readTraces(ctx context.Context, conversations ...string) (*traces, error) {
	t := &traces{authors: export.NewTable[bool](l.export), known: map[string]bool{}}
	for _, id := range conversations {
		open, last := hole{}, int64(0)
		for page, err := range l.api.ListImportsPages(ctx, id, admin.ListImportsQuery{}) {
			if err != nil {
				return nil, err
			}
			for _, r := range page.Messages {
				t.known[r.From] = true
				switch {
				case r.Deleted && r.From == "":
					open.count, last = open.count+1, r.Seq
				case !r.Deleted:
					t.authors.Set(export.Key{}.Time(r.At).Text(r.From), new(true))
					if open.count > 0 {
						t.holes = append(t.holes, hole{open.from, r.At, open.count})
					}
					open = hole{from: r.At}
				}
			}
		}
		if open.count == 0 {
			continue
		}
		page, err := l.api.InspectMessages(ctx, id, admin.InspectMessagesQuery{After: new(last - 1), Limit: 1})
		if err != nil {
			return nil, err
		}
		if len(page.Messages) > 0 { // it was written before it was stored
			t.holes = append(t.holes, hole{open.from, page.Messages[0].At, open.count})
		}
	}
	return t, nil
}

func (t *traces) has(from string, at time.Time) bool {
	return t.authors.Get(export.Key{}.Time(at).Text(from)) != nil
}

// claim reports whether a message of that time can be an erased author's. A deleted one matches only once, so callers
// pass the oldest message first: later ones may have been written between an export and its load.
func (t *traces) claim(at time.Time) bool {
	if t.has("", at) {
		return true
	}
	for len(t.holes) > 0 && t.holes[0].count == 0 {
		t.holes = t.holes[1:]
	}
	i := slices.IndexFunc(t.holes, func(h hole) bool { return h.count > 0 && !at.Before(h.from) && !at.After(h.until) })
	if i >= 0 {
		t.holes[i].count--
	}
	return i >= 0
}

// erasedAuthors returns the authors of a plan whose messages a group or room seems to have without an author.
func (l *loader) erasedAuthors(ctx context.Context, p *export.Plan, conversation string) (map[string]bool, error) {
	t, err := l.readTraces(ctx, conversation)
	if err != nil || !t.known[""] {
		return nil, err
	}
	authors, leftOut := map[string]bool{}, l.export.ErasedMessages(p)
	for m := range l.export.Messages(p) {
		for ; len(leftOut) > 0 && !leftOut[0].After(m.At); leftOut = leftOut[1:] {
			t.claim(leftOut[0])
		}
		if !t.known[m.From] && t.claim(m.At) {
			authors[m.From] = true
		}
	}
	return authors, nil
}

// checkErasedAuthors finds an erased author whose name has a new user, which checkErasures cannot do without reading every group.
func (c *conversation) checkErasedAuthors(ctx context.Context) error {
	if c.ignoreErasures || !c.Authors[""] {
		return nil
	}
	authors, err := c.erasedAuthors(ctx, c.Plan, c.ID)
	if err != nil || len(authors) == 0 {
		return err
	}
	return conversationError(c.erasedAdvice(authors))
}

func (l *loader) erasedAdvice(users map[string]bool) string {
	all := slices.Concat(l.export.Access.Erased, slices.Sorted(maps.Keys(users))[:min(len(users), erasedNamesMax)])
	return fmt.Sprintf("the export seems to have users who were erased in Parley after an earlier run; to leave them out, "+
		"pass --erased-users %s; if they were not erased, or to store them again, pass --ignore-erasures", strings.Join(all, ","))
}

// erasureSearch checks the plans before anything is stored.
type erasureSearch struct {
	*loader
	existing export.Table[bool] // by subject; see exists
	listed   bool               // existing has all users of the tenant
	closed   map[string]*traces // of each user's closed direct conversations
	guesses  map[string][]guess // by the user who has those
	erased   map[string]bool
	created  map[string]bool // new users in stored conversations
}

// guess is the first message of a direct conversation, which can be the deleted first message of a closed one.
type guess struct {
	from string // empty if the user is already left out
	at   time.Time
}

// checkErasures follows list. It fails if the export seems to have an erased user.
func (l *loader) checkErasures(ctx context.Context) error {
	if l.ignoreErasures || l.listing.isEmpty {
		return nil
	}
	s := &erasureSearch{
		loader: l, existing: export.NewTable[bool](l.export), closed: map[string]*traces{}, guesses: map[string][]guess{},
		erased: map[string]bool{}, created: map[string]bool{},
	}
	if err := s.listUsers(ctx); err != nil {
		return err
	}
	for p := range l.export.Plans.All(nil) {
		if err := s.checkPlan(ctx, p); err != nil && !refused(err) { // a conversation can be deleted meanwhile
			return err
		}
	}
	for user := range s.guesses {
		s.checkGuesses(user)
	}
	if len(s.erased) > 0 {
		return conversationError(l.erasedAdvice(s.erased))
	}
	for _, user := range slices.Sorted(maps.Keys(s.created)) {
		l.report.Change(export.Users, fmt.Sprintf("%q", user), "created by a later run: if they were erased in Parley, erase them again")
	}
	return nil
}

// listUsers gives up when asking for each user of the export is cheaper.
func (s *erasureSearch) listUsers(ctx context.Context) error {
	left := s.report.Total[export.Users]
	for page, err := range s.api.ListUsersPages(ctx, admin.ListUsersQuery{Limit: listPageSize}) {
		if err != nil || left == 0 {
			return err
		}
		left--
		for _, u := range page.Users {
			s.existing.Set(export.KeyOf(u.User), new(true))
		}
	}
	s.listed = true
	return nil
}

func (s *erasureSearch) exists(ctx context.Context, user string) (bool, error) {
	if known := s.existing.Get(export.KeyOf(user)); known != nil || s.listed {
		return known != nil && *known, nil
	}
	_, exists, err := s.lookUp(ctx, user)
	s.existing.Set(export.KeyOf(user), &exists)
	return exists, err
}

func (s *erasureSearch) checkPlan(ctx context.Context, p *export.Plan) error {
	users := slices.Clone(p.Former)
	for _, m := range p.Members {
		users = append(users, m.User)
	}
	var missing []string
	for _, user := range users {
		if exists, err := s.exists(ctx, user); err != nil {
			return err
		} else if !exists {
			missing = append(missing, user)
		}
	}
	c := &conversation{loader: s.loader, state: state{Plan: p}}
	if p.Kind == export.Direct {
		if err := s.checkDirect(ctx, c, missing); err != nil {
			return err
		}
	}
	if len(missing) == 0 {
		return nil
	}
	found, err := c.findExternal(ctx)
	if err != nil || found.ID == "" {
		return err
	}
	authors, err := s.erasedAuthors(ctx, p, found.ID)
	for _, user := range missing {
		s.created[user] = true
		if authors[user] {
			s.erased[user] = true
		}
	}
	return err
}

// checkDirect looks for the plan's messages in the closed direct conversations of each member.
func (s *erasureSearch) checkDirect(ctx context.Context, c *conversation, missing []string) error {
	for _, m := range c.Plan.Members {
		peer := c.peerOf(m.User)[0]
		if slices.Contains(missing, m.User) || (!s.listing.complete && len(missing) == 0) {
			continue
		}
		t, err := s.closedOf(ctx, m.User)
		if err != nil {
			return err
		}
		if t == nil {
			continue
		}
		isCopy, first := s.isClosedCopy(c.Plan, t, peer), s.firstMessage(c.Plan)
		mayBeCopy := first.from == peer && slices.ContainsFunc(t.holes, first.fits)
		if !isCopy && !mayBeCopy {
			continue
		}
		if len(missing) == 0 {
			if isStored, err := c.hasImportedDirect(ctx); err != nil || isStored {
				return err
			}
		}
		if isCopy {
			s.erased[peer] = true
		}
		if mayBeCopy {
			s.guesses[m.User] = append(s.guesses[m.User], first)
		}
	}
	return nil
}

// isClosedCopy reports whether the traces have one of a plan's messages.
func (s *erasureSearch) isClosedCopy(p *export.Plan, t *traces, peer string) bool {
	for m := range s.export.Messages(p) {
		if t.has(m.From, m.At) || (m.From == peer && t.has("", m.At)) {
			return true
		}
	}
	return false
}

func (s *erasureSearch) firstMessage(p *export.Plan) guess {
	for m := range s.export.Messages(p) {
		return guess{m.From, m.At}
	}
	return guess{}
}

func (g guess) fits(h hole) bool { return h.from.IsZero() && !g.at.After(h.until) }

// checkGuesses matches each closed conversation of a user with one guess at most, the oldest that fits.
func (s *erasureSearch) checkGuesses(user string) {
	holes, guesses := s.closed[user].holes, s.guesses[user]
	for _, at := range s.export.ErasedOpenings(user) {
		guesses = append(guesses, guess{at: at})
	}
	slices.SortFunc(holes, func(a, b hole) int { return a.until.Compare(b.until) })
	slices.SortStableFunc(guesses, func(a, b guess) int { return a.at.Compare(b.at) })
	for _, g := range guesses {
		if i := slices.IndexFunc(holes, g.fits); i >= 0 {
			holes = holes[i+1:]
			if g.from != "" {
				s.erased[g.from] = true
			}
		}
	}
}

// closedOf returns nil if a user has no closed direct conversation.
func (s *erasureSearch) closedOf(ctx context.Context, user string) (t *traces, err error) {
	if t, known := s.closed[user]; known {
		return t, nil
	}
	if !s.listing.complete {
		s.closed[user] = nil
		query := admin.ListAllConversationsQuery{Kind: export.Direct, Member: []string{user}, Limit: listPageSize}
		for page, err := range s.api.ListAllConversationsPages(ctx, query) {
			if err != nil {
				return nil, err
			}
			s.listing.add(page.Conversations)
		}
	}
	var ids []string
	for id := range s.listing.closed.All(export.KeyOf(user)) {
		ids = append(ids, *id)
	}
	if len(ids) > 0 {
		t, err = s.readTraces(ctx, ids...)
		s.closed[user] = t
	}
	return t, err
}

func (c *conversation) hasImportedDirect(ctx context.Context) (bool, error) {
	direct, err := c.findDirect(ctx)
	if err != nil || direct.ID == "" {
		return false, err
	}
	for page, err := range c.api.ListImportsPages(ctx, direct.ID, admin.ListImportsQuery{}) {
		if err != nil || len(page.Messages) > 0 {
			return err == nil, err
		}
	}
	return false, nil
}
