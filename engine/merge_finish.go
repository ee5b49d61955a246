package engine

import (
	"errors"
	"slices"
	"time"
)

// An interrupted merge starts again from nothing, so in a program that runs briefly none would ever end.
// An embedded store therefore finishes short merges in Close, and overdue ones of any length in Open.
const (
	closeWait       = 2 * time.Second
	shortMergeBytes = 128 << 20 // of input; Close would wait for a larger merge in vain
)

// finishMerges is the part of Close that waits for merges. It returns an error if one has ended the engine.
func (e *Engine) finishMerges() error {
	m := &e.merges
	m.merger.closing.Store(true)
	m.merger.throttle.settling.Add(1)
	defer m.merger.throttle.settling.Add(-1)
	defer time.AfterFunc(closeWait, m.end).Stop()
	m.awaitIdle()
	if err := e.failure(); !errors.Is(err, ErrClosed) {
		return err
	}
	return nil
}

// awaitIdle returns when the workers have found nothing more that they can do.
func (m *merges) awaitIdle() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for m.look(); !m.ended && slices.Contains(m.working[:], true); {
		m.news.Wait()
	}
}

// finishOverdue runs the oldest merge of each level at which a second one is due. The workers have not started.
func (m *merges) finishOverdue() {
	m.merger.throttle.settling.Add(1)
	defer m.merger.throttle.settling.Add(-1)
	due := make(map[uint8][][]*openSegment)
	for from := range plannedMerges(m.segments.current.Load().all, m.opts) {
		level := mergedLevel(from)
		due[level] = append(due[level], from)
		if len(due[level]) != 2 {
			continue
		}
		oldest := due[level][0]
		m.opts.Logger.Info("finishing an overdue merge", "dir", m.dir, "level", level)
		m.mu.Lock()
		set := m.claim(oldest)
		m.mu.Unlock()
		if !m.perform(false, set, oldest, m.merger.merge) {
			return
		}
	}
}
