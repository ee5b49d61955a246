package client

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"net/url"
	"slices"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// Device is what the user's list of devices calls one of them.
type Device struct {
	Name     string // truncated to 64 bytes
	Platform string // truncated to 32 bytes
}

// DeviceState is a device in the user's own list.
type DeviceState struct {
	ID parley.DeviceID // zero for the clients that name none, which count as one
	Device
	Created  time.Time
	LastSeen time.Time
	Online   bool
	Current  bool // it is the one that asks

	Push parley.PushProvider // 0 if it has no push address
}

// The limits of what a device is called, in bytes.
const (
	deviceNameMax     = 64
	devicePlatformMax = 32
)

// check refuses what the server would.
func (d Device) check() error {
	if !plain(d.Name) || !plain(d.Platform) {
		return fmt.Errorf("client: device name %.80q, platform %.80q: %w: must be valid UTF-8 without control characters",
			d.Name, d.Platform, parley.BadRequest)
	}
	return nil
}

// plain reports whether text is UTF-8 without control characters and line ends.
func plain(s string) bool {
	if !utf8.ValidString(s) {
		return false
	}
	for _, r := range s {
		if unicode.IsControl(r) || r == '\u2028' || r == '\u2029' {
			return false
		}
	}
	return true
}

// truncate shortens text to at most size bytes, between two characters.
func truncate(s string, size int) string {
	if len(s) <= size {
		return s
	}
	for size > 0 && !utf8.RuneStart(s[size]) {
		size--
	}
	return s[:size]
}

// addTo names the device in the query of a URL, beside what stands there.
func (d Device) addTo(u *url.URL, id parley.DeviceID) {
	query := u.Query()
	query.Set("device", hex.EncodeToString(id[:]))
	for key, value := range map[string]string{"name": truncate(d.Name, deviceNameMax), "platform": truncate(d.Platform, devicePlatformMax)} {
		query.Del(key)
		if value != "" {
			query.Set(key, value)
		}
	}
	u.RawQuery = query.Encode()
}

// identify gives the store its id, once. It is kept before the server hears of
// it, so that no device is left behind there that was nobody's. A new store takes the
// id that the encryption keys belong to, if there is one.
func (c *Client) identify(keyed parley.DeviceID) error {
	if !c.meta.Device.IsZero() && !c.o.NewDevice {
		return nil
	}
	c.meta.Device = keyed
	if keyed.IsZero() || c.o.NewDevice {
		_, _ = rand.Read(c.meta.Device[:]) // it does not fail
	}
	meta := c.meta
	meta.Streams = slices.Clone(meta.Streams)
	return c.store.Apply(&Changes{Meta: &meta})
}

// device is this device's id.
func (c *Client) device() parley.DeviceID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.meta.Device
}

// Devices asks for the user's own devices: those that have connected, and were
// not forgotten for others since.
func (c *Client) Devices(ctx context.Context) (devices []DeviceState, err error) {
	err = c.call(ctx, &wire.Request{Devices: &wire.ListDevices{}}, true, func(m *wire.ServerMessage) {
		if m.Devices == nil {
			return
		}
		for _, w := range m.Devices.Devices {
			devices = append(devices, deviceOf(w))
		}
	})
	return devices, err
}

// Revoke shuts one of the user's devices out: its connections end at once, and
// neither it nor the token that it used is let in again. The zero id stands for
// the clients that name none. Shutting out this very device stops the client
// with ErrRevoked.
func (c *Client) Revoke(ctx context.Context, id parley.DeviceID) error {
	q := &wire.RevokeDevice{}
	if !id.IsZero() {
		q.Device = id[:]
	}
	return c.done(ctx, &wire.Request{RevokeDevice: q}, true)
}
