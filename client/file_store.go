package client

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/journal"
	"github.com/parleychat/parley/wire"
)

// The file is a bbolt database with these buckets. Sequences and draft ids are
// 8 bytes, big-endian, so that they sort.
//
//	bucket         key                        value
//	meta           "format"                   "1", or "1-open" until the store is closed
//	               "meta"                     Meta, as JSON
//	conversations  conversation (16)          Conversation, as JSON
//	members        conversation (16)          []Member, as JSON, if there are more than 50
//	lanes          conversation (16)          Lane, as JSON
//	drafts         id (8)                     Draft, as JSON
//	messages       conversation (16) seq (8)  parley.v1.Message, as Protobuf, without its conversation
//	journal        "journal"                  the latest changes; see package journal
//
// One Apply is one transaction: it is synced before it returns, and a crash
// leaves all of it or none.
const storeFormat = "1"

// storeFormatOpen makes versions that do not know the journal refuse a file that was not closed,
// because they would miss its latest changes.
const storeFormatOpen = "1-open"

var (
	bucketMeta          = []byte("meta")
	bucketConversations = []byte("conversations")
	bucketLanes         = []byte("lanes")
	bucketDrafts        = []byte("drafts")
	bucketMessages      = []byte("messages")

	keyFormat = []byte("format")
	keyMeta   = []byte("meta")
)

// FileStore keeps everything in one file.
type FileStore struct {
	db *journal.DB
	*memberCache
}

// OpenFileStore opens a file, or makes it. Its folder must be there. Only the
// user of the process can read it: messages stand in it in the clear.
func OpenFileStore(path string) (*FileStore, error) {
	_, statErr := os.Stat(path)
	db, err := journal.Open(path, prepareStore, setRecord)
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return nil, fmt.Errorf("%w: %s", ErrInUse, path)
	case errors.Is(err, bolterrors.ErrInvalid), errors.Is(err, bolterrors.ErrVersionMismatch), errors.Is(err, bolterrors.ErrChecksum):
		return nil, fmt.Errorf("%w: %s: %w", ErrFormat, path, err)
	case err != nil:
		return nil, fmt.Errorf("client: open store %s: %w", path, err)
	}
	s := &FileStore{db: db, memberCache: &memberCache{members: make(map[parley.ConversationID][]Member)}}
	if errors.Is(statErr, os.ErrNotExist) {
		err = syncFolder(filepath.Dir(path))
	}
	if err != nil {
		_ = db.Close()
		return nil, fmt.Errorf("client: open store %s: %w", path, err)
	}
	return s, nil
}

// prepareStore makes the buckets of a new file, and looks at the format of an old
// one.
func prepareStore(tx *bolt.Tx) error {
	if b := tx.Bucket(bucketMeta); b != nil {
		if f := b.Get(keyFormat); string(f) != storeFormat && string(f) != storeFormatOpen {
			return fmt.Errorf("%w: %.16q", ErrFormat, f)
		}
		return b.Put(keyFormat, []byte(storeFormatOpen))
	}
	for _, name := range [][]byte{bucketMeta, bucketConversations, bucketLanes, bucketDrafts, bucketMessages} {
		if _, err := tx.CreateBucketIfNotExists(name); err != nil {
			return err
		}
	}
	meta, err := json.Marshal(&Meta{NextDraft: 1})
	return errors.Join(err, tx.Bucket(bucketMeta).Put(keyFormat, []byte(storeFormatOpen)), tx.Bucket(bucketMeta).Put(keyMeta, meta))
}

// setRecord is a journal.Setter.
func setRecord(tx *bolt.Tx, bucket, key, value []byte) (err error) {
	b := tx.Bucket(bucket)
	if b == nil {
		if b, err = tx.CreateBucket(bucket); err != nil {
			return err
		}
	}
	if len(value) == 0 {
		return b.Delete(key)
	}
	return b.Put(key, value)
}

// syncFolder makes a new file's name durable.
func syncFolder(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

func putJSON(tx journal.Tx, bucket, key []byte, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return tx.Set(bucket, key, b)
}

// Load implements Store.
func (s *FileStore) Load() (*Saved, error) {
	saved := &Saved{}
	err := s.db.Update(func(tx journal.Tx) error {
		if err := json.Unmarshal(tx.Bucket(bucketMeta).Get(keyMeta), &saved.Meta); err != nil {
			return err
		}
		if err := loadJSON(tx, bucketConversations, &saved.Conversations); err != nil {
			return err
		}
		return errors.Join(
			loadMembers(tx, saved.Conversations),
			loadJSON(tx, bucketLanes, &saved.Lanes),
			loadJSON(tx, bucketDrafts, &saved.Drafts),
		)
	})
	if err != nil {
		return nil, fmt.Errorf("client: load store: %w", err)
	}
	return saved, nil
}

func loadJSON[T any](tx journal.Tx, bucket []byte, all *[]T) error {
	return tx.Bucket(bucket).ForEach(func(_, value []byte) error {
		var v T
		if err := json.Unmarshal(value, &v); err != nil {
			return err
		}
		*all = append(*all, v)
		return nil
	})
}

// Apply implements Store.
func (s *FileStore) Apply(ch *Changes) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.db.Update(func(tx journal.Tx) error {
		if ch.Meta != nil {
			if err := putJSON(tx, bucketMeta, keyMeta, ch.Meta); err != nil {
				return err
			}
		}
		return errors.Join(s.applySmall(tx, ch), applyMessages(tx, ch))
	})
	if err != nil {
		clear(s.members)
		return fmt.Errorf("client: write store: %w", err)
	}
	return nil
}

func (s *FileStore) applySmall(tx journal.Tx, ch *Changes) error {
	for i := range ch.Conversations {
		if err := s.putConversation(tx, ch.Conversations[i]); err != nil {
			return err
		}
	}
	for _, id := range ch.Gone {
		if err := s.deleteMembers(tx, id); err != nil {
			return err
		}
	}
	for i := range ch.Lanes {
		l := &ch.Lanes[i]
		if err := putJSON(tx, bucketLanes, l.Conversation[:], l); err != nil {
			return err
		}
	}
	for i := range ch.Drafts {
		d := &ch.Drafts[i]
		if err := putJSON(tx, bucketDrafts, binary.BigEndian.AppendUint64(nil, d.ID), d); err != nil {
			return err
		}
	}
	for _, id := range ch.Dropped {
		if err := tx.Set(bucketDrafts, binary.BigEndian.AppendUint64(nil, id), nil); err != nil {
			return err
		}
	}
	return nil
}

func applyMessages(tx journal.Tx, ch *Changes) error {
	for _, id := range ch.Gone {
		if err := tx.Set(bucketConversations, id[:], nil); err != nil {
			return err
		}
		if err := cutMessages(tx, Cut{Conversation: id, Range: parley.SeqRange{To: 1<<64 - 1}}); err != nil {
			return err
		}
	}
	for _, cut := range ch.Cut {
		if err := cutMessages(tx, cut); err != nil {
			return err
		}
	}
	for i := range ch.Messages {
		if err := putMessage(tx, &ch.Messages[i]); err != nil {
			return err
		}
	}
	return layAmendments(tx, ch.Amendments)
}

func putMessage(tx journal.Tx, m *Message) error {
	b, err := wireOf(m).MarshalVT()
	if err != nil {
		return err
	}
	return tx.Set(bucketMessages, messageKey(m.Conversation, m.Seq), b)
}

func layAmendments(tx journal.Tx, amendments []Amendment) error {
	for i := range amendments {
		a := &amendments[i]
		b := tx.Bucket(bucketMessages).Get(messageKey(a.Conversation, a.Seq))
		if b == nil {
			continue
		}
		var w wire.Message
		if err := w.UnmarshalVT(b); err != nil {
			return err
		}
		m := messageOf(a.Conversation, &w)
		if !a.Lay(&m) {
			continue
		}
		if err := putMessage(tx, &m); err != nil {
			return err
		}
	}
	return nil
}

func messageKey(c parley.ConversationID, seq parley.Seq) []byte {
	return binary.BigEndian.AppendUint64(append(make([]byte, 0, 24), c[:]...), uint64(seq))
}

func cutMessages(tx journal.Tx, cut Cut) error {
	messages := tx.Bucket(bucketMessages)
	end := messageKey(cut.Conversation, cut.Range.To)
	// A cursor must not move on over what it deleted, so each turn seeks anew.
	from := messageKey(cut.Conversation, cut.Range.From)
	for {
		k, _ := messages.Cursor().Seek(from)
		if k == nil || bytes.Compare(k, end) > 0 {
			return nil
		}
		if err := tx.Set(bucketMessages, k, nil); err != nil {
			return err
		}
	}
}

// Messages implements Store.
func (s *FileStore) Messages(c parley.ConversationID, r parley.SeqRange, max int) ([]Message, error) {
	var found []Message
	err := s.db.Update(func(tx journal.Tx) error {
		cursor := tx.Bucket(bucketMessages).Cursor()
		end := messageKey(c, r.To)
		for k, v := cursor.Seek(messageKey(c, r.From)); k != nil && bytes.Compare(k, end) <= 0 && len(found) < max; k, v = cursor.Next() {
			var w wire.Message
			if err := w.UnmarshalVT(v); err != nil {
				return err
			}
			found = append(found, messageOf(c, &w))
		}
		return nil
	})
	if errors.Is(err, bolterrors.ErrDatabaseNotOpen) {
		return nil, ErrClosed
	}
	if err != nil {
		return nil, fmt.Errorf("client: read store: %w", err)
	}
	return found, nil
}

// Close implements Store.
func (s *FileStore) Close() error {
	tx, err := s.db.Begin()
	if err != nil { // closed already, or an Apply has reported the failure
		return s.db.Close()
	}
	err = tx.Set(bucketMeta, keyFormat, []byte(storeFormat))
	return errors.Join(err, tx.Commit(journal.Checkpointed), s.db.Close())
}
