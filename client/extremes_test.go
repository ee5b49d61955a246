package client

import (
	"context"
	"errors"
	"math"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// exchange runs a call, answers its request with reply, and returns that request.
func (e *remote) exchange(call func() error, reply *wire.ServerMessage) *wire.Request {
	e.t.Helper()
	done := make(chan error, 1)
	go func() { done <- call() }()
	q := e.expect("call", func(q *wire.Request) bool { return q.Acknowledge == nil })
	e.answer(q, reply)
	if err := <-done; err != nil {
		e.t.Fatal(err)
	}
	return q
}

func TestExtremeTimesAreClamped(t *testing.T) {
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, nil))
	e := s.greetSynced(77, 5)
	end := time.Date(9999, 12, 31, 23, 59, 59, 999_999_000, time.UTC).UnixMicro()
	for _, c := range []struct {
		at           time.Time
		mute, expiry int64
	}{
		{time.Time{}, 0, 0},
		{time.Unix(9, 0), 9_000_000, 9_000_000},
		{time.Unix(0, 0), 0, 1},
		{time.Unix(-1<<62, 0), 0, 1},
		{time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC), end, end},
		{time.Unix(1<<62, 0), end, end},
		{time.Unix(math.MaxInt64, 0), end, end},
	} {
		q := e.exchange(func() error { return d.Mute(t.Context(), room(1), c.at) }, &wire.ServerMessage{Done: &wire.Done{}})
		if got := q.Prefer.GetMuteUntil(); got != c.mute {
			t.Errorf("Mute until second %d sent %d, want %d", c.at.Unix(), got, c.mute)
		}
		q = e.exchange(func() error { _, err := d.Invite(t.Context(), room(1), c.at, 0); return err },
			&wire.ServerMessage{Invites: &wire.Invites{}})
		if got := q.Invite.Expires; got != c.expiry {
			t.Errorf("Invite until second %d sent %d, want %d", c.at.Unix(), got, c.expiry)
		}
	}
}

// Another device may have muted a conversation until 2^63-1 on an older server.
func TestExtremeTimeFromTheServerIsStored(t *testing.T) {
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, openFile(t, filepath.Join(t.TempDir(), "s.db"))))
	muted := state(1, 0, 1, 0, 0, 0)
	muted.MutedUntil = math.MaxInt64
	s.greetSynced(77, 5, muted)
	d.untilSynced()
	if err := d.committed(); err != nil {
		t.Fatal(err)
	}
	if year := d.conversation(room(1)).MutedUntil.Year(); year != 9999 {
		t.Errorf("muted until the year %d", year)
	}
}

// A value that wrapped around would turn a timer off, or make an invitation unlimited.
func TestNumbersThatWouldWrapAreRejected(t *testing.T) {
	d := start(t, testOptions(newServer(t), wire.Binary, nil))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, timer := range []time.Duration{-time.Millisecond, 1 << 32 * time.Second, math.MaxInt64} {
		if err := d.SetTimer(ctx, room(1), timer); !errors.Is(err, parley.BadRequest) {
			t.Errorf("timer %v: %v", timer, err)
		}
	}
	if _, err := d.Invite(ctx, room(1), time.Time{}, math.MinInt); !errors.Is(err, parley.BadRequest) {
		t.Errorf("negative uses: %v", err)
	}
}

func TestLongDeviceNameIsTruncated(t *testing.T) {
	s := newServer(t)
	o := testOptions(s, wire.Binary, nil)
	o.Device = Device{Name: strings.Repeat("ก", 27), Platform: strings.Repeat("x", 33)}
	start(t, o)
	q := s.greetSynced(77, 5).url.Query()
	if q.Get("name") != strings.Repeat("ก", 21) || q.Get("platform") != strings.Repeat("x", 32) {
		t.Errorf("query %v", q)
	}
}

func TestInvalidUTF8IsNamedAndNeverSent(t *testing.T) {
	both(t, func(t *testing.T, p wire.Subprotocol) {
		s := newServer(t)
		d := start(t, testOptions(s, p, nil))
		e := s.greetSynced(77, 5)
		d.untilSynced()
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		id, bad := room(1), "a\xed\xa0\xbd" // half a surrogate pair
		second := func(_ any, err error) error { return err }
		for _, c := range []struct {
			field string
			err   error
		}{
			{"text", second(d.SendText(id, bad))},
			{"mention", second(d.SendWith(id, parley.KindText, []byte("x"), Extras{Mentions: []string{bad}}))},
			{"edit.text", d.EditText(ctx, id, 1, bad)},
			{"emoji", d.React(ctx, id, 1, bad)},
			{"peer", second(d.CreateDirect(ctx, bad))},
			{"title", second(d.CreateChannel(ctx, bad))},
			{"members", second(d.CreateGroup(ctx, "t", "bob", bad))},
			{"add", d.AddMembers(ctx, id, bad)},
			{"remove", d.RemoveMember(ctx, id, bad)},
			{"user", d.SetRole(ctx, id, bad, parley.RoleAdmin)},
			{"title", d.Rename(ctx, id, bad)},
			{"description", d.Describe(ctx, id, GroupChange{Description: &bad})},
			{"picture", d.Describe(ctx, id, GroupChange{Picture: &bad})},
			{"name", second(d.SetProfile(ctx, ProfileChange{Name: &bad}))},
			{"users", second(d.Profiles(ctx, bad))},
			{"users", second(d.Presence(ctx, bad))},
			{"user", second(d.Block(ctx, bad))},
			{"code", second(d.Join(ctx, bad))},
			{"code", second(d.LookAtInvitation(ctx, bad))},
			{"code", d.TakeBackInvitation(ctx, bad)},
			{"reason", d.Report(ctx, id, bad, 1)},
			{"type", second(d.Upload(ctx, id, bad, strings.NewReader("x")))},
		} {
			if !errors.Is(c.err, parley.BadRequest) || !strings.Contains(c.err.Error(), c.field) || !strings.Contains(c.err.Error(), "UTF-8") {
				t.Errorf("%s: %v", c.field, c.err)
			}
		}
		e.quiet()
	})
}
