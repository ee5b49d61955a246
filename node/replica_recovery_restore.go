package node

import (
	"context"
	"errors"

	"github.com/parleychat/parley/internal/cluster/peer"
)

// Restore implements member.Recovery.
func (storeRecovery) Restore(context.Context, *peer.Restore, string) error {
	return errors.ErrUnsupported
}
