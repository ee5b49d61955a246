package people

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
)

// Suspend suspends a user and closes their sessions, or reinstates them. It runs at their home.
func (d *Devices) Suspend(ctx context.Context, who parley.Identity, on bool) error {
	err := chat.Admin{Service: d.Service, Tenant: who.Tenant}.Suspend(ctx, who.User, on)
	if on { // the user may be suspended despite an error
		d.Revocations.check(who.User)
		d.Revocations.Recheck(who.User) // a handshake may be in progress
	}
	return err
}
