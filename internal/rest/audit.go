package rest

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/audit"
	"github.com/parleychat/parley/internal/shard"
)

// The default and the minimum of AuditOptions.Retention.
const (
	DefaultAuditRetention = 365 * 24 * time.Hour
	AuditRetentionMin     = time.Hour
)

// AuditOptions configure the audit log. See docs/backend/audit.md.
type AuditOptions struct {
	// Enabled records the requests of API keys. Without it, stored records stay readable and do not expire.
	Enabled bool

	// Sends also records sends and imports of messages by API keys. Those of moderators are always recorded.
	Sends bool

	// Retention is how long a record is kept. Default DefaultAuditRetention; at least AuditRetentionMin applies.
	Retention time.Duration
}

const (
	auditExpireEvery = time.Hour
	auditRetryAfter  = 10 * time.Second
	auditKeysEvery   = time.Second
)

// auditor is an API's audit log and its background work.
type auditor struct {
	*audit.Log
	listKeys func() ([]auth.APIKey, error) // nil unless this shard records the changes of API keys
	running  sync.WaitGroup
	feedRead sync.Map // the *openRecord of each key's use of a tenant's event feed
	exports  sync.Map // likewise for its exports of conversations
}

// startAudit starts work that ends with a.closing.
func (a *API) startAudit() {
	own := engine.Owned(a.service.Engine())
	if p := chat.PeersOf(a.service); p != nil {
		own = p.Own()
	}
	a.audit.Log = audit.New(a.service.Engine(), own)
	if !a.opts.Audit.Enabled {
		return
	}
	retention := max(cmp.Or(a.opts.Audit.Retention, DefaultAuditRetention), AuditRetentionMin)
	a.repeatAudit(auditExpireEvery, "cannot expire audit records; retrying", func(ctx context.Context) error {
		a.audit.feedRead.Clear() // drops revoked keys
		a.audit.exports.Clear()
		return a.audit.Expire(ctx, a.safeNow(), retention)
	})
	every := auditKeysEvery
	switch {
	case a.opts.Shared == nil:
		a.audit.listKeys = func() ([]auth.APIKey, error) { return auth.ListAPIKeys(a.opts.Data) }
	case own.Has(shard.Meta): // KeysChanged records most changes
		a.audit.listKeys, every = auth.NewSharedAPIKeys(a.opts.Shared).List, time.Minute
	default:
		return
	}
	a.repeatAudit(every, "cannot record the changes of API keys in the audit log; retrying", a.auditKeys)
}

func (a *API) auditKeys(ctx context.Context) error {
	if a.audit.listKeys == nil {
		return nil
	}
	return a.audit.RecordKeys(ctx, a.audit.listKeys)
}

func (a *API) repeatAudit(every time.Duration, warning string, f func(context.Context) error) {
	a.audit.running.Go(func() {
		for {
			pause := every
			if err := f(a.closing); err != nil && a.closing.Err() == nil {
				a.opts.Logger.Warn(warning, "err", err)
				pause = auditRetryAfter
			}
			select {
			case <-time.After(pause):
			case <-a.closing.Done():
				return
			}
		}
	})
}
