package audit

import (
	"context"
	"maps"

	"github.com/parleychat/parley/internal/access/auth"
)

// RecordKeys records how the API keys differ from those in the index. It compares, because "parley key"
// changes a standalone server's keys without the server. Only the shard of partition 0 calls it.
func (l *Log) RecordKeys(ctx context.Context, list func() ([]auth.APIKey, error)) (err error) {
	l.keysMu.Lock()
	defer l.keysMu.Unlock()
	keys, err := list()
	if err != nil {
		return err
	}
	defer func() {
		if err != nil { // the index may have more than l.keys
			l.keys = nil
		}
	}()
	if l.keys == nil {
		l.keys = map[string]entry{}
		if err := l.index(l.own.From).all(ctx, func(e entry) bool { l.noteKey(e); return true }); err != nil {
			return err
		}
	}
	revoked := maps.Clone(l.keys)
	for _, k := range keys {
		delete(revoked, k.ID)
		if _, known := l.keys[k.ID]; known {
			continue
		}
		e := entry{Record: Record{KeyID: k.ID, KeyName: k.Name, Operation: "create-key"}, typ: typeKeyCreated, tenant: k.Tenant}
		if err := l.recordKey(ctx, e); err != nil {
			return err
		}
	}
	for _, e := range revoked {
		e.typ, e.Operation = typeKeyRevoked, "revoke-key"
		if err := l.recordKey(ctx, e); err != nil {
			return err
		}
	}
	return nil
}

// recordKey stores the record before the index entry, so that a crash can repeat it, but not lose it.
func (l *Log) recordKey(ctx context.Context, e entry) error {
	if _, err := l.Begin(ctx, e.tenant, e.Record); err != nil {
		return err
	}
	l.noteKey(e)
	_, err := l.index(l.own.From).add(ctx, e)
	return err
}

func (l *Log) noteKey(e entry) {
	switch e.typ {
	case typeKeyCreated:
		l.keys[e.KeyID] = e
	case typeKeyRevoked:
		delete(l.keys, e.KeyID)
	}
}
