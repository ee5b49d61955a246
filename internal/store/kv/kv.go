// Package kv is the ordered key-value store in which the engine keeps its catalogue (manifest). It wraps Pebble.
//
// Its API names no type of Pebble's top package, not even in a private field. Go compiles every generic type that an
// imported type can reach again in each importer (golang.org/issue/56718), and a *pebble.DB reaches over a thousand
// such functions. An interface ends that chain.
package kv

import "context"

// Durability says whether a write waits for the disk.
type Durability bool

// A write with NoSync becomes durable with the next one that has Sync.
const (
	Sync   Durability = true
	NoSync Durability = false
)

// DB is an open store. It is safe for concurrent use. Ranges include from and exclude to.
type DB interface {
	// Get returns a copy of a value. It is nil only if the key does not exist.
	Get(key []byte) ([]byte, error)
	NewIter(from, to []byte) (Iterator, error)

	Set(key, value []byte, d Durability) error
	Delete(key []byte, d Durability) error
	DeleteRange(from, to []byte, d Durability) error
	NewBatch() Batch

	// Compact rewrites the tables that hold a range, which removes deleted values from the disk.
	Compact(ctx context.Context, from, to []byte) error
	// Busy reports whether a flush or a compaction is running.
	Busy() bool
	// Checkpoint creates a copy of the store in a new directory, with hard links where possible.
	Checkpoint(dir string) error
	Close() error
}

// Batch collects writes that are committed atomically. It copies their keys and values.
type Batch interface {
	Set(key, value []byte) error
	Delete(key []byte) error
	DeleteRange(from, to []byte) error
	// Len returns the size in bytes.
	Len() int
	Commit(d Durability) error
	Reset()
	Close() error
}

// Iterator reads the store as it was when the iterator was created. A key or value is valid until the next move.
type Iterator interface {
	First() bool
	Next() bool
	SeekLT(key []byte) bool
	Key() []byte
	Value() []byte
	Error() error
	Close() error
}
