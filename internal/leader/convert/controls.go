package convert

import (
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/wire"
)

func controls(c *parley.Controls) *wire.Controls {
	if *c == (parley.Controls{}) {
		return nil
	}
	w := &wire.Controls{Frozen: c.Frozen, FrozenByBackend: c.FrozenByBackend, Locked: c.Locked, SlowMode: uint32(c.SlowMode / time.Second)}
	w.FollowThreads, w.Public = c.FollowThreads, c.Public
	w.MaxLength, w.JoinedBefore = uint32(c.MaxLength), rules.Micros(c.JoinedBefore)
	for p, role := range c.Permissions {
		if role == parley.RoleNobody {
			w.Permissions = append(w.Permissions, &wire.Override{Permission: wire.Permission(p), Nobody: true})
		} else if role != 0 {
			w.Permissions = append(w.Permissions, &wire.Override{Permission: wire.Permission(p), Role: wire.Role(role)})
		}
	}
	return w
}

// ControlChange parses a request to change a conversation's controls.
func ControlChange(q *wire.Control) (chat.ControlChange, error) {
	to := chat.ControlChange{Frozen: q.Frozen, Public: q.Public, Permissions: make(map[parley.Permission]parley.Role)}
	if q.SlowMode != nil {
		to.SlowMode = new(time.Duration(*q.SlowMode) * time.Second)
	}
	if q.MaxLength != nil {
		to.MaxLength = new(int(*q.MaxLength))
	}
	if q.JoinedBefore != nil {
		to.JoinedBefore = new(rules.TimeOf(*q.JoinedBefore))
	}
	for _, o := range q.Permissions {
		if wire.Permission_name[int32(o.Permission)] == "" || wire.Role_name[int32(o.Role)] == "" {
			return to, fmt.Errorf("%w: permission %d or role %d is unknown", parley.BadRequest, o.Permission, o.Role)
		}
		role := parley.Role(o.Role)
		if o.Nobody {
			role = parley.RoleNobody
		}
		to.Permissions[parley.Permission(o.Permission)] = role
	}
	return to, nil
}
