package shipping

import (
	"errors"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/tiering/object"
)

func TestBegunLogIsNoBackup(t *testing.T) {
	log := shardlog.Log{Store: object.NewMemory(time.Now), Incarnation: 7}
	if err := log.Begin(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := readOwnBackup(t.Context(), log); !errors.Is(err, shardlog.ErrNotBegun) {
		t.Errorf("got %v for a location without a manifest, want %v", err, shardlog.ErrNotBegun)
	}
}
