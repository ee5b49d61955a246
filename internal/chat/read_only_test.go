package chat

import (
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/readonly"
	"github.com/parleychat/parley/internal/chat/rules"
)

func TestReadOnlyLoginsListNoRevocation(t *testing.T) {
	w := open(t, Options{})
	var login Login
	var device Device
	for i := range byte(rules.DevicesMax + 3) {
		device = Device{ID: parley.DeviceID{i + 1}, Token: [16]byte{i + 1}, TokenExpires: w.clock.now().Add(time.Hour)}
		var err error
		login, err = w.Login(readonly.With(t.Context()), parley.DefaultTenant, "viewer", device)
		w.check(err)
	}
	if findDevice(w.storedDevices(login.User), device.ID) == nil {
		t.Error("no room was made for the last device")
	}
	w.check(w.Block(t.Context(), login.Identity, w.user("bob").User, true)) // so that the list exists
	if entries := w.revocationEntries(); len(entries) != 1 {
		t.Errorf("%d entries, want only the block", len(entries))
	}
}
