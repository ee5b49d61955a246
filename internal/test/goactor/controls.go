package main

import (
	"context"
	"fmt"
	"reflect"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
)

func init() {
	eventNames[parley.EventFrozen], eventNames[parley.EventUnfrozen] = "frozen", "unfrozen"
	eventNames[parley.EventPinned], eventNames[parley.EventUnpinned] = "pinned", "unpinned"
}

// controlMethods are about cards and controls.
func (d *device) controlMethods() map[string]any {
	return map[string]any{"edit": d.edit, "control": d.control, "silence": d.silence}
}

func (o sendOptions) addCard(x *client.Extras) {
	x.Card, x.MentionsEveryone = o.Card, o.MentionsEveryone
	x.Thread, x.ThreadOnly = o.Thread, o.ThreadOnly
}

type editOptions struct {
	Card       string
	RemoveCard bool
}

func (d *device) edit(ctx context.Context, id parley.ConversationID, seq parley.Seq, text string, o editOptions) error {
	if o == (editOptions{}) {
		return d.client.EditText(ctx, id, seq, text)
	}
	return d.client.EditWith(ctx, id, seq, client.MessageChange{Text: text, Card: &o.Card})
}

type controlChange struct {
	Frozen      *bool
	SlowMode    *int64
	Permissions map[string]string
}

func (d *device) control(ctx context.Context, id parley.ConversationID, to controlChange) error {
	change := client.ControlChange{Frozen: to.Frozen, Permissions: make(map[parley.Permission]parley.Role)}
	if to.SlowMode != nil {
		change.SlowMode = new(time.Duration(*to.SlowMode) * time.Second)
	}
	for name, roleName := range to.Permissions {
		p, known := parley.ParsePermission(name)
		role, err := named(roleName, parley.RoleMember, parley.RoleNobody)
		if !known || (err != nil && roleName != "default") {
			return fmt.Errorf("the permission %q or the role %q is unknown: %w", name, roleName, parley.BadRequest)
		}
		change.Permissions[p] = role
	}
	return d.client.Control(ctx, id, change)
}

func (d *device) silence(ctx context.Context, id parley.ConversationID, user string, until int64) error {
	return d.client.Silence(ctx, id, user, timeOf(until))
}

// withControls adds the fields of cards, controls and annotations to an encoded value, unless they are zero.
func (d *device) withControls(value any, encoded object) object {
	var fields object
	switch v := value.(type) {
	case client.Conversation:
		fields = object{
			"backendOwned": v.BackendOwned, "controls": encodeControls(v.Controls), "may": v.May.Names(),
			"silencedUntil": d.encode(v.SilencedUntil), "pinnedMessages": v.PinnedMessages, "unreadThreads": encodeUnreadThreads(v.UnreadThreads),
		}
		encoded["totalUnread"] = v.TotalUnread()
	case client.Message:
		fields = object{
			"card": v.Card, "mentionsEveryone": v.MentionsEveryone, "notice": v.Notice, "silent": v.Silent,
			"pinned": v.Pinned(), "poll": d.encodePoll(v.Poll()), "link": encodeLink(v.Link()),
			"thread": v.Thread, "threadOnly": v.ThreadOnly, "replies": d.encodeSummary(v.Replies()),
		}
		if event, ok := encoded["event"].(object); ok && v.Event.Seq > 0 {
			event["seq"] = v.Event.Seq
		}
	case client.Badge:
		fields = object{"threads": v.Threads}
	case client.Member:
		fields = object{"service": v.Service, "silencedUntil": d.encode(v.SilencedUntil)}
	}
	for name, field := range fields {
		if field != nil && !reflect.ValueOf(field).IsZero() {
			encoded[name] = field
		}
	}
	return encoded
}

func encodeControls(x parley.Controls) object {
	if x == (parley.Controls{}) {
		return nil
	}
	permissions := object{}
	for p, role := range x.Permissions {
		if role != 0 {
			permissions[parley.Permission(p).String()] = role.String()
		}
	}
	return object{
		"frozen": x.Frozen, "frozenByBackend": x.FrozenByBackend, "locked": x.Locked,
		"slowMode": x.SlowMode.Seconds(), "permissions": permissions,
	}
}
