package bench

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/bench/sockets"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/wire"
)

const (
	fleetBodySize = 200
	fleetAtOnce   = 128 // users who are set up at once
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

	mu       sync.Mutex    // held while a reply is awaited
	session  *fleetSession // during online
	number   uint32        // of the session's last message in next
	receipts int           // that the session has sent since its last confirmed one
	marked   time.Time     // when the first of them was sent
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
		return eachUser(ctx, len(u.all), fleetAtOnce, create, func(ctx context.Context, i int) (err error) {
			_, u.all[i].cursor, err = u.all[i].session.sync(ctx, nil)
			return err
		}, func(ctx context.Context, i int) error {
			_, err := u.all[i].send(ctx)
			return err
		})
	})
}

// online connects all users while f runs.
func (u *fleetUsers) online(ctx context.Context, f func() error) error {
	err := eachUser(ctx, len(u.all), fleetAtOnce, func(ctx context.Context, i int) (err error) {
		// The pairs start at different points between two confirmations, so that they do not all confirm at once.
		ahead := i / 2 % confirmEvery
		u.all[i].number, u.all[i].receipts = 0, ahead
		u.all[i].marked = time.Now().Add(-confirmAfter / confirmEvery * time.Duration(ahead))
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
	return dialSession(ctx, url, o)
}

// comeBack logs a user in, and syncs two changed conversations.
func (u *fleetUsers) comeBack(ctx context.Context, n int, _ func(time.Time)) error {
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

// message sends one within a pair of users, and the recipient's delivery receipt.
func (u *fleetUsers) message(ctx context.Context, n int, delivered func(time.Time)) error {
	i := 2 * n % len(u.all)
	pushed, err := u.deliver(ctx, i)
	if err != nil {
		return err
	}
	delivered(pushed.at)
	to := &u.all[i+1]
	receipt := &wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: u.all[i].next, Delivered: pushed.seq}}}}
	to.mu.Lock()
	defer to.mu.Unlock()
	if !to.confirms(time.Now()) {
		return to.session.conn.Write(receipt)
	}
	_, err = to.session.call(ctx, receipt)
	return err
}

// confirms counts a receipt, and reports whether it asks for a reply. mu is held.
func (u *fleetUser) confirms(now time.Time) bool {
	if u.receipts == 0 {
		u.marked = now
	}
	u.receipts++
	if u.receipts < confirmEvery && now.Sub(u.marked) < confirmAfter {
		return false
	}
	u.receipts = 0
	return true
}

// deliver sends a message from a user to the next one, and returns its push.
func (u *fleetUsers) deliver(ctx context.Context, i int) (pushed fleetPush, err error) {
	from := &u.all[i]
	from.mu.Lock()
	defer from.mu.Unlock()
	seq, err := from.send(ctx)
	if err != nil {
		return pushed, err
	}
	select {
	case pushed = <-u.all[i+1].session.messages:
		if pushed.seq != seq {
			err = fmt.Errorf("message %d was acknowledged, and %d was pushed", seq, pushed.seq)
		}
	case <-time.After(fleetPatience):
		err = fmt.Errorf("message %d was not pushed to %s", seq, sockets.UserName(i+1))
	case <-ctx.Done():
		err = ctx.Err()
	}
	return pushed, err
}

func (u *fleetUser) send(ctx context.Context) (seq uint64, err error) {
	u.number++
	m, err := u.session.call(ctx, &wire.Request{Send: &wire.Send{
		Conversation: u.next, Stream: u.session.conn.Welcome().Stream, Number: u.number, Kind: wire.Kind_KIND_TEXT, Text: fleetBody,
	}})
	return m.GetSent().GetSeq(), err
}
