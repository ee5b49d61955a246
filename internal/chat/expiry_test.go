package chat

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

// passed moves the clock on, to the end of a minute, and does what is due then.
func (w *world) passed(d time.Duration) (files []parley.MediaID) {
	w.t.Helper()
	w.clock.pass(d)
	w.clock.pass(time.Minute - time.Duration(w.clock.micros.Load()%rules.MinuteMicros)*time.Microsecond)
	for {
		n, err := w.Expire(w.t.Context(), 100, func(some []parley.MediaID) { files = append(files, some...) })
		w.check(err)
		if n == 0 {
			return files
		}
	}
}

// items are all that a user is shown of a conversation, in short.
func (w *world) items(u Login, c parley.ConversationID) string {
	w.t.Helper()
	var all []string
	for _, it := range w.history(u, c) {
		switch m := &it.Message; {
		case it.Withheld != 0:
			all = append(all, fmt.Sprintf("%d-%d:%d", it.Range.From, it.Range.To, it.Withheld))
		case m.Event != nil:
			all = append(all, fmt.Sprintf("%d:event", m.Seq))
		default:
			all = append(all, fmt.Sprintf("%d:%s", m.Seq, m.Body))
		}
	}
	return strings.Join(all, " ")
}

// A message that has expired is gone for everybody, with all that was changed about it.
func TestExpiry(t *testing.T) {
	heard := &recorder{}
	w := open(t, Options{Deliverer: heard})
	u, ctx := w.users(3), t.Context()
	c := w.group(u[0], u[1], u[2])
	w.say(u[0], c, "stays")
	w.check(w.SetTimer(ctx, u[0].Identity, c, 24*time.Hour))
	d := w.draft(u[0], c, "one")
	d.Mentions, d.Media = []parley.UserID{u[1].User}, []parley.MediaID{{7}}
	_, err := w.Send(ctx, u[0].Identity, d)
	w.check(err)
	w.sent[sender{u[0].Stream, c}]++
	w.say(u[1], c, "two")
	w.say(u[0], c, "three")
	w.check(w.Edit(ctx, u[1].Identity, c, 5, []byte("two, edited")))
	w.check(w.React(ctx, u[2].Identity, c, 5, "👍"))
	w.check(w.Delete(ctx, u[0].Identity, c, 6))
	known := w.state(u[1], c)
	if known.Timer != 24*time.Hour || known.Unread() != 2 || known.Mentions != 1 {
		t.Errorf("before: %+v", known)
	}
	w.clock.pass(23 * time.Hour)
	w.say(u[0], c, "later")
	w.clock.pass(time.Hour)

	// The clock says what is shown before the log does.
	if got := w.items(u[1], c); got != "1:event 2:stays 3:event 4-6:3 7:later" {
		t.Errorf("when their time is over: %s", got)
	}
	for _, a := range w.amendments(u[1], c, 0).Amendments {
		if len(a.Body) > 0 {
			t.Errorf("when its time is over, a device is told that a message says %q", a.Body)
		}
	}
	want(t, w.React(ctx, u[1].Identity, c, 5, "🎉"), parley.TooLate)
	if _, shown, err := w.Media(ctx, 0, c, 4); err != nil || shown {
		t.Errorf("the file of a message whose time is over is shown: %v, %v", shown, err)
	}
	heard.take()
	if files := w.passed(0); !slices.Equal(files, []parley.MediaID{{7}}) {
		t.Errorf("files %v may go", files)
	}
	told := heard.take()
	if len(told) != 1 || !slices.Equal(told[0].Expired, []parley.SeqRange{{From: 4, To: 6}}) || len(told[0].To) != 3 {
		t.Errorf("told %+v", told)
	}
	w.everywhere(func(when string) {
		if got := w.items(u[1], c); got != "1:event 2:stays 3:event 4-6:3 7:later" {
			t.Errorf("%s: %s", when, got)
		}
		if st := w.state(u[1], c); st.Unread() != 2 || st.Mentions != 0 || st.Amended <= known.Amended || st.Last != 7 {
			t.Errorf("%s: %+v", when, st)
		}
		p := w.amendments(u[1], c, known.Amended)
		if len(p.Amendments) != 0 || !slices.Equal(p.Hidden, []parley.SeqRange{{From: 4, To: 6}}) {
			t.Errorf("%s: a device is told %+v", when, p)
		}
		if list, err := w.List(ctx, u[1].Identity, nil, 1, false); err != nil || string(list.Entries[0].Preview.Body) != "later" {
			t.Errorf("%s: %+v, %v", when, list, err)
		}
		want(t, w.Edit(ctx, u[1].Identity, c, 5, []byte("x")), parley.TooLate)
		want(t, w.Delete(ctx, u[1].Identity, c, 5), parley.TooLate)
		_, _, err := w.Edits(ctx, u[0].Identity, c, 5)
		want(t, err, parley.TooLate)
		want(t, w.Report(ctx, u[0].Identity, c, []parley.Seq{5}, "spam"), parley.TooLate)
	})
	w.passed(23 * time.Hour)
	if st := w.state(u[1], c); st.Unread() != 1 {
		t.Errorf("%d unread at the end", st.Unread())
	}
}

// A message goes by the timer under which it was sent, whatever comes after: so later ones may
// expire first, and those between two timers stay.
func TestTimersFollowEachOther(t *testing.T) {
	w := open(t, Options{})
	u, ctx := w.users(2), t.Context()
	c := w.direct(u[0], u[1])
	timer := func(d time.Duration) { w.check(w.SetTimer(ctx, u[1].Identity, c, d)) }
	w.say(u[0], c, "always")
	timer(48 * time.Hour)
	w.say(u[0], c, "two days") // 3
	timer(time.Hour)
	w.say(u[0], c, "an hour") // 5
	timer(0)
	timer(0)
	w.say(u[0], c, "always, too") // 7
	timer(time.Hour)
	timer(24 * time.Hour)
	w.say(u[0], c, "a day") // 10
	for _, step := range []struct {
		pass   time.Duration
		shows  string
		unread uint64
	}{
		{0, "1:always 2:event 3:two days 4:event 5:an hour 6:event 7:always, too 8:event 9:event 10:a day", 5},
		{time.Hour, "1:always 2:event 3:two days 4:event 5-5:3 6:event 7:always, too 8:event 9:event 10:a day", 4},
		{23 * time.Hour, "1:always 2:event 3:two days 4:event 5-5:3 6:event 7:always, too 8:event 9:event 10-10:3", 3},
		{24 * time.Hour, "1:always 2:event 3-3:3 4:event 5-5:3 6:event 7:always, too 8:event 9:event 10-10:3", 2},
	} {
		w.passed(step.pass)
		w.everywhere(func(when string) {
			if got, n := w.items(u[1], c), w.state(u[1], c).Unread(); got != step.shows || n != step.unread {
				t.Errorf("%v later, %s: %s, %d unread, want %s, %d", step.pass, when, got, n, step.shows, step.unread)
			}
		})
	}
	if due, err := w.Engine().Agenda(ctx, 1<<31, 9); err != nil || len(due) != 0 {
		t.Errorf("still due: %v, %v", due, err)
	}
	w.mark(u[1], c, 0, 1)
	w.mark(u[1], c, 0, 4)
	if st := w.state(u[1], c); st.Unread() != 1 || st.Gone != 2 {
		t.Errorf("with a mark between those that are gone: %+v", st)
	}
}

func TestSetTimer(t *testing.T) {
	w := open(t, Options{})
	u, ctx := w.users(2), t.Context()
	c := w.direct(u[0], u[1])
	for _, d := range []time.Duration{-1, 1, TimerMin - 1, TimerMax + 1} {
		want(t, w.SetTimer(ctx, u[0].Identity, c, d), parley.BadRequest)
	}
	bad := engine.Command{Partition: w.Engine().Partition(0, c), Kind: rules.KindTimer, Body: rules.AppendU32(rules.AppendActor(nil, c, u[0].User), 3599)}
	if r := w.raw(bad); r.Code != parley.BadRequest {
		t.Errorf("a timer below the least: %+v", r)
	}
	w.check(w.SetTimer(ctx, u[0].Identity, c, TimerMax))
	w.check(w.SetTimer(ctx, u[1].Identity, c, TimerMax))
	if st := w.state(u[0], c); st.Last != 1 || st.Timer != TimerMax || st.Unread() != 0 {
		t.Errorf("%+v", st)
	}
	if e := w.message(u[1], c, 1); e.Event == nil || e.Event.Type != parley.EventTimer || e.Event.Timer != TimerMax || e.From != u[0].User {
		t.Errorf("%+v", e)
	}
	// There is an end to timers under which something was sent that is still there, and none to
	// others.
	for i := range rules.TermsMax - 1 {
		w.say(u[0], c, "x")
		w.check(w.SetTimer(ctx, u[0].Identity, c, []time.Duration{0, TimerMax}[i%2]))
	}
	w.say(u[0], c, "x")
	want(t, w.SetTimer(ctx, u[0].Identity, c, TimerMin), parley.TooLarge)
	w.passed(TimerMax)
	w.check(w.SetTimer(ctx, u[0].Identity, c, TimerMin))
}

// Nobody looked for a week: everything that is due is found, a part at a time, and not more
// than that.
func TestExpiryAfterAWeek(t *testing.T) {
	w := open(t, Options{Engine: engine.Options{HeadSize: 4 << 20}})
	u, ctx := w.users(2), t.Context()
	rooms := make([]parley.ConversationID, 30)
	for i := range rooms {
		rooms[i] = w.group(u[0], u[1])
		if i%3 > 0 {
			w.check(w.SetTimer(ctx, u[0].Identity, rooms[i], time.Duration(i%3)*84*time.Hour))
		}
		w.say(u[0], rooms[i], "x")
	}
	for range dueMessagesMax + 100 {
		w.say(u[0], rooms[1], "x")
	}
	w.flush()
	w.check(w.Close())
	w.clock.pass(7*24*time.Hour - time.Minute)
	w.start()
	looked := 0
	for {
		n, err := w.Expire(ctx, 7, func([]parley.MediaID) {})
		w.check(err)
		if looked += n; n == 0 {
			break
		}
	}
	if looked < 20 || looked > 24 { // one is looked at several times, and each whose timer was set once more
		t.Errorf("%d conversations were looked at", looked)
	}
	for i, c := range rooms {
		if n := w.state(u[1], c).Unread(); (n == 0) != (i%3 == 1) {
			t.Errorf("%d are unread in conversation %d, of timer %d", n, i, i%3)
		}
	}
	w.passed(time.Hour)
	for i, c := range rooms {
		if n := w.state(u[1], c).Unread(); n != 0 && i%3 > 0 {
			t.Errorf("%d are unread in conversation %d at the end", n, i)
		}
	}
}

// What comes between the look at a conversation and its command is looked at, too.
func TestExpiryBesideSends(t *testing.T) {
	strict.Test(t)
	w := open(t, Options{})
	u, ctx := w.users(2), t.Context()
	c := w.direct(u[0], u[1])
	w.check(w.SetTimer(ctx, u[0].Identity, c, time.Hour))
	w.say(u[0], c, "x")
	w.passed(30 * time.Minute)
	w.clock.pass(31 * time.Minute)
	due, err := w.Engine().Agenda(ctx, uint32(w.clock.micros.Load()/rules.MinuteMicros), 2)
	if w.check(err); len(due) != 1 {
		t.Fatalf("due: %v", due)
	}
	v := visit{service: w.Service, Due: due[0], now: w.clock.micros.Load()}
	w.check(v.look(ctx))
	w.say(u[0], c, "y")
	w.check(w.carryOut(ctx, []visit{v}))
	w.check(w.carryOut(ctx, []visit{v})) // once more, as after an answer that was lost
	if st := w.state(u[1], c); st.Unread() != 1 {
		t.Errorf("%d are unread beside one that has expired", st.Unread())
	}
	w.passed(time.Hour)
	if st := w.state(u[1], c); st.Unread() != 0 {
		t.Errorf("%d are unread at the end", st.Unread())
	}
}

// With a retention all that is older goes, wherever it is, also where nobody has written since
// it was set.
func TestRetention(t *testing.T) {
	w := open(t, Options{})
	u := w.users(2)
	silent, timed, c := w.direct(u[0], u[1]), w.group(u[0], u[1]), w.group(u[1], u[0])
	w.say(u[0], silent, "old")
	w.check(w.SetTimer(t.Context(), u[0].Identity, timed, 48*time.Hour))
	w.say(u[0], timed, "old")
	w.say(u[0], c, "old")
	w.opts.Retention = 24 * time.Hour
	w.restart()
	w.say(u[0], c, "new")
	w.clock.pass(24*time.Hour - time.Minute)
	w.say(u[0], c, "newest")
	w.clock.pass(time.Minute)
	if got := w.items(u[1], silent); got != "1-1:3" { // by the clock alone
		t.Errorf("at once: %s", got)
	}
	for range 2 { // the second has nothing to do
		w.check(w.Survey(t.Context()))
	}
	w.passed(time.Minute)
	w.everywhere(func(when string) {
		for id, want := range map[parley.ConversationID]string{silent: "1-1:3 0", timed: "1:event 2:event 3-3:3 0", c: "1:event 2-3:3 4:newest 1"} {
			if got := fmt.Sprint(w.items(u[1], id), " ", w.state(u[1], id).Unread()); got != want {
				t.Errorf("%s: %s, want %s", when, got, want)
			}
		}
	})
	w.opts.Retention = 0
	w.restart()
	w.passed(48 * time.Hour)
	if got := w.items(u[1], c); got != "1:event 2-3:3 4:newest" {
		t.Errorf("without a retention: %s", got)
	}
}

// What is in the archive is asked for when it is due and not before. Where it can not be read that
// does not keep others from expiring, nor is the archive asked for each; and it expires when it can be.
func TestExpiryWithoutArchive(t *testing.T) {
	const day = 24 * time.Hour
	var lost atomic.Bool
	var refused atomic.Int64
	archive := &object.Faulty{Store: object.NewMemory(time.Now), Fault: func(string, string) object.Fault {
		if lost.Load() {
			refused.Add(1)
			return object.Refused
		}
		return object.None
	}}
	w := open(t, Options{Retention: 10 * day, Engine: engine.Options{HeadSize: 4 << 20, SealAfter: 1, SealEvery: day, Archive: archive, ArchiveAfter: day, BlockCache: 1}})
	u := w.users(2)
	here, away := w.group(u[0], u[1]), make([]parley.ConversationID, 3*completing)
	for i := range away {
		away[i] = w.group(u[0], u[1])
		for range segment.PageMessages {
			w.say(u[0], away[i], "long ago")
		}
	}
	for range 9 {
		w.check(w.Engine().Settle(t.Context()))
		w.clock.pass(day)
		w.say(u[1], here, "x") // of the next day
	}
	if w.Engine().Stats().Archive.Segments == 0 {
		t.Fatal("nothing is away")
	}
	w.check(w.Survey(t.Context()))
	w.passed(time.Minute)
	if n := w.Engine().Stats().Archive.Reads; n > 0 {
		t.Errorf("the archive was read %d times for what is not due", n)
	}
	w.check(w.SetTimer(t.Context(), u[0].Identity, here, time.Hour))
	w.clock.pass(day)
	w.say(u[0], here, "soon gone")
	w.clock.pass(time.Hour + time.Minute)
	lost.Store(true)
	if _, err := w.Expire(t.Context(), 100, nil); !errors.Is(err, parley.Unavailable) {
		t.Errorf("the archive is away: %v", err)
	}
	if n := refused.Load(); n == 0 || n > completing {
		t.Errorf("the archive was asked %d times in vain", n)
	}
	if h := w.state(u[1], here).Unread(); h != 0 {
		t.Errorf("%d are unread that are not in the archive", h)
	}
	w.passed(0) // does not ask again so soon
	lost.Store(false)
	for i, c := range away {
		if w.state(u[1], c).Unread() == 0 {
			t.Errorf("conversation %d has expired, and can not be read", i)
		}
	}
	w.passed(dueAgain)
	for i, c := range away {
		if n := w.state(u[1], c).Unread(); n != 0 {
			t.Errorf("%d are unread in conversation %d at the end", n, i)
		}
	}
}

// Rows that can not be read keep nobody waiting, nor are they asked for again and again: not even a
// command could put these conversations off.
func TestExpiryWithoutRows(t *testing.T) {
	w := open(t, Options{})
	u := w.users(2)
	damaged, sound := make([]parley.ConversationID, 5), w.group(u[0], u[1])
	w.check(w.SetTimer(t.Context(), u[0].Identity, sound, 2*time.Hour))
	for i := range damaged {
		damaged[i] = w.group(u[0], u[1])
		w.check(w.SetTimer(t.Context(), u[0].Identity, damaged[i], time.Hour))
		w.say(u[0], damaged[i], "x")
	}
	w.passed(2 * time.Minute)
	w.flush()
	w.check(w.Close())
	var fails atomic.Bool
	w.fs = errorfs.Wrap(w.fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if fails.Load() && op.Kind == errorfs.OpFileReadAt && strings.HasSuffix(op.Path, ".seg") {
			return errorfs.ErrInjected
		}
		return nil
	}))
	w.start()
	w.say(u[0], sound, "x") // whose row is in memory now
	w.clock.pass(3 * time.Hour)
	fails.Store(true)
	if n, err := w.Expire(t.Context(), 3, nil); n != 3 || err == nil {
		t.Errorf("%d are looked at, %v", n, err)
	}
	if n, err := w.Expire(t.Context(), 3, nil); n != 3 || err == nil {
		t.Errorf("%d others are looked at, %v", n, err)
	}
	w.passed(0)
	if n := w.state(u[1], sound).Unread(); n != 0 {
		t.Errorf("%d are unread behind what can not be read", n)
	}
	fails.Store(false)
	w.passed(dueAgain)
	for i, c := range damaged {
		if n := w.state(u[1], c).Unread(); n != 0 {
			t.Errorf("%d are unread in conversation %d at the end", n, i)
		}
	}
}

// When a command is refused, none follows that would plan as if all were done.
func TestExpiryRefused(t *testing.T) {
	one := rules.Expiry{Messages: parley.SeqRange{From: 1, To: 2}}
	for _, c := range []struct {
		found []rules.Expiry
		n     int
		why   parley.Code
		left  int
	}{
		{[]rules.Expiry{one, one, one}, 1, parley.Overloaded, 2},
		{[]rules.Expiry{one, one, one}, 1, parley.Unavailable, 3},
		{[]rules.Expiry{one, {}}, 1, parley.Unavailable, 2},
	} {
		v := visit{found: c.found, now: 7}
		v.refused(c.n, c.why)
		if last := v.found[len(v.found)-1]; len(v.found) != c.left || (c.left == 3) != (last.Messages.From == 0 && v.next == 7+dueAgain.Microseconds()) {
			t.Errorf("%d of %d is refused, %v: %+v, next at %d", c.n, len(c.found), c.why, v.found, v.next)
		}
	}
}
