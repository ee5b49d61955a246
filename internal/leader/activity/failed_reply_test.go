package activity

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

func TestTicketWaitsAfterFailedReply(t *testing.T) {
	s, ctx := newStore(t), t.Context()
	customer, bot := s.users[0], s.users[1]
	g := s.create(customer, "")
	s.check(s.service.Add(ctx, customer, g.id, bot.User))
	s.send(g, customer)
	wantWaiting := func(when string, n int) {
		t.Helper()
		if found := s.all(Query{NotFrom: []parley.UserID{bot.User}, Limit: 10}); len(found) != n {
			t.Fatalf("%s: %d tickets wait, want %d", when, len(found), n)
		}
	}
	placeholder := parley.Draft{Conversation: g.id, Stream: 1, Number: 1, Kind: parley.KindText, Extras: parley.Extras{Streaming: true}}
	r, err := s.service.Send(ctx, bot, placeholder)
	s.check(err)
	wantWaiting("while the reply is open", 0)
	s.check(chat.Streamed{Service: s.service}.Finish(ctx, bot, g.id, r.Seq, nil))
	wantWaiting("after it has failed", 1)
	s.check(s.service.Edit(ctx, bot, g.id, r.Seq, []byte("an answer")))
	wantWaiting("after an edit", 0)
}
