// Package audit stores and reads the records of what API keys and moderators have done.
//
//	seq, err := log.Begin(ctx, tenant, record) // durable before the request runs
//	err = log.End(ctx, tenant, seq, outcome)
//
// A shard writes to its own first partition, so a record never depends on another shard. Each tenant has a
// row there, which the partition's index lists before it is created. See docs/internals/format/audit.md.
package audit

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/shard"
)

// Log is the audit log of one shard during one term. It is safe for concurrent use.
type Log struct {
	engine  *engine.Engine
	own     shard.Range
	scanMax int

	indexed sync.Map // has the tenants that are known to be in the index

	keysMu sync.Mutex       // guards below
	keys   map[string]entry // the recorded API keys by ID; nil until the index is read
}

// New returns the log in some partitions of a store.
func New(e *engine.Engine, own shard.Range) *Log { return &Log{engine: e, own: own, scanMax: scanMax} }

// Begin stores a record, and returns its sequence for End.
func (l *Log) Begin(ctx context.Context, tenant parley.TenantID, r Record) (parley.Seq, error) {
	records := l.records(tenant, l.own.From)
	if _, ok := l.indexed.Load(tenant); !ok {
		kept, err := records.kept(ctx)
		if err == nil && kept.To == 0 {
			_, err = l.index(l.own.From).add(ctx, entry{typ: typeTenant, tenant: tenant})
		}
		if err != nil {
			return 0, err
		}
		l.indexed.Store(tenant, true)
	}
	return records.add(ctx, entry{Record: r, typ: typeRecord, tenant: tenant})
}

// End stores an outcome: the status, and the conversation and users that the request has created.
// Readers look for it only in the 90 seconds after Begin.
func (l *Log) End(ctx context.Context, tenant parley.TenantID, seq parley.Seq, outcome Record) error {
	_, err := l.records(tenant, l.own.From).add(ctx, entry{Record: outcome, typ: typeOutcome, of: seq, tenant: tenant})
	return err
}

// Returned adds conversations that the response includes to a record. It can be called repeatedly, in the same time as End.
func (l *Log) Returned(ctx context.Context, tenant parley.TenantID, seq parley.Seq, conversations []parley.ConversationID) error {
	const perEntry = 2048
	for some := range slices.Chunk(conversations, perEntry) {
		e := entry{Record: Record{Returned: some}, typ: typeReturned, of: seq, tenant: tenant}
		if _, err := l.records(tenant, l.own.From).add(ctx, e); err != nil {
			return err
		}
	}
	return nil
}

// Expire erases the records that are older than the retention.
func (l *Log) Expire(ctx context.Context, now time.Time, retention time.Duration) error {
	for p := l.own.From; p < l.own.To; p++ {
		tenants := map[parley.TenantID]bool{}
		if err := l.index(p).all(ctx, func(e entry) bool { tenants[e.tenant] = true; return true }); err != nil {
			return err
		}
		for tenant := range tenants {
			records, through := l.records(tenant, p), parley.Seq(0)
			err := records.all(ctx, func(e entry) bool {
				if now.Sub(e.At) > retention {
					through = e.Seq
				}
				return through == e.Seq || e.At.After(now) // one from a wrong clock must not hold back those after it
			})
			if err == nil && through != 0 {
				_, err = records.apply(ctx, tenant, rules.KindExpireAudit, rules.AppendU64(records.id[:], uint64(through)))
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// row is a tenant's records or the index, in one partition.
type row struct {
	engine    *engine.Engine
	partition parley.PartitionID
	id        parley.ConversationID
}

func (l *Log) records(t parley.TenantID, p parley.PartitionID) row {
	return row{l.engine, p, rules.AuditOf(t, p)}
}

func (l *Log) index(p parley.PartitionID) row { return row{l.engine, p, rules.AuditIndexOf(p)} }

func (r row) add(ctx context.Context, e entry) (parley.Seq, error) {
	return r.apply(ctx, e.tenant, rules.KindAudit, e.command(r.id))
}

func (r row) apply(ctx context.Context, tenant parley.TenantID, kind uint8, body []byte) (parley.Seq, error) {
	c := engine.Command{Partition: r.partition, Kind: kind, Version: rules.CommandVersion, Tenant: tenant, Body: body}
	results, err := r.engine.AppendWait(ctx, c)
	if err == nil && results[0].Code != parley.OK {
		err = results[0].Code
	}
	if err != nil {
		return 0, fmt.Errorf("%w: cannot write to the audit log", err)
	}
	return results[0].Seq, nil
}

// kept returns the entries that have not expired.
func (r row) kept(ctx context.Context) (kept parley.SeqRange, err error) {
	err = r.engine.Look(ctx, r.partition, r.id, func(_ *engine.View, at *engine.Conversation) { kept = rules.AuditEntries(at) })
	return kept, err
}

// each calls f with the entries in a range, oldest first, while it returns true.
func (r row) each(ctx context.Context, want parley.SeqRange, f func(entry) bool) error {
	for m, err := range r.engine.Read(ctx, r.partition, r.id, want) {
		if err != nil {
			return err
		}
		if e, err := decode(&m); err != nil || !f(e) {
			return err
		}
	}
	return nil
}

// all is each for the entries that have not expired.
func (r row) all(ctx context.Context, f func(entry) bool) error {
	kept, err := r.kept(ctx)
	if err != nil {
		return err
	}
	return r.each(ctx, kept, f)
}
