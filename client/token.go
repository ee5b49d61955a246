package client

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/parleychat/parley/wire"
)

// The token function has firstTokenWait. Each timeout doubles that, so that a slow one succeeds in the end.
const (
	firstTokenWait    = 10 * time.Second
	tokenDoublingsMax = 5
)

// askToken calls the application's token function with a time limit. It is not called concurrently.
func (c *Client) askToken(ctx context.Context) (string, error) {
	limit := firstTokenWait << c.tokenTimeouts
	began := time.Now()
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	token, err := c.o.Token(limited)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		c.tokenTimeouts = min(c.tokenTimeouts+1, tokenDoublingsMax)
		return "", fmt.Errorf("no answer within %v: %w", limit, err)
	}
	if time.Since(began) < firstTokenWait {
		c.tokenTimeouts = 0
	}
	return token, err
}

// numberClaim returns a numeric claim of a token, unverified, or 0.
func numberClaim(token, name string) float64 {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return 0
	}
	var claims map[string]any
	if text, err := base64.RawURLEncoding.DecodeString(parts[1]); err == nil {
		_ = json.Unmarshal(text, &claims) // what is not JSON has no claims
	}
	value, _ := claims[name].(float64)
	return value
}

// serverClock converts between the server's time and the monotonic clock. It is zero until the first connection.
type serverClock struct {
	server, local time.Time // the same moment
}

// tokenLeftMax is the most milliseconds that a server reports for a token, however long it lasts: 292 years.
const tokenLeftMax = math.MaxInt64 / int64(time.Millisecond)

// clockOf reads the server's time from a welcome. No release sends it, but each says how long the token lasts.
func clockOf(token string, w *wire.Welcome) serverClock {
	now, expires := time.Now(), numberClaim(token, "exp")
	if expires <= 0 || w.TokenExpiresInMs <= 0 || w.TokenExpiresInMs >= tokenLeftMax {
		return serverClock{now.Round(0), now}
	}
	return serverClock{time.UnixMilli(int64(expires*1000) - w.TokenExpiresInMs), now}
}

// localOf returns when the server's clock reaches a time.
func (c serverClock) localOf(t time.Time) time.Time { return c.local.Add(t.Sub(c.server)) }
