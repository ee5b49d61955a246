package leader

import (
	"context"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// Sockets are the sessions that a router serves. No method waits for a socket, and each has
// encoded its message when it returns.
type Sockets interface {
	// Reply answers one request of a session. A nil message completes a request that wants no reply.
	Reply(session wire.SessionID, m *wire.ServerMessage)
	// Push sends to all sessions of the users except one. No session has the ID 0.
	Push(to []parley.UserID, but wire.SessionID, m *wire.ServerMessage)
	// Hint sends to some sessions at once or not at all. It does not count as a push.
	Hint(to []wire.SessionID, m *wire.ServerMessage)
	// Online reports whether a user has a session other than the given one.
	Online(u parley.UserID, but wire.SessionID) bool
	// Sessions appends a user's sessions.
	Sessions(u parley.UserID, into []wire.SessionID) []wire.SessionID
	// Device returns a session's device, or false if the session has ended.
	Device(session wire.SessionID) (parley.DeviceID, bool)
	// EndDevice closes the sessions of one of a user's devices.
	EndDevice(u parley.UserID, d parley.DeviceID, code wire.CloseCode, reason string)
	// Flush sends the buffered replies and pushes.
	Flush()
}

// Verify returns a token's tenant, subject and expiry. For an invalid token its error matches
// parley.BadToken.
type Verify func(token string) (tenant parley.TenantID, subject string, expires time.Time, err error)

// Presence knows who is online; see package presence. Only Online may wait, and its error means
// that the result is incomplete.
type Presence interface {
	// Connect and Disconnect count the sessions of a user's device.
	Connect(u parley.UserID, d parley.DeviceID)
	Disconnect(u parley.UserID, d parley.DeviceID)
	// Online reports which of up to 200 users are online.
	Online(ctx context.Context, users []parley.UserID, into []bool) error
	// Watch has the users' changes reported to Router.Changed, until as many calls of Unwatch.
	Watch(users []parley.UserID)
	Unwatch(users []parley.UserID)
}
