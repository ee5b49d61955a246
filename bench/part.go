package bench

import (
	"cmp"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"
)

// Part is another process that plays some of the users of a run, on this machine or on
// another one. Run ends it.
type Part struct {
	// Host names its machine and process, for the report.
	Host string

	child   *child // nil for one that came by itself
	stream  io.ReadWriteCloser
	orders  *gob.Encoder
	answers *gob.Decoder
}

// greeting is what a process says first.
type greeting struct {
	Commit string // both ends must draw the same lots
	Host   string
}

// role is what it is told then.
type role struct {
	Scenario Scenario
	URL      string
	ID       uint64        // of the run
	Part     int           // its number; the process that leads has 0
	Parts    int           // how many there are
	At       time.Duration // since the run began

	StuckAfter time.Duration // as in RunOptions
	Access     access
}

// answer is what came of an order. One is sent each second while there is none.
type answer struct {
	Busy    bool
	Error   string
	Known   []uint64
	Account *account
}

const (
	// beatEvery is how often a process that plays a part says that it is there.
	beatEvery = time.Second
	// silenceMax is how long one may be silent before it counts as gone.
	silenceMax = 30 * time.Second
)

// newPart greets a process at the other end of a stream.
func newPart(stream io.ReadWriteCloser) (*Part, error) {
	p := &Part{stream: stream, orders: gob.NewEncoder(stream), answers: gob.NewDecoder(stream)}
	p.patience()
	var g greeting
	if err := p.answers.Decode(&g); err != nil {
		return nil, fmt.Errorf("worker handshake: %w", err)
	}
	p.Host = g.Host
	if mine := commit(); g.Commit != mine {
		return nil, fmt.Errorf("%s runs commit %s but this process runs %s; use the same build", g.Host, g.Commit, mine)
	}
	return p, nil
}

// patience has the stream fail if the other end is silent for too long.
func (p *Part) patience() {
	if s, ok := p.stream.(interface{ SetDeadline(time.Time) error }); ok {
		_ = s.SetDeadline(time.Now().Add(silenceMax))
	}
}

// ask gives an order, and waits for what comes of it.
func (p *Part) ask(o any) (*answer, error) {
	p.patience()
	err := p.orders.Encode(o)
	for err == nil {
		var a answer
		p.patience()
		if err = p.answers.Decode(&a); err != nil {
			break
		}
		switch {
		case a.Error != "":
			return nil, fmt.Errorf("%s: %s", p.Host, a.Error)
		case !a.Busy:
			return &a, nil
		}
	}
	if p.child != nil {
		return nil, fmt.Errorf("lost worker %s and its users: %w: %s", p.Host, err, &p.child.said)
	}
	return nil, fmt.Errorf("lost worker %s and its users: %w", p.Host, err)
}

// castParts tells all of them what they play. They end when the context does.
func (r *run) castParts(ctx context.Context) error {
	errs := make([]error, len(r.With))
	var told sync.WaitGroup
	for i, p := range r.With {
		r.living.Go(func() {
			<-ctx.Done()
			_ = p.stream.Close() // what went wrong there was told
		})
		told.Go(func() {
			_, errs[i] = p.ask(&role{r.Scenario, r.URL, r.id, i + 1, r.parts, r.now(), r.stuckAfter, r.access})
		})
	}
	told.Wait()
	return cmp.Or(errs...)
}

// duplex is the standard input and output of a child.
type duplex struct {
	*child
}

func (d duplex) Read(b []byte) (int, error)  { return d.out.Read(b) }
func (d duplex) Write(b []byte) (int, error) { return d.in.Write(b) }

// Close ends the child.
func (d duplex) Close() error { return endChildren([]*child{d.child}) }

// StartParts starts processes on this machine that play users. The arguments have
// them call Play.
func StartParts(ctx context.Context, n int, executable string, arguments ...string) ([]*Part, error) {
	var parts []*Part
	for i := range n {
		c, err := startChild(ctx, executable, arguments...)
		var p *Part
		if err == nil {
			if p, err = newPart(duplex{c}); err != nil {
				err = errors.Join(err, endChildren([]*child{c}))
			}
		}
		if err != nil {
			return nil, errors.Join(err, EndParts(parts))
		}
		p.Host, p.child = fmt.Sprintf("process %d", i+2), c
		parts = append(parts, p)
	}
	return parts, nil
}

// EndParts ends processes that no Run has had.
func EndParts(parts []*Part) error {
	var errs []error
	for _, p := range parts {
		errs = append(errs, p.stream.Close())
	}
	return errors.Join(errs...)
}
