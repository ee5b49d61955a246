package main

import (
	"bytes"
	"database/sql"
	"encoding/binary"
	"errors"
	"math"

	"github.com/cockroachdb/pebble/v2"
	_ "github.com/mattn/go-sqlite3"
	"go.etcd.io/bbolt"
)

func key(log string, seq uint64) []byte { return binary.BigEndian.AppendUint64([]byte(log), seq) }

// seqOf returns the sequence in a key, or 0 if that is not one of the log's.
func seqOf(log string, key []byte) uint64 {
	if seq, ok := bytes.CutPrefix(key, []byte(log)); ok {
		return binary.BigEndian.Uint64(seq)
	}
	return 0
}

type pebbleStore struct{ *pebble.DB }

type errorsOnly struct{ pebble.Logger }

func (errorsOnly) Infof(string, ...any) {}

func openPebble(dir string) (store, error) {
	db, err := pebble.Open(dir, &pebble.Options{
		CacheSize: 64 << 20, MemTableSize: 8 << 20, MemTableStopWritesThreshold: 4, L0StopWritesThreshold: 40,
		FormatMajorVersion: pebble.FormatNewest, Logger: errorsOnly{pebble.DefaultLogger},
	})
	return pebbleStore{db}, err
}

func (s pebbleStore) iterate(log string) (*pebble.Iterator, error) {
	return s.NewIter(&pebble.IterOptions{LowerBound: key(log, 0), UpperBound: key(log, math.MaxUint64)})
}

func (s pebbleStore) append(log string, seq uint64, data []byte) (uint64, error) {
	if seq == 0 {
		it, err := s.iterate(log)
		if err != nil {
			return 0, err
		}
		seq = 1
		if it.Last() {
			seq += seqOf(log, it.Key())
		}
		if err := it.Close(); err != nil {
			return 0, err
		}
	}
	return seq, s.Set(key(log, seq), data, pebble.Sync)
}

func (s pebbleStore) put(entries []entry) (err error) {
	b := s.NewBatch()
	for _, e := range entries {
		err = errors.Join(err, b.Set(key(e.log, e.seq), e.data, nil))
	}
	return errors.Join(err, b.Commit(pebble.Sync), b.Close())
}

func (s pebbleStore) tail(log string) (records [][]byte, err error) {
	it, err := s.iterate(log)
	if err != nil {
		return nil, err
	}
	for ok := it.Last(); ok && len(records) < tailSize; ok = it.Prev() {
		records = append(records, bytes.Clone(it.Value()))
	}
	return records, it.Close()
}

type boltStore struct {
	*bbolt.DB
	group
}

var bucket = []byte("records")

func openBolt(path string) (store, error) {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{FreelistType: bbolt.FreelistMapType, NoFreelistSync: true})
	s := &boltStore{DB: db}
	s.commit = s.put
	return s, err
}

func (s *boltStore) put(entries []entry) error {
	return s.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists(bucket)
		if err != nil {
			return err
		}
		for i := range entries {
			e := &entries[i]
			if e.seq == 0 {
				last, _ := seekLast(b.Cursor(), e.log)
				e.seq = seqOf(e.log, last) + 1
			}
			if err := b.Put(key(e.log, e.seq), e.data); err != nil {
				return err
			}
		}
		return nil
	})
}

// seekLast moves to the last record that does not belong to a later log.
func seekLast(c *bbolt.Cursor, log string) (k, v []byte) {
	if after, _ := c.Seek(key(log, math.MaxUint64)); after == nil {
		return c.Last()
	}
	return c.Prev()
}

func (s *boltStore) tail(log string) (records [][]byte, err error) {
	err = s.View(func(tx *bbolt.Tx) error {
		c := tx.Bucket(bucket).Cursor()
		for k, v := seekLast(c, log); k != nil && len(records) < tailSize; k, v = c.Prev() {
			records = append(records, bytes.Clone(v))
		}
		return nil
	})
	return records, err
}

type sqliteStore struct {
	*sql.DB
	group
	insert, next, newest *sql.Stmt
}

func openSQLite(path string) (store, error) {
	db, err := sql.Open("sqlite3", "file:"+path+"?_journal_mode=WAL&_synchronous=FULL&_cache_size=-65536&_locking_mode=EXCLUSIVE")
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(1)
	s := &sqliteStore{DB: db}
	s.commit = s.put
	_, err = db.Exec("CREATE TABLE IF NOT EXISTS records (log TEXT, seq INTEGER, data BLOB, PRIMARY KEY (log, seq)) WITHOUT ROWID")
	if err == nil {
		s.insert, err = db.Prepare("INSERT INTO records VALUES (?, ?, ?)")
	}
	if err == nil {
		s.next, err = db.Prepare("SELECT coalesce(max(seq), 0) + 1 FROM records WHERE log = ?")
	}
	if err == nil {
		s.newest, err = db.Prepare("SELECT data FROM records WHERE log = ? ORDER BY seq DESC LIMIT ?")
	}
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return s, nil
}

func (s *sqliteStore) put(entries []entry) error {
	tx, err := s.Begin()
	if err != nil {
		return err
	}
	insert, next := tx.Stmt(s.insert), tx.Stmt(s.next)
	for i := range entries {
		e := &entries[i]
		if e.seq == 0 {
			if err := next.QueryRow(e.log).Scan(&e.seq); err != nil {
				return errors.Join(err, tx.Rollback())
			}
		}
		if _, err := insert.Exec(e.log, int64(e.seq), e.data); err != nil {
			return errors.Join(err, tx.Rollback())
		}
	}
	return tx.Commit()
}

func (s *sqliteStore) tail(log string) (records [][]byte, err error) {
	rows, err := s.newest.Query(log, tailSize)
	if err != nil {
		return nil, err
	}
	for err == nil && rows.Next() {
		var data []byte
		err = rows.Scan(&data)
		records = append(records, data)
	}
	return records, errors.Join(err, rows.Err(), rows.Close())
}
