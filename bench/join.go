package bench

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/wire"
)

// patience bounds how long users and conversations may take to be made.
func (r *run) patience(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, time.Minute+time.Duration(len(r.users)+len(r.conversations))*20*time.Millisecond)
}

// join makes the users known to the server, and returns the streams of their outboxes.
func (r *run) join(ctx context.Context) ([]uint64, error) {
	token, err := r.tokens()
	if err != nil {
		return nil, err
	}
	ctx, cancel := r.patience(ctx)
	defer cancel()
	if err := r.eachUser("users", func(u *user) error { return u.join(ctx, token) }); err != nil {
		return nil, err
	}
	streams := make([]uint64, len(r.users))
	for i, u := range r.users {
		streams[i] = u.stream
	}
	return streams, nil
}

// tokens signs tokens if this process can read the server's key, which saves a connection for each user. Otherwise it asks the server.
func (r *run) tokens() (func(context.Context, string) (string, error), error) {
	keys, err := auth.LoadKeys(r.access.KeyFile)
	if err != nil {
		return devTokens(r.URL)
	}
	return func(_ context.Context, user string) (string, error) {
		return auth.Sign(keys[0], auth.Claims{Subject: user, Expires: time.Now().Add(24 * time.Hour)})
	}, nil
}

// found makes the conversations, and returns where they are.
func (r *run) found(ctx context.Context) ([]uint64, error) {
	ctx, cancel := r.patience(ctx)
	defer cancel()
	err := r.eachUser("conversations", func(u *user) error { return u.found(ctx) })
	return r.rooms(), err
}

// eachUser does something for every user who talks to anybody, for a few at once, until
// it fails.
func (r *run) eachUser(what string, do func(*user) error) error {
	all := slices.Concat(r.present, r.away)
	bar := newProgress(r.Progress, what, len(all))
	defer bar.end()
	var next, done atomic.Int64
	errs := make([]error, cap(r.dialers))
	var wg sync.WaitGroup
	for w := range errs {
		wg.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(all)) && errs[w] == nil; i = next.Add(1) - 1 {
				errs[w] = do(all[i])
				bar.set(int(done.Add(1)))
			}
		})
	}
	wg.Wait()
	return cmp.Or(errs...) // they mostly say the same
}

// join makes a user known to the server, which happens when he connects for the first
// time, and gets the stream of his outbox.
func (u *user) join(ctx context.Context, token func(context.Context, string) (string, error)) error {
	var err error
	if u.token, err = token(ctx, u.name()); err != nil {
		return fmt.Errorf("token: %w", err)
	}
	conn, err := u.dial(ctx)
	if err != nil {
		return fmt.Errorf("connect %s: %w", u.name(), err)
	}
	w := conn.Welcome()
	u.stream, u.frameMax, u.inFlightMax = w.Stream, int(w.FrameMax), min(int(w.RequestsMax), slotsMax)/2
	_ = conn.Close()
	switch s := &u.run.Scenario; {
	case s.InFlight > u.inFlightMax:
		return fmt.Errorf("in_flight: the server allows %d concurrent requests, half of which are reserved for watermarks", w.RequestsMax)
	case slices.Max(s.Sizes) > int(w.BodyMax):
		return fmt.Errorf("sizes: the server accepts at most %d bytes", w.BodyMax)
	}
	return nil
}

// foundsAtOnce is how many conversations a user makes at once. A server may wait for its
// log for each, and so takes a bounded number of all users.
const foundsAtOnce = 2

// found makes the conversations of which he is the first member.
func (u *user) found(ctx context.Context) error {
	if len(u.founds) == 0 {
		return nil
	}
	conn, err := u.dial(ctx)
	if err != nil {
		return fmt.Errorf("connect %s: %w", u.name(), err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	for left := u.founds; len(left) > 0; {
		some := left[:min(foundsAtOnce, len(left))]
		again, err := u.create(conn, some)
		if err != nil {
			return fmt.Errorf("%s: create conversations: %w", u.name(), err)
		}
		left = append(again, left[len(some):]...)
		if len(again) > 0 {
			time.Sleep(backOff)
		}
	}
	return nil
}

// create makes some conversations, and returns those for which the server has no room
// now.
func (u *user) create(conn *client.Conn, some []int32) (again []int32, err error) {
	for i, of := range some {
		if err := conn.Write(&wire.Request{Id: uint32(i) + 1, Create: u.creation(of)}); err != nil {
			return nil, err
		}
	}
	for answers := 0; answers < len(some); {
		messages, err := conn.Read()
		if err != nil {
			return nil, err
		}
		for _, m := range messages {
			if m.ReplyTo == 0 || int(m.ReplyTo) > len(some) {
				continue
			}
			answers++
			of := some[m.ReplyTo-1]
			switch {
			case m.Error != nil && parley.Code(m.Error.Code).Retry():
				again = append(again, of)
			case m.State == nil || len(m.State.Conversation) != len(parley.ConversationID{}):
				return nil, fmt.Errorf("unexpected reply to create: %v", m)
			default:
				c := &u.run.conversations[of]
				c.id, c.base = parley.ConversationID(m.State.Conversation), m.State.Last
			}
		}
	}
	return again, nil
}

func (u *user) creation(conversation int32) *wire.Create {
	members := u.run.members[conversation][1:]
	if len(members) == 1 {
		return &wire.Create{Peer: u.run.users[members[0]].name()}
	}
	c := &wire.Create{Title: fmt.Sprintf("group %d", conversation)}
	for _, m := range members {
		c.Members = append(c.Members, u.run.users[m].name())
	}
	return c
}
