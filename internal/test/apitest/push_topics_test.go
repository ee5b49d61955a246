package apitest

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/pushtest"
	"github.com/parleychat/parley/wire"
)

const sellerApp = "com.example.seller"

func setPushWithTopic(a parley.PushAddress) *wire.Request {
	return &wire.Request{SetPush: &wire.SetPush{Provider: wire.PushProvider(a.Provider), Topic: a.Topic, TopicAddress: a.Address}}
}

func registerWithSDK(u user, a parley.PushAddress) (settings client.PushSettings, err error) {
	app, err := client.Open(client.Options{
		URL: "ws" + strings.TrimPrefix(u.server.URL(), "http"), Store: client.NewMemoryStore(),
		Token: func(context.Context) (string, error) { return u.bearer, nil },
	})
	check(u.t, err)
	settings, err = app.Push().Settings(u.t.Context()) // after it, the server's features are known
	if err == nil {
		err = app.Push().Register(u.t.Context(), a)
	}
	if err == nil {
		settings, err = app.Push().Settings(u.t.Context())
	}
	return settings, errors.Join(err, app.Close())
}

// The mock of APNs fails the test if a token is used with another app's topic.
func TestSeveralAPNsTopics(t *testing.T) {
	t.Parallel()
	apns := pushtest.NewAPNs(t)
	apns.Options.Topic += "," + sellerApp
	flags := append(apns.Flags(), "--notify-after", "1ms")
	b := newBackend(t, newShardedServer(t, "4", flags))
	t.Cleanup(func() { check(t, b.server.stop()) })
	ann, bob, _ := b.trio()
	const route = "PUT /devices/00000000-0000-4000-8000-000000000001/push"
	s, err := bob.dial(client.DialOptions{DeviceID: parley.DeviceID{2}})
	check(t, err)
	byREST, bySocket, bySDK, released := apns.DeviceOf(sellerApp), apns.DeviceOf(sellerApp), apns.DeviceOf(sellerApp), apns.Device(parley.APNs)
	bob.must(route, object{"provider": "apns", "address": byREST.Address, "topic": sellerApp})
	bob.must(strings.Replace(route, "1/", "3/", 1), object{"provider": "apns", "address": released.Address})
	s.must(setPushWithTopic(bySocket))
	settings, err := registerWithSDK(bob, bySDK)
	check(t, err)
	equal(t, "the SDK's settings", list{settings.Address.Address, settings.Address.Topic}, list{bySDK.Address, sellerApp})

	// These must leave the addresses as they are.
	bob.call(route, object{"provider": "apns", "address": "ab", "topic": "com.other"}).fails("bad_request", "com.other", "--apns-topic")
	s.fails(setPushWithTopic(apns.DeviceOf("com.other")), "bad_request", "com.other", "--apns-topic")
	provider := wire.PushProvider(parley.APNs)
	s.fails(&wire.Request{SetPush: &wire.SetPush{Provider: provider}}, "bad_request", "address is empty")
	s.fails(&wire.Request{SetPush: &wire.SetPush{Provider: provider, Address: "ab", Topic: sellerApp}}, "bad_request", "topic_address")
	s.fails(&wire.Request{SetPush: &wire.SetPush{Provider: provider, TopicAddress: "ab"}}, "bad_request", "topic_address")
	s.fails(&wire.Request{SetPush: &wire.SetPush{Topic: sellerApp, TopicAddress: "ab"}}, "bad_request", "provider")
	check(t, s.conn.Close())

	for range 4 { // so that some are in another shard than bob's devices
		c := ann.group(bob)
		ann.say(c, string(c))
		for _, a := range []parley.PushAddress{byREST, bySocket, bySDK, released} {
			for body := ""; !strings.Contains(body, string(c)); {
				body = apns.Next(a.Address).Content.Body
			}
		}
	}
}
