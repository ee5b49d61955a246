package main

import (
	"reflect"
	"strconv"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
)

// policyNames are the rules of a group, by their bits.
var policyNames = []string{"adminsSend", "membersAdd", "membersEdit", "openHistory"}

var eventNames = map[parley.EventType]string{
	parley.EventCreated: "created", parley.EventAdded: "added", parley.EventRemoved: "removed", parley.EventLeft: "left",
	parley.EventRole: "role", parley.EventRenamed: "renamed", parley.EventDescribed: "described", parley.EventPolicy: "policy",
	parley.EventJoined: "joined", parley.EventTimer: "timer", parley.EventEncrypted: "encrypted",
	parley.EventEncryptionReset: "encryption_reset",
}

// encode gives a value of the SDK the shape that it has in the TypeScript SDK.
func (d *device) encode(value any) any {
	switch v := value.(type) {
	case client.Conversation:
		return d.encodeConversation(v)
	case client.Listed:
		conversation := d.encodeConversation(v.Conversation)
		if v.Preview.Seq > 0 {
			conversation["preview"] = d.encodeMessage(v.Preview)
		}
		return conversation
	case client.Message:
		return d.encodeMessage(v)
	case client.Draft:
		return encodeDraft(v)
	case client.Reaction:
		return object{"emoji": v.Emoji, "count": v.Count, "mine": v.Mine, "users": d.encode(v.Users)}
	case client.Edit:
		return object{"text": v.Text()}
	case client.Member:
		return d.withControls(v, object{"user": v.User, "name": v.Name, "role": d.encode(v.Role), "delivered": v.Delivered, "read": v.Read})
	case client.Invitation:
		return object{"code": v.Code, "by": v.By, "left": v.Left}
	case client.Invited:
		return object{"kind": v.Kind.String(), "title": v.Title, "size": v.Members}
	case client.Badge:
		return d.withControls(v, object{"unread": v.Unread, "conversations": v.Conversations, "mentions": v.Mentions})
	case client.Presence:
		return object{"user": v.User, "online": v.Online, "hidden": v.Hidden, "lastSeen": d.encode(v.LastSeen)}
	case client.Profile:
		return object{"user": v.User, "name": v.Name, "picture": v.Picture}
	case client.DeviceState:
		return object{
			"id": hexID(v.ID), "name": v.Name, "platform": v.Platform, "online": v.Online, "current": v.Current,
			"lastSeen": d.encode(v.LastSeen),
		}
	case parley.SeqRange:
		return object{"from": v.From, "to": v.To}
	case parley.MediaID:
		return hexID(v)
	case parley.Role:
		if v == 0 {
			return "none"
		}
		return v.String()
	case parley.Policy:
		rules := object{}
		for i, name := range policyNames {
			rules[name] = v&(1<<i) != 0
		}
		return rules
	case time.Time:
		if v.IsZero() {
			return nil
		}
		return v.UnixMilli()
	}
	list := reflect.ValueOf(value)
	if list.Kind() != reflect.Slice {
		return value
	}
	items := make([]any, list.Len())
	for i := range items {
		items[i] = d.encode(list.Index(i).Interface())
	}
	return items
}

func (d *device) encodeConversation(v client.Conversation) object {
	return d.withControls(v, object{
		"id": hexID(v.ID), "kind": v.Kind.String(), "title": v.Title, "picture": v.Picture, "policy": d.encode(v.Policy),
		"encrypted": v.EncryptedSince > 0, "peer": object{"user": v.Peer()}, "members": d.encode(v.Members),
		"role": d.encode(v.Role), "left": v.Left, "last": v.Last, "read": v.Marks.Read, "ticks": ticksOf(v),
		"unread": v.Unread(), "mentions": v.Mentions, "markedUnread": v.MarkedUnread,
		"pinned": v.Pinned, "archived": v.Archived, "blocked": v.Blocked, "mutedUntil": d.encode(v.MutedUntil),
	})
}

// ticksOf returns the ranges of a conversation's sequences that have the same receipt status.
func ticksOf(v client.Conversation) []object {
	ticks := []object{}
	for seq := parley.Seq(1); seq <= v.Last; seq++ {
		if seq == 1 || v.Tick(seq) != v.Tick(seq-1) {
			ticks = append(ticks, object{"from": seq, "tick": v.Tick(seq).String()})
		}
		ticks[len(ticks)-1]["to"] = seq
	}
	return ticks
}

func (d *device) encodeMessage(m client.Message) object {
	message := object{
		"type": "message", "conversation": hexID(m.Conversation), "seq": m.Seq, "from": m.From, "own": m.From == d.client.User(),
		"kind": m.Kind.String(), "forwarded": m.Forwarded, "mentions": d.encode(m.Mentions), "media": d.encode(m.Media),
		"editedAt": d.encode(m.EditedAt), "deleted": m.Deleted, "reactions": d.encode(m.Reactions),
	}
	if m.Kind == parley.KindText && m.Unreadable == "" {
		message["text"] = m.Text()
	} else if len(m.Body) > 0 {
		message["data"] = binary{m.Body}
	}
	if m.Unreadable == "waiting" {
		message["unreadable"], message["waiting"] = client.UnreadableHistory, true
	} else if m.Unreadable != "" {
		message["unreadable"] = m.Unreadable
	}
	if m.ReplyTo > 0 {
		message["replyTo"] = m.ReplyTo
	}
	if m.Metadata != "" {
		message["metadata"] = m.Metadata
	}
	if e := m.Event; e != nil {
		message["event"] = object{
			"type": eventNames[e.Type], "users": d.encode(e.Users), "role": d.encode(e.Role), "title": e.Title, "policy": d.encode(e.Policy),
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, media := range m.Media {
		d.attachments[media] = m
	}
	return d.withControls(m, message)
}

func encodeDraft(v client.Draft) object {
	draft := object{"id": strconv.FormatUint(v.ID, 10), "conversation": hexID(v.Conversation), "kind": v.Kind.String()}
	if v.Kind == parley.KindText {
		draft["text"] = string(v.Body)
	} else {
		draft["data"] = binary{v.Body}
	}
	switch v.Status {
	case client.Queued:
		draft["status"] = "queued"
	case client.Failed:
		draft["status"], draft["error"] = "failed", failure(v.Err())
	default:
		draft["status"], draft["seq"] = "sent", v.Seq
	}
	return draft
}
