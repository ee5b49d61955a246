package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/parleychat/parley/internal/leader/livekit"
)

// CallsConfig names the LiveKit server that carries voice and video calls. See docs/operate/calls.md.
type CallsConfig struct {
	// URL is where clients reach LiveKit, such as wss://livekit.example.com.
	URL string

	// APIURL is where this server reaches it. Default: URL.
	APIURL string

	// KeyFile has LiveKit's API key and its secret, as one line "KEY: SECRET".
	KeyFile string

	// Launch has a development server without a URL run livekit-server from the first call on.
	// That program must be beside the executable, or on the PATH.
	Launch bool
}

// prepareCalls makes the client of LiveKit that the leaders of a node share.
func (c *Config) prepareCalls() (err error) {
	if o := c.Calls; o.URL+o.APIURL+o.KeyFile != "" {
		c.liveKit, err = livekit.Open(o.URL, o.APIURL, o.KeyFile)
		if err != nil {
			return fmt.Errorf("node: %w", err)
		}
	} else if o.Launch && c.Dev {
		c.liveKit = livekit.Development(cmp.Or(c.Logger, slog.Default()))
	}
	c.Cluster.Calls, c.Chat.Calls = c.liveKit, c.liveKit != nil
	return nil
}

// CheckCalls asks LiveKit whether it accepts the key, and keeps deleted rooms closed. If LiveKit is unreachable, it only logs that.
func (c Config) CheckCalls(ctx context.Context) error {
	if err := c.prepareCalls(); err != nil || !c.Chat.Calls {
		return err
	}
	defer c.liveKit.Close()
	err := c.liveKit.Check(ctx)
	if errors.Is(err, livekit.ErrUnreachable) { // a check must also pass on a machine without network access
		cmp.Or(c.Logger, slog.Default()).Warn("LiveKit was not checked", "err", err)
		return nil
	}
	return err
}
