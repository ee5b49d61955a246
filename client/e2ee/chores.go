package e2ee

import (
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// Chores are a conversation's work for other devices and for the ticks. What is due follows from the
// stored state, so a restart loses none of it.

const (
	// A device confirms what it has decrypted at most this often.
	noteEvery      = time.Second
	noteEveryLarge = 5 * time.Minute
	largeGroup     = 50 // members

	// After this many failures in a row, marks no longer wait for a note that only confirms.
	marksPatience = 3
)

// progress is what the client and the worker have told each other. session.mu guards it.
type progress struct {
	marked, cleared uint64            // the client wants to acknowledge up to marked, and may up to cleared
	reached         parley.Watermarks // by all other members
	choresAt        time.Time         // zero if none are scheduled
}

func (s *session) Marks(id parley.ConversationID, seq parley.Seq) parley.Seq {
	if s.e.since(id) == 0 || (closed(s.bound) && !s.notes.Load()) {
		return seq
	}
	w := s.worker(id)
	s.mu.Lock()
	cleared, raised := w.progress.cleared, uint64(seq) > w.progress.marked
	w.progress.marked = max(w.progress.marked, uint64(seq))
	s.mu.Unlock()
	if raised && uint64(seq) > cleared {
		w.post(task{run: w.open}) // every task ends with planChores
	}
	return min(seq, parley.Seq(cleared))
}

func (s *session) Ticks(id parley.ConversationID, reached parley.Watermarks) {
	w := s.worker(id)
	s.mu.Lock()
	raised := w.progress.reached != reached
	w.progress.reached = reached
	s.mu.Unlock()
	if raised {
		w.choresIn(0)
	}
}

func (w *worker) shared() progress {
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	return w.progress
}

// mark changes the stored state in a task of its own.
func (w *worker) mark(f func(*state)) {
	w.post(task{run: func() error {
		if err := w.open(); err != nil {
			return err
		}
		return w.set(f)
	}})
}

// unfinished reports whether a new session has chores to do.
func (st *state) unfinished(now time.Time) bool {
	mayAskAgain := (len(st.Lost) > 0 || st.EditDeclined) && st.AskedAs == nil && !st.Out
	return st.Untold || st.Recount || st.Answer || st.remind(now) || mayAskAgain ||
		st.Asking != nil || len(st.Former) > 0 || ((st.Imported || st.CheckResponses) && !st.Out) ||
		len(st.Unknown)+len(st.Stale)+len(st.Unswept)+len(st.Arrived) > 0
}

// remind reports whether an unanswered request should be repeated.
func (st *state) remind(now time.Time) bool {
	return st.Asking != nil && now.Sub(time.UnixMicro(st.NotedAt)) > 24*time.Hour
}

// noteDue returns when the next status note is due, or false.
func (w *worker) noteDue() (time.Time, bool) {
	every := noteEvery
	if w.large() && !w.state.Urgent {
		every = noteEveryLarge
	}
	wait := every - w.s.now().Sub(time.UnixMicro(w.state.NotedAt))
	if wait > 2*every { // the server's clock has gone back
		wait = 0
	}
	return time.Now().Add(wait), w.s.notes.Load() && (w.state.Untold || w.state.remind(w.s.now()))
}

func (w *worker) large() bool { return w.state.Members >= largeGroup }

// holdsMarks reports whether a note must come before the client acknowledges more.
func (w *worker) holdsMarks() bool {
	st := &w.state
	return w.s.notes.Load() && (st.Urgent || len(st.Unknown) > 0 || (st.Untold && !w.large() && w.choreFailures < marksPatience))
}

// clearMarks lets the client acknowledge up to a sequence, if it may.
func (w *worker) clearMarks(seq uint64) {
	if w.holdsMarks() {
		return
	}
	w.s.mu.Lock()
	p := &w.progress
	waiting := p.marked > p.cleared && seq > p.cleared
	p.cleared = max(p.cleared, seq)
	w.s.mu.Unlock()
	if waiting {
		w.s.host.Mark(w.id)
	}
}

// planChores runs after every task.
func (w *worker) planChores() {
	if !w.loaded {
		if p := w.shared(); p.marked > p.cleared || p.reached != w.ticked {
			w.choresIn(time.Until(w.choresAfter))
		}
		return
	}
	w.clearMarks(w.state.Seq)
	st, p, notes := &w.state, w.shared(), w.s.notes.Load()
	var due []time.Time
	staleDue := len(st.Stale) > 0 && !w.s.importing.Load()
	unknownDue := len(st.Unknown) > 0 && notes
	if st.Recount || p.reached != w.ticked || (p.marked > max(p.cleared, st.Seq) && !w.holdsMarks()) || len(st.Unswept) > 0 ||
		staleDue || unknownDue ||
		w.editsDue() || w.responsesDue() || w.unseenDue() || w.readDue() || w.formerDue() {
		due = append(due, time.Now())
	}
	if at, ok := w.noteDue(); ok {
		due = append(due, at)
	}
	if at, ok := w.nextRecheck(); ok {
		due = append(due, at)
	}
	if st.Answer && notes {
		due = append(due, w.answerAt)
	}
	if len(due) > 0 {
		w.choresIn(max(time.Until(slices.MinFunc(due, time.Time.Compare)), time.Until(w.choresAfter)))
	}
}

// choresIn schedules the chores, unless they run sooner anyway.
func (w *worker) choresIn(pause time.Duration) {
	s, at := w.s, time.Now().Add(max(pause, 0))
	s.mu.Lock()
	p := &w.progress
	sooner := p.choresAt.IsZero() || at.Before(p.choresAt.Add(-10*time.Millisecond))
	if sooner {
		p.choresAt = at
	}
	s.mu.Unlock()
	if !sooner {
		return
	}
	w.background(pause, func() error {
		s.mu.Lock()
		current := p.choresAt.Equal(at)
		if current {
			p.choresAt = time.Time{}
		}
		s.mu.Unlock()
		if !current {
			return nil
		}
		err := w.chores()
		w.choreFailures++
		if err != nil {
			w.choresAfter = time.Now().Add(s.pause(err, w.choreFailures-1))
		} else {
			w.choreFailures = 0
		}
		return err
	})
}

func (w *worker) chores() error {
	if err := w.open(); err != nil {
		return err
	}
	p := w.shared() // before the catch-up, which then has every note that preceded these marks
	if p.marked > w.state.Seq || (p.reached != w.ticked && w.s.notes.Load()) {
		if err := w.catchUp(); err != nil && !permanent(err) {
			return err
		}
	}
	if err := errors.Join(w.recount(p.reached), w.survey(), w.askForEdits(), w.askForResponses(), w.recheck()); err != nil {
		return err
	}
	err := errors.Join(w.refresh(), w.settleUnseen(), w.reportRead())
	if at, ok := w.noteDue(); ok && !time.Now().Before(at) {
		err = errors.Join(err, w.sendStatus())
	}
	w.clearMarks(p.marked)
	if err != nil {
		return err
	}
	return errors.Join(w.answerRequests(), w.askFormerAuthors())
}

// refresh has the client replace the messages that look different now, and the replies to them.
// What was imported is swept first.
func (w *worker) refresh() error {
	if todo := w.state.Unswept; len(todo) > 0 {
		if err := w.sweepRange(todo[0].From, todo[len(todo)-1].To, 0); err != nil && !permanent(err) {
			return err
		}
		if err := w.set(func(st *state) { st.Unswept = nil }); err != nil {
			return err
		}
	}
	stale, outdated := w.state.Stale, w.outdated
	if len(stale) == 0 || w.s.importing.Load() {
		return nil
	}
	for _, held := range w.s.host.Held(w.id) {
		if part := stale.within(uint64(held.From), uint64(held.To)); len(part) > 0 {
			if err := w.refreshRange(part[0].From, uint64(held.To), stale); err != nil {
				return err
			}
		}
	}
	if w.outdated != outdated { // meanwhile, so it takes another round
		return nil
	}
	return w.set(func(st *state) { st.Stale = nil })
}

func (w *worker) refreshRange(from, to uint64, stale spans) error {
	for from <= to {
		page, err := w.fetchPage(from, to, false)
		if permanent(err) || (err == nil && page.To < from) {
			return nil
		} else if err != nil {
			return err
		}
		covered := stale.within(from, min(page.To, to))
		from = min(page.To, to) + 1
		m := &wire.ServerMessage{Page: page}
		w.tick = w.s.ticks.Add(1) // the page may show an edit that is not decrypted yet
		if err := w.translate(nil, m); err != nil {
			return err
		}
		var changed []*wire.Message
		err = w.s.e.vault.view(w.id, func(t *txn) error {
			for message := range messagesOf(m) {
				if _, content := t.plaintext(message.Seq, nil); stale.has(message.Seq) || stale.has(content.GetReplyTo()) {
					changed = append(changed, message)
				}
			}
			return nil
		})
		if err == nil {
			err = w.replace(changed, covered)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// set changes the stored state.
func (w *worker) set(f func(*state)) error {
	return w.update(func(c *change) error {
		f(&c.state)
		return nil
	})
}
