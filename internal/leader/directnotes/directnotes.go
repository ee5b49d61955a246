// Package directnotes carries notes between a member and a former member of an encrypted group, so that an author can resend
// their messages after leaving. A note waits at its recipient's home. docs/reference/protocol-encryption.md describes the protocol.
package directnotes

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/ratelimit"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/media/userfile"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

// The rate limit of each user. A request counts once, and once more for each note that it returns or deletes, for every
// rateUnit bytes that it sends or reads, and for every rateListed notes that wait for the user who reads.
const (
	rateBurst     = 4096
	ratePerSecond = 50
	rateUnit      = 4 << 10
	rateListed    = 32
	// rateSend is for listing the recipient's notes. It is fixed, because the sender must not learn how many there are.
	rateSend = 7
)

// Sockets is the part of leader.Sockets that finds and notifies devices.
type Sockets interface {
	Device(session wire.SessionID) (parley.DeviceID, bool)
	Sessions(u parley.UserID, into []wire.SessionID) []wire.SessionID
	Hint(to []wire.SessionID, m *wire.ServerMessage)
	Flush()
}

// Relay handles the requests about direct notes.
type Relay struct {
	service   *chat.Service
	directory chat.Directory
	store     userfile.Notes // nil if the server stores no user files
	sockets   Sockets
	rate      *ratelimit.PerUser
}

var (
	deliverCall = shard.Method[delivery, bool]{Name: "leader.direct-note-deliver", Once: true}
	askedCall   = shard.Method[delivery, bool]{Name: "leader.direct-note-asked"}
	permitCall  = shard.Method[permitRequest, bool]{Name: "leader.direct-note-permit"}
	listCall    = shard.Method[parley.Identity, chat.DeviceList]{Name: "leader.direct-note-list"}
)

// Start returns the handlers, and sweeps the store, which may be nil, until the pool closes.
func Start(s *chat.Service, store userfile.Notes, sockets Sockets, pool *work.Pool, logger *slog.Logger) *Relay {
	r := &Relay{s, chat.DirectoryOf(s), store, sockets, ratelimit.New(rateBurst, time.Second/ratePerSecond)}
	if peers := chat.PeersOf(s); peers != nil {
		deliverCall.Handle(peers, r.deliver)
		askedCall.Handle(peers, r.wasAsked)
		permitCall.Handle(peers, r.permitHere)
		listCall.Handle(peers, chat.KeysOf(s).DeviceList)
	}
	if store != nil {
		pool.NewTask(sweepFirst, func() time.Duration { return r.sweep(pool, logger) }).Wake()
	}
	return r
}

// callAt has the owner of a partition run a method. local is that method on a standalone server.
func callAt[In, Out any](
	ctx context.Context, s *chat.Service, at parley.PartitionID, m shard.Method[In, Out], local func(context.Context, In) (Out, error), in In,
) (Out, error) {
	if peers := chat.PeersOf(s); peers != nil {
		return m.Call(ctx, peers, at, in)
	}
	return local(ctx, in)
}

// checkStore fails unless this shard keeps the notes for a user.
func (r *Relay) checkStore(u parley.UserID) error {
	switch {
	case r.store == nil:
		return fmt.Errorf("%w: this server stores no direct notes", parley.Unsupported)
	case !r.directory.IsHome(u):
		return fmt.Errorf("%w: the user's direct notes have moved to another shard", parley.Unavailable)
	}
	return nil
}

// admit charges a request, and returns the device of its session.
func (r *Relay) admit(j *work.Job, cost int) (parley.DeviceID, error) {
	device, open := r.sockets.Device(j.Session)
	switch {
	case !open:
		return device, fmt.Errorf("%w: the session has ended", parley.Unavailable)
	case device.IsZero():
		return device, fmt.Errorf("%w: direct notes need a device ID; connect with the device parameter", parley.BadRequest)
	case !r.rate.Take(j.Who.User, 1+cost, time.Now()):
		return device, errRate
	}
	return device, nil
}

var errRate = fmt.Errorf("%w: rate limit of direct notes reached; retry later", parley.Overloaded)
