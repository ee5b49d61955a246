package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/settings"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/testenv"
)

// onShard repeats f on the service of a shard's leader until it succeeds.
func (w *trio) onShard(id shard.ID, what string, f func(context.Context, *chat.Service) error) {
	w.t.Helper()
	testenv.Eventually(w.t, what, func() bool {
		_, l := w.shardLeader(id)
		err := f(w.t.Context(), l.service)
		if code, ok := errors.AsType[parley.Code](err); ok && !code.Retry() {
			w.t.Fatalf("%s: %v", what, err)
		}
		return err == nil
	})
}

// Two users from before the splits have their homes on shards 0 and 3, and their conversation on shard 6.
func TestUsersAcrossSplitsAndFailover(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	w := startShards(t, 3, 1, nil)
	var ann, bob chat.Login
	var c parley.ConversationID
	names, subject := 0, ""
	login := func(ctx context.Context, s *chat.Service, home parley.PartitionID) (chat.Login, error) {
		for names++; chat.HomePartition(0, fmt.Sprint("user-", names), 8) != home; {
			names++
		}
		subject = fmt.Sprint("user-", names)
		return s.Login(ctx, 0, subject, chat.Device{})
	}
	w.onShard(0, "the users", func(ctx context.Context, s *chat.Service) (err error) {
		for ann, err = login(ctx, s, 0); err == nil && (c.IsZero() || s.Engine().Partition(0, c) < 6); {
			bob, err = login(ctx, s, 3)
			c = parley.DirectConversation(0, ann.User, bob.User)
		}
		if err == nil {
			_, err = s.CreateDirect(ctx, ann.Identity, bob.User)
		}
		return err
	})
	w.split(3)
	w.split(6)
	w.awaitShards(3)

	if status, text := w.tool(http.MethodPatch, settings.Path, `{"events":true}`); status != http.StatusOK {
		t.Fatal(status, text)
	}
	w.onShard(6, "a consumer's position", func(ctx context.Context, s *chat.Service) error {
		return chat.Outbox{Service: s}.SavePosition(ctx, "test", 1)
	})
	w.split(7)
	w.awaitShards(4)
	_, l := w.shardLeader(7)
	if state := (chat.Outbox{Service: l.service}).State(); len(state.Epochs) != 1 || len(state.Consumers) == 0 {
		t.Errorf("the child's outbox: %+v", state)
	}

	owner := shard.Partition(0, c, 8)
	sendAndRead := func(n parley.Number) (shown parley.Seq) {
		w.onShard(owner, "a read message", func(ctx context.Context, s *chat.Service) error {
			r, err := s.Send(ctx, ann.Identity, parley.Draft{
				Conversation: c, Stream: ann.Stream, Number: n, Kind: parley.KindText, Body: []byte("hello"),
			})
			if err == nil {
				err = s.Acknowledge(ctx, bob.Identity, chat.Acknowledgement{
					Conversation: c, Watermarks: parley.Watermarks{Delivered: r.Seq, Read: r.Seq},
				})
			}
			st, stateErr := s.State(ctx, ann.Identity, c)
			shown = st.Peer.Read
			return errors.Join(err, stateErr)
		})
		return shown
	}
	testenv.Eventually(t, "the read to show", func() bool { return sendAndRead(1) == 1 })
	home, _ := w.shardLeader(3)
	w.transferShard(3, (home+1)%3)
	w.onShard(3, "hiding reads", func(ctx context.Context, s *chat.Service) error {
		_, err := s.SetProfile(ctx, bob.Identity, chat.ProfileChange{HideReads: new(true)})
		return err
	})
	if shown := sendAndRead(2); shown != 0 {
		t.Errorf("the read of message %d shows after the new home has hidden it", shown)
	}

	w.onShard(3, "the erasure", func(ctx context.Context, s *chat.Service) error {
		e := chat.Eraser{Service: s, User: bob.Identity, Messages: true}
		err := e.Begin(ctx)
		for done := false; !done && err == nil; {
			done, err = e.Step(ctx)
		}
		if err != nil {
			return err
		}
		return s.Erase(ctx, bob.Identity, true)
	})
	w.onShard(owner, "the closed conversation", func(ctx context.Context, s *chat.Service) error {
		st, err := s.State(ctx, ann.Identity, c)
		if name, _ := s.Subject(bob.User); err == nil && (name != "" || !st.Peer.User.IsZero() || st.Sends) {
			t.Errorf("after the erasure of %s the peer is %q: %+v", subject, name, st)
		}
		return err
	})
}
