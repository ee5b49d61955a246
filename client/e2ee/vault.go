package e2ee

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/journal"
	"github.com/parleychat/parley/internal/mls"
)

const (
	loadedMax = 64   // conversations in the module's memory
	poisonMax = 1024 // remembered inputs that crashed the module
)

// errStore marks a failure of the key store, which stops the client.
var errStore = errors.New("e2ee: the key store failed")

// vault keeps the MLS module and the database consistent: whatever a transaction changes in
// the module is stored with the transaction's other records, or the module is discarded.
type vault struct {
	db    database
	cache string // directory for the compiled module

	mu     sync.Mutex // guards below
	module *mls.Instance
	loaded map[parley.ConversationID]bool
	poison map[digest]bool
}

// txn is a transaction on the records of one conversation. A failed read or write is
// remembered and fails the whole transaction, so callers need not check each.
type txn struct {
	id    parley.ConversationID
	mls   *mls.Instance // set only by update
	vault *vault
	tx    transaction
	dirty bool
	level journal.Durability
	again bool // an input crashed the module
	err   error
}

// view is write for an f that only reads.
func (v *vault) view(id parley.ConversationID, f func(*txn) error) error { return v.write(id, f) }

// write runs f in a transaction without the module. It costs no disk write if f changes nothing.
func (v *vault) write(id parley.ConversationID, f func(*txn) error) error {
	tx, err := v.db.begin()
	if err != nil {
		return fmt.Errorf("%w: %w", errStore, err)
	}
	t := &txn{id: id, vault: v, tx: tx, level: journal.Synced}
	err = f(t)
	if err != nil || t.err != nil || !t.dirty {
		tx.rollback()
	} else {
		t.err = tx.commit(t.level)
	}
	if errors.Is(err, mls.ErrCorrupt) {
		t.fail(err)
	}
	if t.err != nil {
		return fmt.Errorf("%w: %w", errStore, t.err)
	}
	return err
}

// update is write with the module. If an input crashes the module, f runs again from the start.
func (v *vault) update(id parley.ConversationID, f func(*txn) error) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	for {
		if v.module == nil {
			module, err := mls.New(v.cache)
			if err != nil {
				return fmt.Errorf("%w: %w", errStore, err)
			}
			v.module, v.loaded = module, make(map[parley.ConversationID]bool)
		}
		again, clean := false, false
		err := v.write(id, func(t *txn) error {
			t.mls = v.module
			if err := errors.Join(t.load(mls.DeviceScope), t.load(id)); err != nil {
				return err
			}
			err := f(t)
			records, failed := t.mls.Flush()
			again, clean = t.again, failed == nil && len(records) == 0
			for _, r := range records {
				if key := moduleKey(r.Scope, r.Key); r.Value == nil {
					t.remove(key)
				} else {
					t.putBytes(key, r.Value)
				}
			}
			return cmp.Or(err, failed)
		})
		if err != nil && (!clean || errors.Is(err, errStore)) {
			v.discard()
		}
		if !again {
			return err
		}
	}
}

// discard frees the module. The next update loads a new one from the database. v.mu is held.
func (v *vault) discard() {
	if v.module != nil {
		_ = v.module.Close() // it only frees memory
		v.module = nil
	}
}

func (v *vault) close() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.discard()
	return v.db.close()
}

// load passes a scope's records to the module, unless it has them.
func (t *txn) load(scope parley.ConversationID) error {
	v := t.vault
	if v.loaded[scope] {
		return nil
	}
	for other := range v.loaded {
		if len(v.loaded) > loadedMax && other != mls.DeviceScope {
			if err := t.mls.Unload(other); err != nil {
				return err
			}
			delete(v.loaded, other)
		}
	}
	var records []mls.Record
	prefix := moduleKey(scope, "")
	for key, value := range t.scan(prefix) {
		records = append(records, mls.Record{Key: string(key[len(prefix):]), Value: value})
	}
	v.loaded[scope] = true
	return t.mls.Load(scope, records)
}

// guard runs a module operation on untrusted input. Input that crashes the module counts as
// invalid when the transaction runs again, so that it cannot block the conversation.
func (t *txn) guard(input []byte, op func() error) error {
	v := t.vault
	if len(v.poison) > 0 && v.poison[digestOf(input)] {
		return fmt.Errorf("%w: it crashes the module", mls.ErrInvalid)
	}
	err := op()
	if errors.Is(err, mls.ErrTrap) {
		if v.poison == nil || len(v.poison) >= poisonMax {
			v.poison = make(map[digest]bool)
		}
		v.poison[digestOf(input)], t.again = true, true
	}
	return err
}

// rejected reports whether the module refused its input, rather than failed.
func rejected(err error) bool {
	return errors.Is(err, mls.ErrInvalid) || errors.Is(err, mls.ErrReplay) || errors.Is(err, mls.ErrWrongEpoch)
}

func (t *txn) fail(err error) { t.err = cmp.Or(t.err, err) }

// getBytes returns a value that is valid until the transaction ends, or nil.
func (t *txn) getBytes(key []byte) []byte {
	if k, value := t.tx.seek(key); bytes.Equal(k, key) {
		return value
	}
	return nil
}

func (t *txn) putBytes(key, value []byte) {
	if !bytes.Equal(t.getBytes(key), value) {
		t.dirty = true
		t.fail(t.tx.put(key, value))
	}
}

// remove deletes a record, and its earlier values in the journal. An outgoing record needs no such
// care, because its plaintext lives on as a message or a draft, and a wanted one has none.
func (t *txn) remove(key []byte) {
	if t.getBytes(key) != nil {
		t.dirty = true
		if key[0] != tableOutgoing && key[0] != tableWanted && key[0] != tableMissed {
			t.level = journal.Checkpointed
		}
		t.fail(t.tx.remove(key))
	}
}

// get decodes a record into v, and reports whether it exists.
func (t *txn) get(key []byte, v any) bool {
	value := t.getBytes(key)
	if value != nil {
		t.decode(value, v)
	}
	return value != nil
}

func (t *txn) decode(value []byte, v any) { t.fail(json.Unmarshal(value, v)) }

func (t *txn) put(key []byte, v any) {
	value, err := json.Marshal(v)
	t.fail(err)
	t.putBytes(key, value)
}

// scan yields the records with a prefix in order. The loop's body may change records.
func (t *txn) scan(prefix []byte) iter.Seq2[[]byte, []byte] { return t.scanFrom(prefix, prefix) }

func (t *txn) scanFrom(prefix, from []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		for key, value := t.tx.seek(from); key != nil && bytes.HasPrefix(key, prefix); {
			next := append(bytes.Clone(key), 0)
			if !yield(next[:len(key):len(key)], value) {
				return
			}
			key, value = t.tx.seek(next)
		}
	}
}

func (t *txn) removeAll(prefix []byte) {
	for key := range t.scan(prefix) {
		t.remove(key)
	}
}

// any reports whether a record has the prefix.
func (t *txn) any(prefix []byte) bool {
	key, _ := t.tx.seek(prefix)
	return bytes.HasPrefix(key, prefix)
}
