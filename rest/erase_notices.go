package rest

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/chat"
)

// noticeSearch is the position of an erasure in its search of all conversations, which precedes its other steps.
// Its cursor has both fields, with a dot between them.
type noticeSearch struct {
	page []byte   // see tenantConversations
	at   progress // within that page
}

const noticeSearchPage = 100 // conversations

// erasureCursorOf returns where an erasure continues. The search is nil if it is not wanted, or is over.
func erasureCursorOf(in *eraseInput) (*noticeSearch, progress, error) {
	first, second, searching := strings.Cut(in.Cursor, ".")
	at, err := progressOf(first)
	if starting := in.OldNotices && in.Cursor == ""; !starting && !searching {
		return nil, at, err
	}
	page, badPage := cursorOf(second)
	if !in.Messages {
		badPage = errListCursor
	}
	return &noticeSearch{page, at}, progress{}, cmp.Or(err, badPage)
}

// searchNotices continues a search until a time. It returns an empty cursor at the end.
func (a *API) searchNotices(ctx context.Context, e *chat.Eraser, s *noticeSearch, until time.Time) (cursor string, _ error) {
	for time.Now().Before(until) {
		ids, next, err := a.tenantConversations(ctx, e.User.Tenant, s.page, noticeSearchPage)
		if err != nil {
			return "", err
		}
		for ids = ids[max(slices.Index(ids, s.at.conversation), 0):]; len(ids) > 0; {
			s.at = s.at.in(ids[0])
			if time.Now().After(until) {
				return s.cursor(), nil
			}
			s.at.seq, err = e.Search(ctx, ids[0], s.at.seq)
			if err != nil {
				return "", err
			}
			if s.at.seq == 0 {
				ids = ids[1:]
			}
		}
		if len(next) == 0 {
			return "", nil
		}
		*s = noticeSearch{page: next}
	}
	return s.cursor(), nil
}

func (s *noticeSearch) cursor() string { return s.at.text() + "." + cursorText(s.page) }
