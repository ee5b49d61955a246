package engine

import "github.com/parleychat/parley"

// SetEmbedded marks a store as part of a program that may run only briefly: Open and Close finish merges, few of
// them wait during a peak, and Close finishes erasures.
func (o *Options) SetEmbedded() {
	o.embedded = true
}

// FreeRowMemory returns the unused bytes of Options.RowMemory, which can be negative.
func (e *Engine) FreeRowMemory() int64 {
	return e.rowLimit.Load() - e.rowBytes.Load()
}

// SetConversations gives a batch the ID that Machine.Conversation would return for each of its commands, so that Append
// need not ask. The IDs apply until they are set again. Append then also loads rows from the page cache itself, so its
// caller must be free to wait for the disk.
func (b *Batch) SetConversations(ids []parley.ConversationID) {
	b.conversations = ids
	b.mayWait = true
}

// KeepRows starts to load rows of a partition, and keeps them in memory until release is called. Once Look has shown them, a
// command that needs no other row never waits, so it reaches the log in the order of its batch.
func (e *Engine) KeepRows(at parley.PartitionID, ids []parley.ConversationID) (release func()) {
	p, kept := e.partitions[at], make([]*Conversation, 0, len(ids))
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := 0; i < len(ids) && !p.closed && !p.foreign; i++ {
		if c := e.place(p, &ids[i]); c != nil {
			c.pins++
			kept = append(kept, c)
		}
	}
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.closed { // the rows' memory may be freed
			return
		}
		for _, c := range kept {
			p.unpin(c)
		}
	}
}

// conversationOf returns the conversation of a batch's command. It asks the machine unless the batch has the IDs.
func (e *Engine) conversationOf(b *Batch, i int) (parley.ConversationID, bool) {
	if b.conversations != nil {
		return b.conversations[i], true
	}
	return e.machine.Conversation(&b.Commands[i])
}
