package leader

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/wire"
)

// Router passes the requests of sessions to a chat.Service, and its changes to the sessions
// that they concern.
//
// In a cluster, call the methods that name a conversation on its shard, and those that name only
// users on the first user's home shard.
type Router struct {
	sockets Sockets
	verify  Verify
	opts    Options

	service *chat.Service
	parts
	started atomic.Bool // the two above are set
}

// New returns a router for the given sockets. Before Start, only Deliver, Delivered, Changed,
// Stats and Close may be called.
func New(sockets Sockets, verify Verify, opts Options) *Router {
	return &Router{sockets: sockets, verify: verify, opts: opts.withDefaults()}
}

// Start starts the workers. The registry must report its changes to Changed.
func (r *Router) Start(s *chat.Service, p Presence) {
	r.service = s
	r.startParts(p)
	r.started.Store(true)
	r.pool.Applied()
}

// Close replies to the queued requests, stops the workers, and logs the pending last-seen updates.
// It cancels what is not done within a second, and rejects later requests with parley.Stopping.
// The service must still be open, because it completes the batches in flight. A second Close
// returns nil.
func (r *Router) Close() error {
	if r.started.Load() {
		r.closeParts()
	}
	return nil
}

// Authenticate returns a token's user and the welcome for a new session, to which the sockets add
// their own limits. The first login of a subject creates the user. It records the device as
// online, and waits until that is durable.
//
// If the user's home is another shard, the error matches parley.Unavailable and has a method
// HomePartition() parley.PartitionID.
func (r *Router) Authenticate(ctx context.Context, token string, d *wire.Device) (who parley.Identity, welcome *wire.Welcome, expires time.Time, err error) {
	return r.sessions.Authenticate(ctx, token, d)
}

// Resumed adds a session that this router has not authenticated, or has seen end: its gateway has
// outlived a process or a link. An error means that the device has been revoked since.
func (r *Router) Resumed(who parley.Identity, device parley.DeviceID) error {
	return r.Attached(who, "", device)
}

// Attached is Resumed for a user whose home may be another shard. Such a session does not count as
// a login here, and keeps its user in the directory cache.
func (r *Router) Attached(who parley.Identity, subject string, device parley.DeviceID) error {
	return r.sessions.Attach(who, subject, device)
}

// Ended removes a session. Session 0 means that an Authenticate did not lead to one. Requests in
// flight are completed, and their replies are discarded.
func (r *Router) Ended(session wire.SessionID, who parley.Identity, device parley.DeviceID) {
	r.watches.Ended(session)
	r.audience.Ended(who.User, session)
	r.badges.Ended(who.User, session)
	r.sessions.Detach(who.User, device)
}

// Submit takes the requests of one socket read, in order. It does not wait, and keeps none of their
// memory. Each gets one Sockets.Reply: at once, from the applier, or from a worker.
func (r *Router) Submit(session wire.SessionID, who parley.Identity, requests []*wire.Request) {
	r.sends.Submit(session, who, requests)
}

// Deliver implements chat.Deliverer. It pushes messages and marks in the order in which they were
// applied, and then each changed conversation state once.
func (r *Router) Deliver(told []chat.Told) {
	if r.started.Load() { // there is no session before
		r.badges.Invalidate(told)
		r.deliverer.Deliver(told)
	}
}

// Delivered implements chat.Deliverer. Pushes are sent together with the receipts that follow them.
func (r *Router) Delivered() {
	r.sockets.Flush()
	if r.started.Load() {
		r.pool.Applied()
	}
}

// Changed notifies the permitted watchers that a user has come online or gone offline. It may wait
// for workers and for a disk, so it must not be called by a goroutine that carries requests.
func (r *Router) Changed(u parley.UserID, online bool) {
	if r.started.Load() {
		r.presence.OnlineChanged(u, online)
	}
}

// SetProfile changes a user's profile, and notifies their sessions and watchers.
func (r *Router) SetProfile(ctx context.Context, who parley.Identity, to chat.ProfileChange) (chat.Profile, error) {
	return r.profiles.Set(ctx, who, to)
}

// Block blocks or unblocks another user, and updates the presence that each sees of the other.
func (r *Router) Block(ctx context.Context, who parley.Identity, other parley.UserID, on bool) error {
	return r.profiles.Block(ctx, who, other, on)
}

// RevokeDevice revokes a device and closes its sessions.
func (r *Router) RevokeDevice(ctx context.Context, who parley.Identity, d parley.DeviceID) error {
	return r.devices.Revoke(ctx, who, d)
}

// Dismiss closes all sessions of an erased user.
func (r *Router) Dismiss(u parley.UserID) { r.devices.DisconnectAll(u) }

// Delete deletes a message for everyone, and its attachments. A retry deletes the attachments even
// if an earlier attempt has deleted the message.
func (r *Router) Delete(ctx context.Context, who parley.Identity, c parley.ConversationID, s parley.Seq) error {
	return r.files.DeleteMessage(ctx, who.Tenant, c, s, func() error { return r.service.Delete(ctx, who, c, s) })
}

// DeleteAny is Delete for the operator of a tenant, who may delete any message.
func (r *Router) DeleteAny(ctx context.Context, t parley.TenantID, c parley.ConversationID, s parley.Seq) error {
	return r.files.DeleteMessage(ctx, t, c, s, func() error { return r.service.DeleteAny(ctx, t, c, s) })
}

// Upload returns a signed URL for a user who may send the file.
func (r *Router) Upload(ctx context.Context, who parley.Identity, f *media.File) (t media.Ticket, err error) {
	return r.files.Upload(ctx, who, f)
}

// Download returns a signed URL for a user who can read a message with the file. With the zero
// conversation the file is a profile picture, which any shard serves.
func (r *Router) Download(ctx context.Context, who parley.Identity, c parley.ConversationID, id parley.MediaID) (t media.Ticket, err error) {
	return r.files.Download(ctx, who, c, id)
}

// Claim durably keeps a draft's attachments for its message. A caller that sends without the
// sockets must call it before chat.Service.Send: unclaimed files cannot be downloaded, and are
// deleted. It returns parley.NoMedia for a file that the conversation does not have.
func (r *Router) Claim(ctx context.Context, who parley.Identity, d *parley.Draft) error {
	return r.files.Claim(ctx, who, d)
}

// EraseFiles deletes this shard's uploads of a user who is being erased, without the grace periods
// of Release and Sweep. Given the files of the user's deleted messages, it deletes those that the
// user uploaded, even if others have attached them too. Given none, it deletes the user's
// profile picture, and their recent uploads to which no message refers.
func (r *Router) EraseFiles(ctx context.Context, who parley.Identity, files ...parley.MediaID) error {
	return r.files.Erase(ctx, who, files...)
}
