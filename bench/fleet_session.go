package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/wire"
)

// The wait before a refused request is repeated doubles between these.
const (
	sessionBackoffMin = 50 * time.Millisecond
	sessionBackoffMax = 2 * time.Second
)

// fleetPush is a message that a session has received.
type fleetPush struct {
	seq uint64
	at  time.Time
}

// fleetSession is a connection whose requests wait for their replies. Several goroutines may call at once.
type fleetSession struct {
	conn     *client.Conn
	messages chan fleetPush // further ones are dropped while it is full
	ended    chan struct{}
	err      error // set when ended is closed
	refused  atomic.Int64

	mu      sync.Mutex // guards below
	lastID  uint32
	waiting map[uint32]chan *wire.ServerMessage
}

// dialSession repeats a failed dial for fleetPatience.
func dialSession(ctx context.Context, url string, o client.DialOptions) (*fleetSession, error) {
	ctx, cancel := context.WithTimeout(ctx, fleetPatience)
	defer cancel()
	for {
		conn, err := client.Dial(ctx, url, o)
		if err == nil {
			s := &fleetSession{
				conn: conn, messages: make(chan fleetPush, 1), ended: make(chan struct{}), waiting: map[uint32]chan *wire.ServerMessage{},
			}
			go s.read()
			return s, nil
		} else if sleep(ctx, 200*time.Millisecond) != nil {
			return nil, err
		}
	}
}

func (s *fleetSession) read() {
	defer close(s.ended)
	for s.err == nil {
		var batch []*wire.ServerMessage
		batch, s.err = s.conn.Read()
		for _, m := range batch {
			if m.Message != nil && len(s.messages) == 0 {
				s.messages <- fleetPush{m.Message.Seq, time.Now()}
			} else if reply := s.forget(m.ReplyTo); reply != nil {
				own := new(wire.ServerMessage)
				b, err := m.MarshalVT()
				s.err = cmp.Or(s.err, err, own.UnmarshalVT(b))
				reply <- own
			}
		}
	}
}

// forget returns the channel that waits for the reply to a request, or nil.
func (s *fleetSession) forget(id uint32) chan *wire.ServerMessage {
	s.mu.Lock()
	defer s.mu.Unlock()
	reply := s.waiting[id]
	delete(s.waiting, id)
	return reply
}

func (s *fleetSession) close() {
	_ = s.conn.Close() // no reply is awaited
	<-s.ended
}

// call repeats a request after an error that allows it.
func (s *fleetSession) call(ctx context.Context, q *wire.Request) (*wire.ServerMessage, error) {
	ctx, cancel := context.WithTimeout(ctx, fleetPatience)
	defer cancel()
	for backoff := sessionBackoffMin; ; backoff = min(2*backoff, sessionBackoffMax) {
		m, err := s.ask(ctx, q)
		if err != nil || m.Error == nil {
			return m, err
		}
		s.refused.Add(1)
		code := parley.Code(m.Error.Code)
		if !code.Retry() || sleep(ctx, max(time.Duration(m.Error.RetryAfterMs)*time.Millisecond, backoff)) != nil {
			return nil, fmt.Errorf("%w: %s", code, m.Error.Message)
		}
	}
}

// ask sends a request once, and returns its reply.
func (s *fleetSession) ask(ctx context.Context, q *wire.Request) (*wire.ServerMessage, error) {
	reply := make(chan *wire.ServerMessage, 1)
	s.mu.Lock()
	s.lastID++
	q.Id, s.waiting[s.lastID] = s.lastID, reply
	s.mu.Unlock()
	defer s.forget(q.Id)
	if err := s.conn.Write(q); err != nil {
		return nil, err
	}
	select {
	case m := <-reply:
		return m, nil
	case <-s.ended:
		return nil, s.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// sync reads pages until a listing that every shard has answered ends.
func (s *fleetSession) sync(ctx context.Context, cursor []byte) (states []*wire.State, next []byte, err error) {
	for range 100 {
		m, err := s.call(ctx, &wire.Request{Sync: &wire.Sync{Cursor: cursor}})
		if err != nil {
			return nil, nil, err
		}
		p := m.GetSyncPage()
		states, cursor = append(states, p.GetStates()...), p.GetCursor()
		if !p.GetMore() && !p.GetUnavailable() {
			return states, cursor, nil
		}
	}
	return nil, nil, errors.New("a sync is incomplete after 100 pages")
}

// eachUser takes all users through one step after the other, some users at a time.
func eachUser(ctx context.Context, users, atOnce int, steps ...func(ctx context.Context, i int) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	for _, step := range steps {
		var next atomic.Int64
		var workers sync.WaitGroup
		for range atOnce {
			workers.Go(func() {
				for i := int(next.Add(1)) - 1; i < users && ctx.Err() == nil; i = int(next.Add(1)) - 1 {
					if err := step(ctx, i); err != nil {
						fail(fmt.Errorf("user %d: %w", i, err))
					}
				}
			})
		}
		workers.Wait()
	}
	return context.Cause(ctx)
}
