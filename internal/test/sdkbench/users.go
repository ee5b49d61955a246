package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/bench"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/server"
)

const (
	bodySize  = 200
	readAfter = 100 * time.Millisecond
	patience  = 30 * time.Second // for connecting, and for the last ticks
)

// user is an app with one direct conversation.
type user struct {
	load         *load
	name         string
	client       *client.Client
	peer         *user
	conversation parley.ConversationID
	answered     chan struct{} // has a value after an acknowledgement

	// Guarded by load.mu.
	pending    int        // sends without an acknowledgement
	last, tick parley.Seq // the user's last message, and the read tick that they see
	unticked   []reading  // the peer's calls of MarkRead that the tick does not show yet
}

type reading struct {
	seq parley.Seq
	at  time.Time
}

// connect spreads the users over the servers, and creates their conversations.
func (l *load) connect(ctx context.Context, servers server.Group, via transport) error {
	setup, cancel := context.WithTimeout(ctx, patience+time.Duration(l.users)*100*time.Millisecond)
	defer cancel()
	for i := range l.users {
		s, name := servers[i%len(servers)], fmt.Sprint("user", i)
		c, err := client.Open(client.Options{
			URL:   via.url("ws", s) + "/ws",
			TLS:   via.config,
			Token: func(ctx context.Context) (string, error) { return via.token(ctx, s, name) },
		})
		if err != nil {
			return err
		}
		l.all = append(l.all, &user{load: l, name: name, client: c, answered: make(chan struct{}, 1)})
		for synced := false; !synced; {
			e, err := c.Next(setup)
			if err != nil {
				return fmt.Errorf("connect %s: %w", name, err)
			}
			state, _ := e.(client.Connection)
			synced = state.Synced
		}
	}
	for i, u := range l.all {
		u.peer = l.all[i^1]
		v, err := u.client.CreateDirect(setup, u.peer.name)
		if err != nil {
			return fmt.Errorf("create the conversation of %s: %w", u.name, err)
		}
		u.conversation = v.ID
		l.running.Go(func() {
			for e := range u.client.Events(ctx) {
				u.check(u.handle(e))
			}
		})
	}
	return nil
}

func (l *load) close() {
	l.fail(client.ErrClosed)
	for _, u := range l.all {
		l.running.Go(func() { _ = u.client.Close() }) // the result is known by now
	}
	l.running.Wait()
}

// check ends the run after an error.
func (u *user) check(err error) {
	if err != nil {
		u.load.fail(fmt.Errorf("%s: %w", u.name, err))
	}
}

// send sends a message that begins with the time at which it was due.
func (u *user) send(due time.Time) {
	u.load.mu.Lock()
	u.pending++
	u.load.mu.Unlock()
	_, err := u.client.SendText(u.conversation, fmt.Sprintf("%d %s", due.UnixNano(), filler())[:bodySize])
	u.check(err)
}

// prose is generated chat in ASCII, so that it can be cut anywhere.
var prose = string(slices.DeleteFunc(slices.Clone(bench.Text()), func(b byte) bool { return b >= utf8.RuneSelf }))

func filler() string { return prose[rand.IntN(len(prose)-bodySize):][:bodySize] }

func (u *user) awaitAcknowledgement(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-u.answered:
	}
}

func (u *user) handle(e client.Event) error {
	l, now := u.load, time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	switch e := e.(type) {
	case client.DraftChanged:
		u.pending, u.last = u.pending-1, max(u.last, e.Draft.Seq)
		if l.inWindow(now) {
			l.acknowledged++
		}
		select {
		case u.answered <- struct{}{}:
		default:
		}
		return e.Draft.Err()
	case client.Received:
		for _, m := range e.Messages {
			if m.From != u.peer.name || m.Kind != parley.KindText {
				continue
			}
			text, _, _ := strings.Cut(m.Text(), " ")
			nanos, err := strconv.ParseInt(text, 10, 64)
			if err != nil {
				return err
			}
			if due := time.Unix(0, nanos); l.inWindow(due) {
				l.deliveries = append(l.deliveries, now.Sub(due))
			}
			time.AfterFunc(readAfter, func() { u.read(m.Seq) })
		}
	case client.Changed:
		u.tick = e.Conversation.Ticks.Read
		for ; len(u.unticked) > 0 && u.unticked[0].seq <= u.tick; u.unticked = u.unticked[1:] {
			if at := u.unticked[0].at; l.inWindow(at) {
				l.ticks = append(l.ticks, now.Sub(at))
			}
		}
	case client.Stopped:
		return e.Err
	}
	return nil
}

func (u *user) read(seq parley.Seq) {
	u.load.mu.Lock()
	if seq > u.peer.tick { // the timer of a later message may have run first
		u.peer.unticked = append(u.peer.unticked, reading{seq, time.Now()})
	}
	u.load.mu.Unlock()
	u.check(u.client.MarkRead(u.conversation, seq))
}

// awaitTicks waits until every sender sees the read tick of their last message.
func (l *load) awaitTicks(ctx context.Context) error {
	for deadline := time.Now().Add(patience); ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		if err := l.missingTick(); err == nil || time.Now().After(deadline) {
			return err
		}
	}
	return context.Cause(ctx)
}

func (l *load) missingTick() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.IndexFunc(l.all, func(u *user) bool { return u.pending > 0 || u.tick < u.last }); i >= 0 {
		u := l.all[i]
		return fmt.Errorf("%s has %d unacknowledged sends, and the read tick at %d of %d", u.name, u.pending, u.tick, u.last)
	}
	if !l.finished {
		return errors.New("the sender is behind its schedule")
	}
	return nil
}
