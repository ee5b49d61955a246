package cluster

import (
	"context"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/leader/hook"
	"github.com/parleychat/parley/internal/media"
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

// Media stores attachments. A media.Folder implements it.
type Media interface {
	// Upload and Download return signed URLs, which anybody who has them can use.
	Upload(f *media.File) (media.Ticket, error)
	Download(id parley.MediaID) media.Ticket
	// Find returns the record of an uploaded file, or parley.NoMedia.
	Find(id parley.MediaID) (*media.Record, error)
	// Claim durably keeps a file for a message. It returns parley.NoMedia if the conversation has
	// no such file. Unclaim undoes that for a message that was never stored.
	Claim(id parley.MediaID, c media.Claim) error
	Unclaim(id parley.MediaID, c media.Claim) error
	// Release deletes one file, and Sweep all files, to which no message refers.
	Release(ctx context.Context, id parley.MediaID, shown media.Shown) error
	Sweep(ctx context.Context, shown media.Shown) error
}

// Hook allows or rejects sends and edits before they are stored. Package node creates it, and
// the router starts and drains it.
type Hook = *hook.Gate

// Leadership is one term in which this node leads a shard. A node can be deposed without
// knowing it, and its state is then out of date. So a request that does not pass through the
// log gets its final answer only after a majority has confirmed the leader, either before or
// after the state was read.
//
// The owner of the router must end all sessions when the term ends: requests that cannot be
// confirmed get no answer, so that their gateways take them to the next leader.
type Leadership interface {
	// Confirm calls f with nil once a majority has confirmed that this node led at some time
	// after the call. Calls are answered in order. f must not wait.
	Confirm(f func(error))
	// Wait is Confirm for callers that can wait.
	Wait(ctx context.Context) error
}
