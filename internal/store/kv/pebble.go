package kv

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"
)

func writeOptions(d Durability) *pebble.WriteOptions {
	if d == Sync {
		return pebble.Sync
	}
	return pebble.NoSync
}

// database implements DB.
type database struct{ *pebble.DB }

func (db database) Get(key []byte) ([]byte, error) {
	value, closer, err := db.DB.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	value = append([]byte{}, value...)
	return value, closer.Close()
}

func (db database) NewIter(from, to []byte) (Iterator, error) {
	it, err := db.DB.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: to})
	if err != nil {
		return nil, err
	}
	return it, nil
}

func (db database) Set(key, value []byte, d Durability) error {
	return db.DB.Set(key, value, writeOptions(d))
}

func (db database) Delete(key []byte, d Durability) error {
	return db.DB.Delete(key, writeOptions(d))
}

func (db database) DeleteRange(from, to []byte, d Durability) error {
	return db.DB.DeleteRange(from, to, writeOptions(d))
}

func (db database) NewBatch() Batch { return batch{db.DB.NewBatch()} }

func (db database) Compact(ctx context.Context, from, to []byte) error {
	return db.DB.Compact(ctx, from, to, false)
}

func (db database) Busy() bool {
	m := db.Metrics()
	return m.Flush.NumInProgress > 0 || m.Compact.NumInProgress > 0
}

func (db database) Checkpoint(dir string) error { return db.DB.Checkpoint(dir) }

// batch implements Batch.
type batch struct{ *pebble.Batch }

func (b batch) Set(key, value []byte) error       { return b.Batch.Set(key, value, nil) }
func (b batch) Delete(key []byte) error           { return b.Batch.Delete(key, nil) }
func (b batch) DeleteRange(from, to []byte) error { return b.Batch.DeleteRange(from, to, nil) }
func (b batch) Commit(d Durability) error         { return b.Batch.Commit(writeOptions(d)) }
