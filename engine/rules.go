package engine

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/store/kv"
)

// ErrNewerRules reports a store whose log needs rules that the machine does not have.
var ErrNewerRules = errors.New("the store was written by a newer release")

// Versioned is implemented by a Machine whose rules have changed between releases. Any
// other machine has rules version 1.
type Versioned interface {
	// NewestRules returns the highest rules version that the machine can apply.
	NewestRules() uint32
}

// RequireRules durably records that the store can be opened only by a machine that knows
// the given rules version. Call it before appending the command that enables those rules:
// an older program would reject that command and replay the rest of the log differently.
// The recorded version never decreases. Calls must not be concurrent.
func RequireRules(e *Engine, version uint32) error {
	if err := e.hold(); err != nil {
		return err
	}
	defer e.readers.RUnlock()
	if required, err := e.catalogue.rules(); err != nil || required >= version {
		return err
	}
	if err := e.roomForCatalogue(); err != nil {
		return fmt.Errorf("%w: %w", parley.DiskFull, err)
	}
	store, err := e.catalogue.get([]byte{keyStore})
	if err != nil {
		return err
	}
	store = storeRecord(max(binary.LittleEndian.Uint32(store), rulesFormat), len(e.partitions))
	b := e.catalogue.db.NewBatch()
	err = errors.Join(b.Set([]byte{keyStore}, store), b.Set([]byte{keyRules}, binary.LittleEndian.AppendUint32(nil, version)))
	if err == nil {
		err = b.Commit(kv.Sync)
	}
	return errors.Join(err, b.Close())
}

// Admits returns the error with which Append would refuse the commands now, or nil. Call it before RequireRules,
// which cannot be undone.
func (e *Engine) Admits(commands ...Command) error { return e.refuse(&Batch{Commands: commands}) }

// rules returns the version recorded by RequireRules.
func (c *catalogue) rules() (uint32, error) {
	v, err := c.get([]byte{keyRules})
	switch {
	case err != nil:
		return 0, err
	case v == nil:
		return 1, nil
	case len(v) != 4:
		return 0, fmt.Errorf("%w: invalid rules version (%d bytes)", ErrCorrupt, len(v))
	}
	return binary.LittleEndian.Uint32(v), nil
}

// checkRules refuses a store that the machine cannot replay.
func (e *Engine) checkRules() error {
	known := uint32(1)
	if m, ok := e.machine.(Versioned); ok {
		known = m.NewestRules()
	}
	required, err := e.catalogue.rules()
	if err == nil && required > known {
		err = fmt.Errorf("%w: it needs rules version %d, and this build supports up to version %d", ErrNewerRules, required, known)
	}
	return err
}
