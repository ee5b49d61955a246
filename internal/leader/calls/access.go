package calls

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
)

// homeTimeout is how long a poll waits for the home shards of a call's users.
const homeTimeout = time.Second

// mayCall returns nil if the conversation lets a user start and join calls.
func mayCall(m rules.Member, now time.Time) error {
	if m.None() {
		return parley.NotMember
	}
	if m.Permissions(now.UnixMicro()).Has(parley.MayCall) {
		return nil
	}
	if code := m.Refusal(parley.MayCall, now.UnixMicro()); code == parley.Frozen || code == parley.Silenced {
		return code
	}
	return fmt.Errorf("%w: the user lacks the permission call in this conversation", parley.NotAllowed)
}

// lostAccess reports whether somebody who may have a token must no longer be in the call.
func (x *Switchboard) lostAccess(ctx context.Context, r *room, c *call, row rules.Conversation) bool {
	users, now := slices.Clone(c.Participants), x.opts.Now()
	for p := range r.guests {
		users = append(users, p.user)
	}
	if slices.ContainsFunc(users, func(u parley.UserID) bool { return mayCall(row.Member(u), now) != nil }) {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, homeTimeout)
	defer cancel()
	_ = chat.DirectoryOf(x.opts.Service).LoadCurrent(ctx, users...) // a home that is down ends no call
	for p := range r.guests {
		if x.revoked(r, p) {
			return true
		}
	}
	return false
}

// revoked reports whether a device is known to be revoked, or its user suspended.
func (x *Switchboard) revoked(r *room, p participant) bool {
	if !chat.DirectoryOf(x.opts.Service).Current(p.user) {
		return false
	}
	err := x.opts.Service.Admits(parley.Identity{Tenant: r.id.tenant, User: p.user}, p.device)
	return errors.Is(err, parley.Revoked) || errors.Is(err, parley.Suspended)
}

// entitled returns the devices in a call that could join its successor.
func (x *Switchboard) entitled(r *room, row rules.Conversation) []participant {
	now := x.opts.Now()
	return slices.DeleteFunc(r.remaining(now), func(p participant) bool { return mayCall(row.Member(p.user), now) != nil || x.revoked(r, p) })
}

// keyHolders follows the devices that can read the key in an encrypted call's card.
type keyHolders struct {
	version uint64 // of the MLS group, when devices was read
	devices map[participant]bool
	exposed bool // the call needs a new key: one of them was removed, or it began before encryption
}

// update reads the group if it has changed. After a failure, the next poll tries again.
func (k *keyHolders) update(ctx context.Context, groups chat.Groups, c *call, row rules.Conversation) {
	k.exposed = k.exposed || c.id.seq < row.EncryptedSince()
	if k.exposed || !row.Encrypted() || row.Group().Version() == k.version {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, homeTimeout)
	defer cancel()
	group, err := groups.Get(ctx, parley.Identity{Tenant: c.id.tenant, User: c.message.From}, c.id.conversation)
	if err != nil {
		return
	}
	devices := make(map[participant]bool, len(group.Devices))
	for _, d := range group.Devices {
		devices[participant{d.User, d.Device}] = true
	}
	k.exposed = group.Stale && len(group.Remove) > 0 // a new leader has no earlier list
	for p := range k.devices {
		k.exposed = k.exposed || !devices[p]
	}
	k.version, k.devices = group.Version, devices
}
