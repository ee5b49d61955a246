// Package redisdial connects to a Redis server or cluster.
package redisdial

import (
	"fmt"
	"strings"
	"time"

	"github.com/redis/rueidis"
)

// Dial sets the buffer sizes and timeouts in o, and returns a client. It needs one node to answer.
func Dial(o rueidis.ClientOption) (rueidis.Client, error) {
	o.ReadBufferEachConn, o.WriteBufferEachConn = 64<<10, 64<<10
	o.ConnWriteTimeout, o.Dialer.Timeout = 2*time.Second, time.Second
	o.PipelineMultiplex = -1 // one connection and one cache, also for a standalone server
	client, err := rueidis.NewClient(o)
	if err != nil && strings.Contains(err.Error(), "cluster support disabled") {
		return nil, fmt.Errorf("%d addresses are configured, but a standalone Redis server must be the only one: %w", len(o.InitAddress), err)
	}
	return client, err
}
