package sim

import (
	"context"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/verify"
)

// erasure is the erasure of a guest. It takes many requests, so lives end in the middle of it.
type erasure struct {
	user     parley.Identity
	messages bool

	begun  bool
	saved  chat.Eraser // the last acknowledged position
	eraser *chat.Eraser
}

// erase begins an erasure, or does some of its steps.
func (g *guests) erase(ctx context.Context, s *chat.Service) error {
	if g.erasure == nil {
		g.erasure = &erasure{user: g.draw(), messages: !g.chance(4)}
	}
	x, i := g.erasure, slices.Index(g.users[:], g.erasure.user)
	if x.eraser == nil || x.eraser.Service != s {
		e := &chat.Eraser{Service: s, User: x.user, Messages: x.messages}
		if g.chance(2) { // or from the start
			e.Conversation, e.Seq = x.saved.Conversation, x.saved.Seq
		}
		if err := e.Begin(ctx); !g.heard(err) {
			return err
		}
		if x.begun {
			g.w.figures.Resumed++
		} else {
			x.begun = true
		}
		x.eraser = e
	}
	done, err := x.eraser.Step(ctx)
	if !g.heard(err) {
		return err
	}
	x.saved = *x.eraser
	if !done {
		return nil
	}
	if err := s.Erase(ctx, x.user, x.messages); !g.heard(err) {
		return err
	}
	if _, waits := s.Subject(x.user.User); waits { // the next step calls Erase again
		return g.releaseAll(ctx, s)
	}
	g.erased, g.erasure, g.users[i] = append(g.erased, *x), nil, parley.Identity{}
	g.w.figures.Erasures++
	return nil
}

// check looks for what a finished erasure must not leave behind.
func (x *erasure) check(m *verify.Model) error {
	u := x.user.User
	for subject, id := range m.Users {
		if id == u {
			return fmt.Errorf("erased user %v is still known as %s", u, subject)
		}
	}
	for _, id := range m.Sorted() {
		conv := m.Conversations[id]
		if who, w := conv.Members[u], conv.Followers[u]; (who != nil && (who.Role != 0 || !who.Erased)) || (w != nil && w.Follows()) {
			return fmt.Errorf("%v: erased user %v still has a place, or follows", id, u)
		}
		for i := 0; x.messages && i < len(conv.Messages); i++ {
			seq, message := parley.Seq(i+1), &conv.Messages[i]
			if message.From == u && message.Counts && !conv.IsGone(seq) {
				return fmt.Errorf("%v: message %d of erased user %v is not deleted", id, seq, u)
			}
			if a := conv.Amendments[seq]; a != nil && a.Reactions[u] != "" {
				return fmt.Errorf("%v: message %d still has a reaction of erased user %v", id, seq, u)
			}
		}
	}
	return nil
}
