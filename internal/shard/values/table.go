// Package values describes the replicated key-value table in which a cluster keeps the state
// that a standalone server keeps in files beside its store. It lets the owners of that state
// use the table without importing the engine. docs/internals/format/values.md lists the keys.
package values

// Value is a key with its value. In Set, a nil value deletes the key, and its earlier values
// are then purged from the disks, also if the same Set gives it a new one.
type Value struct {
	Key   string
	Value []byte
}

// Reader reads the table of one replica.
type Reader interface {
	// Get returns nil if the key has no value.
	Get(key string) ([]byte, error)
	// List returns up to limit values whose keys have a prefix and sort after the given key,
	// in order. It is too slow to call for each request.
	List(prefix, after string, limit int) ([]Value, error)
}

// Table is the table as the leader uses it during one term. Nobody else writes in that time.
// After the term, every method returns an error that matches parley.Unavailable.
type Table interface {
	Reader
	// Set changes values atomically, and returns when a majority has stored them. They must
	// fit into one log entry. If it fails, either nothing changes or the term is over.
	Set(changes ...Value) error
	// Confirm returns nil if this node was still the leader at some time during the call.
	// Until then, what was read may have been changed by a later leader.
	Confirm() error
}

// Setter stores a value while a store is converted.
type Setter func(key string, value []byte) error

const pageSize = 3200

// Each calls f, in order and until it fails, for the values whose keys have a prefix.
func Each(r Reader, prefix string, f func(Value) error) error {
	for after := ""; ; {
		page, err := r.List(prefix, after, pageSize)
		if err != nil {
			return err
		}
		for _, v := range page {
			if err := f(v); err != nil {
				return err
			}
			after = v.Key
		}
		if len(page) < pageSize {
			return nil
		}
	}
}
