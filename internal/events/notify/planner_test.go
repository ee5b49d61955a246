package notify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/events"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/test/leak"
	"github.com/parleychat/parley/internal/test/strict"
)

func TestMain(m *testing.M) { leak.Main(m) }

// world is a store and a planner without a hub or a goroutine: the test ends grace periods
// and intervals.
type world struct {
	*chat.Service
	t        testing.TB
	planner  *Planner
	position chat.Position
	numbers  map[slot]parley.Number
	ahead    atomic.Int64 // of the clock, in nanoseconds

	mu       sync.Mutex // guards below
	queued   []push.Notification
	retained []push.Registered
	refuse   error
}

// nobodyOnline is the Deliverer without which a store does not report deleted conversations.
type nobodyOnline struct{}

func (nobodyOnline) Deliver([]chat.Told) {}
func (nobodyOnline) Delivered()          {}

func open(t testing.TB, o Options) *world {
	t.Helper()
	w := &world{t: t, numbers: map[slot]parley.Number{}}
	options := chat.Options{Deliverer: nobodyOnline{}}
	options.Engine.Partitions, options.Engine.HeadSize = 2, 4<<20
	options.Engine.Now, options.Engine.Logger = w.now, slog.New(slog.DiscardHandler)
	var err error
	w.Service, err = chat.Open(vfs.NewMem(), "data", options)
	w.check(err)
	t.Cleanup(func() { w.check(w.Close()) })
	w.check(chat.Outbox{Service: w.Service}.SetEnabled(t.Context(), true))
	o.Interval, o.Now = time.Hour, w.now
	w.planner = New(w.Service, chat.OpenPushAddresses(w.Service), w, o)
	w.planner.Close()
	return w
}

func (w *world) now() time.Time { return time.Now().Add(time.Duration(w.ahead.Load())) }

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) Enqueue(_ context.Context, batch []push.Notification) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.refuse == nil {
		w.queued = append(w.queued, batch...)
	}
	return w.refuse
}

func (w *world) Retain(_ context.Context, users []push.Registered) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.retained = append(w.retained, users...)
	return nil
}

func (w *world) login(name string) chat.Login {
	w.t.Helper()
	u, err := w.Login(w.t.Context(), parley.DefaultTenant, name, chat.Device{})
	w.check(err)
	return u
}

// user has one device with an address.
func (w *world) user(name string) chat.Login {
	w.t.Helper()
	u := w.login(name)
	w.check(w.planner.addresses.Set(w.t.Context(), u.Identity, chat.Device{ID: parley.DeviceID{1}}, parley.PushAddress{
		Provider: parley.FCM,
		Address:  name,
	}))
	return u
}

func (w *world) group(owner chat.Login, members ...chat.Login) parley.ConversationID {
	w.t.Helper()
	var ids []parley.UserID
	for _, m := range members {
		ids = append(ids, m.User)
	}
	c, err := w.CreateGroup(w.t.Context(), owner.Identity, "Team", ids)
	w.check(err)
	return c
}

func (w *world) direct(a, b chat.Login) parley.ConversationID {
	w.t.Helper()
	c, err := w.CreateDirect(w.t.Context(), a.Identity, b.User)
	w.check(err)
	return c
}

func (w *world) send(from chat.Login, c parley.ConversationID, kind parley.Kind, body string, x parley.Extras) parley.Seq {
	w.t.Helper()
	w.numbers[slot{from.User, c}]++
	r, err := w.Send(w.t.Context(), from.Identity, parley.Draft{
		Conversation: c,
		Stream:       from.Stream,
		Number:       w.numbers[slot{from.User, c}],
		Kind:         kind,
		Body:         []byte(body),
		Extras:       x,
	})
	w.check(err)
	return r.Seq
}

func (w *world) say(from chat.Login, c parley.ConversationID, text string, mentions ...parley.UserID) parley.Seq {
	w.t.Helper()
	return w.send(from, c, parley.KindText, text, parley.Extras{Mentions: mentions})
}

func (w *world) read(u chat.Login, c parley.ConversationID, seq parley.Seq) {
	w.t.Helper()
	w.check(w.Acknowledge(w.t.Context(), u.Identity, chat.Acknowledgement{Conversation: c, Watermarks: parley.Watermarks{Read: seq}}))
}

// batch returns the events since the last call.
func (w *world) batch() *events.Batch {
	w.t.Helper()
	var b events.Batch
	filter := w.planner.Consumers()[laneMain].Filter
	w.check(chat.Outbox{Service: w.Service}.Read(w.position, func(c *chat.Change) bool {
		w.position = c.Position
		if filter.HasType(c.Type) {
			b.Events = append(b.Events, events.Event{Change: *c})
		}
		return true
	}))
	return &b
}

// publish ends the grace period of all events.
func (w *world) publish() {
	w.t.Helper()
	b := w.batch()
	w.check(w.planner.publish(w.t.Context(), laneMain, b))
	b.Events = slices.DeleteFunc(b.Events, func(e events.Event) bool {
		return !w.planner.Consumers()[laneChannels].HasType(e.Type)
	})
	w.check(w.planner.publish(w.t.Context(), laneChannels, b))
}

// settle also ends the intervals and empties the backlog.
func (w *world) settle() {
	w.t.Helper()
	w.publish()
	w.planner.finish(context.Background())
}

func (w *world) take() (list []push.Notification) {
	w.mu.Lock()
	defer w.mu.Unlock()
	list, w.queued = w.queued, nil
	return list
}

// want compares what was queued since the last call, in any order.
func (w *world) want(lines ...string) {
	w.t.Helper()
	var got []string
	for _, n := range w.take() {
		line := fmt.Sprintf("%s <- %s | %s", n.Content.User, n.Content.Title, n.Content.Body)
		if n.Content.Conversation == push.NoConversation {
			line = fmt.Sprintf("%s <- badge %d", n.Content.User, n.Content.Badge)
		} else if n.Content.Type == push.TypeClear {
			line = fmt.Sprintf("%s <- clear %d, badge %d", n.Content.User, n.Content.Seq, n.Content.Badge)
		} else if n.Content.Mention {
			line += " (mention)"
		}
		got = append(got, line)
	}
	slices.Sort(got)
	if slices.Sort(lines); !slices.Equal(got, lines) {
		w.t.Errorf("queued %q, want %q", got, lines)
	}
}

func TestOnlyCurrentMembersAreNotified(t *testing.T) {
	strict.Test(t)
	w, ctx := open(t, Options{}), t.Context()
	ann, bob, former := w.user("ann"), w.user("bob"), w.user("former")
	late, blocker, archiver := w.user("late"), w.user("blocker"), w.user("archiver")
	c := w.group(ann, bob, former, blocker, archiver, w.login("without an address"))
	w.check(w.Block(ctx, blocker.Identity, ann.User, true))
	w.check(w.Archive(ctx, archiver.Identity, c, true))
	w.say(ann, c, "one")
	w.check(w.Leave(ctx, former.Identity, c))
	w.check(w.Add(ctx, ann.Identity, c, late.User))
	w.check(w.Govern(ctx, ann.Identity, c, parley.OpenHistory))
	w.settle()
	w.want("bob <- Team | ann: one")

	w.say(bob, c, "two", archiver.User, former.User)
	w.say(ann, c, "three", blocker.User)
	w.settle()
	w.want("ann <- Team | bob: two", "bob <- Team | ann: three", "late <- Team | ann: three", "blocker <- Team | bob: two",
		"archiver <- Team | bob: two (mention)")
}

func TestMuteEnds(t *testing.T) {
	w := open(t, Options{})
	ann, bob := w.user("ann"), w.user("bob")
	c := w.direct(ann, bob)
	w.check(w.Mute(t.Context(), bob.Identity, c, w.now().Add(time.Hour)))
	w.say(ann, c, "muted")
	w.settle()
	w.want()
	w.ahead.Add(int64(2 * time.Hour))
	w.say(ann, c, "for you", bob.User)
	w.say(ann, c, "newest")
	w.settle()
	w.want("bob <- ann | newest (mention)")
}

func TestMessagesThatNotifyNobody(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, bob, erased := w.user("ann"), w.user("bob"), w.user("erased")
	c := w.group(ann, bob, erased)
	w.say(ann, c, "from before a long downtime")
	w.ahead.Add(int64(ageMax + time.Minute))
	w.settle()
	w.want()
	if got := w.planner.Stats().Stale; got != 1 {
		t.Errorf("Stale = %d, want 1", got)
	}

	seq := w.say(ann, c, "draft")
	w.check(w.Edit(ctx, ann.Identity, c, seq, []byte("edited")))
	w.check(w.Rename(ctx, ann.Identity, c, "Crew"))
	w.send(ann, c, parley.KindText, "quiet", parley.Extras{Imported: w.now(), Quiet: true})
	w.send(ann, c, parley.KindText, "old", parley.Extras{Imported: w.now().Add(-2 * ageMax)})
	w.check(w.Delete(ctx, ann.Identity, c, w.say(ann, c, "deleted")))
	w.say(erased, c, "by an erased user")
	w.check(w.Erase(ctx, erased.Identity, false))
	w.check(w.SetTimer(ctx, ann.Identity, c, time.Hour))
	w.say(ann, c, "expired")
	w.ahead.Add(int64(2 * time.Hour))
	w.settle()
	w.want("bob <- Crew | ann: edited")
}

func TestIntervalKeepsTheLastMessage(t *testing.T) {
	w := open(t, Options{})
	ann, bob := w.user("ann"), w.user("bob")
	c, other := w.direct(ann, bob), w.group(ann, bob)
	w.say(ann, c, "one")
	w.say(ann, c, "two")
	first := w.batch()
	w.check(w.planner.publish(t.Context(), laneMain, first))
	w.want("bob <- ann | two")
	for _, text := range []string{"three", "four"} {
		w.say(ann, c, text)
		w.publish()
	}
	w.say(ann, other, "elsewhere")
	w.publish()
	w.want("bob <- Team | ann: elsewhere")
	w.settle()
	w.want("bob <- ann | four")

	w.check(w.planner.publish(t.Context(), laneMain, first)) // as in a replay
	w.want()
	if got := w.planner.Stats(); got != (Stats{Messages: 3}) {
		t.Errorf("stats = %+v", got)
	}
}

func TestOnlyWhatWasNotifiedIsCleared(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, bob, cem := w.user("ann"), w.user("bob"), w.user("cem")
	c := w.group(ann, bob, cem)
	one, two := w.say(ann, c, "one"), w.say(ann, c, "two")
	w.read(cem, c, two)
	w.settle()
	w.want("bob <- Team | ann: two")
	w.read(bob, c, one)
	w.check(w.Delete(ctx, ann.Identity, c, one))
	w.settle()
	w.want()
	w.read(bob, c, two)
	w.settle()
	w.want("bob <- clear 3, badge 0")

	w.say(ann, c, "three")
	four := w.say(ann, c, "four")
	w.settle()
	w.want("bob <- Team | ann: four", "cem <- Team | ann: four")
	w.read(bob, c, four)
	five := w.say(ann, c, "five")
	w.settle()
	w.want("bob <- Team | ann: five", "cem <- Team | ann: five")
	w.check(w.Delete(ctx, ann.Identity, c, five))
	w.settle()
	w.want("bob <- clear 6, badge 0", "cem <- clear 6, badge 2")
}

func TestAddressLapsesUntilRegisteredAgain(t *testing.T) {
	w := open(t, Options{})
	ann := w.user("ann")
	c := w.group(ann, w.user("bob"), w.user("gone"))
	w.ahead.Add(int64(addressLife + time.Hour))
	w.user("bob")
	w.say(ann, c, "hello")
	w.settle()
	w.want("bob <- Team | ann: hello")
}

func TestDisappearingMessage(t *testing.T) {
	w := open(t, Options{})
	ann, bob := w.user("ann"), w.user("bob")
	c := w.direct(ann, bob)
	w.check(w.SetTimer(t.Context(), ann.Identity, c, time.Hour))
	w.say(ann, c, "secret")
	w.settle()
	if got := w.take(); len(got) != 1 || got[0].Expires.After(w.now().Add(time.Hour)) {
		t.Fatalf("queued %v, want one notification that expires with its message", got)
	}
	w.ahead.Add(int64(2 * time.Hour))
	_, err := w.Expire(t.Context(), 10, func([]parley.MediaID) {})
	w.check(err)
	w.settle()
	w.want("bob <- clear 2, badge 0")
}

func TestChannelIsPagedBetweenOtherWork(t *testing.T) {
	w, ctx := open(t, Options{Queued: func() int { return crowdedFrom }}), t.Context()
	ann := w.user("ann")
	c, err := w.CreateChannel(ctx, ann.Identity, "News")
	w.check(err)
	followers := make([]chat.Login, pageSize+10)
	for i := range followers {
		followers[i] = w.user(fmt.Sprint("follower ", i))
		w.check(w.Add(ctx, ann.Identity, c, followers[i].User))
	}
	w.check(w.Mute(ctx, followers[0].Identity, c, w.now().Add(time.Hour)))
	seq := w.say(ann, c, "headline")
	w.check(w.Leave(ctx, followers[1].Identity, c))
	w.read(followers[2], c, seq)
	w.publish()
	_, err = w.planner.step(ctx, false)
	w.check(err)
	got := w.take()
	if len(got) == 0 || len(got) > pageSize {
		t.Fatalf("the first page has %d notifications", len(got))
	}

	w.say(ann, w.direct(ann, followers[0]), "meanwhile")
	w.publish()
	w.planner.backlog.paged = time.Now().Add(time.Hour) // the queue is crowded, and the pause is not over
	_, err = w.planner.step(ctx, false)
	w.check(err)
	w.want("follower 0 <- ann | meanwhile")
	w.planner.backlog.paged = time.Time{}
	_, err = w.planner.step(ctx, false)
	w.check(err)
	notified := map[parley.UserID]bool{}
	for _, n := range append(got, w.take()...) {
		if x := n.Content; notified[n.User] || x.Title != "News" || x.Body != "headline" || x.Badge != 1 || x.Unread != 1 {
			t.Fatalf("repeated or wrong: %+v", x)
		}
		notified[n.User] = true
	}
	if len(notified) != len(followers)-3 || notified[followers[0].User] || notified[followers[1].User] || notified[followers[2].User] {
		t.Errorf("%d of %d followers were notified, want all but the first three", len(notified), len(followers))
	}
	w.check(w.Delete(ctx, ann.Identity, c, seq))
	if w.settle(); w.planner.Stats().Clears != uint64(len(notified)) {
		t.Errorf("stats = %+v, want a clear for each of %d notifications", w.planner.Stats(), len(notified))
	}
}

func TestFailedQueueLosesNothing(t *testing.T) {
	strict.Test(t)
	w := open(t, Options{})
	ann, bob := w.user("ann"), w.user("bob")
	c, down := w.direct(ann, bob), errors.New("the queue is down")
	w.say(ann, c, "one")
	b := w.batch()
	w.refuse = down
	if !errors.Is(w.planner.publish(t.Context(), laneMain, b), down) {
		t.Fatal("Publish hid the queue's error")
	}
	w.refuse = nil
	w.check(w.planner.publish(t.Context(), laneMain, b))
	w.want("bob <- ann | one")

	w.say(ann, c, "two")
	w.publish()
	w.refuse = down
	if _, err := w.planner.step(t.Context(), true); !errors.Is(err, down) {
		t.Fatalf("step returned %v", err)
	}
	w.refuse = nil
	w.settle()
	w.want("bob <- ann | two")
}

// busy returns a batch with one message in each of n conversations, which needs no notification.
func (w *world) busy(n int) *events.Batch {
	ann := w.user("ann")
	for i := range n {
		w.say(ann, w.direct(ann, w.login(fmt.Sprint(i))), "hello")
	}
	return w.batch()
}

func TestRecipientsWithoutAddressesCostNoAllocation(t *testing.T) {
	w := open(t, Options{})
	b, ctx := w.busy(100), t.Context()
	if n := testing.AllocsPerRun(20, func() { _ = w.planner.publish(ctx, laneMain, b) }); n >= 10 {
		t.Errorf("%v allocations for %d messages", n, len(b.Events))
	}
	w.want()
}

func BenchmarkPublishWithoutAddresses(b *testing.B) {
	w := open(b, Options{})
	batch := w.busy(1000)
	for b.Loop() {
		w.check(w.planner.publish(b.Context(), laneMain, batch))
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(batch.Events)), "ns/message")
}

func TestPreview(t *testing.T) {
	for _, c := range []struct {
		kind       parley.Kind
		body, want string
	}{
		{parley.KindText, " two\r\n\x00lines\t", "two lines"},
		{parley.KindText, " \n", push.GenericBody},
		{parley.KindText, "a\xffb", "a\ufffdb"},
		{parley.KindText, strings.Repeat("語", textMax), strings.Repeat("語", textMax)},
		{parley.KindText, strings.Repeat("🙂", 5000), strings.Repeat("🙂", textMax-1) + "…"},
		{parley.KindText, strings.Repeat("🇵🇱", textMax), strings.Repeat("🇵🇱", textMax/2-1) + "…"},
		{parley.KindCiphertext, "secret", push.GenericBody},
		{parley.KindImage, `{"caption":"secret"}`, "Photo"},
		{parley.KindDocument, `{}`, "File"},
	} {
		if got := preview(c.kind, []byte(c.body), false); got != c.want || !utf8.ValidString(got) {
			t.Errorf("preview(%v, %.20q) = %q, want %q", c.kind, c.body, got, c.want)
		}
	}
}

func TestLargestPayloadFitsWebPush(t *testing.T) {
	escaped, most := strings.Repeat("<", 1000), ^uint64(0)
	c := push.Content{
		Type:         push.TypeMessage,
		User:         escaped[:128],
		From:         escaped[:128],
		Conversation: parley.ConversationID{}.String(),
		Seq:          most,
		Badge:        most,
		Unread:       most,
		Mention:      true,
	}
	c.FromName = shorten(escaped, authorMax)
	c.Title, c.Body = titleAndBody(parley.ConversationID{}, escaped, escaped, preview(parley.KindText, []byte(escaped), false))
	if b, err := json.Marshal(c); err != nil || len(b) > 3993 {
		t.Errorf("the payload has %d bytes (%v)", len(b), err)
	}
}

func TestShownIsBounded(t *testing.T) {
	var s shown
	at := func(i int) slot { return slot{user: parley.UserID{byte(i), byte(i >> 8), byte(i >> 16)}} }
	now := time.Now()
	for i := range 2*shownMax + 1 {
		if !s.since.IsZero() {
			t.Fatalf("it forgets after %d slots", i)
		}
		s.set(at(i), display{seq: 1}, now)
	}
	if s.get(at(shownMax-1)).known || s.get(at(shownMax)).seq != 1 || s.get(at(2*shownMax)).seq != 1 || !s.since.Equal(now) {
		t.Errorf("shown holds %d young entries since %v, want only the newer ones", s.slots.Young(), s.since)
	}
}
