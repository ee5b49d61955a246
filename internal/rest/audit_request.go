package rest

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/leader/audit"
)

// Every admin operation is recorded unless it is listed here, so a new one is recorded by default.
var (
	unauditedOperations = []string{
		"inspect-cluster", "get-stats", "list-consumers", "list-audit", "admin-list-profiles", "admin-download-picture",
	}
	sendingOperations = []string{
		"send-as", "post-message", "upload-as", "import-messages", "import-changes",
		"start-reply", "append-reply", "finish-reply", "show-typing", "admin-preview-link",
	}
)

const (
	feedOperation       = "list-events"
	auditFeedEvery      = time.Minute
	auditExportFilesFor = 10 * time.Minute
	auditOutcomeTimeout = 5 * time.Second
)

// auditKey has the huma.Context of a request that must be recorded.
type auditKey struct{}

// selectingAudited is a middleware that marks the requests to record.
func selectingAudited(ctx huma.Context, next func(huma.Context)) {
	o, id := apiOf(ctx.Context()).opts.Audit, ctx.Operation().OperationID
	if o.Enabled && !slices.Contains(unauditedOperations, id) && (o.Sends || !slices.Contains(sendingOperations, id)) {
		ctx = huma.WithValue(ctx, auditKey{}, ctx)
	}
	next(ctx)
}

// audited runs an admin operation. If the request is marked, it does so only once its record is durable.
func audited(ctx context.Context, a *API, tenant parley.TenantID, in any, run func(context.Context) (any, error)) (any, error) {
	request, marked := ctx.Value(auditKey{}).(huma.Context)
	if !marked {
		return run(ctx)
	}
	key, err := a.keyOf(ctx)
	if err != nil {
		return nil, err
	}
	op := request.Operation()
	if last, ok := a.audit.feedRead.Load(key.caller()); ok && op.OperationID == feedOperation && last.(*openRecord).takesMore() {
		return last.(*openRecord).run(ctx, run)
	}
	if last, ok := a.audit.exports.Load(key.caller()); ok && last.(*openRecord).coversExport(op.OperationID) {
		if c, err := conversationOf(request.Param("conversation")); err == nil {
			if err := last.(*openRecord).add(ctx, c); err != nil {
				return nil, err
			}
			return run(ctx)
		}
	}
	r := audit.Record{Moderator: key.user, Address: a.clientAddress(request), Operation: op.OperationID, Item: itemOf(request)}
	if key.user.IsZero() {
		r.KeyID, r.KeyName = key.ID, key.Name
	}
	named := targetsOf(request, in)
	if vote, ok := in.(*voteAsInput); ok && !a.namesVoters(ctx, tenant, &vote.OfMessage) {
		named.users = nil
	}
	if closure, ok := in.(*closureInput); ok {
		c, err := a.admin(tenant).ReportedConversation(ctx, parley.Seq(closure.Report))
		if err != nil {
			return nil, err
		}
		r.Conversation = c
	}
	unknown, err := a.findTargets(ctx, tenant, named, &r)
	if err != nil {
		return nil, err
	}
	seq, err := a.audit.Begin(ctx, tenant, r)
	if err != nil {
		return nil, err
	}
	record := &openRecord{log: a.audit.Log, tenant: tenant, seq: seq, begun: time.Now(), returned: map[parley.ConversationID]bool{}}
	if op.OperationID == feedOperation {
		a.audit.feedRead.Store(key.caller(), record)
	}

	out, err := record.run(ctx, run)

	if op.OperationID == exportOperation && err == nil {
		a.audit.exports.Store(key.caller(), record)
	}
	outcome, created := audit.Record{Status: uint16(cmp.Or(op.DefaultStatus, http.StatusOK))}, targets{users: unknown}
	if err != nil {
		p := a.problemOf(err)
		err, outcome.Status = p, uint16(p.Status)
	} else if c, ok := out.(*content[Inspected]); ok {
		created.conversation = c.Body.ID
	}
	a.endAudit(tenant, seq, outcome, created)
	return out, err
}

// endAudit stores an outcome, also if the client has gone. The request has run, so a failure is only logged.
func (a *API) endAudit(tenant parley.TenantID, seq parley.Seq, outcome audit.Record, created targets) {
	ctx, cancel := context.WithTimeout(a.closing, auditOutcomeTimeout)
	defer cancel()
	_, err := a.findTargets(ctx, tenant, created, &outcome)
	if err := errors.Join(err, a.audit.End(ctx, tenant, seq, outcome)); err != nil && a.closing.Err() == nil {
		a.opts.Logger.Warn("cannot record the outcome of a request in the audit log", "err", err)
	}
}

func (a *API) clientAddress(request huma.Context) string {
	host, _, _ := net.SplitHostPort(request.RemoteAddr()) // empty for a Unix socket
	if a.opts.BehindGateway {
		return request.Header("X-Forwarded-For")
	}
	return host
}
