package chat

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

func TestQuotesLeaveTheDiskWithTheCopies(t *testing.T) {
	for _, cause := range []string{"the author is erased", "the copies expire"} {
		t.Run(cause, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { checkQuotesLeaveTheDisk(t, cause) }) })
	}
}

func checkQuotesLeaveTheDisk(t *testing.T, cause string) {
	const quote = "q7Zk-x2Vw-p9Lr-m4Tb"
	var skipped clock
	now := func() time.Time { return time.Now().Add(time.Duration(skipped.micros.Load()) * time.Microsecond) }
	w, ctx := open(t, Options{Engine: engine.Options{Now: now, EraseWithin: 4 * time.Hour}}), t.Context()
	ann, bob := w.keyedUser("ann"), w.keyedUser("bob")
	c := w.group(ann, bob)
	draft := w.draft(ann, c, "plaintext")
	draft.Forwarded = true
	plain, err := w.Send(ctx, ann.Identity, draft)
	w.check(err)
	sealed := w.sealRoom(ann, c).post(bob, "sealed")
	report := func(quotes ...string) error {
		return SubmitReport(ctx, w.Service, ann.Identity, Complaint{Conversation: c, Messages: []parley.Seq{plain.Seq, sealed}, Quotes: quotes})
	}
	copies := func() []parley.Message {
		list, err := w.Reports(ctx, 0, 1, 10)
		if w.check(err); len(list) != 1 {
			t.Fatalf("the reports are %+v", list)
		}
		return list[0].Copies
	}
	want(t, report(quote), parley.BadRequest)
	want(t, report("forged", quote), parley.BadRequest)
	w.check(report("", quote))
	if got := copies(); len(got) != 2 || got[0].Forwarded || !got[1].Forwarded || string(got[1].Body) != quote || got[1].From != bob.User {
		t.Errorf("the copies are %+v", got)
	}
	w.flush()
	if w.filesWith("data", quote) == nil {
		t.Fatal("the quote was never on the disk")
	}

	if cause == "the author is erased" {
		w.check(w.EraseAgain(ctx, []parley.Erasure{{User: bob.User, Messages: true}}, nil))
	} else {
		skipped.pass(ReportKeeps + time.Hour)
		_, err = w.Expire(ctx, 10, nil)
		w.check(err)
	}
	time.Sleep(5 * time.Hour)
	if got, found := copies(), w.filesWith("data", quote); len(got) > 1 || found != nil {
		t.Errorf("the copies are %+v, and the quote is in %v", got, found)
	}
}
