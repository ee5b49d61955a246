package rest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

func (a *API) registerImport() {
	history := toConversation.post("/admin/conversations/{conversation}/messages", "import-messages", "Import messages from another system")
	history.Description = "The authors must be current or former members, except for notices. The messages are stored in the order given. " +
		"To make retries safe, set the `Idempotency-Key` header or `after`."
	forOperators(a, history, auth.ScopeMessages, a.importMessages)
	a.registerImportRecords()
	a.registerImportChanges()
}

type importInput struct {
	OfConversation
	Key string `header:"Idempotency-Key" minLength:"1" maxLength:"128" doc:"Any string that is unique to this request. Retrying with the same key stores nothing twice. Required unless the body has after."`

	SkipUnknownMentions bool `query:"skip_unknown_mentions" doc:"Store a message without its mentions of unknown users."`

	Body struct {
		Messages []Imported `json:"messages" minItems:"1" maxItems:"1000"`
		After    *uint64    `json:"after,omitempty" doc:"Store the messages only if the conversation has no imported message after this sequence number. Otherwise the request fails with already_exists."`
		Partial  bool       `json:"partial,omitempty" doc:"Report an unknown author or an invalid message in that message's outcome and store the others, instead of failing the request."`
		Quiet    bool       `json:"quiet,omitempty" doc:"Do not push the messages, and mark them as read for members who had nothing unread."`
		Silent   bool       `json:"silent,omitempty" doc:"Send no notifications. Without quiet, the messages still count as unread."`
		Stop     bool       `json:"stop,omitempty" doc:"Store no message after one that is refused. The later ones fail with not_allowed."`
	}
}

// Imported is a message that was sent elsewhere.
type Imported struct {
	From string    `json:"from" minLength:"1" maxLength:"128" example:"ann"`
	At   time.Time `json:"at" doc:"When the message was sent in the original system, in the years 1 to 9999 (UTC)."`
	Draft

	Notice bool `json:"notice,omitempty" doc:"Store it as a notice, whose author need not be a member."`
}

func (a *API) importMessages(ctx context.Context, tenant parley.TenantID, in *importInput) (*content[Outcomes], error) {
	c := in.id()
	if in.Key == "" && in.Body.After == nil {
		return nil, fmt.Errorf("%w: set the Idempotency-Key header or after, so that a retry stores nothing twice", parley.BadRequest)
	}
	authors := make([]string, len(in.Body.Messages))
	for i := range authors {
		authors[i] = in.Body.Messages[i].From
	}
	if _, err := a.directory().Find(ctx, tenant, authors...); err != nil { // one call for each shard, instead of each author
		return nil, err
	}
	all, skipped := make([]letter, len(in.Body.Messages)), make([][]string, len(in.Body.Messages))
	var unknown error // refuses the request, unless that is a repeat
	for i := range all {
		l := &all[i]
		if in.SkipUnknownMentions && len(in.Body.Messages[i].Mentions) > 0 {
			var err error
			skipped[i], err = a.removeUnknownMentions(ctx, tenant, &in.Body.Messages[i].Draft)
			if err != nil {
				return nil, err
			}
		}
		l.from, l.draft, l.err = a.importedDraft(tenant, c, &in.Body.Messages[i], in.Body.Quiet, in.Body.After != nil)
		if (l.err != nil && !in.Body.Partial) || isTemporary(l.err) {
			unknown = cmp.Or(unknown, fmt.Errorf("message %d: %w", i+1, l.err))
			if in.Body.After != nil || !errors.Is(l.err, parley.UnknownUser) {
				return nil, unknown
			}
		}
		l.draft.Conversation, l.draft.Silent, l.imported, l.stops = c, in.Body.Silent, true, in.Body.Stop
	}
	if unknown != nil {
		return a.firstImport(ctx, in.Key, all, unknown)
	}

	// One import at a time writes to a conversation. An outbox without a user is the lock.
	turn := a.outboxes.take(place{from: parley.Identity{Tenant: tenant}, conversation: c})
	defer a.outboxes.put(turn)
	turn.mu.Lock()
	defer turn.mu.Unlock()

	release, err := keepRows(ctx, a.service.Engine(), tenant, c, all)
	if err != nil {
		return nil, err
	}
	defer release()
	if in.Body.After != nil {
		if err := a.checkNoImportAfter(ctx, tenant, c, *in.Body.After); err != nil {
			return nil, err
		}
		// The next request's check must see these messages, so the lock is held until the
		// log has applied them, even if the caller has gone.
		ctx = a.closing
	}
	releaseKey, err := a.outboxes.bindImportKey(tenant, in, all)
	if err != nil {
		return nil, err
	}
	out, err := a.sendAll(ctx, in.Key, "import", all)
	if err == nil {
		err = releaseKey()
	}
	if err != nil {
		return nil, err
	}
	for i := range skipped {
		if m := &out.Body.Messages[i]; len(skipped[i]) > 0 && m.Problem == nil {
			m.Warning = fmt.Sprintf("stored without the mentions of unknown users: %.128q", skipped[i])
		}
	}
	return out, nil
}

// removeUnknownMentions returns the names that it has removed.
func (a *API) removeUnknownMentions(ctx context.Context, tenant parley.TenantID, d *Draft) (unknown []string, err error) {
	users, err := a.directory().Find(ctx, tenant, d.Mentions...)
	if err != nil {
		return nil, err
	}
	var known []string
	for i, name := range d.Mentions {
		if users[i].IsZero() {
			unknown = append(unknown, name)
		} else {
			known = append(known, name)
		}
	}
	d.Mentions = known
	return unknown, nil
}

// importedDraft validates one message of an import. A message with the zero time is stored as not
// imported, so it can be neither quiet nor found by the check of a request that has after.
func (a *API) importedDraft(
	tenant parley.TenantID, c parley.ConversationID, m *Imported, quiet, hasAfter bool,
) (from parley.Identity, d parley.Draft, err error) {
	if year := m.At.UTC().Year(); year < 1 || year > 9999 {
		return from, d, fmt.Errorf("%w: at is in the year %d (UTC); it must be in the years 1 to 9999", parley.BadRequest, year)
	}
	at := m.At.Truncate(time.Microsecond)
	if (quiet || hasAfter) && at.IsZero() {
		return from, d, fmt.Errorf("%w: at is the zero time, which means that it is not set", parley.BadRequest)
	}
	from, err = a.known(tenant, m.From)
	if err != nil {
		return from, d, err
	}
	d, err = a.draft(tenant, c, &m.Draft)
	d.Imported, d.Quiet, d.Notice = at, quiet, m.Notice
	return from, d, err
}

// checkNoImportAfter fails if the conversation has an imported message after a sequence.
func (a *API) checkNoImportAfter(ctx context.Context, tenant parley.TenantID, c parley.ConversationID, after uint64) error {
	for {
		page, err := a.importRecords(ctx, tenant, c, after)
		switch {
		case err != nil:
			return err
		case after > page.Last:
			return fmt.Errorf("%w: after is %d, but the last message is %d", parley.BadRequest, after, page.Last)
		case len(page.Messages) > 0:
			return fmt.Errorf("%w: another request has imported message %d", parley.AlreadyExists, page.Messages[0].Seq)
		case page.To == page.Last:
			return nil
		}
		after = page.To
	}
}
