// Package segmenthook gives the engine access to parts of package segment that are not in its public API.
// Package segment sets the variables when it is initialised, and documents the functions.
package segmenthook

var (
	// NewSeeker is a func(missed func()) any.
	NewSeeker any
	// CachedRow is a func(*segment.Reader, segment.Key, []byte) (image []byte, known bool).
	CachedRow any
	// UseShortBlocks is a func(*segment.Writer, *segment.BlockCache, []*segment.Reader).
	UseShortBlocks any
	// ChargeIndex is a func(*segment.Reader).
	ChargeIndex any
	// Preload is a func(context.Context, []*segment.Reader, int64).
	Preload any
)
