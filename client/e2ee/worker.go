package e2ee

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/layer"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/wire"
)

const (
	queueMax = 1024 // tasks; further pushes are dropped, and the client syncs
	batchMax = 256  // pushes or drafts in one transaction
)

// worker does the work of one conversation in one session, one task at a time. A task may wait
// for the server without delaying other conversations. Its goroutine runs only while there are tasks.
type worker struct {
	s  *session
	id parley.ConversationID

	// Guarded by session.mu.
	queue     []task
	running   bool
	dropped   bool // a push did not fit into the queue
	scheduled bool // an upkeep is about to run
	seen      seen
	progress  progress
	gate      layer.Gate
	opening   bool      // openGate is queued or running
	openAt    time.Time // no attempt before

	// Owned by the running task.
	loaded   bool
	state    state    // as stored
	info     mls.Info // as stored
	tick     uint64   // of the running task
	caughtUp uint64   // the tick at which the last complete catch-up began
	timer    uint32   // the conversation's, in seconds, while fresh is set
	fresh    bool     // the group was reconciled, and nothing has changed since
	alone    bool     // there are other members, but none has a device or is known to ask for resends
	refused  bool     // the server refused to reconcile, so drafts must fail
	patient  bool     // others have had their chance to add this device
	repeated bool     // the edit or reaction in flight was sent before
	failures int      // of attempts to send, in a row
	upkeeps  int      // that failed in a row
	resets   int
	resetAt  time.Time           // no reset before
	landed   map[slot]*wire.Sent // own messages that were read before their receipt came

	rechecks      map[mls.UserHash]recheck // of the members whose device list was fetched in this session
	membership    membership               // unknown until another device of the user sends
	former        formerRequests
	ticked        parley.Watermarks // as passed to the client
	outdated      int               // rises with each addition to state.Stale
	answerAt      time.Time         // no request is due before
	choresAfter   time.Time         // the end of a backoff
	choreFailures int               // in a row

	unseenCompared bool                 // the client still counts all of state.Arrived
	unreadThreads  []*wire.UnreadThread // at the server, when the last survey began
}

// task has one of push, send and run.
type task struct {
	tick uint64
	push *wire.ServerMessage
	send *wire.Request
	run  func() error
}

func (w *worker) post(t task) {
	s := w.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.push != nil && len(w.queue) >= queueMax {
		w.dropped = true
		return
	}
	t.tick = s.ticks.Add(1)
	w.queue = append(w.queue, t)
	if !w.running && s.ctx.Err() == nil {
		w.running = true
		s.wg.Go(w.loop)
	}
}

// do runs f as a task and waits for it.
func (w *worker) do(ctx context.Context, f func() error) error {
	var err error
	done := make(chan struct{})
	w.post(task{run: func() error {
		defer close(done)
		err = f()
		return err
	}})
	if interrupted := w.s.await(ctx, done); interrupted != nil {
		return interrupted
	}
	return err
}

// answer runs f as a task, and answers a held request with its result.
func (w *worker) answer(q *wire.Request, f func() (*wire.ServerMessage, error)) {
	w.post(task{run: func() error {
		m, err := f()
		if err != nil {
			m = replyOf(err)
		}
		w.s.host.Answer(layer.Answer{Request: q, Reply: m})
		return err
	}})
}

// next takes the next task from the queue, or a run of pushes or of drafts.
func (w *worker) next() (batch []task, dropped bool) {
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	if len(w.queue) == 0 || w.s.ctx.Err() != nil {
		w.queue, w.running = nil, false
		return nil, false
	}
	n := 1
	for first := w.queue[0]; n < min(len(w.queue), batchMax); n++ {
		if t := w.queue[n]; (t.push == nil || first.push == nil) && (t.send == nil || first.send == nil) {
			break
		}
	}
	batch, dropped = slices.Clone(w.queue[:n]), w.dropped
	w.queue, w.dropped = slices.Delete(w.queue, 0, n), false
	return batch, dropped
}

func (w *worker) loop() {
	for batch, dropped := w.next(); batch != nil; batch, dropped = w.next() {
		if dropped {
			w.s.host.Resync()
		}
		w.tick = batch[len(batch)-1].tick
		var err error
		switch {
		case batch[0].push != nil:
			err = w.deliver(batch)
		case batch[0].send != nil:
			err = w.send(batch)
		default:
			err = batch[0].run()
		}
		if err == nil && w.state.Review {
			err = w.review()
		}
		w.planChores()
		w.s.report("process a conversation", w.id, err)
	}
}

// change is a transaction of a worker, with the state that it will store.
type change struct {
	*txn
	w       *worker
	state   state
	expired bool       // the group must be reconciled before the next encryption
	changed bool       // the status has changed
	kept    spans      // unsorted: what the next backup needs
	before  []mls.Leaf // of the epoch that a handshake ends
}

// update runs f in a transaction with the module. f may run more than once.
func (w *worker) update(f func(*change) error) error {
	var c *change
	var info mls.Info
	err := w.s.e.vault.update(w.id, func(t *txn) (err error) {
		c = &change{txn: t, w: w, state: w.state}
		c.state.Since = w.since()
		if err := f(c); err != nil {
			return err
		}
		if len(c.kept) > 0 {
			t.markDirty(c.kept)
			signal(w.s.e.dirty)
		}
		t.put(t.key(tableState), c.state)
		info, err = t.mls.Info(w.id)
		return err
	})
	if err != nil {
		return err
	}
	w.state, w.info = c.state, info
	if c.expired {
		w.expire()
	}
	if c.changed {
		w.s.host.Changed(w.id)
	}
	return nil
}

func (w *worker) since() uint64 { return w.s.e.since(w.id) }

func (w *worker) joined() bool { return w.info.Group != nil }

func (w *worker) fetchState() (*wire.State, error) {
	return call(w.s, &wire.Request{State: &wire.GetState{Conversation: w.id[:]}}, (*wire.ServerMessage).GetState)
}

// open loads the conversation's state. It returns ErrNotEncrypted if the server says so and
// has never said otherwise.
func (w *worker) open() error {
	if w.loaded {
		return nil
	}
	if w.since() == 0 {
		st, err := w.fetchState()
		switch {
		case errors.Is(err, parley.NotMember) || st.GetLeft():
			return w.openLeft()
		case err != nil:
			return err
		case w.s.e.pin(w.id, st.EncryptedSince) == 0:
			w.s.setPlain(w.id, true)
			return ErrNotEncrypted
		}
		w.observe(st)
	}
	if err := w.s.await(w.s.ctx, w.s.bound); err != nil {
		return err
	}
	incarnation := w.s.login.Welcome.Incarnation
	err := w.update(func(c *change) error {
		c.state = state{Incarnation: incarnation}
		c.get(c.key(tableState), &c.state)
		c.state.Since = w.since()
		if !c.state.Tracked {
			c.adopt()
		}
		return c.askAgain()
	})
	if err == nil && w.state.Incarnation != incarnation {
		err = w.rewind()
	}
	if err == nil && w.id.IsDirect() && w.state.Other == nil { // before a handshake can name another peer
		_, _, err = w.compareMembers()
		if permanent(err) {
			err = nil
		}
	}
	w.loaded = err == nil
	return err
}

// openLeft is open for a conversation that the user has left, whose state does not say whether
// it is encrypted. If the user can read a handshake, it is.
func (w *worker) openLeft() error {
	log, err := w.fetchLog(1, false)
	if err != nil {
		return err
	}
	if len(log.Entries) == 0 {
		return errLeft
	}
	w.s.e.pin(w.id, log.Entries[0].After)
	return w.open()
}

// errLeft refuses writing, and lets reading pass.
var errLeft = errors.Join(refuse(parley.NotMember, "the user has left the conversation"), ErrNotEncrypted)
