package main

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/e2ee"
)

// accountMethods are about a user's devices.
func (d *device) accountMethods() map[string]any {
	return map[string]any{
		"logOut": func(ctx context.Context) error { return d.client.LogOut(ctx, client.LogOutOptions{}) },

		"encryption.account":        d.account,
		"encryption.resetIdentity":  d.keys.ResetIdentity,
		"encryption.linkCode":       d.keys.LinkCode,
		"encryption.link":           d.keys.Link,
		"encryption.awaitLink":      d.keys.AwaitLink,
		"encryption.enableBackup":   d.keys.EnableBackup,
		"encryption.backUp":         d.keys.BackUp,
		"encryption.disableBackup":  d.keys.DisableBackup,
		"encryption.linkNumber":     d.keys.LinkNumber,
		"encryption.restore":        d.keys.Restore,
		"encryption.revokeDevice":   d.keys.RevokeDevice,
		"encryption.resendRequests": d.resendRequests,
		"encryption.approveResend":  d.approveResend,
		"encryption.lacking":        d.keys.Lacking,
		"encryption.excluded":       d.keys.Excluded,
	}
}

// account first waits until others can write to the device.
func (d *device) account(ctx context.Context) (object, error) {
	if err := d.keys.WaitPublished(ctx); err != nil {
		return nil, err
	}
	a, err := d.keys.Account()
	account := object{"state": a.State, "canLink": a.CanLink, "backup": a.Backup}
	for name, isSet := range map[string]bool{"renewBackup": a.RenewBackup, "backupStopped": a.BackupStopped} {
		if isSet {
			account[name] = true
		}
	}
	return account, err
}

func (d *device) resendRequests(id parley.ConversationID) ([]object, error) {
	all, err := d.keys.ResendRequests(id)
	var requests []object
	for _, r := range all {
		requests = append(requests, object{"user": r.User, "device": hexID(r.Device), "seqs": r.Seqs})
	}
	return requests, err
}

// approveResend takes an optional device. Without one, it approves all of the user's.
func (d *device) approveResend(ctx context.Context, id parley.ConversationID, user string, device *hexID) error {
	if device == nil {
		return d.keys.ApproveResend(ctx, id, user)
	}
	return d.keys.ApproveResendTo(ctx, id, user, parley.DeviceID(*device))
}

// unverified lists the devices that no account key has signed. Those of users who are not members have no user.
func unverified(s e2ee.Status) []object {
	devices := []object{}
	for _, v := range s.Unverified {
		devices = append(devices, object{"user": v.User, "device": hexID(v.ID)})
	}
	for range s.Strangers {
		devices = append(devices, object{"user": ""})
	}
	return devices
}
