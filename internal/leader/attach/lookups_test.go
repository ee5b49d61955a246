package attach

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
)

func TestReadersOfANewFileShareOneSearch(t *testing.T) {
	for name, c := range map[string]struct {
		takes                    time.Duration
		first                    parley.Seq
		searches, found, refused int32
	}{
		"a short search":             {lookupWait / 2, 7, 1, 10, 0},
		"a long one frees the rest":  {2 * lookupWait, 7, 1, 1, 9},
		"an early miss is not final": {lookupWait / 2, 0, 10, 9, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var (
				l                        lookups
				readers                  sync.WaitGroup
				searches, found, refused atomic.Int32
			)
			search := func() (parley.Seq, error) {
				if searches.Add(1) > 1 {
					return 7, nil
				}
				time.Sleep(c.takes)
				return c.first, nil
			}
			for range 10 {
				readers.Go(func() {
					if seq, err := l.share(lookupKey{}, search); seq == 7 {
						found.Add(1)
					} else if errors.Is(err, parley.Overloaded) {
						refused.Add(1)
					}
				})
			}
			readers.Wait()
			if searches.Load() != c.searches || found.Load() != c.found || refused.Load() != c.refused {
				t.Errorf("%s: %d searches, %d found, %d refused; want %+v", name, searches.Load(), found.Load(), refused.Load(), c)
			}
		})
	}
}
