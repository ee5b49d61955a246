package apitest

import (
	"context"
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/wire"
)

// pushService accepts every notification, until the tests end.
var pushService = sync.OnceValue(func() *httptest.Server {
	return httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusCreated) }))
})

var browserKey = sync.OnceValue(func() []byte {
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		panic(err)
	}
	return key.PublicKey().Bytes()
})

// webAddress returns a new Web Push address.
func webAddress() parley.PushAddress {
	return parley.PushAddress{
		Provider: parley.WebPush,
		Address:  fmt.Sprint(pushService().URL, "/", unique.Add(1)),
		P256DH:   browserKey(),
		Auth:     []byte("\xfb\xff-a-push-secret"),
	}
}

// subscription returns an address as PushSubscription.toJSON() does.
func subscription(a parley.PushAddress) object {
	encode := base64.RawURLEncoding.EncodeToString
	return object{"endpoint": a.Address, "expirationTime": nil, "keys": object{"p256dh": encode(a.P256DH), "auth": encode(a.Auth)}}
}

func setPush(a parley.PushAddress) *wire.Request {
	return &wire.Request{SetPush: &wire.SetPush{Provider: wire.PushProvider(a.Provider), Address: a.Address, P256Dh: a.P256DH, Auth: a.Auth}}
}

func TestPushAddressOverREST(t *testing.T) {
	t.Parallel()
	const device = "/devices/00000000-0000-4000-8000-000000000001"
	b := newBackend(t, sharedServer(t, devFlags...))
	ann, bob, address := b.user("ann"), b.user("bob"), webAddress()
	settings := ann.get("/push")
	equal(t, "providers", settings.get("providers"), list{"web"})
	key, err := base64.RawURLEncoding.DecodeString(settings.text("web_key"))
	check(t, err)
	_, err = ecdh.P256().NewPublicKey(key)
	check(t, err)

	ann.must("PUT "+device+"/push", subscription(address))
	bob.must("DELETE "+device+"/push", nil) // not the same device, for it is another user's
	equal(t, "bob's devices", bob.get("/devices").get("devices"), list{})
	for _, r := range []*response{ann.get("/devices"), b.get("/admin/users/ann")} {
		equal(t, "provider", r.get("devices.push"), list{"web"})
		equal(t, "address outside an export", r.get("devices.push_address"), list{})
	}
	equal(t, "exported address", b.get("/admin/users/ann/export").get("user.devices.push_address"), list{address.Address})
	ann.must("DELETE "+device+"/push", nil)
	equal(t, "provider after removal", ann.get("/devices").get("devices.push"), list{})

	keys := subscription(address)["keys"]
	for words, body := range map[string]object{
		"either provider": {"address": address.Address, "keys": keys},
		"and address":     {"provider": "fcm", "endpoint": address.Address},
		"the endpoint":    {},
		"keys.auth":       {"endpoint": address.Address, "keys": object{"p256dh": "", "auth": "!"}},
		"p256dh":          {"endpoint": address.Address},
	} {
		ann.call("PUT "+device+"/push", body).fails("bad_request", words)
	}
	ann.call("PUT /devices/00000000-0000-0000-0000-000000000000/push", subscription(address)).fails("bad_request", "device")
	ann.call("PUT "+device+"/push", object{"provider": "fcm", "address": "token"}).fails("unsupported")

	padded := object{"p256dh": address.P256DH, "auth": address.Auth} // standard base64
	ann.must("PUT "+device+"/push", object{"provider": "web", "address": address.Address, "keys": padded})
	b.must("DELETE /admin/users/ann"+device, nil)
	ann.call("GET /profile", nil).fails("revoked")
	if r := b.get("/admin/users/ann/export"); strings.Contains(string(r.body), address.Address) {
		t.Errorf("a revoked device keeps its address: %v", r)
	}
}

func TestPushAddressOverTheSocket(t *testing.T) {
	t.Parallel()
	for i, flags := range [][]string{devFlags, gatewayFlags} {
		ann := newBackend(t, sharedServer(t, flags...)).user("ann")
		s, err := ann.dial(client.DialOptions{Subprotocol: subprotocols[i], DeviceID: parley.DeviceID{1}})
		check(t, err)
		nameless, address := ann.connect(wire.Binary), webAddress()
		nameless.fails(setPush(address), "bad_request", "device")
		s.must(setPush(address))
		s.fails(&wire.Request{SetPush: &wire.SetPush{Address: address.Address}}, "bad_request", "provider")
		s.fails(&wire.Request{SetPush: &wire.SetPush{Provider: 257, Address: address.Address}}, "bad_request", "provider 257")
		for session, want := range map[*socket]string{s: address.Address, nameless: ""} {
			got := session.must(&wire.Request{Push: &wire.GetPush{}}).PushSettings
			equal(t, "settings", list{got.Web, got.Apns, got.Fcm, len(got.WebKey), got.Address}, list{true, false, false, 65, want})
		}
	}
}

func TestPushAddressInTheGoSDK(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	open := func(s *instance) *client.Client {
		ann := newBackend(t, s).user("ann")
		c, err := client.Open(client.Options{
			URL: "ws" + strings.TrimPrefix(s.URL(), "http"), Store: client.NewMemoryStore(),
			Token: func(context.Context) (string, error) { return ann.bearer, nil },
		})
		check(t, err)
		t.Cleanup(func() { check(t, c.Close()) })
		return c
	}
	c, address := open(sharedServer(t, devFlags...)), webAddress()
	expect := func(want parley.PushAddress) {
		t.Helper()
		settings, err := c.Push().Settings(ctx)
		check(t, err)
		devices, err := c.Devices(ctx)
		check(t, err)
		want.P256DH, want.Auth = nil, nil
		equal(t, "settings", list{settings.Web, len(settings.WebKey), settings.Address, devices[0].Push}, list{true, 65, want, want.Provider})
	}
	address.HidePreview = true
	check(t, c.Push().Register(ctx, address))
	for _, bad := range []parley.PushAddress{
		{},
		{Provider: parley.FCM, Address: "\xff"},
		{Provider: parley.WebPush, Address: "x", Auth: make([]byte, 1<<20)},
	} {
		equal(t, "an invalid address is refused", errors.Is(c.Push().Register(ctx, bad), parley.BadRequest), true)
	}
	expect(address)
	check(t, c.Push().Remove(ctx))
	expect(parley.PushAddress{})

	without := open(sharedServer(t)).Push()
	equal(t, "a server without providers refuses", errors.Is(without.Register(ctx, address), parley.Unsupported), true)
	check(t, without.Remove(ctx))
	settings, err := without.Settings(ctx)
	check(t, err)
	equal(t, "its settings", settings, client.PushSettings{})
}
