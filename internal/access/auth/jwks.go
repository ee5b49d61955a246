package auth

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
)

const (
	// jwksRefresh bounds how long a key that the provider removed stays trusted.
	jwksRefresh = 5 * time.Minute

	// After a failed fetch, the retry delay doubles from jwksRetryMin to jwksRetryMax.
	jwksRetryMin = time.Second
	jwksRetryMax = time.Minute

	// Anyone can send a token with an unknown kid. Such tokens trigger a burst of
	// missBurst fetches, then one per missInterval.
	missBurst    = 3
	missInterval = 10 * time.Second
	missesMax    = 1024 // unknown key IDs remembered

	// A token that waits for a fetch occupies one of the 256 handshake or REST
	// request slots, and a handshake times out after 5 seconds. These limits leave
	// most slots to tokens whose keys are known.
	missWaitersMax = 32
	missWait       = 3 * time.Second
)

func unavailable(reason string) error {
	return fmt.Errorf("auth: %w: token key is unknown, and %s", parley.Unavailable, reason)
}

var (
	errJWKSDown    = unavailable("the JWKS could not be fetched")
	errJWKSPending = unavailable("the JWKS is still being fetched")
	errJWKSLimited = unavailable("JWKS refreshes are rate limited")
)

// jwks keeps the keys of a JWKS URL current. One goroutine, run, does all the
// fetching. Tokens whose keys are known never touch this type.
type jwks struct {
	client  *jwksClient
	logger  *slog.Logger
	publish func([]*Key)
	wake    chan struct{} // asks run to fetch now

	discovery *discovery // names the URL, unless it is nil

	body []byte // the response last published; owned by run

	failing atomic.Bool // the last fetch failed

	mu      sync.Mutex    // guards below; never held during a fetch
	pending chan struct{} // closed when the requested or running fetch ends; nil if there is none
	started uint64        // number of the latest fetch
	good    uint64        // number of the latest successful fetch
	lastAt  time.Time     // when the latest fetch started
	budget  time.Time     // when the full burst is available again
	waiters int
	closed  bool
	misses  map[string]uint64 // for each unknown kid, started when it was first seen
}

func newJWKS(client *jwksClient, logger *slog.Logger, publish func([]*Key)) *jwks {
	return &jwks{
		client: client, logger: logger.With("url", displayURL(client.url)), publish: publish,
		wake: make(chan struct{}, 1), pending: make(chan struct{}), misses: make(map[string]uint64),
	}
}

func (j *jwks) run(ctx context.Context) {
	defer j.close()
	retry := jwksRetryMin
	for {
		err := j.fetch(ctx)
		if ctx.Err() != nil {
			return
		}
		delay := jwksRefresh
		if err != nil {
			delay, retry = retry, min(2*retry, jwksRetryMax)
			j.logger.Warn("JWKS fetch failed; keeping the previous keys, if any", "err", err, "retry_in", delay)
		} else if j.failing.Load() {
			retry = jwksRetryMin
			j.logger.Info("JWKS fetch succeeded after earlier failures")
		}
		j.failing.Store(err != nil)
		select {
		case <-ctx.Done():
			return
		case <-j.wake:
		case <-time.After(delay):
		}
	}
}

// fetch updates the keys and releases the tokens that wait for them.
func (j *jwks) fetch(ctx context.Context) error {
	j.mu.Lock()
	if j.pending == nil {
		j.pending = make(chan struct{})
	}
	select {
	case <-j.wake: // this fetch serves that request too
	default:
	}
	j.started++
	j.lastAt = time.Now()
	j.mu.Unlock()

	err := j.update(ctx)

	j.mu.Lock()
	defer j.mu.Unlock()
	if err == nil {
		j.good = j.started
	}
	close(j.pending)
	j.pending = nil
	return err
}

func (j *jwks) update(ctx context.Context) error {
	if j.discovery != nil {
		u, err := j.discovery.keysURL(ctx)
		if err != nil {
			return err
		}
		j.client.url = u
	}
	body, err := j.client.get(ctx)
	if err != nil || (j.body != nil && bytes.Equal(body, j.body)) {
		return err
	}
	keys, skipped, err := parseJWKS(body)
	if err != nil {
		return err
	}
	j.body = body
	j.publish(keys)
	j.logger.Info("JWKS loaded", "keys", describe(keys), "skipped", len(skipped))
	for _, err := range skipped {
		if !errors.Is(err, errOtherUse) {
			j.logger.Warn("JWKS contains an invalid key, which is ignored", "err", err)
			break
		}
	}
	return nil
}

func (j *jwks) close() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.closed = true
	if j.pending != nil {
		close(j.pending)
		j.pending = nil
	}
}

// await refreshes the keys for a token with an unknown kid. It returns nil when
// found reports true, or when a fetch that started after the kid was first seen
// has succeeded, which proves that the provider does not have the key. Otherwise
// the error matches parley.Unavailable.
func (j *jwks) await(keyID string, found func() bool) error {
	deadline := time.Now().Add(missWait)
	j.mu.Lock()
	defer j.mu.Unlock()
	seen := j.noteMiss(keyID)
	for waited := false; ; waited = true {
		done, err := j.nextFetch(seen, waited)
		if done != nil {
			j.waiters++
		}
		j.mu.Unlock()
		if done != nil {
			select {
			case <-done:
			case <-time.After(time.Until(deadline)):
				err = errJWKSPending
			}
		}
		ok := found() // even without waiting: a fetch may have ended just before await
		j.mu.Lock()
		if done != nil {
			j.waiters--
		}
		if ok {
			delete(j.misses, keyID)
			return nil
		}
		if done == nil || err != nil {
			return err
		}
	}
}

// noteMiss returns the number of fetches started when keyID was first seen.
func (j *jwks) noteMiss(keyID string) uint64 {
	seen, ok := j.misses[keyID]
	if !ok {
		if len(j.misses) >= missesMax {
			clear(j.misses)
		}
		seen = j.started
		j.misses[keyID] = seen
	}
	return seen
}

// nextFetch returns a channel that is closed when a fetch ends, requesting one
// if the rate limit allows. A nil channel means that there is nothing to wait
// for, and the error is then the result of await.
func (j *jwks) nextFetch(seen uint64, waited bool) (<-chan struct{}, error) {
	now := time.Now()
	down := j.pending == nil && j.good != j.started
	absent := j.good > seen && !down
	switch {
	case j.closed, down && waited:
		return nil, errJWKSDown
	case absent && (waited || (j.pending == nil && now.Sub(j.lastAt) < missInterval)):
		return nil, nil
	case j.waiters >= missWaitersMax:
		return nil, errJWKSPending
	case j.pending != nil:
		return j.pending, nil
	}
	// Rechecking a kid that is known to be absent is limited above, and does not
	// use up the burst: a client with a stale token cannot delay a key rotation.
	if !absent {
		ahead := max(j.budget.Sub(now), 0)
		if ahead > (missBurst-1)*missInterval {
			if down {
				return nil, errJWKSDown
			}
			return nil, errJWKSLimited
		}
		j.budget = now.Add(ahead + missInterval)
	}
	j.pending = make(chan struct{})
	j.wake <- struct{}{} // empty, because fetch drains it and pending was nil
	return j.pending, nil
}
