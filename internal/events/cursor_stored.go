package events

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/shard"
)

// With thousands of shards even a packed cursor is too long for proxies. Shard 0 then stores the
// last few cursors of each reader that gives its name, and the reader gets "s.NAME.DIGEST".

const (
	storedPrefix = "s."
	storeAbove   = 1024 // characters

	readersKey  = "events/readers/" // followed by TENANT/NAME/SLOT
	readerSlots = 4
	readersMax  = 32 // of a tenant

	// readerLife is how long a reader keeps its cursors without using them, when others need its place.
	readerLife = 7 * 24 * time.Hour
)

// storedCursor is a call to shard 0. With Cursor it stores that, and otherwise it asks for Digest's.
type storedCursor struct {
	Tenant parley.TenantID
	Reader string
	Digest string // of the cursor that the reader came with, which stays
	Cursor string
}

var callStored = shard.Method[storedCursor, string]{Name: "events.cursor"}

var errForgotten = fmt.Errorf("%w: this cursor is no longer stored; "+
	"each reader needs a name of its own, and must continue from its last page", parley.BadRequest)

func digestOf(cursor string) string {
	sum := sha256.Sum256([]byte(cursor))
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

func parseStored(cursor string) (reader, digest string, ok bool) {
	cursor, ok = strings.CutPrefix(cursor, storedPrefix)
	if !ok {
		return "", "", false
	}
	return strings.Cut(cursor, ".")
}

// Expand returns the cursor that one from Shorten stands for, and any other as it is.
func (h *Hub) Expand(ctx context.Context, tenant parley.TenantID, cursor string) (string, error) {
	reader, digest, ok := parseStored(cursor)
	if !ok || h.peers == nil {
		return cursor, nil
	}
	full, err := callStored.Call(ctx, h.peers, 0, storedCursor{Tenant: tenant, Reader: reader, Digest: digest})
	return full, cause(err)
}

// Shorten stores a long cursor for a reader that came with the cursor given, and returns a short
// one. Without a reader it returns next.
func (h *Hub) Shorten(ctx context.Context, tenant parley.TenantID, reader, given, next string) (string, error) {
	if reader == "" || len(next) <= storeAbove || h.peers == nil {
		return next, nil
	}
	short := storedPrefix + reader + "." + digestOf(next)
	if short == given {
		return short, nil
	}
	_, digest, _ := parseStored(given)
	_, err := callStored.Call(ctx, h.peers, 0, storedCursor{tenant, reader, digest, next})
	return short, cause(err)
}

// A slot's value is the time of its write (8), and a cursor.
func slotTime(v engine.Value) time.Time {
	return time.UnixMicro(int64(binary.BigEndian.Uint64(v.Value)))
}
func slotCursor(v engine.Value) string { return string(v.Value[8:]) }

func (h *Hub) serveStored(ctx context.Context, q storedCursor) (string, error) {
	h.storing.Lock()
	defer h.storing.Unlock()
	values, tenant := engine.ValuesOf(h.outbox.Service.Engine()), fmt.Sprintf("%s%d/", readersKey, q.Tenant)
	slots, err := values.List(tenant+q.Reader+"/", "", readerSlots)
	if err != nil {
		return "", err
	}
	given := slices.IndexFunc(slots, func(v engine.Value) bool { return digestOf(slotCursor(v)) == q.Digest })
	switch {
	case q.Cursor == "" && given >= 0:
		return slotCursor(slots[given]), nil
	case q.Cursor == "": // a write proves that no later leader has the cursor
		if err := values.Set(ctx, engine.Value{Key: readersKey, Value: []byte{}}); err != nil {
			return "", err
		}
		return "", errForgotten
	case len(slots) == 0:
		if err := h.admitReader(ctx, values, tenant); err != nil {
			return "", err
		}
	}
	key, now := fmt.Sprintf("%s%s/%d", tenant, q.Reader, len(slots)), h.opts.Now()
	for _, v := range slots { // the order of the writes must not depend on the clock
		if !slotTime(v).Before(now.Truncate(time.Microsecond)) {
			now = slotTime(v).Add(time.Microsecond)
		}
	}
	if len(slots) == readerSlots {
		if given >= 0 {
			slots = slices.Delete(slots, given, given+1)
		}
		key = slices.MinFunc(slots, func(a, b engine.Value) int { return slotTime(a).Compare(slotTime(b)) }).Key
	}
	return "", values.Set(ctx, engine.Value{Key: key, Value: append(binary.BigEndian.AppendUint64(nil, uint64(now.UnixMicro())), q.Cursor...)})
}

// admitReader makes room for a new reader of a tenant.
func (h *Hub) admitReader(ctx context.Context, values engine.Values, tenant string) error {
	slots, err := values.List(tenant, "", readersMax*readerSlots)
	if err != nil {
		return err
	}
	readerOf := func(v engine.Value) string { return v.Key[:strings.LastIndexByte(v.Key, '/')+1] }
	used := map[string]time.Time{}
	for _, v := range slots {
		if slotTime(v).After(used[readerOf(v)]) {
			used[readerOf(v)] = slotTime(v)
		}
	}
	if len(used) < readersMax {
		return nil
	}
	for reader, at := range used {
		if h.opts.Safe().Sub(at) > max(readerLife, h.opts.Retention) {
			return values.Prune(ctx, reader, func(engine.Value) bool { return true })
		}
	}
	return fmt.Errorf("%w: the tenant has %d feed readers, which is the limit; use the name of one that has stopped",
		parley.BadRequest, readersMax)
}

// dropForeignCursors deletes the copies that a split of shard 0 has left in this one.
func (h *Hub) dropForeignCursors(ctx context.Context) {
	if h.peers != nil && !h.peers.Owns(0) {
		// After a failure, the next term tries again.
		_ = engine.ValuesOf(h.outbox.Service.Engine()).Prune(ctx, readersKey, func(engine.Value) bool { return true })
	}
}
