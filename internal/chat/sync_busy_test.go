package chat

import (
	"context"
	"fmt"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/routing/merge"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/strict"
)

// busyAccount has 25 conversations whose last change is known only by the hour, and one that keeps changing.
type busyAccount struct {
	*world
	owner, peer Login
	busy        parley.ConversationID
}

func newBusyAccount(t *testing.T, kind string) busyAccount {
	t.Helper()
	w := open(t, Options{})
	u := w.users(27)
	for _, peer := range u[2:] {
		if kind == "left" {
			w.check(w.Leave(t.Context(), u[0].Identity, w.group(peer, u[0])))
			continue
		}
		w.direct(u[0], peer)
		if kind == "blocked" {
			w.check(w.Block(t.Context(), u[0].Identity, peer.User, true))
		}
	}
	if kind == "hidden reads" {
		_, err := w.SetProfile(t.Context(), u[0].Identity, ProfileChange{HideReads: new(true)})
		w.check(err)
	}
	return busyAccount{w, u[0], u[1], w.direct(u[0], u[1])}
}

func TestSyncEndsWhileMessagesArrive(t *testing.T) {
	for _, kind := range []string{"left", "blocked", "hidden reads"} {
		t.Run(kind, func(t *testing.T) {
			accounts := []busyAccount{newBusyAccount(t, kind), newBusyAccount(t, kind)}
			for shards := 1; shards <= len(accounts); shards++ {
				t.Run(fmt.Sprint(shards, " shards"), func(t *testing.T) { syncBusy(t, accounts[:shards]) })
			}
		})
	}
}

// syncBusy treats the accounts as one user's shards, of which the first gets a message before each page.
func syncBusy(t *testing.T, accounts []busyAccount) {
	t.Helper()
	defer strict.Check(t)
	all := shard.Map{{From: 0, To: 1}, {From: 1, To: 2}}[:len(accounts)]
	shards := merge.Shards{Map: func() shard.Map { return all }}
	summary := func(st State) merge.Summary {
		return merge.Summary{Conversation: st.Conversation, Version: st.Version, Changed: st.Changed.UnixMicro()}
	}
	a, d := accounts[0], newDevice(accounts[0].owner)
	ask := func(ctx context.Context, r shard.Range, cursor []byte, limit int) (merge.SyncPage[State], error) {
		p, err := accounts[r.From].Sync(ctx, accounts[r.From].owner.Identity, cursor, limit)
		return merge.SyncPage[State]{States: p.Conversations, Cursor: p.Cursor, More: p.More, Authoritative: p.Authoritative}, err
	}
	for range 2 { // without a cursor, and with one
		for pages, more := 0, true; more; pages++ {
			if pages == 10 {
				t.Fatal("the sync has not ended after 10 pages")
			}
			a.say(a.peer, a.busy, "hello")
			page, err := merge.Sync(t.Context(), shards, d.cursor, merge.Limits{States: 20}, summary, ask)
			a.check(err)
			d.hold(SyncPage{Conversations: page.States})
			d.cursor, more = page.Cursor, page.More
		}
		if want := a.state(a.owner, a.busy); d.holds[a.busy] != want {
			t.Errorf("the device holds %+v, want %+v", d.holds[a.busy], want)
		}
	}
	if len(d.holds) < 26 {
		t.Errorf("the device holds %d conversations, want at least 26", len(d.holds))
	}
}

// A listing that release 0.5.0 began has one sum in its cursor, in place of the buckets.
func TestSyncContinuesReleasedListing(t *testing.T) {
	w := open(t, Options{})
	u := w.users(4)
	oldest := w.direct(u[0], u[1])
	w.direct(u[0], u[2])
	w.direct(u[0], u[3])
	first, err := w.Sync(t.Context(), u[0].Identity, nil, 2)
	w.check(err)
	released := append(Cursor{2}, first.Cursor[1:cursorSize]...)
	released = append(released, 1, 2, 3, 4, 5, 6, 7, 8)
	w.say(u[1], oldest, "hello")
	all, last := w.list(u[0], released, 2, nil)
	if !last.Authoritative || len(all) == 0 || all[0] != w.state(u[0], oldest) {
		t.Errorf("listed %+v, authoritative %v", all, last.Authoritative)
	}
}
