package segment

import "context"

// preloadStep is the kernel's default read-ahead, above which it shortens a request.
const preloadStep = 128 << 10

// Preload starts to read up to limit bytes into the page cache: the rows of the segments in the given order, and then their messages.
func Preload(ctx context.Context, readers []*Reader, limit int64) {
	read := func(r *Reader, at, end int64) {
		for r.cached != nil && at < end && limit > 0 && ctx.Err() == nil {
			n := min(preloadStep, end-at, limit)
			r.cached.Prefetch(at, n)
			at, limit = at+n, limit-n
		}
	}
	for _, r := range readers {
		read(r, 0, r.blocks)
	}
	for _, r := range readers {
		read(r, r.blocks, r.end)
	}
}
