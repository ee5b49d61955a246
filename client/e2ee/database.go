package e2ee

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/parleychat/parley/client"
)

// database is an ordered key-value store with transactions.
type database interface {
	begin(write bool) (transaction, error)
	close() error
}

// transaction must end with commit or rollback. Keys and values stay valid until then, and
// must not be changed.
type transaction interface {
	// seek returns the first record at or after key, or a nil key.
	seek(key []byte) (k, value []byte)
	put(key, value []byte) error
	remove(key []byte) error
	commit() error
	rollback()
}

// bucket is the only top-level bucket of a key store file. Its name is the format's version.
var bucket = []byte("e2ee-1")

type fileDatabase struct{ db *bolt.DB }

func openFile(path string) (database, error) {
	db, err := bolt.Open(path, 0o600, &bolt.Options{Timeout: time.Second, FreelistType: bolt.FreelistMapType, NoStatistics: true})
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return nil, fmt.Errorf("%w: %s", client.ErrInUse, path)
	case errors.Is(err, bolterrors.ErrInvalid), errors.Is(err, bolterrors.ErrVersionMismatch), errors.Is(err, bolterrors.ErrChecksum):
		return nil, fmt.Errorf("%w: %s: %w", client.ErrFormat, path, err)
	case err != nil:
		return nil, fmt.Errorf("e2ee: open key store: %w", err)
	}
	err = db.Update(func(tx *bolt.Tx) error {
		if tx.Bucket(bucket) != nil {
			return nil
		}
		if other, _ := tx.Cursor().First(); other != nil {
			return client.ErrFormat
		}
		if _, err := tx.CreateBucket(bucket); err != nil {
			return err
		}
		dir, err := os.Open(filepath.Dir(path)) // make the new file's name durable
		if err != nil {
			return err
		}
		return errors.Join(dir.Sync(), dir.Close())
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("e2ee: open key store %s: %w", path, err), db.Close())
	}
	return fileDatabase{db}, nil
}

func (f fileDatabase) begin(write bool) (transaction, error) {
	tx, err := f.db.Begin(write)
	if errors.Is(err, bolterrors.ErrDatabaseNotOpen) {
		return nil, client.ErrClosed
	} else if err != nil {
		return nil, err
	}
	return fileTransaction{tx, tx.Bucket(bucket)}, nil
}

func (f fileDatabase) close() error { return f.db.Close() }

type fileTransaction struct {
	tx      *bolt.Tx
	records *bolt.Bucket
}

// A value above inlineValueMax is stored in a nested bucket, under its own key. Otherwise bbolt
// would copy a group's tree whenever the small record next to it changes.
const inlineValueMax = 8 << 10

func (t fileTransaction) seek(key []byte) (k, value []byte) {
	if k, value = t.records.Cursor().Seek(key); k != nil && value == nil {
		value = t.records.Bucket(k).Get(k)
	}
	return k, value
}

func (t fileTransaction) put(key, value []byte) error {
	small := len(value) <= inlineValueMax
	if small { // overwrite in place: after a deletion, bbolt may rewrite the neighbouring page
		if err := t.records.Put(key, value); !errors.Is(err, bolterrors.ErrIncompatibleValue) {
			return err
		}
	}
	if err := t.remove(key); err != nil {
		return err
	}
	if small {
		return t.records.Put(key, value)
	}
	nested, err := t.records.CreateBucket(key)
	if err != nil {
		return err
	}
	return nested.Put(key, value)
}

func (t fileTransaction) remove(key []byte) error {
	if t.records.Bucket(key) != nil {
		return t.records.DeleteBucket(key)
	}
	return t.records.Delete(key)
}

func (t fileTransaction) commit() error { return t.tx.Commit() }
func (t fileTransaction) rollback()     { _ = t.tx.Rollback() } // fails only if already ended

// memoryDatabase runs one transaction at a time.
type memoryDatabase struct {
	mu      sync.Mutex // held by the transaction
	records []pair     // sorted by key
	undo    []pair     // previous values; nil for a key that was absent
}

type pair struct{ key, value []byte }

func (m *memoryDatabase) begin(bool) (transaction, error) {
	m.mu.Lock()
	return m, nil
}

func (*memoryDatabase) close() error { return nil }

func (m *memoryDatabase) find(key []byte) (int, bool) {
	return slices.BinarySearchFunc(m.records, key, func(p pair, key []byte) int { return bytes.Compare(p.key, key) })
}

func (m *memoryDatabase) seek(key []byte) (k, value []byte) {
	if i, _ := m.find(key); i < len(m.records) {
		return m.records[i].key, m.records[i].value
	}
	return nil, nil
}

// set replaces a value, or deletes it if it is nil, and returns the previous one.
func (m *memoryDatabase) set(key, value []byte) (old []byte) {
	switch i, found := m.find(key); {
	case found && value == nil:
		old = m.records[i].value
		m.records = slices.Delete(m.records, i, i+1)
	case found:
		old, m.records[i].value = m.records[i].value, value
	case value != nil:
		m.records = slices.Insert(m.records, i, pair{key, value})
	}
	return old
}

func (m *memoryDatabase) put(key, value []byte) error {
	m.undo = append(m.undo, pair{key, m.set(key, value)})
	return nil
}

func (m *memoryDatabase) remove(key []byte) error { return m.put(key, nil) }

func (m *memoryDatabase) commit() error {
	m.undo = nil
	m.mu.Unlock()
	return nil
}

func (m *memoryDatabase) rollback() {
	for _, p := range slices.Backward(m.undo) {
		m.set(p.key, p.value)
	}
	m.undo = nil
	m.mu.Unlock()
}
