package segment

import "github.com/parleychat/parley/internal/segmenthook"

func init() {
	segmenthook.NewSeeker = func(missed func()) any { return &seeker{missed: missed} }
	segmenthook.CachedRow = (*Reader).cachedRow
	segmenthook.UseShortBlocks = (*Writer).useShortBlocks
	segmenthook.ChargeIndex = (*Reader).chargeIndex
	segmenthook.Preload = preload
}
