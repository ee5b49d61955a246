package bench

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/auth"
	"github.com/parleychat/parley/bench/sockets"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/wire"
)

const (
	fleetBodySize = 200
	// returnStay is how long a returning user stays connected. It covers the work that follows a login.
	returnStay = time.Second
	// fleetPatience is how long one operation may take, with its retries.
	fleetPatience = time.Minute
)

var fleetBody = strings.Repeat("x", fleetBodySize)

// fleetUsers are the users of a run. They form a ring, and each has a direct conversation with
// their nearest neighbors on both sides.
type fleetUsers struct {
	*fleetRun
	sign          func(auth.Claims) (string, error)
	logins        atomic.Int64
	syncs, listed atomic.Int64 // of returning users, and the conversations in them
	all           []fleetUser
}

type fleetUser struct {
	next   []byte // the conversation with the next user
	cursor []byte // from before the last message in that one, and in the one with the previous user

	mu      sync.Mutex    // held during a send
	session *fleetSession // during online
	number  uint32        // of the session's last message in next
}

func newFleetUsers(ctx context.Context, r *fleetRun) (*fleetUsers, error) {
	keys, err := auth.LoadKeys(filepath.Join(r.servers[0].Data(), auth.DevelopmentKeyFile))
	if err != nil {
		return nil, err
	}
	u := &fleetUsers{fleetRun: r, all: make([]fleetUser, r.Users), sign: func(c auth.Claims) (string, error) { return auth.Sign(keys[0], c) }}
	create := func(ctx context.Context, i int) error {
		for distance := r.Conversations / 2; distance > 0; distance-- {
			m, err := u.all[i].session.call(ctx, &wire.Request{Create: &wire.Create{Peer: sockets.UserName((i + distance) % r.Users)}})
			if err != nil {
				return err
			}
			u.all[i].next, u.all[i].number = m.GetState().GetConversation(), 0
			if _, err := u.all[i].send(ctx); err != nil {
				return err
			}
		}
		return nil
	}
	return u, u.online(ctx, func() error {
		return u.each(ctx, create, func(ctx context.Context, i int) (err error) {
			_, u.all[i].cursor, err = u.all[i].session.sync(ctx, nil)
			return err
		}, func(ctx context.Context, i int) error {
			_, err := u.all[i].send(ctx)
			return err
		})
	})
}

// each takes all users through one step after the other, some users at a time.
func (u *fleetUsers) each(ctx context.Context, steps ...func(ctx context.Context, i int) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	for _, step := range steps {
		var next atomic.Int64
		var workers sync.WaitGroup
		for range 128 {
			workers.Go(func() {
				for i := int(next.Add(1)) - 1; i < len(u.all) && ctx.Err() == nil; i = int(next.Add(1)) - 1 {
					if err := step(ctx, i); err != nil {
						fail(fmt.Errorf("%s: %w", sockets.UserName(i), err))
					}
				}
			})
		}
		workers.Wait()
	}
	return context.Cause(ctx)
}

// online connects all users while f runs.
func (u *fleetUsers) online(ctx context.Context, f func() error) error {
	err := u.each(ctx, func(ctx context.Context, i int) (err error) {
		u.all[i].number = 0
		u.all[i].session, err = u.login(ctx, i)
		return err
	})
	if err == nil {
		err = f()
	}
	for i := range u.all {
		if s := u.all[i].session; s != nil {
			s.close()
		}
		u.all[i].session = nil
	}
	return err
}

// login uses a new token each time, because servers cache the ones that they have verified.
func (u *fleetUsers) login(ctx context.Context, i int) (*fleetSession, error) {
	token, err := u.sign(auth.Claims{
		Subject: sockets.UserName(i),
		Expires: time.Now().Add(time.Hour + time.Duration(u.logins.Add(1))*time.Second),
	})
	if err != nil {
		return nil, err
	}
	o, url := client.DialOptions{Token: token, TLS: u.clientTLS}, u.servers[i/2%len(u.servers)].URL()
	if binary.LittleEndian.PutUint64(o.DeviceID[:], uint64(i)+1); i%2 == 1 { // a pair is on different nodes
		url = u.servers[(i/2+1)%len(u.servers)].URL()
	}
	if u.TLS {
		url = "wss" + strings.TrimPrefix(url, "ws")
	}
	ctx, cancel := context.WithTimeout(ctx, fleetPatience)
	defer cancel()
	for {
		conn, err := client.Dial(ctx, url, o)
		if err == nil {
			s := &fleetSession{conn: conn, replies: make(chan *wire.ServerMessage, 1), messages: make(chan uint64, 1), ended: make(chan struct{})}
			go s.read()
			return s, nil
		} else if sleep(ctx, 200*time.Millisecond) != nil {
			return nil, err
		}
	}
}

// comeBack logs a user in, and syncs two changed conversations.
func (u *fleetUsers) comeBack(ctx context.Context, n int) error {
	i := n % len(u.all)
	s, err := u.login(ctx, i)
	if err != nil {
		return err
	}
	defer s.close()
	changed, _, err := s.sync(ctx, u.all[i].cursor)
	if err != nil {
		return err
	}
	u.syncs.Add(1)
	u.listed.Add(int64(len(changed)))
	for _, c := range [][]byte{u.all[i].next, u.all[(i+len(u.all)-1)%len(u.all)].next} {
		if !slices.ContainsFunc(changed, func(s *wire.State) bool { return bytes.Equal(s.Conversation, c) }) {
			return fmt.Errorf("the sync of %s omits the changed conversation %x", sockets.UserName(i), c)
		}
	}
	return sleep(ctx, returnStay)
}

// message sends one within a pair of users. The recipient acknowledges it, as in the spread shape.
func (u *fleetUsers) message(ctx context.Context, n int) error {
	i := 2 * n % len(u.all)
	from, to := &u.all[i], u.all[i+1].session
	from.mu.Lock()
	defer from.mu.Unlock()
	seq, err := from.send(ctx)
	if err != nil {
		return err
	}
	select {
	case pushed := <-to.messages:
		if pushed != seq {
			return fmt.Errorf("message %d was acknowledged, and %d was pushed", seq, pushed)
		}
	case <-time.After(fleetPatience):
		return fmt.Errorf("message %d was not pushed to %s", seq, sockets.UserName(i+1))
	case <-ctx.Done():
		return ctx.Err()
	}
	return to.conn.Write(&wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: from.next, Delivered: seq}}}})
}

func (u *fleetUser) send(ctx context.Context) (seq uint64, err error) {
	u.number++
	m, err := u.session.call(ctx, &wire.Request{Send: &wire.Send{
		Conversation: u.next, Stream: u.session.conn.Welcome().Stream, Number: u.number, Kind: wire.Kind_KIND_TEXT, Text: fleetBody,
	}})
	return m.GetSent().GetSeq(), err
}

// fleetSession is a connection with one request in flight.
type fleetSession struct {
	conn     *client.Conn
	replies  chan *wire.ServerMessage
	messages chan uint64 // the sequence of a pushed message; further ones are dropped while it is full
	ended    chan struct{}
	err      error // set when ended is closed
}

func (s *fleetSession) read() {
	defer close(s.ended)
	for s.err == nil {
		var batch []*wire.ServerMessage
		batch, s.err = s.conn.Read()
		for _, m := range batch {
			if m.Message != nil && len(s.messages) == 0 {
				s.messages <- m.Message.Seq
			} else if m.ReplyTo != 0 && len(s.replies) == 0 {
				own := new(wire.ServerMessage)
				b, err := m.MarshalVT()
				s.err = cmp.Or(err, own.UnmarshalVT(b))
				s.replies <- own
			}
		}
	}
}

func (s *fleetSession) close() {
	_ = s.conn.Close() // nothing is in flight
	<-s.ended
}

// call repeats a request after an error that allows it.
func (s *fleetSession) call(ctx context.Context, q *wire.Request) (*wire.ServerMessage, error) {
	ctx, cancel := context.WithTimeout(ctx, fleetPatience)
	defer cancel()
	for q.Id = 1; ; {
		if err := s.conn.Write(q); err != nil {
			return nil, err
		}
		select {
		case m := <-s.replies:
			if m.Error == nil {
				return m, nil
			} else if code := parley.Code(m.Error.Code); !code.Retry() ||
				sleep(ctx, time.Duration(max(m.Error.RetryAfterMs, 50))*time.Millisecond) != nil {
				return nil, fmt.Errorf("%w: %s", code, m.Error.Message)
			}
		case <-s.ended:
			return nil, s.err
		case <-ctx.Done():
			return nil, ctx.Err()
		}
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

// openLoop starts operations at random moments, however long each takes.
type openLoop struct {
	ctx      context.Context // ends with the first error
	fail     context.CancelCauseFunc
	stopping atomic.Bool
	running  sync.WaitGroup
	done     atomic.Int64
}

// openLoopMax limits the operations in progress. Beyond it the rate falls, which the report shows.
const openLoopMax = 1000

func startOpenLoop(ctx context.Context, rate float64, operation func(ctx context.Context, n int) error) *openLoop {
	l, slots := new(openLoop), make(chan struct{}, openLoopMax)
	l.ctx, l.fail = context.WithCancelCause(ctx)
	l.running.Go(func() {
		for n, at := 0, time.Now(); sleep(l.ctx, time.Until(at)) == nil && !l.stopping.Load(); n++ {
			at = at.Add(time.Duration(rand.ExpFloat64() / rate * float64(time.Second)))
			slots <- struct{}{}
			l.running.Go(func() {
				if err := operation(l.ctx, n); err != nil {
					l.fail(err)
				}
				l.done.Add(1)
				<-slots
			})
		}
	})
	return l
}

// stop waits for the operations in progress, and returns the first error.
func (l *openLoop) stop() error {
	defer l.fail(nil)
	l.stopping.Store(true)
	l.running.Wait()
	return context.Cause(l.ctx)
}
