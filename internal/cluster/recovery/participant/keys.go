package participant

import (
	"slices"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/cluster/valuestore"
	"github.com/parleychat/parley/internal/shard/values"
)

// revokeKeysExcept returns the changes that revoke all API keys but some.
func revokeKeysExcept(e *engine.Engine, kept []string) ([]engine.Value, error) {
	table := &recordedTable{Reader: valuestore.ReaderOf(e)}
	keys := auth.NewSharedAPIKeys(table)
	list, err := keys.List()
	for i := 0; err == nil && i < len(list); i++ {
		if !slices.Contains(kept, list[i].ID) {
			err = keys.Revoke(list[i].ID)
		}
	}
	return table.changes, err
}

// recordedTable is a values.Table that only notes its changes.
type recordedTable struct {
	values.Reader
	changes []engine.Value
}

// Set implements values.Table.
func (t *recordedTable) Set(changes ...values.Value) error {
	for _, v := range changes {
		t.changes = append(t.changes, engine.Value(v))
	}
	return nil
}

// Confirm implements values.Table.
func (*recordedTable) Confirm() error { return nil }
