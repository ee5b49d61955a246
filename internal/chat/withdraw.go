package chat

import (
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Withdraw removes a device that logs out, with its keys and its push address. Its ID and its token
// stay valid, and can still be revoked. It returns after the user's encrypted conversations are marked,
// and is idempotent.
func (x KeyDirectory) Withdraw(ctx context.Context, by parley.Identity, device parley.DeviceID) error {
	if err := x.s.atHome(by.User); err != nil {
		return err
	}
	if device.IsZero() {
		return fmt.Errorf("%w: only a device with an ID can be withdrawn; connect with the device parameter", parley.BadRequest)
	}
	if err := x.s.appendAccount(ctx, by, rules.KindWithdraw, rules.AppendDevice(nil, by.User, device)); err != nil {
		return err
	}
	return x.finishRevocationsOf(ctx, by.User)
}

// Withdrawn returns the devices that Service.Devices omits because they have logged out.
func (x KeyDirectory) Withdrawn(by parley.Identity) (ids []parley.DeviceID) {
	x.s.engine.View(x.s.place(by.User), func(v *engine.View) {
		a := rules.AccountOf(v, by.User)
		for i := 0; a != nil && i < len(a.Devices); i++ {
			if d := &a.Devices[i]; d.Withdrawn() {
				ids = append(ids, d.ID)
			}
		}
	})
	return ids
}
