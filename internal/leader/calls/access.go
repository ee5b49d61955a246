package calls

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/internal/rules"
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
	directory := chat.DirectoryOf(x.opts.Service)
	_ = directory.LoadCurrent(ctx, users...) // a home that is down ends no call
	for p := range r.guests {
		if directory.Current(p.user) {
			err := x.opts.Service.Admits(parley.Identity{Tenant: r.id.tenant, User: p.user}, p.device)
			if errors.Is(err, parley.Revoked) || errors.Is(err, parley.Suspended) {
				return true
			}
		}
	}
	return false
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
