package export

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// Key is a tuple that sorts by its parts.
type Key []byte

// Text appends a string. Shorter ones sort first, so decimal IDs sort by value.
func (k Key) Text(s string) Key {
	return append(binary.BigEndian.AppendUint32(slices.Clip(k), uint32(len(s))), s...)
}

// Number appends a number.
func (k Key) Number(n uint64) Key { return binary.BigEndian.AppendUint64(slices.Clip(k), n) }

// Time appends a time.
func (k Key) Time(t time.Time) Key { return k.Number(uint64(t.UnixMicro()) + 1<<63) }

// KeyOf returns the key that consists of one string.
func KeyOf(s string) Key { return Key{}.Text(s) }

// Table is a sorted map on disk, and is safe for concurrent use. A failure ends the context that New has returned.
type Table[T any] struct {
	e      *Export
	prefix Key
}

// NewTable returns an empty table that lasts as long as the export.
func NewTable[T any](e *Export) Table[T] { return Table[T]{e, e.newPrefix()} }

// Set stores a value.
func (t Table[T]) Set(k Key, value *T) {
	text, err := Marshal(value)
	if t.e.check(err) {
		t.e.check(t.e.db.Set(slices.Concat(t.prefix, k), t.e.cipher.Seal(nil, nil, text, nil), pebble.NoSync))
	}
}

func (t Table[T]) delete(k Key) { t.e.check(t.e.db.Delete(slices.Concat(t.prefix, k), pebble.NoSync)) }

func (t Table[T]) decode(sealed []byte, value *T) error {
	text, err := t.e.cipher.Open(nil, nil, sealed, nil)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, value)
}

// newCipher returns a cipher whose key is only in memory, so that a killed process leaves no readable token or message.
func newCipher() (cipher.AEAD, error) {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// Get returns a value, or nil.
func (t Table[T]) Get(k Key) *T {
	text, closer, err := t.e.db.Get(slices.Concat(t.prefix, k))
	if errors.Is(err, pebble.ErrNotFound) || !t.e.check(err) {
		return nil
	}
	value := new(T)
	t.e.check(errors.Join(t.decode(text, value), closer.Close()))
	return value
}

// All returns the values whose keys start with a prefix, in order. It stops early if the export's context ends.
func (t Table[T]) All(prefix Key) iter.Seq[*T] {
	return func(yield func(*T) bool) {
		next, end := slices.Concat(t.prefix, prefix), slices.Concat(t.prefix, prefix, Key{0xff}) // no part starts with 0xff
		for next != nil {
			var page [][]byte
			page, next = t.e.readPage(next, end)
			for _, text := range page {
				if value := new(T); t.e.ctx.Err() != nil || !t.e.check(t.decode(text, value)) || !yield(value) {
					return
				}
			}
		}
	}
}

const pageBytes = 64 << 10

// readPage returns the first values of a range, and the next key or nil. An iterator that stayed open would pin its memtables.
func (e *Export) readPage(first, end Key) (page [][]byte, next Key) {
	it, err := e.db.NewIter(&pebble.IterOptions{LowerBound: first, UpperBound: end})
	if !e.check(err) {
		return nil, nil
	}
	defer func() { e.check(it.Close()) }()
	for size, more := 0, it.First(); more; more = it.Next() {
		if size >= pageBytes {
			return page, bytes.Clone(it.Key())
		}
		page, size = append(page, bytes.Clone(it.Value())), size+len(it.Value())
	}
	return page, nil
}

// Marshal is json.Marshal without HTML escapes, which would count against the server's limits.
func Marshal(value any) ([]byte, error) {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(value)
	return bytes.TrimSpace(text.Bytes()), err
}
