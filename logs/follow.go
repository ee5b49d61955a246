package logs

import (
	"context"
	"iter"
	"sync"
)

// Follow is like [Store.Read], but at the end of the log it waits for new records. It yields each record once and in
// order, until the loop ends, the context ends or the store is closed. The log need not exist yet. To resume
// later, pass the last sequence that was handled plus one. A start after the log's next sequence yields [ErrBeyondEnd].
//
// A follower reads from the store at its own pace, so a slow one delays no writer and builds up no queue. It gets
// [ErrTrimmed] if a trim or deletion removes a record that it has yet to read, and otherwise keeps following.
func (s *Store) Follow(ctx context.Context, log string, from uint64) iter.Seq2[Record, error] {
	return s.iterate(ctx, log, func(c *cursor, yield func(Record, error) bool) error {
		if err := c.seek(from); err != nil {
			return err
		}
		for {
			if more, err := c.forward(ctx, yield); !more {
				return err
			}
			if err := s.awaitAppend(ctx, c); err != nil {
				return err
			}
		}
	})
}

// awaitAppend waits for an append to the cursor's log, unless its next record is already there.
func (s *Store) awaitAppend(ctx context.Context, c *cursor) error {
	w := s.machine.followers.join(c.name) // before the refresh, so that no append is missed
	defer s.machine.followers.leave(c.name, w)
	if err := c.refresh(ctx); err != nil || c.next <= c.last {
		return err
	}
	clear(c.page)
	select {
	case <-w.appended:
		return c.refresh(ctx)
	case <-ctx.Done():
		return ctx.Err()
	case <-s.running.Done():
		return context.Cause(s.running)
	}
}

// followers are the readers that wait at the end of a log.
type followers struct {
	mu      sync.Mutex
	waiting map[string]*waiters
}

// waiters are the followers of one log, until its next append.
type waiters struct {
	appended chan struct{}
	count    int
}

func (f *followers) join(name string) *waiters {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.waiting == nil {
		f.waiting = make(map[string]*waiters)
	}
	w := f.waiting[name]
	if w == nil {
		w = &waiters{appended: make(chan struct{})}
		f.waiting[name] = w
	}
	w.count++
	return w
}

func (f *followers) leave(name string, w *waiters) {
	f.mu.Lock()
	defer f.mu.Unlock()
	w.count--
	if w.count == 0 && f.waiting[name] == w {
		delete(f.waiting, name)
	}
}

func (f *followers) wake(name []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if w := f.waiting[string(name)]; w != nil {
		close(w.appended)
		delete(f.waiting, string(name))
	}
}
