package engine

import (
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/directio"
	"github.com/parleychat/parley/tiering/segment"
)

// rowBuffers have the size of an ordinary row block. Larger ones are left to the loaders.
var rowBuffers = sync.Pool{New: func() any { return new([directio.Align]byte) }}

// loadCached loads a row that is in the page cache and not in memory, which saves two handovers to a loader. It reports
// whether it has. The partition is locked, and may be unlocked meanwhile.
//
// The caller must be free to wait for the disk: a miss starts a read, and releasing the set can delete files.
func (e *Engine) loadCached(p *partition, id *parley.ConversationID) bool {
	if e.opts.Manual || !p.lacksRow(id) || !e.segments.mayHave(p.id, *id) {
		return false
	}
	p.mu.Unlock()
	buf := rowBuffers.Get().(*[directio.Align]byte)
	defer rowBuffers.Put(buf)
	image, set := e.segments.cachedRow(segment.Key{Partition: p.id, Conversation: *id}, buf[:])
	found := image != nil && e.checkImage(image) == nil // a loader reports what is wrong
	p.mu.Lock()
	return found && e.addRow(p, id, image, set)
}

func (p *partition) lacksRow(id *parley.ConversationID) bool {
	return !p.closed && !p.foreign && p.conversations.find(id) == nil
}

// addRow adds the image that a set had, unless it may be stale. A changed row leaves memory only after its segment has
// joined the set, so the image is the newest if the set is still in force. The partition is locked.
func (e *Engine) addRow(p *partition, id *parley.ConversationID, image []byte, set *segmentSet) bool {
	if !p.lacksRow(id) || e.segments.current.Load() != set {
		return false
	}
	c := p.conversations.add(id, loading)
	p.conversations.take(c, image)
	e.stats.loads.Add(1)
	c.pins++ // so that account does not evict it
	e.account(p)
	c.pins--
	return true
}

// cachedRow returns the newest image of a row in buf, or nil, and the set that it asked, which is no longer held.
func (s *segments) cachedRow(k segment.Key, buf []byte) ([]byte, *segmentSet) {
	set := s.acquire()
	defer s.release(set)
	if s.isClosed() {
		return nil, set
	}
	for n := range set.all {
		if image, known := set.newest(n).reader.CachedRow(k, buf); image != nil || !known {
			return image, set
		}
	}
	return nil, set
}
