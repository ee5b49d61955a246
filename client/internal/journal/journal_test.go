package journal

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/parleychat/parley/internal/test/strict"
)

var bucket = []byte("test")

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// open opens a database whose file has the given content.
func open(t *testing.T, content []byte) *DB {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db")
	check(t, os.WriteFile(path, content, 0o600))
	d, err := Open(path, func(tx *bolt.Tx) error {
		_, err := tx.CreateBucketIfNotExists(bucket)
		return err
	}, func(tx *bolt.Tx, bucket, key, value []byte) error {
		if len(value) == 0 {
			return tx.Bucket(bucket).Delete(key)
		}
		return tx.Bucket(bucket).Put(key, value)
	})
	check(t, err)
	t.Cleanup(func() { check(t, d.Close()) })
	return d
}

// image returns the file as the death of the process would leave it.
func image(t *testing.T, d *DB) []byte {
	t.Helper()
	content, err := os.ReadFile(d.db.Path())
	check(t, err)
	return content
}

func put(t *testing.T, d *DB, level Durability, key, value string) {
	t.Helper()
	tx, err := d.Begin()
	check(t, err)
	check(t, errors.Join(tx.Set(bucket, []byte(key), []byte(value)), tx.Commit(level)))
}

func expect(t *testing.T, d *DB, want map[string]string) {
	t.Helper()
	defer strict.Check(t)
	got := make(map[string]string)
	check(t, d.Update(func(tx Tx) error {
		return tx.Bucket(bucket).ForEach(func(key, value []byte) error {
			got[string(key)] = string(value)
			return nil
		})
	}))
	if !maps.Equal(got, want) {
		t.Fatalf("got %.10q, want %.10q", got, want)
	}
}

func TestCommitsRollbacksAndCrashes(t *testing.T) {
	strict.Test(t)
	random := rand.New(rand.NewPCG(1, 2))
	sizes := []int{0, 0, 1, 1, 20, blockSize - headerSize - 17, blockSize, 40 << 10, 100 << 10}
	d, stored := open(t, nil), map[string]string{}
	for step := range 300 {
		tx, err := d.Begin()
		check(t, err)
		next := maps.Clone(stored)
		for range 1 + random.IntN(3) {
			key, size := fmt.Sprint(random.IntN(10)), sizes[random.IntN(len(sizes))]
			if step%100 == 50 {
				size = logSize
			}
			next[key] = strings.Repeat(string(rune('a'+step%26)), size)
			check(t, tx.Set(bucket, []byte(key), []byte(next[key])))
			if size == 0 {
				delete(next, key)
			}
		}
		if random.IntN(5) == 0 {
			tx.Rollback()
		} else {
			check(t, tx.Commit(Durability(random.IntN(21)/10)))
			stored = next
		}
		if step%30 == 29 {
			d = open(t, image(t, d))
			for err := range d.tx.Check() {
				t.Error(err)
			}
		}
		expect(t, d, stored)
	}
}

// A power failure can tear a record and keep a later one. That one must never come back.
func TestTornRecord(t *testing.T) {
	d := open(t, nil)
	put(t, d, Synced, "a", "1")
	put(t, d, Written, "b", "2")
	put(t, d, Synced, "c", "3")
	for _, offset := range []int64{0, 3, 4, headerSize + 17} {
		content := image(t, d)
		content[d.start+blockSize+offset] ^= 0x80
		next := open(t, content)
		expect(t, next, map[string]string{"a": "1"})
		put(t, next, Synced, "x", "4")
		put(t, next, Synced, "y", "5")
		expect(t, open(t, image(t, next)), map[string]string{"a": "1", "x": "4", "y": "5"})
	}
}

func TestCheckpoint(t *testing.T) {
	d := open(t, nil)
	put(t, d, Synced, "key", "secret")
	before := image(t, d)
	put(t, d, Checkpointed, "key", "")
	after := image(t, d)
	if !bytes.Contains(before, []byte("secret")) || bytes.Contains(after, []byte("secret")) {
		t.Error("the value must be in the file before the checkpoint, and not after it")
	}
	copy(after[d.start:d.start+logSize], before[d.start:]) // a power failure undoes the erasure
	expect(t, open(t, after), nil)
}

func TestFailedWriteIsPermanent(t *testing.T) {
	d := open(t, nil)
	readOnly, err := os.Open(d.db.Path())
	check(t, err)
	d.file = readOnly
	failed := d.Update(func(tx Tx) error { return tx.Set(bucket, []byte("key"), []byte("value")) })
	if _, err := d.Begin(); failed == nil || !errors.Is(err, failed) {
		t.Errorf("the write returned %v, and the next Begin %v", failed, err)
	}
	check(t, errors.Join(readOnly.Close(), d.Close()))
	if _, err := d.Begin(); !errors.Is(err, bolterrors.ErrDatabaseNotOpen) {
		t.Errorf("Begin after Close: %v", err)
	}
}

func TestPanicRollsBack(t *testing.T) {
	d := open(t, nil)
	put(t, d, Synced, "a", "1")
	func() {
		defer func() { _ = recover() }()
		check(t, d.Update(func(tx Tx) error {
			check(t, tx.Set(bucket, []byte("b"), []byte("2")))
			panic("a corrupt page")
		}))
	}()
	locked := !d.mu.TryLock()
	if d.mu.Unlock(); locked {
		t.Error("the transaction has not ended")
	}
	expect(t, d, map[string]string{"a": "1"})
}
