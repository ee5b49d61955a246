//go:build !race

package leader

import (
	"fmt"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/wire"
)

// What the badge of a user with 10,000 conversations costs: summed up, and once he has asked.
func BenchmarkBadge(b *testing.B) {
	h := open(b, Options{}, chat.Options{}, "ann")
	ann := h.users[0]
	const conversations = 10_000
	for range conversations / 1000 {
		pairs := make([][2]parley.UserID, 1000)
		for i := range pairs {
			l, err := h.service.Login(b.Context(), parley.DefaultTenant, fmt.Sprintf("user-%d", h.next), chat.Device{})
			if err != nil {
				b.Fatal(err)
			}
			h.next++
			pairs[i] = [2]parley.UserID{l.User, ann.User}
		}
		if err := h.service.CreateDirects(b.Context(), parley.DefaultTenant, pairs...); err != nil {
			b.Fatal(err)
		}
	}
	b.Run("anew", func(b *testing.B) {
		for b.Loop() {
			if _, err := h.service.Badge(b.Context(), ann); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("kept", func(b *testing.B) {
		for b.Loop() {
			if _, err := h.router.badges.Get(b.Context(), ann); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// What the applier does to tell a post to a channel, by its followers who are online.
func BenchmarkPostToChannel(b *testing.B) {
	for _, followers := range []int{20, 2_000, 100_000} {
		b.Run(fmt.Sprint(followers), func(b *testing.B) {
			h := open(b, Options{}, chat.Options{}, "ann")
			r := New(&outboxes{done: make(chan struct{}, 1)}, verifyName, Options{})
			r.Start(h.service, h.registry)
			defer func() { _ = r.Close() }()
			news := parley.ConversationID(h.channel(0))
			for i := range followers {
				u := parley.UserID{byte(i), byte(i >> 8), byte(i >> 16)}
				r.audience.Sync(u, func(follow func([]parley.ConversationID)) { follow([]parley.ConversationID{news}) })
			}
			told := []chat.Told{{
				Conversation: news, Public: true, Seq: 2, To: []parley.UserID{h.users[0].User}, Origin: uint64(wire.SessionID(1)),
				Message: parley.Message{Conversation: news, Seq: 2, Kind: parley.KindText, From: h.users[0].User, Body: []byte("hello")},
			}}
			for b.Loop() {
				r.Deliver(told)
			}
		})
	}
}
