// Package journal adds a write-ahead log to a bbolt database.
//
// A bbolt commit syncs the disk twice and rewrites every page on the path to each change. Here a
// small transaction is one write and one sync. Its changes stay in an open bbolt transaction,
// which is committed (a checkpoint) when the log is full.
//
// The log is inside the database's file, so that the two cannot be separated. It is the only
// value of a bucket that never changes. bbolt therefore neither moves nor rewrites its pages,
// and it has no checksum of them.
package journal

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"sync"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

// A record starts at a multiple of blockSize, so that a torn write cannot damage an earlier one:
//
//	length (4) | checksum (4) | changes
//	change: bucket, key, value, each after its length (4); a deletion has an empty value
//
// Numbers are little-endian. The CRC-32C also covers the ID of the open bbolt transaction, so a
// checkpoint invalidates every record.
const (
	blockSize  = 4 << 10
	logSize    = 128 * blockSize
	headerSize = 8
)

var (
	bucketLog  = []byte("journal")
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	zeros      [blockSize]byte
)

// Durability says what a commit must survive.
type Durability int

// The levels of durability. A commit that changes something makes all earlier ones as durable as itself.
const (
	Written      Durability = iota // the death of the process
	Synced                         // a power failure
	Checkpointed                   // the same, and earlier values are erased from the log
)

// Setter makes one change in bbolt. An empty value deletes the key.
type Setter func(tx *bolt.Tx, bucket, key, value []byte) error

// DB is a database with a log. It runs one transaction at a time.
type DB struct {
	db    *bolt.DB
	file  *os.File // bbolt's own
	set   Setter
	start int64 // of the log in the file

	mu     sync.Mutex // held by the transaction
	tx     *bolt.Tx   // has the changes of all records
	used   int64      // bytes of the log
	record []byte     // of the transaction
	err    error      // permanent: after a failed write, the file's content is unknown
}

// Open opens or creates a database that only its owner can read, and replays its log. It first
// calls prepare, which checks the format and creates the buckets of a new file.
func Open(path string, prepare func(*bolt.Tx) error, set Setter) (*DB, error) {
	d := &DB{set: set, record: make([]byte, headerSize)}
	var err error
	d.db, err = bolt.Open(path, 0o600, &bolt.Options{
		Timeout: time.Second, FreelistType: bolt.FreelistMapType, NoStatistics: true,
		OpenFile: func(name string, flag int, mode os.FileMode) (file *os.File, err error) {
			d.file, err = os.OpenFile(name, flag, mode)
			return d.file, err
		},
	})
	if err != nil {
		return nil, err
	}
	if err := d.recover(prepare); err != nil {
		d.abort()
		return nil, errors.Join(err, d.db.Close())
	}
	return d, nil
}

func (d *DB) recover(prepare func(*bolt.Tx) error) (err error) {
	d.tx, err = d.db.Begin(true)
	if err != nil {
		return err
	}
	if err := prepare(d.tx); err != nil {
		return err
	}
	pageSize := int64(d.db.Info().PageSize)
	if d.tx.Bucket(bucketLog) == nil {
		b, err := d.tx.CreateBucket(bucketLog)
		if err == nil {
			err = b.Put(bucketLog, make([]byte, logSize+pageSize))
		}
		if err == nil {
			err = d.checkpoint()
		}
		if err != nil {
			return err
		}
	}
	b := d.tx.Bucket(bucketLog)
	if int64(len(b.Get(bucketLog))) != logSize+pageSize {
		return bolterrors.ErrInvalid
	}
	d.start = (int64(b.Root()) + 1) * pageSize // the value begins in the bucket's first page
	if err := d.replay(); err != nil {
		return err
	}
	d.used = logSize // a crash may have left records after a torn one
	return d.checkpoint()
}

func (d *DB) checksum(changes []byte) uint32 {
	id := binary.LittleEndian.AppendUint64(nil, uint64(d.tx.ID()))
	return crc32.Update(crc32.Checksum(id, castagnoli), castagnoli, changes)
}

// blocks rounds a size up to whole blocks.
func blocks(size int) int64 { return int64(size+blockSize-1) / blockSize * blockSize }

// replay applies the valid records to d.tx.
func (d *DB) replay() error {
	log := make([]byte, logSize)
	if _, err := d.file.ReadAt(log, d.start); err != nil {
		return err
	}
	for d.used = 0; d.used < logSize; {
		record := log[d.used:]
		size := binary.LittleEndian.Uint32(record)
		if size == 0 || size > uint32(len(record)-headerSize) {
			break
		}
		changes := record[headerSize : headerSize+size]
		if binary.LittleEndian.Uint32(record[4:]) != d.checksum(changes) {
			break
		}
		if err := d.apply(changes); err != nil {
			return err
		}
		d.used += blocks(headerSize + len(changes))
	}
	return nil
}

func (d *DB) apply(changes []byte) error {
	for len(changes) > 0 {
		var fields [3][]byte
		for i := range fields {
			if len(changes) < 4 || binary.LittleEndian.Uint32(changes) > uint32(len(changes)-4) {
				return bolterrors.ErrInvalid
			}
			end := 4 + binary.LittleEndian.Uint32(changes)
			fields[i], changes = changes[4:end:end], changes[end:]
		}
		if err := d.set(d.tx, fields[0], fields[1], fields[2]); err != nil {
			return err
		}
	}
	return nil
}

// checkpoint commits d.tx and begins the next. It then erases the log, which may hold secrets.
func (d *DB) checkpoint() (err error) {
	if err := d.tx.Commit(); err != nil {
		return err
	}
	d.tx, err = d.db.Begin(true)
	if err != nil {
		return err
	}
	for ; d.used > 0 && err == nil; d.used -= blockSize {
		_, err = d.file.WriteAt(zeros[:], d.start+d.used-blockSize)
	}
	return err
}

// abort ends d.tx.
func (d *DB) abort() {
	if d.tx != nil {
		_ = d.tx.Rollback() // fails only if already ended
	}
}

// Close makes a checkpoint and closes the file. A second Close returns nil.
func (d *DB) Close() (err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.err == nil && d.used > 0 {
		err = d.checkpoint()
	}
	d.abort()
	d.err = bolterrors.ErrDatabaseNotOpen
	return errors.Join(err, d.db.Close())
}

// Tx is a transaction. It must end with one call of Commit or Rollback.
type Tx struct{ d *DB }

// Begin waits for the previous transaction to end, and starts one.
func (d *DB) Begin() (Tx, error) {
	d.mu.Lock()
	if err := d.err; err != nil {
		d.mu.Unlock()
		return Tx{}, err
	}
	return Tx{d}, nil
}

// Update runs f in a transaction, and commits unless f fails. It writes nothing if f only reads.
func (d *DB) Update(f func(Tx) error) error {
	tx, err := d.Begin()
	if err != nil {
		return err
	}
	failed := true
	defer func() {
		if failed { // also by a panic, as bbolt raises for a corrupt page: a deferred Close must not hang
			tx.Rollback()
		}
	}()
	if err := f(tx); err != nil {
		return err
	}
	failed = false
	return tx.Commit(Synced)
}

// Bucket returns a bucket for reading only, or nil.
func (t Tx) Bucket(name []byte) *bolt.Bucket { return t.d.tx.Bucket(name) }

// Set stores a value, or deletes the key if the value is empty. It keeps the value, which must
// not be changed afterwards.
func (t Tx) Set(bucket, key, value []byte) error {
	d := t.d
	for _, field := range [...][]byte{bucket, key, value} {
		d.record = append(binary.LittleEndian.AppendUint32(d.record, uint32(len(field))), field...)
	}
	return d.set(d.tx, bucket, key, value)
}

// Commit stores the changes. If it fails, so does every later Begin.
func (t Tx) Commit(level Durability) error {
	d := t.d
	defer t.end()
	if level == Checkpointed || d.used+blocks(len(d.record)) > logSize {
		d.err = d.checkpoint()
	} else if changes := d.record[headerSize:]; len(changes) > 0 {
		binary.LittleEndian.PutUint32(d.record, uint32(len(changes)))
		binary.LittleEndian.PutUint32(d.record[4:], d.checksum(changes))
		_, d.err = d.file.WriteAt(d.record, d.start+d.used)
		if d.err == nil && level == Synced {
			d.err = d.db.Sync()
		}
		d.used += blocks(len(d.record))
	}
	return d.err
}

// Rollback discards the changes.
func (t Tx) Rollback() {
	d := t.d
	defer t.end()
	if len(d.record) > headerSize {
		d.abort()
		d.tx, d.err = d.db.Begin(true)
		if d.err == nil {
			d.err = d.replay()
		}
	}
}

func (t Tx) end() {
	d := t.d
	clear(d.record)
	d.record = d.record[:headerSize]
	if cap(d.record) > logSize {
		d.record = make([]byte, headerSize)
	}
	d.mu.Unlock()
}
