package send

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/base/oneshot"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// Delivered and read marks wait for the next other request, whose sync they then share.
// See docs/internals/decisions/0061-fewer-wake-ups.md.
const (
	marksWait = 50 * time.Millisecond

	// marksRest is how long marks do not wait after no other request came for marksWait. The
	// senders may be waiting for those marks.
	marksRest = time.Second

	// waitingMarksMax marks are worth a sync of their own.
	waitingMarksMax = 16
)

func onlyMarks(requests []*wire.Request) bool {
	return !slices.ContainsFunc(requests, func(q *wire.Request) bool { return q.Acknowledge == nil || q.Send != nil })
}

// waitingMarks holds submissions that have only marks.
type waitingMarks struct {
	replies *work.Replier
	marks   atomic.Int32 // in submissions; written under mu

	mu          sync.Mutex // guards below; held while they are appended, so that no later request passes them
	submissions []*submission
	timer       oneshot.Timer // runs on after a release, which saves restarting it for each mark
	released    bool          // since the timer started
	restUntil   time.Duration
	closed      bool
}

func newWaitingMarks(replies *work.Replier) *waitingMarks {
	w := &waitingMarks{replies: replies, restUntil: timing.Now()}
	w.timer = oneshot.New(w.expire)
	return w
}

// add takes a submission; the caller must not use it again. It returns false if it has replied with errors.
func (w *waitingMarks) add(s *submission) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.submissions = append(w.submissions, s)
	marks := w.marks.Add(int32(min(s.batch.Len(), waitingMarksMax))) //nolint:gosec // it is limited here
	if marks >= waitingMarksMax || w.closed || s.batch.Asked < w.restUntil {
		return w.releaseLocked()
	}
	if !w.timer.Armed() {
		w.released = false
		w.timer.Start(marksWait)
	}
	return true
}

// release appends all waiting marks to the log. It returns false if it has replied with errors.
func (w *waitingMarks) release() bool {
	if w.marks.Load() == 0 {
		return true
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.releaseLocked()
}

func (w *waitingMarks) releaseLocked() bool {
	appended, now := true, timing.Now()
	for _, s := range w.submissions {
		s.batch.Asked = now // the wait must not look like a backlog of the log
		appended = s.append() && appended
	}
	clear(w.submissions)
	w.submissions, w.released = w.submissions[:0], true
	w.marks.Store(0)
	return appended
}

// expire ends the wait.
func (w *waitingMarks) expire() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer.Stop()
	if !w.released {
		w.restUntil = timing.Now() + marksRest
	}
	if !w.releaseLocked() {
		w.replies.Flush()
	}
}

// close releases the marks, and later ones do not wait.
func (w *waitingMarks) close() {
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	w.expire()
}
