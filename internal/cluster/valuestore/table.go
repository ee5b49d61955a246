package valuestore

import (
	"context"
	"sync"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard/values"
)

// Reader is the values.Reader of an engine.
type Reader struct{ engine.Values }

// ReaderOf returns the reader of an engine's values.
func ReaderOf(e *engine.Engine) Reader { return Reader{engine.ValuesOf(e)} }

// List implements values.Reader.
func (r Reader) List(prefix, after string, limit int) ([]values.Value, error) {
	found, err := r.Values.List(prefix, after, limit)
	list := make([]values.Value, len(found))
	for i, v := range found {
		list[i] = values.Value(v)
	}
	return list, err
}

// Table is the values.Table of one term. Requests of that term, such as a slow upload,
// may still be running when the node follows another leader or leads again. The table keeps
// them from writing, and from reading what their cached state does not match.
type Table struct {
	values  Reader
	term    *replica.Term
	ctx     context.Context // ends with the term
	cancel  context.CancelFunc
	writing sync.RWMutex // shared by writes, so that Close can wait for them
}

// NewTable returns the table of a term. Close it before the next term begins.
func NewTable(e *engine.Engine, term *replica.Term) *Table {
	t := &Table{values: ReaderOf(e), term: term}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	go func() {
		select {
		case <-term.Done():
			t.cancel()
		case <-t.ctx.Done():
		}
	}()
	return t
}

// Close ends the writes in flight, and refuses later ones.
func (t *Table) Close() {
	t.cancel()
	t.writing.Lock()
	defer t.writing.Unlock()
}

// inTerm returns err while the term lasts, and engine.ErrDeposed after it.
func (t *Table) inTerm(err error) error {
	select {
	case <-t.term.Done():
	case <-t.ctx.Done():
	default:
		return err
	}
	return engine.ErrDeposed
}

// Get implements values.Table.
func (t *Table) Get(key string) ([]byte, error) {
	value, err := t.values.Get(key)
	return value, t.inTerm(err)
}

// List implements values.Table.
func (t *Table) List(prefix, after string, limit int) ([]values.Value, error) {
	list, err := t.values.List(prefix, after, limit)
	return list, t.inTerm(err)
}

// Set implements values.Table.
func (t *Table) Set(changes ...values.Value) error {
	values := make([]engine.Value, len(changes))
	for i, v := range changes {
		values[i] = engine.Value(v)
	}
	t.writing.RLock()
	defer t.writing.RUnlock()
	if err := t.inTerm(nil); err != nil {
		return err
	}
	if err := t.values.Set(t.ctx, values...); err != nil {
		return t.inTerm(err)
	}
	return nil
}

// Confirm implements values.Table.
func (t *Table) Confirm() error { return t.inTerm(t.term.Wait(t.ctx)) }
