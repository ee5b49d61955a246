package request

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/text/textfold"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

const (
	foundMembersMax = 50
	// membershipsMax is how many members of groups one shard looks at for one request.
	membershipsMax = 10_000
)

// memberSearch finds people in the member lists of the user's groups. It reveals only what ListMembers does.
type memberSearch struct{ service *chat.Service }

type memberQuery struct {
	Who  parley.Identity
	Text string // folded
	From []byte // the lowest conversation ID to search
}

type memberPage struct {
	Found []foundMember
	Next  []byte // the first conversation that was not searched, if there is one
}

type foundMember struct {
	Subject, Name, Picture string
	Group                  parley.ConversationID
	Hour                   uint32 // of the group's last change
	Rank                   int
}

var memberSearchCall = shard.Method[memberQuery, memberPage]{Name: "leader.search-members"}

func (h memberSearch) HandleSearchMembers(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.SearchMembers
	if utf8.RuneCountInString(q.Query) > rules.NameMax || !utf8.ValidString(q.Query) || strings.TrimSpace(q.Query) == "" {
		return nil, fmt.Errorf("%w: query must be 1 to %d characters of UTF-8, and not only spaces", parley.BadRequest, rules.NameMax)
	}
	if len(q.Cursor) != 0 && len(q.Cursor) != len(parley.ConversationID{}) {
		return nil, fmt.Errorf("%w: invalid cursor (%d bytes)", parley.BadRequest, len(q.Cursor))
	}
	page, err := h.searchAll(ctx, memberQuery{j.Who, textfold.Fold(q.Query), q.Cursor})
	if err != nil {
		return nil, err
	}
	out := &wire.FoundMembers{Cursor: page.Next}
	for _, m := range page.Found {
		profile := &wire.Profile{User: m.Subject, Name: m.Name, Picture: m.Picture}
		out.Members = append(out.Members, &wire.FoundMember{Profile: profile, Conversation: m.Group[:]})
	}
	return &wire.ServerMessage{FoundMembers: out}, nil
}

// searchAll merges the pages of all shards. The next page starts where the slowest one has stopped.
func (h memberSearch) searchAll(ctx context.Context, q memberQuery) (all memberPage, err error) {
	peers := chat.PeersOf(h.service)
	if peers == nil {
		return h.searchHere(ctx, q)
	}
	partitions, err := chat.DirectoryOf(h.service).Partitions(ctx, q.Who.User)
	if err != nil {
		return all, err
	}
	err = memberSearchCall.Each(ctx, peers, partitions, func(shard.Range) memberQuery { return q }, func(_ shard.Range, page memberPage) {
		all.Found = append(all.Found, page.Found...)
		if len(page.Next) > 0 && (all.Next == nil || bytes.Compare(page.Next, all.Next) < 0) {
			all.Next = page.Next
		}
	})
	all.Found = bestMembers(all.Found)
	return all, err
}

func (h memberSearch) searchHere(ctx context.Context, q memberQuery) (memberPage, error) {
	if q.Text == "" {
		return memberPage{}, nil
	}
	groups, next, err := h.sharedGroups(ctx, q)
	if err != nil {
		return memberPage{}, err
	}
	var found []foundMember
	const loadMax = 1000 // users at once, so that the directory's cache holds them
	for users := range slices.Chunk(slices.Collect(maps.Keys(groups)), loadMax) {
		some, err := convert.Build(ctx, h.service, func(e *convert.Encoder) (list []foundMember) {
			for _, u := range users {
				subject, p := e.Person(u)
				if rank, ok := rankName(cmp.Or(p.Name, subject), q.Text); ok && subject != "" && !p.Service {
					list = append(list, foundMember{subject, p.Name, p.Picture, groups[u].Conversation, groups[u].Hour, rank})
				}
			}
			return list
		})
		if err != nil {
			return memberPage{}, err
		}
		found = bestMembers(append(found, some...))
	}
	return memberPage{found, next}, nil
}

// sharedGroups returns the other members of some of the user's groups, each with the one that changed last.
func (h memberSearch) sharedGroups(ctx context.Context, q memberQuery) (groups map[parley.UserID]engine.Listed, next []byte, err error) {
	all, err := h.service.Engine().Conversations(ctx, q.Who.User)
	if err != nil {
		return nil, nil, err
	}
	groups = map[parley.UserID]engine.Listed{}
	seen := 0
	for _, l := range all {
		c := l.Conversation
		if l.Left || c.IsDirect() || c.IsChannel() || bytes.Compare(c[:], q.From) < 0 {
			continue
		}
		if seen >= membershipsMax {
			return groups, bytes.Clone(c[:]), nil
		}
		err := lookMember(ctx, h.service.Engine(), q.Who, c, func(m rules.Member) {
			for i := range m.Row.Members() {
				seen++
				if other := m.Row.Place(i); other.Role() != 0 && other.At != m.At && groups[other.User()].Hour <= l.Hour {
					groups[other.User()] = l
				}
			}
		})
		if err != nil {
			return nil, nil, err
		}
	}
	return groups, nil, nil
}

// rankName matches a name that has every word of the text. Equal names come first, then those with the whole text
// at the start of a word, and then those with it anywhere.
func rankName(name, text string) (rank int, matches bool) {
	name = textfold.Fold(name)
	switch {
	case name == text:
		return 0, true
	case strings.Contains(" "+name, " "+text):
		return 1, true
	case strings.Contains(name, text):
		return 2, true
	}
	for word := range strings.FieldsSeq(text) {
		if !strings.Contains(name, word) {
			return 0, false
		}
	}
	return 3, true
}

func bestMembers(all []foundMember) []foundMember {
	slices.SortFunc(all, func(a, b foundMember) int {
		return cmp.Or(a.Rank-b.Rank, cmp.Compare(a.Name, b.Name), cmp.Compare(a.Subject, b.Subject), cmp.Compare(b.Hour, a.Hour))
	})
	all = slices.CompactFunc(all, func(a, b foundMember) bool { return a.Subject == b.Subject })
	return all[:min(len(all), foundMembersMax)]
}
