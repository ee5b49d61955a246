package push

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
)

// ErrClosed is returned by Enqueue after Close.
var ErrClosed = errors.New("push: the dispatcher is closed")

// PreviewLife is how long a notification may wait and still carry message text. After that it
// is sent without, because the message may have been deleted.
const PreviewLife = 30 * time.Second

// timing is constant except in tests.
type timing struct {
	request           time.Duration // deadline of one attempt
	backoff, retryFor time.Duration // the first delay, and when retries end
	preview, drain    time.Duration
}

const (
	backoffMax    = 15 * time.Minute
	defaultExpiry = 24 * time.Hour
	logEvery      = 10 * time.Second
)

// Dispatcher is a Queue that sends to the providers. It keeps notifications only in memory.
// A nil Dispatcher offers no provider.
type Dispatcher struct {
	providers
	release func() // the providers
	timing  timing
	invalid func(context.Context, Invalid) error
	logger  *slog.Logger
	source  atomic.Pointer[Source]

	ctx     context.Context // of all requests
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu      sync.Mutex // guards below, and all entries
	entries map[entryKey]*entry
	active  int // Stats.Active
	gates   gates
	counts  [parley.FCMInstallation + 1][results]uint64
	logged  [pools][results]time.Time
	closed  bool
}

type entryKey struct {
	user                  parley.UserID
	provider              parley.PushProvider
	address, conversation string
}

// entry is the newest notification for an address and conversation. At most one request for it
// is in flight, which keeps the order.
type entry struct {
	key     entryKey
	host    string
	n       Notification
	queued  time.Time // when n came
	sending bool
	newer   bool // n came during the request in flight
	retries int
	timer   *time.Timer // set between attempts
	allowed time.Time   // when the provider's Retry-After ends

	gates        [levels]*gate
	passed, size int
	behind       *entry
}

// Open returns a Dispatcher, or nil if the options enable no provider. It calls invalid,
// concurrently, for addresses that a provider no longer knows.
func Open(o Options, invalid func(context.Context, Invalid) error, logger *slog.Logger) (*Dispatcher, error) {
	p, release, err := o.Shared.open(o)
	if err != nil || len(p.senders) == 0 {
		return nil, err
	}
	d := &Dispatcher{
		providers: p, release: release, invalid: invalid, logger: cmp.Or(logger, slog.Default()), entries: make(map[entryKey]*entry),
		timing: timing{request: 10 * time.Second, backoff: time.Second, retryFor: time.Hour, preview: PreviewLife, drain: 2 * time.Second},
	}
	d.gates = gates{shares: defaultShares, byKey: make(map[gateKey]*gate), start: d.start}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	return d, nil
}

// SetSource makes the dispatcher consult a planner.
func (d *Dispatcher) SetSource(s Source) { d.source.Store(&s) }

// Retain implements Queue. It takes effect when a notification's next attempt is due.
func (d *Dispatcher) Retain(_ context.Context, users []Registered) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range users {
		for p := range pools {
			if g := d.gates.byKey[gateKey{pool: p, level: levelUser, user: r.User}]; g != nil {
				g.retained, g.retainedAt = r.Addresses, time.Now()
			}
		}
	}
	return nil
}

// Enqueue implements Queue. It drops and counts notifications that do not fit, and fails only
// after Close.
func (d *Dispatcher) Enqueue(_ context.Context, batch []Notification) error {
	if d == nil {
		return ErrClosed
	}
	for _, n := range batch {
		if err := d.enqueue(n); err != nil {
			return err
		}
	}
	return nil
}

func (d *Dispatcher) enqueue(n Notification) error {
	a, c, now := &n.Address, &n.Content, time.Now()
	if a.HidePreview {
		*c = c.WithoutPreview()
	}
	*c = c.clipped()
	if n.Expires.IsZero() {
		n.Expires = now.Add(defaultExpiry)
	}
	p, host, err := d.route(a)
	var o outcome
	switch {
	case d.senders[a.Provider] == nil:
		o = outcome{result: Rejected, detail: "this process has no credentials for the provider"}
	case err != nil:
		o = outcome{result: Blocked, detail: err.Error()}
	}
	key := entryKey{n.User, a.Provider, a.Address, c.Conversation}

	d.mu.Lock()
	switch e := d.entries[key]; {
	case d.closed:
		d.mu.Unlock()
		return ErrClosed
	case o.detail != "":
	case e != nil:
		if !e.sending || e.newer {
			d.count(a.Provider, Replaced)
		}
		e.n, e.queued, e.newer, e.retries = n, now, e.sending, 0
		if e.timer != nil && e.timer.Stop() {
			e.timer.Reset(e.allowed.Sub(now))
		}
		if !e.fits() { // better than keeping the outdated one
			e.n.Content = c.WithoutPreview()
		}
		d.gates.resize(e, e.n.size())
		e.gates[levelUser].newest = badgeOf(&n)
	default:
		e = &entry{key: key, host: host, n: n, queued: now}
		if d.gates.join(e, p) {
			d.entries[key], e.gates[levelUser].newest = e, badgeOf(&n)
			d.addActive(e, 1)
			d.gates.advance(e)
		} else {
			o = outcome{result: Dropped, detail: "the queue of the user, the host or the provider is full"}
			d.missed(key, true)
		}
	}
	if o.detail != "" {
		d.count(a.Provider, o.result)
	}
	d.mu.Unlock()
	d.log(a.Provider, p, host, o)
	return nil
}

func (d *Dispatcher) count(p parley.PushProvider, r Result) {
	if int(p) < len(d.counts) {
		d.counts[p][r]++
	}
}

func (d *Dispatcher) missed(key entryKey, lost bool) {
	if s := d.source.Load(); s != nil && HasIcon(key.provider) {
		(*s).Missed(key.user, lost)
	}
}

// log reports a failure, at most once in logEvery for each pool and result.
func (d *Dispatcher) log(provider parley.PushProvider, p pool, host string, o outcome) {
	if o.detail == "" || o.result == Unregistered || d.ctx.Err() != nil {
		return
	}
	d.mu.Lock()
	due := time.Since(d.logged[p][o.result]) >= logEvery
	if due {
		d.logged[p][o.result] = time.Now()
	}
	d.mu.Unlock()
	if due {
		d.logger.Warn("push notification failed",
			"provider", provider.String(), "host", host, "result", o.result.String(), "err", cut(o.detail, 300))
	}
}

// start begins an attempt. The gates limit the number of goroutines.
func (d *Dispatcher) start(e *entry) {
	if time.Since(e.queued) > d.timing.preview {
		e.n.Content = e.n.Content.WithoutPreview()
	}
	e.sending = true
	n, user := e.n, e.gates[levelUser]
	user.newest.setIn(&n)
	late := e.retries > 0 || time.Since(e.queued) > OnTime
	ended := e.queued.Before(user.retainedAt) && !slices.Contains(user.retained, e.key.address)
	d.running.Go(func() {
		o := outcome{result: Cancelled}
		if !ended {
			o = d.attempt(&n, late)
		}
		if o.result == Expired || (o.result == Sent && late) {
			d.missed(e.key, o.result == Expired)
		}
		d.log(e.key.provider, e.gates[levelPool].key.pool, e.host, o)
		d.mu.Lock()
		defer d.mu.Unlock()
		d.finish(e, o)
	})
}

func (d *Dispatcher) attempt(n *Notification, late bool) outcome {
	began := time.Now()
	switch {
	case d.ctx.Err() != nil:
		return outcome{result: Dropped}
	case began.After(n.Expires):
		return outcome{result: Expired}
	}
	ctx, cancel := context.WithTimeout(d.ctx, d.timing.request)
	o := d.send(ctx, n, late)
	cancel()
	if o.result != Unregistered || d.invalid == nil {
		return o
	}
	if o.since.IsZero() {
		o.since = began
		if n.Registered.After(began) { // by the clock of another machine
			o.since = n.Registered
		}
	}
	if n.Registered.After(o.since) {
		return o
	}
	ctx, cancel = context.WithTimeout(d.ctx, d.timing.request)
	defer cancel()
	if err := d.invalid(ctx, Invalid{User: n.User, Address: n.Address.Address, Since: o.since}); err != nil {
		// The next notification for the address reports it again.
		return outcome{result: Rejected, detail: "remove an expired address: " + err.Error()}
	}
	return o
}

// send passes a notification to its provider, unless the address is no longer its user's.
func (d *Dispatcher) send(ctx context.Context, n *Notification, late bool) outcome {
	if s := d.source.Load(); s != nil {
		switch registered, err := (*s).Registered(ctx, n, late); {
		case err != nil:
			return outcome{result: Retried, detail: "check the registration: " + err.Error()}
		case !registered:
			return outcome{result: Cancelled}
		}
	}
	return d.senders[n.Address.Provider].send(ctx, n)
}

// finish counts an attempt and decides what follows it.
func (d *Dispatcher) finish(e *entry, o outcome) {
	d.gates.release(e)
	newer := e.newer
	e.sending, e.newer = false, false
	if o.result != Retried {
		d.count(e.key.provider, o.result)
		e.retries = 0
		if newer {
			d.gates.advance(e)
		} else {
			d.remove(e)
		}
		return
	}
	if newer {
		d.count(e.key.provider, Replaced)
	}
	o.wait = min(o.wait, 2*d.timing.retryFor) // a far date would overflow below
	if o.same && newer {
		o.wait = 0
	}
	e.allowed = time.Now()
	if !o.same {
		e.allowed = e.allowed.Add(o.wait)
	}
	wait := max(o.wait, min(d.timing.backoff<<min(e.retries, 20), backoffMax))
	wait += rand.N(wait/4 + 1)
	e.retries++
	switch at := time.Now().Add(wait); {
	case d.closed:
		d.count(e.key.provider, Dropped)
		d.remove(e)
	case at.After(e.n.Expires) || at.Sub(e.queued) > d.timing.retryFor:
		d.count(e.key.provider, Expired)
		d.missed(e.key, true)
		d.remove(e)
	default:
		d.count(e.key.provider, Retried)
		d.addActive(e, -1)
		e.timer = time.AfterFunc(wait, func() {
			d.mu.Lock()
			defer d.mu.Unlock()
			e.timer = nil
			if !d.closed {
				d.addActive(e, 1)
				d.gates.advance(e)
			}
		})
	}
}

func (d *Dispatcher) addActive(e *entry, n int) {
	if e.gates[levelPool].key.pool != poolOther {
		d.active += n
	}
}

func (d *Dispatcher) remove(e *entry) {
	if e.timer == nil {
		d.addActive(e, -1)
	}
	delete(d.entries, e.key)
	d.gates.resize(e, 0)
}

// Close sends what is queued for up to two seconds, without retries, and drops the rest. It
// always returns nil.
func (d *Dispatcher) Close() error {
	if d == nil {
		return nil
	}
	d.mu.Lock()
	d.closed = true
	for _, e := range d.entries {
		if e.timer != nil {
			e.timer.Stop()
			d.count(e.key.provider, Dropped)
			d.remove(e)
		}
	}
	d.mu.Unlock()
	defer time.AfterFunc(d.timing.drain, d.cancel).Stop()
	d.running.Wait()
	d.cancel()
	d.release()
	return nil
}
