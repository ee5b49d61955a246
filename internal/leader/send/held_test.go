package send

import (
	"errors"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/memory"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

func TestHeldSendsAreLimitedByTheirSize(t *testing.T) {
	p, _ := newPath(t, 8)
	p.opts.QueueMax, p.opts.Pool, p.waiting = 1024, new(work.Pool), memory.NewBudget(200_000)
	large, small := &wire.Request{Send: &wire.Send{Text: strings.Repeat("x", 60_000)}}, &wire.Request{Send: &wire.Send{Text: "x"}}
	ann, bob := parley.UserID{1}, parley.UserID{2}
	for range 2 { // the second round needs what the first has released
		if err := errors.Join(p.held.add(1, ann, large), p.held.add(1, ann, small), p.held.add(2, bob, large)); err != nil {
			t.Fatal(err)
		}
		if err := p.held.add(1, ann, large); !errors.Is(err, parley.Overloaded) {
			t.Errorf("a user's second large send: %v", err)
		}
		for session := range wire.SessionID(2) {
			for p.held.next(session+1) != nil {
			}
		}
	}
}
