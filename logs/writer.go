package logs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

const (
	// A batch for the engine ends at either limit. With one more record of MaxRecordSize, it still fits in
	// a quarter of the smallest write buffer, as the engine requires.
	batchBytes    = 384 << 10
	batchCommands = 4096

	pooledBytesMax = 64 << 10
	retryPauseMax  = 16 * time.Millisecond
)

// writer passes one caller's commands to the engine. Writers are pooled, so that an append does not allocate.
type writer struct {
	batch   engine.Batch
	bodies  []byte
	ids     []parley.ConversationID // of the batch's commands, so that the engine does not hash their names again
	indexes []int                   // of the batch's commands among the caller's
	done    chan struct{}
}

func newWriter() *writer {
	w := &writer{done: make(chan struct{}, 1)}
	w.batch.Done = func(*engine.Batch) { w.done <- struct{}{} }
	return w
}

// write applies commands in order, and sets a result for each.
func (s *Store) write(ctx context.Context, commands []command, results []Result) {
	w := s.writers.Get().(*writer)
	for len(commands) > 0 {
		n := s.encode(w, commands, results)
		if err := s.commit(ctx, w, commands, results); err != nil {
			for _, i := range w.indexes {
				results[i].Err = err
			}
			for i := n; i < len(results); i++ {
				results[i].Err = err
			}
			return // the engine may still be using w
		}
		s.cache.shrink()
		commands, results = commands[n:], results[n:]
	}
	if cap(w.bodies) <= pooledBytesMax {
		s.writers.Put(w)
	}
}

// encode fills the writer's batch with the first n commands, except invalid ones, whose results it sets.
func (s *Store) encode(w *writer, commands []command, results []Result) (n int) {
	w.bodies = w.bodies[:0]
	for ; n < min(len(commands), batchCommands) && len(w.bodies) < batchBytes; n++ {
		c := &commands[n]
		if err := c.check(); err != nil {
			results[n].Err = err
			continue
		}
		start := len(w.bodies)
		w.bodies = c.appendBody(w.bodies)
		encoded := engine.Command{Kind: c.kind, Version: commandVersion, Body: w.bodies[start:]}
		id, _ := s.machine.Conversation(&encoded)
		encoded.Partition = s.engine.Partition(parley.DefaultTenant, id)
		w.batch.Commands, w.ids, w.indexes = append(w.batch.Commands, encoded), append(w.ids, id), append(w.indexes, n)
	}
	return n
}

func (c *command) check() error {
	if len(c.data) > MaxRecordSize {
		return fmt.Errorf("%w: it has %d bytes, and the limit is %d", ErrTooLarge, len(c.data), MaxRecordSize)
	}
	return checkName(c.name)
}

// commit submits the writer's batch until it is empty. An overloaded engine that refuses a command also refuses the
// batch's later ones for that log, so retries keep their order. After an error, w.indexes lists the commands without a result.
func (s *Store) commit(ctx context.Context, w *writer, commands []command, results []Result) error {
	for pause := time.Duration(0); len(w.indexes) > 0; pause = min(2*pause+time.Millisecond, retryPauseMax) {
		time.Sleep(pause)
		if err := cmp.Or(context.Cause(s.running), ctx.Err()); err != nil {
			return err
		}
		w.batch.SetConversations(w.ids)
		if err := s.engine.Append(&w.batch); errors.Is(err, parley.Overloaded) {
			continue
		} else if err != nil {
			return translate(err)
		}
		select {
		case <-w.done:
		case <-ctx.Done():
			return ctx.Err()
		}
		if w.batch.Err != nil {
			return translate(cmp.Or(s.engine.Err(), w.batch.Err)) // the former includes the cause
		}
		left := 0
		for at, i := range w.indexes {
			if r := &w.batch.Results[at]; r.Code != parley.Overloaded && r.Code != parley.Stopping {
				results[i] = commands[i].result(r)
				continue
			}
			w.batch.Commands[left], w.ids[left], w.indexes[left] = w.batch.Commands[at], w.ids[at], i
			left++
		}
		w.batch.Commands, w.ids, w.indexes = w.batch.Commands[:left], w.ids[:left], w.indexes[:left]
	}
	return nil
}

func (c *command) result(r *engine.Result) Result {
	switch r.Code {
	case parley.OK:
		return Result{Seq: uint64(r.Seq)}
	case codeConflict:
		if uint64(r.Seq) == c.seq {
			return Result{Err: fmt.Errorf("%w: an earlier entry for %q failed, or another writer came between", ErrConflict, c.name)}
		}
		return Result{Err: fmt.Errorf("%w: the last sequence of %q is %d, not %d", ErrConflict, c.name, r.Seq, c.seq)}
	case codeCollision:
		return Result{Err: fmt.Errorf("%w: %q has the same hash as another log's name", ErrInvalidName, c.name)}
	case parley.Unavailable:
		return Result{Err: fmt.Errorf("logs: cannot read the state of %q from disk; the logger has the cause", c.name)}
	}
	return Result{Err: translate(r.Code)}
}
