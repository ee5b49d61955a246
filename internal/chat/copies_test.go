package chat

import (
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

func TestReportedCopiesAreStoredOnceAndExpire(t *testing.T) {
	w := open(t, Options{})
	ctx, u := t.Context(), w.users(3)
	c := w.group(u[0], u[1], u[2])
	a, b := w.say(u[1], c, "first").Seq, w.say(u[2], c, "second").Seq
	w.check(w.Report(ctx, u[0].Identity, c, []parley.Seq{a, b, a}, "spam"))
	w.check(w.Delete(ctx, u[1].Identity, c, a))
	copies := func() (texts string) {
		reports, err := w.Reports(ctx, 0, 1, 10)
		w.check(err)
		for _, m := range reports[0].Copies {
			texts += string(m.Body) + " "
		}
		return texts
	}
	if got := copies(); got != "first second first " {
		t.Errorf("the copies are %q", got)
	}
	if group, err := w.Inspect(ctx, 0, rules.CopiesOf(u[1].User)); err != nil || group.Last != 3 { // creation, timer, copy
		t.Errorf("a message that was listed twice is stored up to sequence %d: %v", group.Last, err)
	}
	w.clock.pass(ReportKeeps + time.Second)
	if got := copies(); got != "" {
		t.Errorf("after %v the copies are %q", ReportKeeps, got)
	}
}

func TestReportKeepsFilesForALimitedTime(t *testing.T) {
	const age = 2 * time.Hour // of the message when it is reported
	for retention, keeps := range map[time.Duration]time.Duration{0: ReportKeeps, 2 * ReportKeeps: ReportKeeps, age + time.Hour: time.Hour} {
		w := open(t, Options{Retention: retention})
		u := w.users(2)
		c := w.group(u[0], u[1])
		seq, sent := w.say(u[1], c, "photo").Seq, w.now()
		w.clock.pass(age)
		w.check(w.Report(t.Context(), u[0].Identity, c, []parley.Seq{seq}, ""))
		w.clock.pass(keeps - 10*time.Minute)
		for _, want := range []bool{true, false} {
			if got, err := (Admin{Service: w.Service}).ReportKeepsFiles(t.Context(), 1, c, seq, sent); got != want || err != nil {
				t.Errorf("with a retention of %v, after %v: %t, %v", retention, w.now().Sub(sent), got, err)
			}
			w.clock.pass(20 * time.Minute)
		}
	}
}
