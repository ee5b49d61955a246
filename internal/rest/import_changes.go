package rest

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
)

func (a *API) registerImportChanges() {
	op := toConversation.post("/admin/conversations/{conversation}/import-changes", "import-changes",
		"Import edits, reactions and read marks from another system")
	op.Description = "The changes are applied in order, and a refusal does not stop the others. The request is safe to retry. " +
		"An edit or a reaction that was not imported is never replaced, except for a reaction in a channel."
	forOperators(a, op, auth.ScopeMessages, a.importChanges)
	remove := toConversation.delete("/admin/conversations/{conversation}/imports/{seq}", "import-deletion",
		"Delete an imported message that was deleted in the other system")
	remove.Description = "Members see an ordinary deleted message, and not that a moderator removed it."
	forOperators(a, remove, auth.ScopeMessages, a.importDeletion)
}

// importDeletion is no type of import-changes, because the audit log omits that route by default.
func (a *API) importDeletion(ctx context.Context, tenant parley.TenantID, in *OfMessage) (*nothing, error) {
	files, err := a.admin(tenant).ImportDeletion(ctx, in.id(), parley.Seq(in.Seq))
	if err != nil || !files {
		return done(err)
	}
	return a.deleteAny(ctx, tenant, in) // as a repeat, it only deletes the files
}

type importChangesInput struct {
	OfConversation
	Body struct {
		Changes []importedChange `json:"changes" minItems:"1" maxItems:"200" nullable:"false"`
	}
}

type importedChange struct {
	Type string `json:"type" enum:"edit,reaction,read"`
	Seq  uint64 `json:"seq" minimum:"1" doc:"The message to change, or the last one that the user has read."`

	User  string `json:"user,omitempty" maxLength:"128" doc:"For a reaction or a read mark: the member." example:"ann"`
	Emoji string `json:"emoji,omitempty" doc:"For a reaction. Omit it to remove an imported reaction."`

	At   time.Time `json:"at,omitzero" doc:"For an edit: when it was made in the original system, after 1970."`
	Text *string   `json:"text,omitempty" doc:"For an edit of a text message. Without text and data, the message only shows as edited."`
	Data []byte    `json:"data,omitempty" doc:"For an edit of any other kind of message: its whole body, in base64."`
	Card Card      `json:"card,omitempty" doc:"With text or data: the card after the edit. Without it, the message has none."`
}

type changeRefusals struct {
	Refused []changeRefusal `json:"refused" nullable:"false" doc:"The changes that were not applied."`
}

type changeRefusal struct {
	Index   int      `json:"index" doc:"The position of the change in the request, from 0."`
	Problem *Problem `json:"problem"`
}

func (in *importChangesInput) users() (users []string) {
	for i := range in.Body.Changes {
		if user := in.Body.Changes[i].User; user != "" {
			users = append(users, user)
		}
	}
	return users
}

// check rejects a change with the fields of another type, which would otherwise be ignored.
func (x *importedChange) check() error {
	hasBody := x.Text != nil || len(x.Data) > 0
	switch {
	case x.Type != "edit" && (x.User == "" || hasBody || x.Card != "" || !x.At.IsZero()):
		return fmt.Errorf("%w: a change of type %s needs user, and takes neither at, text, data nor card", parley.BadRequest, x.Type)
	case x.Type != "reaction" && x.Emoji != "":
		return fmt.Errorf("%w: only a reaction takes emoji", parley.BadRequest)
	case x.Type != "edit":
		return nil
	case x.User != "" || (x.Text != nil && len(x.Data) > 0) || (x.Card != "" && !hasBody):
		return fmt.Errorf("%w: an edit takes either text or data, a card only with one of them, and no user", parley.BadRequest)
	case x.At.UnixMicro() <= 0 || x.At.After(rules.LastTime):
		return fmt.Errorf("%w: an edit needs at, in the years 1970 to 9999 (UTC)", parley.BadRequest)
	}
	return nil
}

// importChanges makes one write after another, so it takes no more of the log than a caller with one request at a time.
func (a *API) importChanges(ctx context.Context, tenant parley.TenantID, in *importChangesInput) (*content[changeRefusals], error) {
	for i := range in.Body.Changes {
		if err := in.Body.Changes[i].check(); err != nil {
			return nil, fmt.Errorf("change %d: %w", i+1, err)
		}
	}
	if _, err := a.service.Inspect(ctx, tenant, in.id()); err != nil {
		return nil, err
	}
	if _, err := a.directory().Find(ctx, tenant, in.users()...); err != nil { // one call for each shard, instead of each user
		return nil, err
	}
	out := changeRefusals{[]changeRefusal{}}
	for i := range in.Body.Changes {
		if err := a.importChange(ctx, tenant, in.OfConversation, &in.Body.Changes[i]); isTemporary(err) {
			return nil, err
		} else if err != nil {
			out.Refused = append(out.Refused, changeRefusal{i, a.problemOf(err)})
		}
	}
	return answer(out, nil)
}

func (a *API) importChange(ctx context.Context, tenant parley.TenantID, of OfConversation, x *importedChange) error {
	if x.Type == "edit" {
		return a.admin(tenant).ImportEdit(ctx, of.id(), parley.Seq(x.Seq), x.At, x.revision())
	}
	who, err := a.known(tenant, x.User)
	if err != nil {
		return err
	}
	if x.Type == "reaction" {
		return a.admin(tenant).ImportReaction(ctx, who.User, of.id(), parley.Seq(x.Seq), x.Emoji)
	}
	_, err = a.mark(ctx, who, &markInput{of, markBody{Read: x.Seq}})
	return err
}

func (x *importedChange) revision() chat.Revision {
	to := chat.Revision{Card: new(string(x.Card)), IsText: x.Text != nil}
	if x.Text != nil {
		to.Body = []byte(*x.Text)
	} else if len(x.Data) > 0 {
		to.Body = x.Data
	}
	return to
}
