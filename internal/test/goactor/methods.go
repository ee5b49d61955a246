package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
)

// clientMethods maps the protocol's names to the SDK's methods, or to adapters where the arguments differ.
func (d *device) clientMethods() map[string]any {
	c := d.client
	return map[string]any{
		"close": d.close,
		"state": d.state,

		"reconnect": func() {}, // the backoff is short

		"conversations": c.Conversations,
		"conversation":  d.conversation,
		"list":          d.list,
		"badge":         c.Badge,
		"markRead":      c.MarkRead,
		"markUnread":    c.MarkUnread,
		"mute":          d.mute,
		"archive":       c.Archive,
		"pin":           c.Pin,
		"block":         d.block,

		"send":              d.send,
		"sendData":          d.sendData,
		"drafts":            c.Drafts,
		"resend":            d.resend,
		"discard":           d.discard,
		"messages":          d.messages,
		"history":           d.history,
		"edit":              c.EditText,
		"edits":             c.Edits,
		"deleteForEveryone": c.Delete,
		"deleteForMe":       d.deleteForMe,
		"react":             c.React,
		"upload":            d.upload,
		"uploadBytes":       d.uploadBytes,
		"download":          d.download,

		"createDirect":       d.createDirect,
		"createGroup":        d.createGroup,
		"createChannel":      c.CreateChannel,
		"rename":             c.Rename,
		"description":        c.Description,
		"describe":           d.describe,
		"govern":             d.govern,
		"addMembers":         c.AddMembers,
		"removeMembers":      d.removeMembers,
		"leave":              c.Leave,
		"setRole":            d.setRole,
		"members":            c.Members,
		"invite":             d.invite,
		"invitations":        c.Invitations,
		"takeBackInvitation": c.TakeBackInvitation,
		"lookAtInvitation":   c.LookAtInvitation,
		"join":               c.Join,

		"presence":   c.Presence,
		"watch":      d.watch,
		"typing":     c.Typing,
		"devices":    c.Devices,
		"revoke":     c.Revoke,
		"profiles":   c.Profiles,
		"setProfile": d.setProfile,
	}
}

func (d *device) conversation(id parley.ConversationID) (any, error) {
	v, err := d.client.Conversation(id)
	if errors.Is(err, client.ErrUnknown) {
		return nil, nil
	}
	return v, err
}

type listQuery struct {
	Archived bool
	After    []byte
}

func (d *device) list(ctx context.Context, q listQuery) (object, error) {
	page, err := d.client.List(ctx, q.After, q.Archived)
	result := object{"pinned": d.encode(page.Pinned), "conversations": d.encode(page.Others)}
	if len(page.Cursor) > 0 {
		result["next"] = base64.StdEncoding.EncodeToString(page.Cursor)
	}
	return result, err
}

// timeOf returns the zero time for an absent date.
func timeOf(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

func (d *device) mute(ctx context.Context, id parley.ConversationID, until int64) error {
	return d.client.Mute(ctx, id, timeOf(until))
}

func (d *device) block(ctx context.Context, user string, blocked bool) (client.Conversation, error) {
	if blocked {
		return d.client.Block(ctx, user)
	}
	return d.client.Unblock(ctx, user)
}

type sendOptions struct {
	ReplyTo   parley.Seq
	Forwarded bool
	Mentions  []string
	Media     []hexID
	Metadata  string

	Card             string
	MentionsEveryone bool
	Thread           parley.Seq
	ThreadOnly       bool
}

func (d *device) send(id parley.ConversationID, text string, o sendOptions) (client.Draft, error) {
	return d.sendData(id, parley.KindText.String(), binary{[]byte(text)}, o)
}

func (d *device) sendData(id parley.ConversationID, kindName string, body binary, o sendOptions) (client.Draft, error) {
	kind, err := named(kindName, parley.KindText, parley.KindDocument)
	if err != nil {
		return client.Draft{}, err
	}
	extras := client.Extras{ReplyTo: o.ReplyTo, Forwarded: o.Forwarded, Mentions: o.Mentions, Metadata: o.Metadata}
	o.addCard(&extras)
	for _, media := range o.Media {
		extras.Media = append(extras.Media, parley.MediaID(media))
	}
	return d.client.SendWith(id, kind, body.Data, extras)
}

type enumeration interface {
	~uint8
	String() string
}

// named returns the value from first to last that has a name.
func named[T enumeration](name string, first, last T) (T, error) {
	for value := first; value <= last; value++ {
		if value.String() == name {
			return value, nil
		}
	}
	return 0, fmt.Errorf("%q is not a %T", name, first)
}

func (d *device) resend(draft string) (client.Draft, error) {
	id, err := strconv.ParseUint(draft, 10, 64)
	if err != nil {
		return client.Draft{}, err
	}
	return d.client.Resend(id)
}

func (d *device) discard(draft string) error {
	id, err := strconv.ParseUint(draft, 10, 64)
	if err != nil {
		return err
	}
	return d.client.Discard(id)
}

func (d *device) messages(id parley.ConversationID) (object, error) {
	messages, holes, err := d.client.Messages(id, parley.SeqRange{})
	return object{"items": d.encode(messages), "holes": d.encode(holes)}, err
}

// history returns a page before a sequence, or else the whole conversation.
func (d *device) history(ctx context.Context, id parley.ConversationID, q struct{ Before, Limit parley.Seq }) (object, error) {
	var r parley.SeqRange
	if q.Before > 0 {
		r = parley.SeqRange{From: q.Before - min(q.Limit, q.Before-1), To: q.Before - 1}
	}
	messages, err := d.client.History(ctx, id, r)
	return object{"items": d.encode(messages), "from": r.From, "to": r.To}, err
}

func (d *device) deleteForMe(ctx context.Context, id parley.ConversationID, seqs []parley.Seq) error {
	var ranges []parley.SeqRange
	for _, seq := range seqs {
		ranges = append(ranges, parley.SeqRange{From: seq, To: seq})
	}
	return d.client.Hide(ctx, id, ranges...)
}

func (d *device) upload(ctx context.Context, id parley.ConversationID, path, mediaType string) (hexID, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return hexID{}, err
	}
	return d.uploadBytes(ctx, id, binary{content}, mediaType)
}

func (d *device) uploadBytes(ctx context.Context, id parley.ConversationID, content binary, mediaType string) (hexID, error) {
	media, err := d.client.Upload(ctx, id, mediaType, bytes.NewReader(content.Data))
	return hexID(media), err
}

func (d *device) download(ctx context.Context, _ parley.ConversationID, media parley.MediaID) (object, error) {
	d.mu.Lock()
	m, known := d.attachments[media]
	d.mu.Unlock()
	if !known {
		return nil, fmt.Errorf("no message has the attachment %s", media)
	}
	file, err := d.client.Download(ctx, m, media)
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(file)
	return object{"bytes": binary{content}}, errors.Join(err, file.Close())
}

type createOptions struct{ Encrypted bool }

func (d *device) createDirect(ctx context.Context, peer string, o createOptions) (client.Conversation, error) {
	if o.Encrypted {
		return d.client.Create(ctx, client.NewConversation{Peer: peer, Encrypted: true})
	}
	return d.client.CreateDirect(ctx, peer)
}

func (d *device) createGroup(ctx context.Context, title string, members []string, o createOptions) (client.Conversation, error) {
	if o.Encrypted {
		return d.client.Create(ctx, client.NewConversation{Title: title, Members: members, Encrypted: true})
	}
	return d.client.CreateGroup(ctx, title, members...)
}

type descriptionChange struct {
	Description, Picture *string
	Encrypted            bool
}

func (d *device) describe(ctx context.Context, id parley.ConversationID, change descriptionChange) error {
	return d.client.Describe(ctx, id, client.GroupChange{Description: change.Description, Picture: change.Picture, Encrypt: change.Encrypted})
}

// govern replaces the whole policy.
func (d *device) govern(ctx context.Context, id parley.ConversationID, rules map[string]bool) error {
	var policy parley.Policy
	for i, name := range policyNames {
		if rules[name] {
			policy |= 1 << i
		}
	}
	return d.client.Describe(ctx, id, client.GroupChange{Policy: &policy})
}

func (d *device) removeMembers(ctx context.Context, id parley.ConversationID, users []string) error {
	for _, user := range users {
		if err := d.client.RemoveMember(ctx, id, user); err != nil {
			return err
		}
	}
	return nil
}

func (d *device) setRole(ctx context.Context, id parley.ConversationID, user, name string) error {
	role, err := named(name, 0, parley.RoleOwner)
	if err != nil {
		return err
	}
	return d.client.SetRole(ctx, id, user, role)
}

type inviteLimits struct {
	Expires int64
	Uses    int
}

func (d *device) invite(ctx context.Context, id parley.ConversationID, limits inviteLimits) (client.Invitation, error) {
	return d.client.Invite(ctx, id, timeOf(limits.Expires), limits.Uses)
}

func (d *device) watch(ctx context.Context, ids []hexID) error {
	var conversations []parley.ConversationID
	for _, id := range ids {
		conversations = append(conversations, parley.ConversationID(id))
	}
	_, err := d.client.Watch(ctx, conversations...)
	return err
}

type profileChange struct {
	Name, Picture *string
	LastSeenTo    string
}

var audiences = map[string]parley.Privacy{"shared": parley.Shared, "everybody": parley.Everybody, "nobody": parley.Nobody}

func (d *device) setProfile(ctx context.Context, p profileChange) (client.Profile, error) {
	change := client.ProfileChange{Name: p.Name, Picture: p.Picture}
	if audience, given := audiences[p.LastSeenTo]; given {
		change.LastSeenTo = &audience
	}
	return d.client.SetProfile(ctx, change)
}
