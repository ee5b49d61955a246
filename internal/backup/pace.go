package backup

import (
	"context"
	"io"
	"time"

	"golang.org/x/time/rate"

	"github.com/parleychat/parley/internal/base/timing"
)

// pace bounds how much is read in a second.
type pace struct {
	rate    int64 // bytes; 0 is no bound
	limiter *rate.Limiter
}

func newPace(perSecond int64) *pace {
	return &pace{perSecond, rate.NewLimiter(rate.Limit(perSecond), int(perSecond/16+1))}
}

// wait returns when n bytes may be read, or ctx ends. A limiter grants at most its burst at once.
func (p *pace) wait(ctx context.Context, n int) error {
	for burst := p.limiter.Burst(); p.rate > 0 && n > 0 && ctx.Err() == nil; n -= burst {
		timing.Sleep(ctx, p.limiter.ReserveN(time.Now(), min(n, burst)).Delay())
	}
	return ctx.Err()
}

// paced is a file that is read at a pace.
type paced struct {
	io.ReaderAt
	ctx  context.Context
	pace *pace
}

// ReadAt implements io.ReaderAt.
func (r paced) ReadAt(b []byte, off int64) (int, error) {
	if err := r.pace.wait(r.ctx, len(b)); err != nil {
		return 0, err
	}
	return r.ReaderAt.ReadAt(b, off)
}
