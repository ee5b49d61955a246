package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/auth"
)

func (a *API) registerImport() {
	history := operation(http.MethodPost, "/admin/conversations/{conversation}/messages", "import-messages", "Import messages from another system")
	history.Description = "The authors must be members. The messages are written in one batch, in the order given."
	forOperators(a, history, auth.ScopeMessages, a.importMessages)
}

type importInput struct {
	OfConversation
	Key  string `header:"Idempotency-Key" required:"true" minLength:"1" maxLength:"128" doc:"Any string that is unique to this request. Retrying with the same key stores nothing twice."`
	Body struct {
		Messages []Imported `json:"messages" minItems:"1" maxItems:"1000"`
	}
}

// Imported is a message that was sent elsewhere.
type Imported struct {
	From string    `json:"from" minLength:"1" maxLength:"128" example:"ann"`
	At   time.Time `json:"at" doc:"When the message was sent in the original system."`
	Draft
}

func (a *API) importMessages(ctx context.Context, tenant parley.TenantID, in *importInput) (*content[Outcomes], error) {
	c, err := conversationOf(in.Conversation)
	if err != nil {
		return nil, err
	}
	all := make([]letter, len(in.Body.Messages))
	for i := range all {
		m := &in.Body.Messages[i]
		if all[i].from, err = a.known(tenant, m.From); err != nil {
			return nil, err
		}
		if all[i].draft, err = a.draft(tenant, c, &m.Draft); err != nil {
			return nil, fmt.Errorf("message %d: %w", i+1, err)
		}
		all[i].draft.Imported = m.At
	}
	if err := a.refuseAnswersToNothing(ctx, tenant, c, all); err != nil {
		return nil, err
	}
	return a.sendAll(ctx, in.Key, "import", all)
}

// refuseAnswersToNothing refuses those that answer a message which is not there before them. The
// log would, too, but then the next ones of the same author come behind everybody else's.
func (a *API) refuseAnswersToNothing(ctx context.Context, tenant parley.TenantID, c parley.ConversationID, all []letter) error {
	at, err := a.service.Inspect(ctx, tenant, c)
	if err != nil && !errors.Is(err, parley.NotMember) {
		return err
	}
	last := at.Last
	for i := range all {
		if to := all[i].draft.ReplyTo; to > last {
			all[i].err = fmt.Errorf("%w: reply_to is %d, but the last message is %d", parley.BadRequest, to, last)
			continue
		}
		last++
	}
	return nil
}
