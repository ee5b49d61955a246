package rest

import (
	"context"
	"errors"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
)

// exportEditsMax is the number of edit histories after which a page of an export ends.
const exportEditsMax = 8

// withOwnHidden adds the reader's own messages that they deleted only for themselves. The page can get shorter.
func withOwnHidden(ctx context.Context, s *chat.Service, who parley.Identity, c parley.ConversationID, page chat.Page) (chat.Page, error) {
	var hidden []parley.SeqRange
	for i := range page.Items {
		if page.Items[i].Withheld == chat.Hidden {
			hidden = append(hidden, page.Items[i].Range)
		}
	}
	if len(hidden) == 0 {
		return page, nil
	}
	page, err := s.HistoryWithHidden(ctx, who, c, page.Range, false)
	page.Items = slices.DeleteFunc(page.Items, func(it chat.Item) bool {
		own := it.Message.From == who.User && it.Message.Kind.BySender()
		return !own && slices.ContainsFunc(hidden, func(r parley.SeqRange) bool { return r.Contains(it.Message.Seq) })
	})
	return page, err
}

// addOwnEdits adds the edit histories of the user's own messages. The page can get shorter.
func (a *API) addOwnEdits(ctx context.Context, q exporting, page *exportPage) error {
	subject, read := a.subject(q.Who.User), 0
	page.Edits = make([]Edits, len(page.Messages))
	for i := range page.Messages {
		m := &page.Messages[i]
		if m.From != subject || m.Edited.IsZero() {
			continue
		}
		if read == exportEditsMax {
			*page = exportPage{Messages: page.Messages[:i], Edits: page.Edits[:i], Next: parley.Seq(m.Seq)}
			break
		}
		read++
		kind, list, err := a.service.Edits(ctx, q.Who, q.Conversation, parley.Seq(m.Seq))
		gone := errors.Is(err, parley.BadRequest) || errors.Is(err, parley.TooLate) || errors.Is(err, parley.NotMember)
		if err != nil && !gone { // a hidden, deleted or expired message has no history
			return err
		}
		page.Edits[i] = editsOf(kind, list)
	}
	return nil
}
