package outside

import (
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

var order = parley.ConversationID{1}

func smallEngine() engine.Options {
	return engine.Options{Partitions: 1, HeadSize: 1 << 20, ReserveBytes: 1 << 20}
}

func bodies(t *testing.T, e *engine.Engine, body func(engine.Message) []byte) (all []string) {
	for m, err := range e.Read(t.Context(), e.Partition(parley.DefaultTenant, order), order, parley.SeqRange{From: 1, To: 50}) {
		all = append(all, string(body(must(m, err))))
	}
	return all
}

func TestPlain(t *testing.T) {
	sampled := make(chan engine.Sample, 1)
	options := smallEngine()
	options.SampleEvery, options.Sampled = 1, func(s engine.Sample) { sampled <- s }
	e := must(engine.Open(vfs.Default, t.TempDir(), engine.Plain{}, options))
	write := func(writer parley.StreamID, n parley.Number) engine.Result {
		return must(e.AppendWait(t.Context(), engine.PlainAppend(e, order, writer, n, []byte("placed"))))[0]
	}
	equal(t, write(1, 1).Code, parley.OK)
	equal(t, (<-sampled).Seq, 1)
	equal(t, write(1, 1).Repeat, true)
	early := write(1, 3)
	equal(t, early.Code, parley.RetryInOrder)
	equal(t, early.Expected, 2)
	equal(t, bodies(t, e, engine.PlainBody), []string{"placed"})
	check(e.Settle(t.Context()))
	check(e.Close())
}

// ledger is a machine with both kinds of rows. The row of its one conversation has a byte for each entry,
// and a small row counts the entries since the last reset.
type ledger struct{}

const (
	kindEntry = iota + 1
	kindReset
)

var countKey = engine.Key{Table: engine.TableConversation + 1}

type count struct{ n uint64 }

func (c *count) AppendTo(dst []byte) []byte { return binary.LittleEndian.AppendUint64(dst, c.n) }

func (ledger) Apply(tx *engine.Tx, c *engine.Command) engine.Result {
	row, slot := tx.Conversation(tx.ConversationID()), tx.Find(countKey)
	if c.Kind == kindReset {
		tx.Erase(row, parley.SeqRange{From: 1, To: row.Last()})
		clear(tx.Alter(row))
		tx.Remove(slot)
		return engine.Result{}
	}
	if row == nil {
		row = tx.Create(order, []byte{1})
	} else {
		n := len(row.Row())
		tx.Resize(row, n+1)[n] = 1
	}
	if slot == nil {
		slot = tx.Insert(countKey, &count{})
	}
	tx.Change(slot).(*count).n++
	return engine.Result{Seq: tx.Link(row, parley.Ordinal(row.Last()+1)), Time: tx.Time()}
}

func (ledger) Conversation(*engine.Command) (parley.ConversationID, bool) { return order, true }
func (ledger) Repeats(*engine.Command) int                                { return 0 }
func (ledger) Stays(*engine.Command) int                                  { return 0 }
func (ledger) CheckConversation([]byte) error                             { return nil }

func (ledger) DecodeRow(k engine.Key, b []byte) (engine.Row, error) {
	if k != countKey || len(b) != 8 {
		return nil, fmt.Errorf("%w: row of table %d", engine.ErrCorrupt, k.Table)
	}
	return &count{binary.LittleEndian.Uint64(b)}, nil
}

func TestOwnMachine(t *testing.T) {
	var machine engine.Machine = ledger{}
	dir := t.TempDir()
	e := must(engine.Open(vfs.Default, dir, machine, smallEngine()))
	at := e.Partition(parley.DefaultTenant, order)
	command := func(kind uint8, body string) engine.Command {
		return engine.Command{Partition: at, Kind: kind, Version: 1, Body: []byte(body)}
	}
	must(e.AppendWait(t.Context(), command(kindEntry, "placed"), command(kindReset, "")))
	done := make(chan *engine.Batch, 1)
	check(e.Append(&engine.Batch{Commands: []engine.Command{command(kindEntry, "paid")}, Done: func(b *engine.Batch) { done <- b }}))
	batch := <-done
	equal(t, must(batch.Results, batch.Err)[0].Seq, 2)
	hash := must(e.Hash())
	check(e.Close())

	e = must(engine.Open(vfs.Default, dir, machine, smallEngine()))
	defer e.Close()
	equal(t, must(e.Hash()), hash)
	all := bodies(t, e, func(m engine.Message) []byte { return m.Body })
	equal(t, all[len(all)-1], "paid")
	check(e.Look(t.Context(), at, order, func(v *engine.View, c *engine.Conversation) {
		equal(t, c.Row(), []byte{0, 1})
		equal(t, v.Find(countKey).Row().(*count).n, 1)
	}))
}
