package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"
)

// place is where one process of a server runs, and the next when that has ended.
type place struct {
	name     string
	args     []string
	socket   *os.File      // that clients connect to: the process has it as 3; nil for the store
	patience time.Duration // a process that is told to end has so long
	upgrades chan upgrade

	// Owned by whoever keeps the place.
	binary binary
	first  *process

	mu   sync.Mutex // guards below
	runs []*process // one, or also that which takes its place
}

// upgrade asks for a process of another binary.
type upgrade struct {
	to   binary
	done chan<- error
}

func newPlace(name string, args []string, socket *os.File, patience time.Duration) *place {
	return &place{name: name, args: args, socket: socket, patience: patience, upgrades: make(chan upgrade)}
}

var errNotReady = errors.New("process exited before it was ready")

// open starts the first process.
func (p *place) open(b binary) (err error) {
	p.binary = b
	p.first, err = p.start(b)
	return err
}

// keep has a process run until ctx ends, and then stops it in good order. Its
// error says that not even the first one became ready, or that the stop failed.
func (p *place) keep(ctx context.Context) error {
	now, pause := p.first, pause{}
	for {
		pause.began()
		select {
		case <-ctx.Done():
		case u := <-p.upgrades:
			next, err := p.replace(ctx, now, u.to)
			now = next
			u.done <- err
			continue
		case <-now.ended:
		}
		if ctx.Err() != nil {
			return p.end(now)
		}
		if !p.first.wasReady() {
			return fmt.Errorf("%s: %w: %s", p.name, errNotReady, now.status())
		}
		slog.Error("process exited; restarting it", "process", p.name, "status", now.status())
		if !pause.wait(ctx) {
			return nil
		}
		if next, err := p.start(p.binary); err == nil {
			now = next
		} else {
			slog.Error("cannot start process", "process", p.name, "err", err)
		}
	}
}

// end stops the process in good order, when none is to follow.
func (p *place) end(now *process) error {
	if p.socket != nil {
		_ = p.socket.Close() // the process is alone with it now
	}
	now.last(p.patience)
	if now.wasReady() && !now.cmd.ProcessState.Success() {
		return fmt.Errorf("%s: the stop failed (%s); its log lines have the cause", p.name, now.status())
	}
	return nil
}

// pause is the time between two processes of a place. It doubles where they end soon.
type pause struct {
	last  time.Duration
	since time.Time
}

const (
	pauseFirst = 100 * time.Millisecond
	pauseMost  = 5 * time.Second
	longLife   = 10 * time.Second
)

// began notes that a process runs.
func (p *pause) began() { p.since = time.Now() }

// wait is false when ctx ends before the next process is due.
func (p *pause) wait(ctx context.Context) bool {
	if p.last = min(2*p.last, pauseMost); p.last == 0 || time.Since(p.since) > longLife {
		p.last = pauseFirst
	}
	select {
	case <-time.After(p.last):
		return true
	case <-ctx.Done():
		return false
	}
}

// gatewayTimeout is how long the next gateway may take to reach the store.
const gatewayTimeout = time.Minute

// replace has a process of another binary take the place of one, and returns the one
// that runs. Where the next does not become ready, the place keeps its binary.
//
// A gateway goes when the next one is there. The folder of the store is for one
// alone, so that one goes first.
func (p *place) replace(ctx context.Context, now *process, to binary) (*process, error) {
	if p.socket == nil {
		return p.replaceStore(ctx, now, to)
	}
	next, err := p.start(to)
	if err != nil {
		return now, err
	}
	ctx, cancel := context.WithTimeout(ctx, gatewayTimeout)
	defer cancel()
	if err := next.awaitReady(ctx, p.patience); err != nil {
		return now, err
	}
	p.binary = to
	now.replaced(p.patience)
	return next, nil
}

func (p *place) replaceStore(ctx context.Context, now *process, to binary) (*process, error) {
	now.replaced(p.patience)
	next, err := p.start(to)
	if err != nil {
		return now, err
	}
	if err := next.awaitReady(ctx, p.patience); err != nil {
		return next, err // it has ended: one of the old binary follows
	}
	p.binary = to
	return next, nil
}

// start runs the next process.
func (p *place) start(b binary) (*process, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	next, err := startProcess(b, p.args, p.socket)
	if err == nil {
		p.runs = append(slices.DeleteFunc(p.runs, (*process).hasEnded), next)
	}
	return next, err
}

// kill ends all processes of the place at once.
func (p *place) kill() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, one := range p.runs {
		one.kill()
	}
}
