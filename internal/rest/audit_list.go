package rest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/leader/audit"
	"github.com/parleychat/parley/internal/shard"
)

var callAudit = newCall("audit", false, func(a *API, ctx context.Context, q audit.Query) ([]audit.Part, error) {
	return a.audit.Read(ctx, q)
})

func (a *API) registerAudit() {
	op := anyShard.get("/admin/audit", "list-audit", "Read the audit log, newest first")
	op.Description = "A page can be short or empty before the end. " +
		"Fails with `unsupported` if the log is off and the tenant has no records. See docs/backend/audit.md."
	forOperators(a, op, auth.ScopeAudit, a.listAudit)
}

type auditInput struct {
	Key          string    `query:"key" maxLength:"100" doc:"Return only the records of the API keys with this ID or name."`
	Moderator    string    `query:"moderator" maxLength:"128" doc:"Return only the records of this moderator."`
	Changes      bool      `query:"changes" doc:"Omit the requests that only read."`
	User         string    `query:"user" maxLength:"128" doc:"Return only the records that name this user."`
	Conversation string    `query:"conversation" maxLength:"137" doc:"Return only the records that name this conversation or have returned it."`
	Since        time.Time `query:"since" doc:"Return only the records from this time on."`
	Until        time.Time `query:"until" doc:"Return only the records before this time."`
	Cursor       string    `query:"cursor" doc:"Cursor from the previous page. Repeat the filters with it."`
	Limit        int       `query:"limit" minimum:"1" maximum:"200" default:"100"`
}

// AuditPage is a page of the audit log.
type AuditPage struct {
	Records []AuditRecord `json:"records" nullable:"false"`
	Cursor  string        `json:"cursor,omitempty" doc:"Cursor for the next page. Absent on the last one."`
}

// AuditRecord is a request of an API key or a moderator, or a change of a key.
type AuditRecord struct {
	At           time.Time `json:"at"`
	KeyID        string    `json:"key_id"`
	KeyName      string    `json:"key_name"`
	Moderator    *string   `json:"moderator,omitempty" doc:"The user who made the request, in place of a key. Empty if they are erased."`
	Address      string    `json:"address" doc:"The client's IP address. Empty for a change of a key."`
	Operation    string    `json:"operation" doc:"An operation ID of this API, create-key or revoke-key." example:"ban"`
	Conversation string    `json:"conversation,omitempty" format:"uuid"`
	Users        []string  `json:"users,omitempty" doc:"The users whom the request names. An erased user is an empty string."`
	Item         string    `json:"item,omitempty" doc:"Another target: seq, report, device, media or consumer, and its ID." example:"report 3"`
	Status       int       `json:"status,omitempty" doc:"The HTTP status. Absent if it is unknown; the request may then have taken effect."`

	Returned []string `json:"returned,omitempty" doc:"IDs of the conversations that a search, an export, a list or the event feed has returned."`
}

func (a *API) listAudit(ctx context.Context, tenant parley.TenantID, in *auditInput) (*content[AuditPage], error) {
	q, err := a.auditQuery(ctx, tenant, in)
	if err != nil {
		return nil, err
	}
	var parts []audit.Part
	if a.peers == nil {
		parts, err = a.audit.Read(ctx, q)
	} else {
		err = callAudit.Each(ctx, a.peers, a.peers.All(), func(shard.Range) audit.Query { return q },
			func(_ shard.Range, some []audit.Part) { parts = append(parts, some...) })
	}
	if err != nil {
		return nil, err
	}
	if len(parts) == 0 && !a.opts.Audit.Enabled {
		return nil, fmt.Errorf("%w: the audit log is off; start the server with --audit", parley.Unsupported)
	}
	records, next := audit.Merge(parts, q.Limit)
	var users []parley.UserID
	for i := range records {
		users = append(users, records[i].Users...)
		if !records[i].Moderator.IsZero() {
			users = append(users, records[i].Moderator)
		}
	}
	if err := a.directory().Load(ctx, users...); err != nil {
		return nil, err
	}
	page := AuditPage{make([]AuditRecord, len(records)), next.String()}
	for i := range records {
		page.Records[i] = a.auditRecord(&records[i])
	}
	return answer(page, nil)
}

func (a *API) auditQuery(ctx context.Context, tenant parley.TenantID, in *auditInput) (q audit.Query, err error) {
	q = audit.Query{Tenant: tenant, Key: in.Key, Since: in.Since.UTC(), Until: in.Until.UTC(), Limit: in.Limit}
	q.Cursor, err = audit.ParseCursor(in.Cursor, a.service.Engine().Partitions())
	if err == nil && in.Conversation != "" {
		q.Conversation, err = a.conversationAt(ctx, parley.Identity{Tenant: tenant}, in.Conversation)
	}
	if err == nil && in.Moderator != "" {
		q.Moderator, err = actions.User(a.service, tenant, in.Moderator)
	}
	if in.Changes {
		q.Except = a.readingOperations()
	}
	if err != nil || in.User == "" {
		return q, err
	}
	who, err := a.known(tenant, in.User)
	q.User = who.User
	return q, err
}

func (a *API) readingOperations() (ids []string) {
	for _, path := range a.huma.OpenAPI().Paths {
		if path.Get != nil {
			ids = append(ids, path.Get.OperationID)
		}
	}
	return ids
}

func (a *API) auditRecord(r *audit.Record) AuditRecord {
	out := AuditRecord{
		At: r.At, KeyID: r.KeyID, KeyName: r.KeyName, Address: r.Address, Operation: r.Operation, Item: r.Item, Status: int(r.Status),
	}
	if !r.Moderator.IsZero() {
		out.Moderator = new(a.subject(r.Moderator))
	}
	if !r.Conversation.IsZero() {
		out.Conversation = r.Conversation.String()
	}
	for _, c := range r.Returned {
		out.Returned = append(out.Returned, c.String())
	}
	slices.Sort(out.Returned)
	out.Returned = slices.Compact(out.Returned)
	for _, u := range r.Users {
		out.Users = append(out.Users, a.subject(u))
	}
	return out
}
