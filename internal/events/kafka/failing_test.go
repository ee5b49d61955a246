package kafka

import (
	"context"
	"errors"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestFailuresOfNotificationsAreReported(t *testing.T) {
	broken := func() *Cluster {
		k := open(t, Config{Brokers: []string{"127.0.0.1:1"}})
		k.options = append(k.options, kgo.RequestRetries(0), kgo.Dialer(func(context.Context, string, string) (net.Conn, error) {
			return nil, errors.New("no network")
		}))
		return k
	}
	k := broken()
	queue := k.NewQueue()
	for i := range failuresLasting {
		if err := queue.write(t.Context(), make([]kgo.Record, 1)); err == nil || k.Failing() != (i == failuresLasting-1) {
			t.Errorf("write %d: %v; failing: %v", i, err, k.Failing())
		}
	}
	k = broken()
	defer k.ConsumeFeedback(func(context.Context, push.Invalid) error { return nil }).Close()
	testenv.Eventually(t, "the consumer's failure", k.Failing)
}
