package chat

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/rules"
)

func TestSuspendedUserKeepsTheirDevices(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, phone := w.user("ann"), Device{ID: parley.DeviceID{1}, Token: [16]byte{1}}
	w.check(OpenPushAddresses(w.Service).Set(ctx, ann.Identity, phone, webAddress("phone")))
	want(t, Admin{w.Service, 7}.Suspend(ctx, ann.User, true), parley.UnknownUser)
	w.check(Admin{Service: w.Service}.Suspend(ctx, ann.User, true))
	w.flush()
	w.restart()

	p := OpenPushAddresses(w.Service)
	wantPushes(t, p, ann, nil)
	_, err := w.Login(ctx, parley.DefaultTenant, "ann", phone)
	want(t, err, parley.Suspended)
	_, err = w.Enter(ctx, parley.DefaultTenant, "ann", phone.Token)
	want(t, err, parley.Suspended)
	want(t, w.Admits(ann.Identity, phone.ID), parley.Suspended)

	w.check(Admin{Service: w.Service}.Suspend(ctx, ann.User, false))
	wantPushes(t, p, ann, map[byte]parley.PushAddress{1: webAddress("phone")})
	_, err = w.Login(ctx, parley.DefaultTenant, "ann", phone)
	w.check(err)
}

func TestSuspensionAndDeletionNeedRules5(t *testing.T) {
	w := open(t, Options{Rules: rules.Version4})
	ann, admin := w.user("ann"), Admin{Service: w.Service}
	want(t, admin.Suspend(t.Context(), ann.User, true), parley.Unsupported)
	want(t, admin.Delete(t.Context(), w.group(ann)), parley.Unsupported)
}
