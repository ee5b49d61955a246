package engine

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/enginehook"
)

func init() {
	enginehook.SetConversations = func(b *Batch, ids []parley.ConversationID) { b.conversations = ids }
	enginehook.ReadCut = readCut
}

// conversationOf returns the conversation of a batch's command. It asks the machine unless the batch has the IDs.
func (e *Engine) conversationOf(b *Batch, i int) (parley.ConversationID, bool) {
	if b.conversations != nil {
		return b.conversations[i], true
	}
	return e.machine.Conversation(&b.Commands[i])
}
