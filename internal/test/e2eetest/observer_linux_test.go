package e2eetest

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// observer speaks the protocol directly. It shows what the server has, whatever the SDKs claim.
type observer struct {
	t       *testing.T
	url     string
	options client.DialOptions
	conn    *client.Conn
	pushed  func(*wire.ServerMessage) // if set, it gets the pushes that precede each reply
}

// observe connects as a new device without keys.
func (d *deployment) observe(user string) *observer {
	o := &observer{t: d.t, url: d.newNetwork().url, options: client.DialOptions{Token: d.token(user)}}
	_, err := rand.Read(o.options.DeviceID[:])
	must(d.t, err)
	d.t.Cleanup(o.disconnect)
	o.call(&wire.Request{Badge: &wire.GetBadge{}})
	return o
}

// awaitPublished waits until the server has a device's key packages. A group that is created earlier lacks the
// device, which then joins by itself and cannot read what was sent before.
func (d *deployment) awaitPublished(v *device) {
	o := &observer{t: d.t, url: d.newNetwork().url, options: client.DialOptions{Token: v.token, DeviceID: parley.DeviceID(v.id)}}
	defer o.disconnect()
	await(d.t, func() error {
		status := o.call(&wire.Request{PublishKeys: &wire.PublishKeys{}}).KeyStatus // without a serial, it only asks
		return unless(len(status.SignatureKey) > 0, "%s has published no keys", v.name)
	})
}

func (o *observer) disconnect() {
	if o.conn != nil {
		_ = o.conn.Close() // it may be broken
		o.conn = nil
	}
}

// call repeats a request until it is answered, and fails the test if it is refused.
func (o *observer) call(q *wire.Request) (reply *wire.ServerMessage) {
	o.t.Helper()
	await(o.t, func() (err error) {
		reply, err = o.exchange(q)
		if err != nil {
			o.disconnect()
			return err
		}
		return unless(reply.Error == nil || !parley.Code(reply.Error.Code).Retry(), "%v: %v", q, reply.Error)
	})
	must(o.t, unless(reply.Error == nil, "%v: %v", q, reply.Error))
	return reply
}

func (o *observer) exchange(q *wire.Request) (reply *wire.ServerMessage, err error) {
	if o.conn == nil {
		o.conn, err = client.Dial(o.t.Context(), o.url, o.options)
		if err != nil {
			return nil, err
		}
	}
	conn := o.conn
	defer time.AfterFunc(testenv.Patience, func() { _ = conn.Close() }).Stop()
	q.Id = 1
	for err = conn.Write(q); err == nil && reply == nil; {
		var messages []*wire.ServerMessage
		messages, err = conn.Read()
		for _, m := range messages {
			data, failed := m.MarshalVT() // even its strings are valid only until the next Read
			kept := &wire.ServerMessage{}
			err = errors.Join(err, failed, kept.UnmarshalVT(data))
			if m.ReplyTo == q.Id {
				reply = kept
			} else if o.pushed != nil && m.Check == nil {
				o.pushed(kept)
			}
		}
	}
	return reply, err
}

// id is a conversation's or a device's ID, which is hexadecimal in JSON.
type id [16]byte

func (i id) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, i[:]), nil }

func (i *id) UnmarshalText(text []byte) error {
	if len(text) != 2*len(i) {
		return fmt.Errorf("%q is not an ID", text)
	}
	_, err := hex.Decode(i[:], text)
	return err
}

func (o *observer) group(c id) *wire.Group {
	return o.call(&wire.Request{Group: &wire.GetGroup{Conversation: c[:]}}).Group
}

func (o *observer) state(c id) *wire.State {
	return o.call(&wire.Request{State: &wire.GetState{Conversation: c[:]}}).State
}

func (o *observer) last(c id) uint64 { return o.state(c).Last }

// members returns the current members by name.
func (o *observer) members(c id) map[string]*wire.Member {
	members := make(map[string]*wire.Member)
	for _, m := range o.call(&wire.Request{Members: &wire.ListMembers{Conversation: c[:]}}).Members.Members {
		if m.Role != wire.Role_ROLE_NONE {
			members[m.User] = m
		}
	}
	return members
}

func (o *observer) add(c id, user string) {
	o.call(&wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: c[:], Add: []string{user}}})
}

func (o *observer) remove(c id, user string) {
	o.call(&wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: c[:], Remove: []string{user}}})
}

func (o *observer) revoke(device id) {
	o.call(&wire.Request{RevokeDevice: &wire.RevokeDevice{Device: device[:]}})
}

func (o *observer) entries(c id) (entries []*wire.Entry) {
	for log := (&wire.GroupLog{Next: 1, More: true}); log.More; {
		log = o.call(&wire.Request{GroupLog: &wire.GetGroupLog{Conversation: c[:], From: log.Next, Notes: true}}).GroupLog
		entries = append(entries, log.Entries...)
	}
	return entries
}

func (o *observer) messages(c id) (messages []*wire.Message) {
	for page := (&wire.Page{Last: 1}); page.To < page.Last; {
		page = o.call(&wire.Request{History: &wire.History{Conversation: c[:], From: page.To + 1}}).Page
		for _, item := range page.Items {
			if item.Message != nil {
				messages = append(messages, item.Message)
			}
		}
	}
	return messages
}

// awaitKeys waits until the server has the keys of members' devices, and notes their public keys.
func (o *observer) awaitKeys(c id, devices ...*device) {
	o.t.Helper()
	for _, d := range devices {
		await(o.t, func() error {
			for _, key := range o.group(c).Devices {
				if id(key.Device) == d.id {
					d.key = key.SignatureKey
				}
			}
			return unless(d.key != nil, "%s has published no keys", d.name)
		})
	}
}

// awaitEpoch waits until devices have all messages and are in the server's epoch, with one authenticator.
func (o *observer) awaitEpoch(c id, devices ...*device) {
	o.t.Helper()
	await(o.t, func() error {
		epoch, last, first := o.group(c).Latest.GetHandshake().GetEpoch(), o.last(c), ""
		for i, d := range devices {
			s := d.status(c)
			if i == 0 {
				first = s.Authenticator
			}
			if !s.Member || s.Last != last || s.Queued > 0 || s.Epoch != epoch || s.Authenticator == "" || s.Authenticator != first {
				return fmt.Errorf("%s has %+v; want message %d, epoch %d and the authenticator %s", d.name, s, last, epoch, first)
			}
		}
		return nil
	})
}
