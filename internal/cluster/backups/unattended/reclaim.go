package unattended

import (
	"context"

	"github.com/parleychat/parley/internal/backup/encrypted"
)

// reclaim prunes after a failed write, because a full location takes no backup that pruning could follow. Stores report
// a lack of space in many ways, so any refusal counts. It must therefore delete no restore point that regular pruning keeps.
func (k *Keeper) reclaim(ctx context.Context) {
	refusals := encrypted.Of(k.Store).Refusals()
	mayBeFull := k.createFailed || refusals != k.refusals
	if _, _, wanted := k.Config.pruning(); !wanted || !mayBeFull || !k.led || !k.reclaiming.over() {
		return
	}
	k.refusals, k.createFailed = refusals, false
	k.reclaiming.fail(min(k.Every, backoffMax))
	_ = k.look(ctx) // its own writes may fail too
	if k.owned {
		k.pruneDue = true
		k.prune(ctx, true)
	}
}
