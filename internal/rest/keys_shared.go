package rest

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"go.etcd.io/bbolt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	replicated "github.com/parleychat/parley/internal/shard/values"
)

// keyStore maps idempotency keys to streams and numbers. See keys for the methods.
type keyStore interface {
	find(all []letter, now time.Time) error
	put(all []*letter, now time.Time) error
	forget(all []*letter, now time.Time) error
	findAddressees(all []addressee, now time.Time) ([]parley.ConversationID, error)
	putAddressees(all []addressee, now time.Time) error
	close() error
}

// openState opens the idempotency keys and API keys of a cluster, or with a nil table those
// of a data directory. diskFull reports whether the log refuses sends.
func openState(dir string, t replicated.Table, diskFull func() bool) (keyStore, *auth.APIKeys, error) {
	if t != nil {
		return &sharedKeys{replicated.Daily{Table: t, Prefix: keysPrefix}, diskFull}, auth.NewSharedAPIKeys(t).Checker(), nil
	}
	k, err := openKeys(dir)
	return k, auth.OpenAPIKeys(dir), err
}

const keysPrefix = "idempotency/"

// sharedKeys is the keyStore of a cluster. A key is committed before its message is proposed,
// so every leader that has the message has the key. If only the key was committed, a retry
// sends the message under the recorded number, which is still free: each term starts new
// streams, and so does every send with an unknown outcome.
type sharedKeys struct {
	days     replicated.Daily
	diskFull func() bool
}

func (k *sharedKeys) find(all []letter, now time.Time) error {
	for i := range all {
		l := &all[i]
		// An earlier leader's clock may have been past midnight already.
		for day := dayOf(now) + 1; day >= dayOf(now)-1 && l.key != (keyID{}); day-- {
			v, err := k.days.Table.Get(k.days.Key(day, l.key[:]))
			if err != nil {
				return err
			}
			if len(v) == sentSize {
				l.known = true
				l.draft.Stream, l.draft.Number = parley.StreamID(binary.LittleEndian.Uint64(v)), parley.Number(binary.LittleEndian.Uint32(v[8:]))
				break
			}
		}
	}
	return nil
}

func (k *sharedKeys) put(all []*letter, now time.Time) error {
	var changes []replicated.Value
	for _, l := range all {
		if l.known || l.key == (keyID{}) {
			continue
		}
		tomorrow := k.days.Key(dayOf(now)+1, l.key[:])
		if v, err := k.days.Table.Get(tomorrow); err != nil {
			return err
		} else if v != nil { // find would prefer it
			changes = append(changes, replicated.Value{Key: tomorrow})
		}
		v := binary.LittleEndian.AppendUint64(make([]byte, 0, sentSize), uint64(l.draft.Stream))
		changes = append(changes, replicated.Value{
			Key:   k.days.Key(dayOf(now), l.key[:]),
			Value: binary.LittleEndian.AppendUint32(v, uint32(l.draft.Number)),
		})
	}
	return k.set(changes, now)
}

func (k *sharedKeys) forget(all []*letter, now time.Time) error {
	var changes []replicated.Value
	for _, l := range all {
		if l.key != (keyID{}) {
			changes = append(changes, replicated.Value{Key: k.days.Key(dayOf(now), l.key[:])})
		}
	}
	return k.set(changes, now)
}

func (k *sharedKeys) findAddressees(all []addressee, now time.Time) ([]parley.ConversationID, error) {
	found := make([]parley.ConversationID, len(all))
	for i := range all {
		for day := dayOf(now) + 1; day >= dayOf(now)-1 && found[i].IsZero(); day-- {
			v, err := k.days.Table.Get(k.days.Key(day, all[i].Key[:]))
			if err != nil {
				return nil, err
			}
			copy(found[i][:], v)
		}
	}
	return found, nil
}

func (k *sharedKeys) putAddressees(all []addressee, now time.Time) error {
	changes := make([]replicated.Value, len(all))
	for i := range all {
		changes[i] = replicated.Value{Key: k.days.Key(dayOf(now), all[i].Key[:]), Value: all[i].Conversation[:]}
	}
	for some := range slices.Chunk(changes, addresseesAtOnce) {
		if err := k.set(some, now); err != nil {
			return err
		}
	}
	return nil
}

// addresseesAtOnce is how many fit into one Set with the smallest head size.
const addresseesAtOnce = 150

func (k *sharedKeys) set(changes []replicated.Value, now time.Time) error {
	if len(changes) == 0 {
		return nil
	}
	if k.diskFull() { // the keys of refused sends would use up the space that deletions need
		return parley.DiskFull
	}
	return k.days.Set(dayOf(now), changes...)
}

func (*sharedKeys) close() error { return nil }

// IdempotencyFile is the name of a standalone server's idempotency keys in its data directory.
const IdempotencyFile = keysFile

// ImportIdempotencyKeys passes the idempotency keys of a data directory to a store that is
// being converted for a cluster.
func ImportIdempotencyKeys(dir string, set replicated.Setter) error {
	if _, err := os.Stat(filepath.Join(dir, keysFile)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	k, err := openKeys(dir)
	if err != nil {
		return err
	}
	days := replicated.Daily{Prefix: keysPrefix}
	err = k.db.View(func(tx *bbolt.Tx) error {
		return tx.ForEach(func(name []byte, b *bbolt.Bucket) error {
			day, err := strconv.ParseInt(string(name), 10, 64)
			if err != nil {
				return fmt.Errorf("rest: %s: invalid day %q", keysFile, name)
			}
			marker := days.Marker(day)
			return errors.Join(set(marker.Key, marker.Value), b.ForEach(func(key, value []byte) error { return set(days.Key(day, key), value) }))
		})
	})
	return errors.Join(err, k.close())
}
