package rest

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"go.etcd.io/bbolt"

	"github.com/parleychat/parley"
)

// keys remember for a day and more under which stream and number a message with an
// idempotency key was sent first. They are a file of bbolt with a bucket for each day:
//
//	days since 1970, in decimal digits
//	    SHA-256 of what the key belongs to, and of the key (32)  →  stream (8) number (4)
//	    SHA-256 of a mailing's sender, a recipient and the key (32)  →  conversation (16)
//	    SHA-256 of an import's conversation, an author or none, and the key (32)  →  see bindImportKey (16)
//
// The bucket of the day before yesterday is dropped whole.
type keys struct{ db *bbolt.DB }

// keysFile is its name in the data folder.
const keysFile = "idempotency.db"

// keyMax bounds an idempotency key, in bytes.
const keyMax = 128

func openKeys(dir string) (*keys, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("rest: %w", err)
	}
	db, err := openKeysFile(filepath.Join(dir, keysFile))
	if err != nil {
		return nil, fmt.Errorf("rest: idempotency keys: %w", err)
	}
	db.MaxBatchDelay = time.Millisecond // a caller waits for it
	if err := syncFolder(dir); err != nil {
		return nil, fmt.Errorf("rest: idempotency keys: %w", errors.Join(err, db.Close()))
	}
	return &keys{db}, nil
}

// syncFolder makes the names in a folder durable: that of a new file, and with it all that
// will be written there.
func syncFolder(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

func (k *keys) close() error { return k.db.Close() }

// keyID is a key of somebody, for something.
type keyID [sha256.Size]byte

func newKeyID(key string, of ...[]byte) keyID {
	h := sha256.New()
	for _, b := range of {
		_, _ = h.Write(binary.LittleEndian.AppendUint32(nil, uint32(len(b))))
		_, _ = h.Write(b)
	}
	_, _ = h.Write([]byte(key))
	return keyID(h.Sum(nil))
}

const sentSize = 8 + 4

func bucketOf(day int64) []byte { return strconv.AppendInt(nil, day, 10) }

func dayOf(now time.Time) int64 { return now.Unix() / (24 * 60 * 60) }

// find fills in where those messages went that were sent before.
func (k *keys) find(all []letter, now time.Time) error {
	return k.db.View(func(tx *bbolt.Tx) error {
		for _, day := range []int64{dayOf(now) - 1, dayOf(now)} {
			b := tx.Bucket(bucketOf(day))
			for i := range all {
				l := &all[i]
				if b == nil || l.key == (keyID{}) {
					continue
				}
				v := b.Get(l.key[:])
				if len(v) != sentSize {
					continue
				}
				l.known = true
				l.draft.Stream, l.draft.Number = parley.StreamID(binary.LittleEndian.Uint64(v)), parley.Number(binary.LittleEndian.Uint32(v[8:]))
			}
		}
		return nil
	})
}

// put has the keys of messages lead to them, those that do not yet. It waits until that is
// durable.
func (k *keys) put(all []*letter, now time.Time) error {
	return k.change(all, now, func(b *bbolt.Bucket, l *letter) error {
		if l.known {
			return nil
		}
		v := binary.LittleEndian.AppendUint64(make([]byte, 0, sentSize), uint64(l.draft.Stream))
		return b.Put(l.key[:], binary.LittleEndian.AppendUint32(v, uint32(l.draft.Number)))
	})
}

// forget takes the keys of messages away that were refused, so that their numbers are free.
func (k *keys) forget(all []*letter, now time.Time) error {
	return k.change(all, now, func(b *bbolt.Bucket, l *letter) error { return b.Delete(l.key[:]) })
}

// findAddressees returns the conversation that each key has led to, or zero.
func (k *keys) findAddressees(all []addressee, now time.Time) ([]parley.ConversationID, error) {
	found := make([]parley.ConversationID, len(all))
	return found, k.db.View(func(tx *bbolt.Tx) error {
		for _, day := range []int64{dayOf(now) - 1, dayOf(now)} {
			b := tx.Bucket(bucketOf(day))
			for i := 0; b != nil && i < len(all); i++ {
				copy(found[i][:], b.Get(all[i].Key[:]))
			}
		}
		return nil
	})
}

// putAddressees stores the conversations that keys lead to. It waits until that is durable.
func (k *keys) putAddressees(all []addressee, now time.Time) error {
	return k.db.Batch(func(tx *bbolt.Tx) error {
		b, err := today(tx, now)
		for i := 0; err == nil && i < len(all); i++ {
			err = b.Put(all[i].Key[:], all[i].Conversation[:])
		}
		return err
	})
}

// change changes the buckets of today and yesterday for the messages that have a key, all at
// once or not at all.
func (k *keys) change(all []*letter, now time.Time, f func(b *bbolt.Bucket, l *letter) error) error {
	if !slices.ContainsFunc(all, func(l *letter) bool { return l.key != keyID{} }) {
		return nil
	}
	return k.db.Batch(func(tx *bbolt.Tx) error {
		b, err := today(tx, now)
		if err != nil {
			return err
		}
		for _, l := range all {
			if l.key != (keyID{}) {
				err = errors.Join(err, f(b, l))
			}
		}
		return err
	})
}

// today is the bucket of the day. With the first of a day old ones are dropped.
func today(tx *bbolt.Tx, now time.Time) (*bbolt.Bucket, error) {
	name := bucketOf(dayOf(now))
	if b := tx.Bucket(name); b != nil {
		return b, nil
	}
	if err := dropOld(tx, now); err != nil {
		return nil, err
	}
	return tx.CreateBucket(name)
}

// dropOld drops the buckets of all days but today and yesterday.
func dropOld(tx *bbolt.Tx, now time.Time) error {
	var old [][]byte
	err := tx.ForEach(func(name []byte, _ *bbolt.Bucket) error {
		if day, err := strconv.ParseInt(string(name), 10, 64); err != nil || day < dayOf(now)-1 {
			old = append(old, append([]byte(nil), name...))
		}
		return nil
	})
	for _, name := range old {
		err = errors.Join(err, tx.DeleteBucket(name))
	}
	return err
}
