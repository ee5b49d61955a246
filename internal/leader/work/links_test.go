package work

import (
	"context"
	"log/slog"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/routing/link"
	"github.com/parleychat/parley/wire"
)

var _ Links = (*link.Hub)(nil) // the leader finds it by a type assertion

// stalledLinks has a link for each session, which a page fills by a sixteenth and nobody reads. The pool's one worker owns it.
type stalledLinks struct {
	discard
	pages, refused map[wire.SessionID]int
}

func (l stalledLinks) Fill(session wire.SessionID) float64 {
	return float64(l.pages[session]) / 16
}

func (l stalledLinks) Reply(session wire.SessionID, m *wire.ServerMessage) {
	if m.Page != nil {
		l.pages[session]++
	} else if m.Error.GetCode() == uint32(parley.Overloaded) && m.Error.GetRetryAfterMs() > 0 {
		l.refused[session]++
	}
}

func TestPagesDoNotFillALink(t *testing.T) {
	links := stalledLinks{pages: map[wire.SessionID]int{}, refused: map[wire.SessionID]int{}}
	p := NewPool(NewReplier(links, nil, slog.Default()), Options{Workers: 1, QueueMax: 128, UserQueueMax: 64, Links: links})
	queued, done := make(chan struct{}), make(chan struct{})
	if err := p.Go(parley.Identity{}, func(context.Context) { <-queued }); err != nil {
		t.Fatal(err)
	}
	ran := map[byte]int{}
	ask := func(session wire.SessionID, user byte, times int) {
		page := func(context.Context, *Job) (*wire.ServerMessage, error) {
			ran[user]++
			return &wire.ServerMessage{Page: &wire.Page{}}, nil
		}
		for range times {
			if err := p.Submit(session, parley.Identity{User: parley.UserID{user}}, &wire.Request{Id: 1}, page); err != nil {
				t.Error(err)
			}
		}
	}
	ask(1, 'a', 10)
	ask(1, 'q', 1)
	ask(1, 'a', 30)
	ask(2, 'b', 2)
	if err := p.Go(parley.Identity{}, func(context.Context) { close(done) }); err != nil {
		t.Fatal(err)
	}
	close(queued)
	<-done
	p.Close(func() {})
	if links.pages[1] != 8 || links.refused[1] != 33 || ran['a'] != 7 {
		t.Errorf("%d pages and %d refusals; %d of the busy user's requests ran", links.pages[1], links.refused[1], ran['a'])
	}
	if ran['q'] != 1 || ran['b'] != 2 {
		t.Errorf("%d requests of the quiet user ran, and %d of a user on another link", ran['q'], ran['b'])
	}
}
