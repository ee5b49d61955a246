package link

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// pendingKept is for how many unanswered requests an idle session keeps memory.
const pendingKept = 16

// line is one session, as the link of its gateway remembers it.
type line struct {
	*Session
	up   *Uplink
	idle atomic.Int32 // see ReleaseIdle

	mu      sync.Mutex // guards below
	told    *outlet    // the link that has heard of the session
	pending []uint32   // ids of the requests that are not answered, oldest first
	watch   []byte     // the last request to watch conversations, as an item
	again   again      // whether told knows what is watched
	over    bool

	// In a cluster, in place of pending; also guarded by mu.
	stalled bool // the holder's next sweep visits it
	synced  bool // it has sent a sync request
	alias   uint32
	stream  uint64 // of the last send
	backlog *backlog
}

// again says how far a link is that is to hear again what a session watches.
type again uint8

const (
	againDone  again = iota
	againDue         // it is to be told
	againAsked       // it has been, and has not answered
)

// announce tells a link of the session, unless it knows.
func (l *line) announce(o *outlet) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.over {
		l.announceLocked(o)
	}
}

// announceLocked tells a link of the session before anything else of it. It is
// false where the link has ended.
func (l *line) announceLocked(o *outlet) bool {
	if l.told == o {
		return true
	}
	b, ok := o.begin(kindOpened, always)
	if !ok {
		return false
	}
	b = appendU64(appendMember(appendU64(b, uint64(l.session)), l.who, l.device), uint64(l.opened.time))
	if l.up.holder != nil {
		b = append(appendU64(appendU64(b, l.opened.term), l.stream), l.token[:]...)
		b = appendBytes(b, l.subject)
	} else {
		b = append(b, l.token[:]...)
	}
	o.end(b)
	l.told = o
	if len(l.watch) > 0 {
		l.again = againDue
	}
	return true
}

// watchAgain tells a link that knows the session what it watches, if that is due
// and may be now. left says that it is to be looked at again.
func (l *line) watchAgain(o *outlet, may bool) (asked, left bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.over || l.told != o || l.again == againDone {
		return false, false
	}
	if l.again == againAsked || !may {
		return false, true
	}
	b, ok := o.begin(kindSubmit, always)
	if ok {
		o.end(append(appendU64(b, uint64(l.session)), l.watch...))
		l.again = againAsked
	}
	return ok, ok
}

// watchAnswered takes the answer to what watchAgain told, which has no id. It is
// false where none is due: then it is one for the client.
func (l *line) watchAnswered(code parley.Code) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.again != againAsked {
		return false
	}
	l.again = againDone
	if code.Retry() {
		l.again = againDue
		l.up.watchRefused.Store(true)
	}
	return true
}

// submit passes requests on, or reports false.
func (l *line) submit(o *outlet, requests []*wire.Request) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.over || !l.announceLocked(o) {
		return false
	}
	b, ok := o.begin(kindSubmit, requestBytesMax)
	if !ok {
		return false
	}
	b = appendU64(b, uint64(l.session))
	for _, r := range requests {
		b = wire.AppendRequest(b, wire.Binary, r)
		l.pending = append(l.pending, r.Id)
	}
	o.end(b)
	for _, r := range requests {
		if r.Watch != nil {
			l.remember(r)
		}
	}
	return true
}

// note records what the next leader must know of a request, and returns its ID on the link.
// Clients' own IDs need not be unique, so they cannot say which request a reply settles.
func (l *line) note(r *wire.Request) (alias uint32) {
	switch {
	case r.Send != nil:
		l.stream = r.Send.Stream
	case r.Sync != nil:
		l.synced = true
	case r.Watch != nil:
		if l.remember(r); r.Id == 0 {
			return 0 // the store answers such a watch with a hint
		}
	}
	l.alias = max(l.alias+1, 1)
	return l.alias
}

// remember keeps what the session watches, as a request without an id: the store
// tells then by a hint how those stand who are watched.
func (l *line) remember(r *wire.Request) {
	l.watch, l.again = nil, againDone
	if len(r.Watch.Conversations) > 0 {
		l.watch = wire.AppendRequest(nil, wire.Binary, &wire.Request{Watch: r.Watch})
	}
}

// answered strikes a request off. It is false for one that was not asked.
func (l *line) answered(id uint32) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.Index(l.pending, id)
	if i < 0 {
		return false
	}
	l.pending = slices.Delete(l.pending, i, i+1)
	if len(l.pending) == 0 && cap(l.pending) > pendingKept {
		l.pending = nil
	}
	return true
}

// end tells the link that has heard of the session that it is over, once.
func (l *line) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	again := l.over
	l.over = true
	if l.up.holder != nil {
		l.up.holder.release(l)
	}
	if again || l.told == nil {
		return
	}
	if b, ok := l.told.begin(kindEnded, always); ok {
		l.told.end(appendMember(appendU64(b, uint64(l.session)), l.who, l.device))
	}
}

// abandon takes all that a link which has ended left unanswered.
func (l *line) abandon() []uint32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	ids := l.pending
	l.pending = nil
	return ids
}
