package engine

import (
	"context"
	"sync"

	"github.com/parleychat/parley"
)

// borrowed lists the rows that were loaded for one reader.
type borrowed struct {
	mu   sync.Mutex // guards below
	rows []borrowedRow
}

type borrowedRow struct {
	p  *partition
	id parley.ConversationID
}

type borrowedKey struct{}

// BorrowRows returns a context for a reader that visits many conversations once. If row memory is
// nearly full, giveBack evicts the rows that were loaded under that context, so that they do not
// displace the rows of active conversations. Call it after each conversation.
func BorrowRows(ctx context.Context) (_ context.Context, giveBack func()) {
	b := new(borrowed)
	return context.WithValue(ctx, borrowedKey{}, b), b.giveBack
}

// noteLoad records that a row is being loaded for a context.
func noteLoad(ctx context.Context, p *partition, id parley.ConversationID) {
	if b, ok := ctx.Value(borrowedKey{}).(*borrowed); ok {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.rows = append(b.rows, borrowedRow{p, id})
	}
}

func (b *borrowed) giveBack() {
	b.mu.Lock()
	rows := b.rows
	b.rows = nil
	b.mu.Unlock()
	for _, r := range rows {
		r.evict()
	}
}

func (r borrowedRow) evict() {
	p, e := r.p, r.p.engine
	if e.rowBytes.Load() < e.rowLimit.Load()/8*7 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return
	}
	if c := p.conversations.find(&r.id); c != nil && c.state == present && c.pins == 0 && c.head < uint32(e.oldest.Load()) {
		p.conversations.remove(c)
		e.stats.evicted.Add(1)
		e.account(p)
	}
}
