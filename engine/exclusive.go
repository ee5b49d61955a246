package engine

import (
	"errors"
	"fmt"

	"github.com/parleychat/parley/internal/store/kv"
)

// ErrOtherMachine reports a store of package logs that was opened with another Machine, or the reverse.
var ErrOtherMachine = errors.New("the directory holds another kind of store")

// exclusive is a Machine whose stores record its name. No other machine opens them, and it opens no other
// store: a replay by the wrong machine would reject, and so lose, every command after the cut.
type exclusive interface{ ExclusiveStoreName() string }

func exclusiveName(m Machine) string {
	if x, ok := m.(exclusive); ok {
		return x.ExclusiveStoreName()
	}
	return ""
}

// makeStoreFor writes the first keys of a new store.
func (c *catalogue) makeStoreFor(m Machine, partitions int) error {
	name := exclusiveName(m)
	if name == "" {
		return c.makeStore(partitions)
	}
	if err := c.makeWritable(); err != nil {
		return err
	}
	b := c.db.NewBatch()
	err := errors.Join(b.Set([]byte{keyStore}, storeRecord(exclusiveFormat, partitions)), b.Set([]byte{keyMachine}, []byte(name)))
	if err == nil {
		err = b.Commit(kv.Sync)
	}
	return errors.Join(err, b.Close())
}

// checkMachine refuses a store that was made for another machine.
func (c *catalogue) checkMachine(m Machine) error {
	stored, err := c.get([]byte{keyMachine})
	switch {
	case err != nil || string(stored) == exclusiveName(m):
		return err
	case len(stored) == 0:
		return fmt.Errorf("%w: a chat server or package engine created it; choose another directory", ErrOtherMachine)
	}
	return fmt.Errorf("%w: the Go package %q created it; choose another directory", ErrOtherMachine, stored)
}
