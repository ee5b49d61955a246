package tenants

import (
	"context"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// The limits on the work for one page, which is short if it reaches one.
const (
	buildWithin = 2 * time.Second
	skippedMax  = 1000 // rows of the tenant that are deleted or dormant
)

// scanRows is the number of rows in one step of a scan.
const scanRows = 4096

// Conversations is chat.Admin.Conversations, with the same cursors.
func (x *Index) Conversations(
	ctx context.Context, tenant parley.TenantID, cursor []byte, limit int,
) (page []parley.ConversationID, next []byte, err error) {
	own := engine.Owned(x.engine)
	p, at, valid := own.From, entry{tenant: tenant}, true
	if len(cursor) > 0 {
		d := rules.Decoder{Rest: cursor}
		p, at.id = parley.PartitionID(d.U16()), d.Conversation()
		valid = d.Whole() && own.Has(p)
	}
	if !valid || x.begin(tenant) != nil { // the scan says what is wrong with a cursor
		return nil, nil, ErrOff
	}
	for first, began, skipped := p, time.Now(), 0; p < own.To && err == nil && !x.off.Load(); {
		id, found, complete := x.conversations[p].above(at)
		full, late := len(page) == limit || skipped == skippedMax, !complete && p > first && time.Since(began) > buildWithin
		switch {
		case complete && !found:
			p, at = p+1, entry{tenant: tenant}
		case late || (complete && full):
			return page, append(rules.AppendU16(nil, uint16(p)), at.id[:]...), x.check()
		case !complete:
			err = x.buildConversations(ctx, p)
		default:
			at.id = id
			x.rowsRead.Add(1)
			err = x.engine.Look(ctx, p, id, func(_ *engine.View, c *engine.Conversation) {
				if row, ok := rules.RowOf(c, tenant); ok && listed(row) {
					page = append(page, id)
				} else {
					skipped++
				}
			})
		}
	}
	if err != nil {
		return nil, nil, err
	}
	return page, nil, x.check()
}

// listed reports whether listings show a conversation.
func listed(row rules.Conversation) bool { return !row.Dormant() && !row.Deleted() }

// buildConversations completes the list of a partition, and those of later ones that the same scan passes.
// A list also has the conversations that are not listed, because a direct one can start again without a new row.
func (x *Index) buildConversations(ctx context.Context, p parley.PartitionID) error {
	select {
	case x.building <- struct{}{}:
		defer func() { <-x.building }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if _, _, complete := x.conversations[p].above(entry{}); complete {
		return nil
	}
	scanned, at := map[parley.PartitionID][]entry{}, &engine.Position{Partition: p}
	for at != nil && at.Partition == p {
		var err error
		at, err = scanStep(ctx, x.engine, at, rules.Conversation.Tenant, func(found engine.Position, tenant parley.TenantID) {
			x.rowsRead.Add(1)
			scanned[found.Partition] = append(scanned[found.Partition], entry{tenant, found.Conversation})
		})
		if err != nil {
			return err
		}
		if int64(len(scanned[p])) > x.entriesMax {
			x.Close()
			return ErrOff
		}
	}
	end := engine.Owned(x.engine).To
	if at != nil {
		end = at.Partition
	}
	for ; p < end; p++ {
		x.fill(&x.conversations[p], scanned[p])
	}
	return nil
}

// scanStep visits the next conversations with what read returns for their rows. next is nil at the end.
func scanStep[T any](
	ctx context.Context, e *engine.Engine, after *engine.Position, read func(rules.Conversation) T, visit func(engine.Position, T),
) (next *engine.Position, err error) {
	var values []T
	found, next, err := engine.Scan(ctx, e, after, scanRows, func(row []byte) bool {
		keep := row[0] == rules.ConversationVersion
		if keep {
			values = append(values, read(row))
		}
		return keep
	})
	for i, at := range found {
		if !rules.HoldsCopies(at.Conversation) {
			visit(at, values[i])
		}
	}
	return next, err
}
