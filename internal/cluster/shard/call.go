package shard

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/mutant"
)

// Path is the prefix of the calls' URLs.
const Path = "/cluster/call/"

const (
	rangeHeader = "Parley-Range" // the partitions that the caller believes the shard to own
	codeHeader  = "Parley-Code"  // of a failed call

	bodyMax = 64 << 20
	callMax = 30 * time.Second // for a caller without a deadline
)

// Method is a call from one shard's leader to another's. In and Out are encoded with gob, which
// omits unexported fields, and turns a pointer to a zero value into nil. They must contain no
// interface. An error keeps its text and its parley.Code; one without a code becomes parley.Unavailable.
type Method[In, Out any] struct {
	Name string
	// Once says that the call must not be repeated if it may have been carried out.
	Once bool
	// Alone answers Scatter in a store that has no other shards.
	Alone func(context.Context, In) (Out, error)
}

type handler struct {
	local  any // the func(context.Context, In) (Out, error)
	remote func(ctx context.Context, in io.Reader) ([]byte, error)
}

// Handle makes f answer the method on this shard.
func (m Method[In, Out]) Handle(p *Peers, f func(context.Context, In) (Out, error)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.handlers[m.Name] = handler{f, func(ctx context.Context, r io.Reader) ([]byte, error) {
		var in In
		body, err := io.ReadAll(r)
		if err != nil {
			return nil, err
		}
		if err := decode(body, &in); err != nil {
			return nil, err
		}
		out, err := f(ctx, in)
		if err != nil {
			return nil, err
		}
		return encode(&out)
	}}
}

// ErrStopped says that a leader has stopped serving, and may have carried out the call.
var ErrStopped = fmt.Errorf("%w: the shard's leader has stopped", parley.Unavailable)

// HandleDuring is Handle for a function that is valid only during a term. The end of the term
// cancels f and discards its result, because the store may have been split meanwhile. The
// caller then asks the next leader, unless the method is Once.
func (m Method[In, Out]) HandleDuring(term context.Context, p *Peers, f func(context.Context, In) (Out, error)) {
	m.Handle(p, func(ctx context.Context, in In) (out Out, err error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(term, cancel)()
		if term.Err() == nil {
			out, err = f(ctx, in)
		}
		switch {
		case term.Err() == nil:
			return out, err
		case m.Once:
			return out, ErrStopped
		}
		return out, fmt.Errorf("%w: %w", parley.Stopping, ErrStopped)
	})
}

// Call asks the owner of a partition.
func (m Method[In, Out]) Call(ctx context.Context, p *Peers, partition parley.PartitionID, in In) (out Out, err error) {
	err = m.Each(ctx, p, SetOf(partition), func(Range) In { return in }, func(_ Range, o Out) { out = o })
	return out, err
}

// Each asks every shard that owns one of the partitions, this one included, concurrently. A shard
// answers only if it owns exactly the range that ask was given, so the answers cover each wanted
// partition once. ask and got are never called concurrently. Each waits for all shards, also
// after one has failed, and returns their errors.
func (m Method[In, Out]) Each(ctx context.Context, p *Peers, want Set, ask func(Range) In, got func(Range, Out)) error {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, callMax)
		defer cancel()
	}
	var (
		mu      sync.Mutex // guards failed, retried and the calls of ask and got
		failed  error
		retried Set // the partitions to which an earlier attempt may have been sent
		running sync.WaitGroup
		cover   func(Range)
	)
	giveUp := time.Now().Add(hold)
	one := func(r Range) {
		mu.Lock()
		in := ask(r)
		mu.Unlock()
		out, again, err := m.attempt(ctx, p, r, in)
		if again && ctx.Err() == nil && time.Now().Before(giveUp) {
			mu.Lock()
			for p := r.From; p < r.To; p++ {
				retried.Add(p)
			}
			mu.Unlock()
			time.Sleep(retryPause)
			cover(r)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		if errors.Is(err, ErrUnreachable) && retried.Meets(r) { // it would say that nothing was sent
			err = unavailable(r, "its leader has stopped answering")
		}
		failed = errors.Join(failed, err)
		if err == nil && got != nil {
			got(r, out)
		}
	}
	cover = func(within Range) {
		for _, r := range p.Map().With(within) {
			switch {
			case !within.Has(r.From) || !want.Meets(r):
			case p.node.simulation != nil:
				one(r)
			default:
				running.Go(func() { one(r) })
			}
		}
	}
	cover(Range{To: parley.PartitionID(p.Map().Partitions())})
	running.Wait()
	return failed
}

// attempt makes one call, and reports whether it may be repeated.
func (m Method[In, Out]) attempt(ctx context.Context, p *Peers, r Range, in In) (out Out, again bool, err error) {
	if r == p.own {
		f, ok := p.handler(m.Name).local.(func(context.Context, In) (Out, error))
		if !ok {
			return out, true, fmt.Errorf("%w: the shard does not serve %s yet", parley.Unavailable, m.Name)
		}
		out, err = f(ctx, in)
		return out, false, err
	}
	began := time.Now()
	out, again, err = m.post(ctx, p.node, Host(r.From), r, in)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) && time.Since(began) >= hold {
		p.node.timedOut(r.From, began)
	}
	return out, again, err
}

// post sends a call to a host of the node's transport, which must serve the range.
func (m Method[In, Out]) post(ctx context.Context, n *Node, host string, r Range, in In) (out Out, again bool, err error) {
	body, err := encode(&in)
	if err != nil {
		return out, false, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+host+Path+m.Name, bytes.NewReader(body))
	if err != nil {
		return out, false, err
	}
	request.Header.Set(rangeHeader, r.String())
	response, err := n.transport.RoundTrip(request)
	if errors.Is(err, ErrUnreachable) {
		return out, false, err
	} else if err != nil {
		return out, !m.Once, unavailable(r, err.Error())
	}
	defer func() { _ = response.Body.Close() }() // all that matters has been read
	answer, err := io.ReadAll(io.LimitReader(response.Body, bodyMax))
	code, notCoded := strconv.Atoi(response.Header.Get(codeHeader))
	switch text := strings.TrimSpace(string(answer)); {
	case err != nil:
		return out, !m.Once, unavailable(r, err.Error())
	case response.StatusCode == http.StatusOK:
		err = decode(answer, &out)
		return out, false, err
	case notCoded != nil: // it has another range, or no longer leads, and has not run the method
		return out, true, unavailable(r, text)
	default:
		return out, !m.Once && parley.Code(code) == parley.Stopping, &remoteError{parley.Code(code), text}
	}
}

func unavailable(r Range, why string) error {
	return fmt.Errorf("%w: shard %d: %s", parley.Unavailable, r.From, why)
}

type remoteError struct {
	code parley.Code
	text string
}

func (e *remoteError) Error() string { return e.text }
func (e *remoteError) Unwrap() error { return e.code }

func (p *Peers) handler(name string) handler {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.handlers[name]
}

// ServeHTTP answers the calls of other shards.
func (p *Peers) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, Path)
	h := p.handler(name)
	if r.Header.Get(rangeHeader) != p.own.String() && !mutant.On(mutant.ShardCallRangeUnchecked) {
		http.Error(w, "it owns the partitions "+p.own.String(), http.StatusMisdirectedRequest)
		return
	} else if h.remote == nil {
		http.Error(w, "it does not serve "+name, http.StatusNotFound)
		return
	}
	out, err := h.remote(r.Context(), http.MaxBytesReader(w, r.Body, bodyMax))
	if err != nil {
		code, ok := errors.AsType[parley.Code](err)
		if !ok {
			code, err = parley.Unavailable, unavailable(p.own, "the call failed")
		}
		w.Header().Set(codeHeader, strconv.Itoa(int(code)))
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	_, _ = w.Write(out) // a caller that has gone needs no answer
}
