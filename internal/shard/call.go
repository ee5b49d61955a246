package shard

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/base/yield"
)

// Path is the prefix of the calls' URLs.
const Path = "/cluster/call/"

const (
	rangeHeader = "Parley-Range" // the partitions that the caller believes the shard to own
	codeHeader  = "Parley-Code"  // of a failed call

	bodyMax = 64 << 20
	callMax = 30 * time.Second // for a caller without a deadline
)

// A procedure is a Method without type parameters, so that its code is compiled once and not for each pair of types.
// Requests and results are pointers to the Method's In and Out.
type procedure struct {
	name     string
	once     bool
	optional bool
	in, out  reflect.Type
}

// A serveFunc reads a request and fills in its result.
type serveFunc func(ctx context.Context, in, out any) error

type handler struct {
	procedure
	serve serveFunc
}

func (m procedure) handle(p *Peers, f serveFunc) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.handlers[m.name] = handler{m, f}
}

// remote serves an encoded request.
func (h handler) remote(ctx context.Context, r io.Reader) ([]byte, error) {
	body, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}
	in, out := reflect.New(h.in).Interface(), reflect.New(h.out).Interface()
	if err := decode(body, in); err != nil {
		return nil, err
	}
	if err := h.serve(ctx, in, out); err != nil {
		return nil, err
	}
	return encode(out)
}

// ErrStopped says that a leader has stopped serving, and may have carried out the call.
var ErrStopped = fmt.Errorf("%w: the shard's leader has stopped", parley.Unavailable)

func (m procedure) handleDuring(term context.Context, p *Peers, f serveFunc) {
	m.handle(p, func(ctx context.Context, in, out any) (err error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(term, cancel)()
		if term.Err() == nil {
			err = f(ctx, in, out)
		}
		switch {
		case term.Err() == nil:
			return err
		case m.once:
			return ErrStopped
		}
		return fmt.Errorf("%w: %w", parley.Stopping, ErrStopped)
	})
}

func (m procedure) each(ctx context.Context, p *Peers, want Set, ask func(Range) any, got func(Range, any)) error {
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
		cover   func(within Range, first bool) (own, others bool)
	)
	giveUp := time.Now().Add(hold)
	one := func(r Range) {
		mu.Lock()
		in := ask(r)
		mu.Unlock()
		out := reflect.New(m.out).Interface()
		again, err := m.attempt(ctx, p, r, in, out)
		if again && ctx.Err() == nil && time.Now().Before(giveUp) {
			mu.Lock()
			for p := r.From; p < r.To; p++ {
				retried.Add(p)
			}
			mu.Unlock()
			time.Sleep(retryPause)
			cover(r, false)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		if errors.Is(err, ErrUnreachable) && retried.Meets(r) { // it would say that nothing was sent
			err = unavailable(r, "its leader has stopped answering")
		}
		failed = errors.Join(failed, err)
		if err == nil {
			got(r, out)
		}
	}
	// The caller itself serves its own shard's part of the first attempt, and gives up its worker only after that.
	cover = func(within Range, first bool) (own, others bool) {
		for _, r := range p.Map().With(within) {
			switch {
			case !within.Has(r.From) || !want.Meets(r):
			case p.node.simulation != nil:
				one(r)
			case first && r == p.own:
				own = true
			default:
				others = true
				running.Go(func() { one(r) })
			}
		}
		return own, others
	}
	own, others := cover(Range{To: parley.PartitionID(p.Map().Partitions())}, true)
	if own {
		one(p.own)
	}
	if others {
		defer yield.Park(ctx, yield.Call).Resume()
	}
	running.Wait()
	return failed
}

// attempt makes one call, and reports whether it may be repeated.
func (m procedure) attempt(ctx context.Context, p *Peers, r Range, in, out any) (again bool, err error) {
	if r == p.own {
		h := p.handler(m.name)
		if h.in != m.in || h.out != m.out {
			return !m.optional, fmt.Errorf("%w: the shard does not serve %s yet", parley.Unavailable, m.name)
		}
		return false, h.serve(ctx, in, out)
	}
	began := time.Now()
	again, err = m.post(ctx, p.node, Host(r.From), r, in, out)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) && time.Since(began) >= hold {
		p.node.timedOut(r.From, began)
	}
	return again, err
}

// post sends a call to a host of the node's transport, which must serve the range.
func (m procedure) post(ctx context.Context, n *Node, host string, r Range, in, out any) (again bool, err error) {
	body, err := encode(in)
	if err != nil {
		return false, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+host+Path+m.name, bytes.NewReader(body))
	if err != nil {
		return false, err
	}
	request.Header.Set(rangeHeader, r.String())
	response, err := n.transport.RoundTrip(request)
	if errors.Is(err, ErrUnreachable) {
		return false, err
	} else if err != nil {
		return !m.once, unavailable(r, err.Error())
	}
	defer func() { _ = response.Body.Close() }() // all that matters has been read
	answer, err := io.ReadAll(io.LimitReader(response.Body, bodyMax))
	code, notCoded := strconv.Atoi(response.Header.Get(codeHeader))
	switch text := strings.TrimSpace(string(answer)); {
	case err != nil:
		return !m.once, unavailable(r, err.Error())
	case response.StatusCode == http.StatusOK:
		return false, decode(answer, out)
	case response.StatusCode == http.StatusNotFound && m.optional:
		return false, unavailable(r, text)
	case notCoded != nil: // it has another range, or no longer leads, and has not run the method
		return true, unavailable(r, text)
	default:
		return !m.once && parley.Code(code) == parley.Stopping, &remoteError{parley.Code(code), text}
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
	} else if h.serve == nil {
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
