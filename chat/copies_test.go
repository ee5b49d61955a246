package chat

import (
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/rules"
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
