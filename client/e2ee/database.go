package e2ee

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/internal/journal"
)

// database is an ordered key-value store that runs one transaction at a time.
type database interface {
	begin() (transaction, error)
	close() error
	// destroy deletes every record of a closed database.
	destroy() error
}

// transaction must end with commit or rollback. What it returns stays valid until then. Keys and
// values must not be changed, and values not be empty.
type transaction interface {
	// seek returns the first record at or after key, or a nil key.
	seek(key []byte) (k, value []byte)
	put(key, value []byte) error
	remove(key []byte) error
	commit(journal.Durability) error
	rollback()
}

// bucket is the only top-level bucket of a key store file. Its name is the format's version.
var bucket = []byte("e2ee-1")

type fileDatabase struct {
	db   *journal.DB
	path string
}

func openFile(path string) (database, error) {
	db, err := journal.Open(path, func(tx *bolt.Tx) error { return prepareFile(tx, path) }, setRecord)
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return nil, fmt.Errorf("%w: %s", client.ErrInUse, path)
	case errors.Is(err, bolterrors.ErrInvalid), errors.Is(err, bolterrors.ErrVersionMismatch), errors.Is(err, bolterrors.ErrChecksum):
		return nil, fmt.Errorf("%w: %s: %w", client.ErrFormat, path, err)
	case err != nil:
		return nil, fmt.Errorf("e2ee: open key store %s: %w", path, err)
	}
	return fileDatabase{db, path}, nil
}

// prepareFile checks the format of a file, or initializes a new one.
func prepareFile(tx *bolt.Tx, path string) error {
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
}

func (f fileDatabase) begin() (transaction, error) {
	tx, err := f.db.Begin()
	if errors.Is(err, bolterrors.ErrDatabaseNotOpen) {
		return nil, client.ErrClosed
	} else if err != nil {
		return nil, err
	}
	return fileTransaction{tx, tx.Bucket(bucket)}, nil
}

func (f fileDatabase) close() error { return f.db.Close() }

func (f fileDatabase) destroy() error { return os.Remove(f.path) }

type fileTransaction struct {
	tx      journal.Tx
	records *bolt.Bucket
}

// A value above inlineValueMax is stored in a nested bucket, under its own key. Otherwise bbolt
// would copy a group's tree whenever the small record next to it changes.
const inlineValueMax = 8 << 10

func (t fileTransaction) seek(key []byte) (k, value []byte) {
	k, value = t.records.Cursor().Seek(key)
	if k != nil && value == nil {
		value = t.records.Bucket(k).Get(k)
	}
	return k, value
}

// setRecord is a journal.Setter.
func setRecord(tx *bolt.Tx, bucket, key, value []byte) error {
	records, small := tx.Bucket(bucket), len(value) <= inlineValueMax
	nested := records.Bucket(key)
	if nested != nil && small {
		if err := records.DeleteBucket(key); err != nil {
			return err
		}
	}
	switch {
	case len(value) == 0:
		return records.Delete(key)
	case small:
		return records.Put(key, value)
	case nested == nil:
		err := records.Delete(key)
		if err == nil {
			nested, err = records.CreateBucket(key)
		}
		if err != nil {
			return err
		}
	}
	return nested.Put(key, value)
}

func (t fileTransaction) put(key, value []byte) error           { return t.tx.Set(bucket, key, value) }
func (t fileTransaction) remove(key []byte) error               { return t.tx.Set(bucket, key, nil) }
func (t fileTransaction) commit(level journal.Durability) error { return t.tx.Commit(level) }
func (t fileTransaction) rollback()                             { t.tx.Rollback() }

type memoryDatabase struct {
	mu      sync.Mutex // held by the transaction
	records []pair     // sorted by key
	undo    []pair     // previous values; nil for a key that was absent
}

type pair struct{ key, value []byte }

func (m *memoryDatabase) begin() (transaction, error) {
	m.mu.Lock()
	return m, nil
}

func (*memoryDatabase) close() error { return nil }

func (m *memoryDatabase) destroy() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.records = nil
	return nil
}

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

func (m *memoryDatabase) commit(journal.Durability) error {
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
