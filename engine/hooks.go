package engine

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/enginehook"
	"github.com/parleychat/parley/internal/segmenthook"
	"github.com/parleychat/parley/tiering/segment"
)

var (
	cachedRow       = segmenthook.CachedRow.(func(*segment.Reader, segment.Key, []byte) ([]byte, bool))
	useShortBlocks  = segmenthook.UseShortBlocks.(func(*segment.Writer, *segment.BlockCache, []*segment.Reader))
	chargeIndex     = segmenthook.ChargeIndex.(func(*segment.Reader))
	preloadSegments = segmenthook.Preload.(func(context.Context, []*segment.Reader, int64))
)

func init() {
	enginehook.SetConversations = func(b *Batch, ids []parley.ConversationID) { b.conversations, b.mayWait = ids, true }
	enginehook.ReadCut = readCut
	enginehook.FreeRowMemory = func(e *Engine) int64 { return e.rowLimit.Load() - e.rowBytes.Load() }
	enginehook.Embed = func(o *Options) { o.embedded = true }
}

// conversationOf returns the conversation of a batch's command. It asks the machine unless the batch has the IDs.
func (e *Engine) conversationOf(b *Batch, i int) (parley.ConversationID, bool) {
	if b.conversations != nil {
		return b.conversations[i], true
	}
	return e.machine.Conversation(&b.Commands[i])
}
