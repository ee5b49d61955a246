package engine

// Piece is a kind of the work behind the callers, which in manual mode is theirs
// to do.
type Piece uint8

// The pieces, each of which the engine otherwise does on goroutines of its own.
const (
	PieceLog   Piece = iota // makes a frame of the log durable or prepares a log file
	PieceApply              // applies what became durable
	PieceLoad               // brings the rows of some conversations
	PieceFlush              // flushes a head, or finds the disk full
	PieceMerge              // merges segments once
	PieceRoom               // looks at the room on the disk

	Pieces = iota // their number

	// PieceScrub reads a stretch of a segment, if the clock says so, to find damage. It
	// is not counted among the others: nothing ever waits for it.
	PieceScrub Piece = Pieces
)

// manual is what the goroutines would remember.
type manual struct {
	loader   *loader
	flushing *head // for which there was no room
}

// Step does one piece of work, the oldest that is pending, and reports whether
// there was any that could be done: applying waits while too many heads are to be
// flushed, and the log while too much is to be applied. It is for manual mode
// alone (see Options.Manual); otherwise, and after Close, it does nothing.
func (e *Engine) Step(p Piece) (worked bool) {
	if !e.opts.Manual || e.shut.Load() {
		return false
	}
	switch p {
	case PieceLog:
		l, ok := e.log.(interface{ Step() bool })
		return ok && len(e.commits) < cap(e.commits) && l.Step()
	case PieceApply:
		return e.applyNext()
	case PieceLoad:
		return e.loadNext()
	case PieceFlush:
		return e.flushNext()
	case PieceMerge:
		return e.merges.step(false) || e.merges.step(true)
	case PieceRoom:
		e.lookAtRoom()
		e.shrinkHeads()
	case PieceScrub:
		return e.scrub.step()
	}
	return false
}

// stepUntil steps, in manual mode, until what is waited for has come. It returns
// errStalled when nothing can be done any more, unless the engine has ended.
func (e *Engine) stepUntil(come func() bool) error {
	for e.opts.Manual && !come() {
		worked := false
		for p := PieceLog; p <= PieceFlush && !worked; p++ {
			worked = e.Step(p)
		}
		if worked || e.replica != nil && e.replica.Drive != nil && e.replica.Drive() {
			continue
		}
		if isClosed(e.ended) {
			return e.failure()
		}
		return errStalled
	}
	return nil
}

// applyNext is a turn of applyLoop.
func (e *Engine) applyNext() bool {
	if len(e.flushes) == cap(e.flushes) {
		return false
	}
	if e.boundHead() {
		return true
	}
	if e.held == nil && len(e.commits) == 0 && len(e.landed.some) == 0 {
		return false
	}
	return e.take(e.nextCommit())
}

// loadNext is a turn of loadLoop.
func (e *Engine) loadNext() bool {
	l := e.manual.loader
	if l == nil {
		l = e.newLoader(manualTogether, 1)
		e.manual.loader = l
	}
	if len(l.loads) == 0 && e.loads.empty() {
		return false
	}
	l.loads = e.loads.take(l.loads, manualTogether)
	e.bringSome(l)
	return true
}

// flushNext is a turn of flushLoop, which does not wait for room.
func (e *Engine) flushNext() bool {
	h := e.manual.flushing
	if h == nil {
		select {
		case h = <-e.flushes:
		default:
			return false
		}
	}
	e.manual.flushing = nil
	if !e.flushStep(h) {
		e.manual.flushing = h
		return false
	}
	return true
}

// hand gives the applier something to do.
func (e *Engine) hand(c commit) {
	e.makeRoom()
	e.commits <- c
}

// makeRoom has the applier able to take something, in manual mode, where waiting
// for it would be for ever.
func (e *Engine) makeRoom() {
	for e.opts.Manual && len(e.commits) == cap(e.commits) {
		if !e.applyNext() && !e.flushNext() {
			e.fail(errStalled)
		}
	}
}

// makeRoomForHead does the same for the flusher.
func (e *Engine) makeRoomForHead() {
	for e.opts.Manual && len(e.flushes) == cap(e.flushes) {
		if !e.flushNext() {
			e.fail(errStalled)
		}
	}
}
