package replica_test

import (
	"errors"
	"testing"

	"github.com/parleychat/parley"
)

// The balancer may ask for a transfer right after a hand-over, before the next periodic report.
func TestLeadershipDoesNotReturnToAStoppingMember(t *testing.T) {
	c := newStepped(t, "a", "b", "c")
	defer c.close()
	c.pass(20)
	stopping := c.leader(0)
	stopping.group.Leave()
	c.await("the successor", func() bool { return c.leading(0) != nil && c.leading(0) != stopping })
	err := c.ask(func(done func(error)) { c.leading(0).group.Transfer(stopping.host.address, done) })
	if !errors.Is(err, parley.NotAllowed) {
		t.Errorf("a transfer back to the stopping member: %v, want %v", err, parley.NotAllowed)
	}
}
