package client

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// Push manages the address at which a client's device receives push notifications.
// Client.Push returns it.
type Push struct{ client *Client }

// PushSettings says what the server supports and what this device has registered.
type PushSettings struct {
	Web, APNs, FCM bool   // whether the server accepts addresses of each provider
	WebKey         []byte // the VAPID public key to subscribe with; nil without Web Push

	// Address is this device's, without its keys. Its Provider is 0 if there is none.
	Address parley.PushAddress
}

// pushKeyMax keeps a request within a frame. The server checks the exact sizes.
const pushKeyMax = 128

// pushTopicMax is the size limit of an APNs topic.
const pushTopicMax = 255

// Push returns the push registration of this device.
func (c *Client) Push() Push { return Push{c} }

// Register sets the device's address, in place of any earlier one. It returns
// parley.Unsupported if the server does not offer the provider.
func (p Push) Register(ctx context.Context, a parley.PushAddress) error {
	switch {
	case a.Provider == 0:
		return fmt.Errorf("client: %w: a push address needs a provider", parley.BadRequest)
	case a.Address == "" || len(a.Address) > parley.PushAddressMax || !utf8.ValidString(a.Address):
		return fmt.Errorf("client: %w: a push address must be 1 to %d bytes of UTF-8", parley.BadRequest, parley.PushAddressMax)
	case max(len(a.P256DH), len(a.Auth)) > pushKeyMax:
		return fmt.Errorf("client: %w: Web Push keys have 65 and 16 bytes, got %d and %d", parley.BadRequest, len(a.P256DH), len(a.Auth))
	case len(a.Topic) > pushTopicMax || !utf8.ValidString(a.Topic):
		return fmt.Errorf("client: %w: an APNs topic must be at most %d bytes of UTF-8", parley.BadRequest, pushTopicMax)
	}
	q := &wire.SetPush{
		Provider: wire.PushProvider(a.Provider), Address: a.Address, P256Dh: a.P256DH, Auth: a.Auth,
		HidePreview: a.HidePreview, DataOnly: a.DataOnly,
	}
	if a.Topic != "" {
		q.Topic, q.TopicAddress, q.Address = a.Topic, a.Address, ""
	}
	return p.client.done(ctx, &wire.Request{SetPush: q}, true)
}

// Remove removes the device's address, if it has one. Call it before the user signs out.
func (p Push) Remove(ctx context.Context) error {
	return p.client.done(ctx, &wire.Request{SetPush: &wire.SetPush{}}, true)
}

// Settings asks the server for its providers and the device's address.
func (p Push) Settings(ctx context.Context) (s PushSettings, err error) {
	err = p.client.call(ctx, &wire.Request{Push: &wire.GetPush{}}, true, func(m *wire.ServerMessage) {
		if w := m.PushSettings; w != nil {
			s = PushSettings{Web: w.Web, APNs: w.Apns, FCM: w.Fcm, WebKey: bytes.Clone(w.WebKey)}
			s.Address = parley.PushAddress{
				Provider: parley.PushProvider(w.Provider), Address: strings.Clone(w.Address),
				HidePreview: w.HidePreview, DataOnly: w.DataOnly, Topic: strings.Clone(w.Topic),
			}
		}
	})
	return s, err
}
