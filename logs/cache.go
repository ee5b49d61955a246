package logs

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/offheap"
)

const (
	chunkSize        = 256 << 10
	cachedHeaderSize = 12  // time (8) | length of the data (4)
	cachedRecordsMin = 8   // fewer are cheap to read again
	cachedBytesMin   = 512 // a page takes at least this much, which limits the size of the index
)

// recordCache keeps the pages that cursors have loaded, in the part of CacheSize that the engine does not use.
// They form a stream of bytes outside the Go heap, whose oldest chunk is reused first.
type recordCache struct {
	limit func() int64 // in bytes; it falls as the engine loads more logs
	size  atomic.Int64

	mu         sync.RWMutex // guards below
	chunks     []chunk
	start, end int64                  // the positions of chunks[0] and of the next page in the stream
	pages      map[pageKey]cachedPage // nil once the store is closed
}

type chunk struct {
	data []byte
	keys []pageKey // of the pages that start in it
}

// pageKey names a page. Records never change, and a trim or deletion changes the keys of all the log's pages.
type pageKey struct {
	log     parley.ConversationID
	trimmed uint64
	from    uint64 // 0 for the log's last page, most of which is still useful after an append
}

type cachedPage struct {
	from, to uint64
	at       int64
}

// get appends copies of the first records of a range to page, as far as it has them, and returns the size of their data.
func (c *recordCache) get(page []Record, key pageKey, from, to uint64) (_ []Record, size int) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	p, ok := c.pages[key]
	if !ok || from < p.from || from > p.to {
		return page, 0
	}
	var header [cachedHeaderSize]byte
	var slab slab
	for seq, at := p.from, p.at; seq <= min(to, p.to); seq++ {
		c.read(header[:], at)
		n := int(binary.LittleEndian.Uint32(header[8:]))
		if seq >= from {
			data := slab.take(n, int(to-seq+1))
			c.read(data, at+cachedHeaderSize)
			page = append(page, Record{Seq: seq, Time: time.UnixMicro(int64(binary.LittleEndian.Uint64(header[:]))), Data: data})
			size += n
		}
		at += int64(cachedHeaderSize + n)
	}
	return page, size
}

// put copies a page whose data has the given size.
func (c *recordCache) put(key pageKey, page []Record, size int) {
	need, limit := int64(max(size+len(page)*cachedHeaderSize, cachedBytesMin)), c.limit()
	if len(page) < cachedRecordsMin || need+2*chunkSize > limit { // the chunk at c.end must not be reused for this page
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pages == nil {
		return
	}
	for c.start+c.size.Load() < c.end+need {
		if c.size.Load()+chunkSize > limit {
			oldest := c.dropOldest()
			c.chunks = append(c.chunks, oldest)
		} else {
			c.chunks = append(c.chunks, chunk{data: offheap.Map(chunkSize)})
		}
		c.size.Add(chunkSize)
	}
	at, first := c.end, &c.chunks[(c.end-c.start)/chunkSize]
	c.pages[key], first.keys = cachedPage{page[0].Seq, page[len(page)-1].Seq, at}, append(first.keys, key)
	c.end += need
	var header [cachedHeaderSize]byte
	for _, r := range page {
		binary.LittleEndian.PutUint64(header[:], uint64(r.Time.UnixMicro()))
		binary.LittleEndian.PutUint32(header[8:], uint32(len(r.Data)))
		at = c.write(r.Data, c.write(header[:], at))
	}
}

// from returns the rest of the chunk at a position.
func (c *recordCache) from(at int64) []byte {
	return c.chunks[(at-c.start)/chunkSize].data[at%chunkSize:]
}

func (c *recordCache) read(b []byte, at int64) {
	for n := 0; n < len(b); {
		n += copy(b[n:], c.from(at+int64(n)))
	}
}

func (c *recordCache) write(b []byte, at int64) (end int64) {
	for n := 0; n < len(b); {
		n += copy(c.from(at+int64(n)), b[n:])
	}
	return at + int64(len(b))
}

// dropOldest removes the oldest chunk with its pages, and returns it. The lock is held.
func (c *recordCache) dropOldest() chunk {
	oldest := c.chunks[0]
	c.chunks[0] = chunk{}
	c.chunks, c.start = c.chunks[1:], c.start+chunkSize
	c.end = max(c.end, c.start)
	c.size.Add(-chunkSize)
	for _, key := range oldest.keys {
		if c.pages[key].at < c.start {
			delete(c.pages, key)
		}
	}
	return chunk{oldest.data, oldest.keys[:0]}
}

// shrink releases memory above the limit. Call it after anything that may have loaded a log.
func (c *recordCache) shrink() {
	if size := c.size.Load(); size == 0 || size <= c.limit() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shrinkTo(max(c.limit(), 0))
}

func (c *recordCache) shrinkTo(size int64) {
	for c.size.Load() > size {
		offheap.Unmap(c.dropOldest().data)
	}
}

func (c *recordCache) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shrinkTo(0)
	c.pages = nil
}
