package source

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/migrate/export"
)

// stream recognizes the objects of Stream's API by their fields. They can come in any order, so it joins them at the end.
type stream struct {
	*Input
	channels  export.Table[streamChannel]
	members   export.Table[streamMember]   // by channel and user
	reads     export.Table[time.Time]      // likewise
	reactions export.Table[streamReaction] // by message, user and type
	messages  export.Table[streamStaged]
	parents   export.Table[string] // the channel of each top-level object that has a list of messages

	objects, serial uint64
}

// streamShape has the fields that tell objects apart, and those that name their channel.
type streamShape struct {
	ID, CID, Type                               string
	ChannelCID                                  string     `json:"channel_cid"`
	ChannelType                                 string     `json:"channel_type"`
	ChannelID                                   string     `json:"channel_id"`
	UserID                                      string     `json:"user_id"`
	MessageID                                   string     `json:"message_id"`
	ChannelRole                                 *string    `json:"channel_role"`
	LastRead                                    *timestamp `json:"last_read"`
	HideBefore                                  timestamp  `json:"hide_messages_before"`
	Text, Role, User, Channel, Membership, Item json.RawMessage
	Members, Read                               []json.RawMessage
}

func (x *streamShape) channel(parent string) string {
	if x.ChannelID != "" {
		parent = x.ChannelType + ":" + x.ChannelID
	}
	return cmp.Or(x.CID, x.ChannelCID, parent)
}

type streamChannel struct {
	export.Conversation
	HideBefore time.Time
}

type streamMember struct {
	export.Member
	Channel, Where string
}

// The standard fields. All others are custom.
var (
	streamUserFields = strings.Fields(`avg_response_time ban_expires banned blocked_user_ids bypass_moderation channel_mutes created_at
		deactivated_at deleted_at devices id invisible language last_active latest_hidden_channels mutes online privacy_settings
		push_notifications revoke_tokens_issued_before role shadow_banned teams_role total_unread_count unread_channels unread_count
		unread_threads updated_at`)
	streamChannelFields = strings.Fields(`auto_translation_enabled auto_translation_language blocked cid config cooldown created_at created_by
		deleted_at disabled frozen hidden hide_messages_before id last_message_at member_count members membership message_count messages
		mute_expires_at muted own_capabilities pinned_messages read truncated_at truncated_by type updated_at`)
)

func readStream(ctx context.Context, in *Input) error {
	e := in.Export
	s := stream{
		Input: in, channels: export.NewTable[streamChannel](e), members: export.NewTable[streamMember](e), reads: export.NewTable[time.Time](e),
		reactions: export.NewTable[streamReaction](e), messages: export.NewTable[streamStaged](e), parents: export.NewTable[string](e),
	}
	in.Report.Warn("The Stream reader is a preview: it follows Stream's API schemas, and has not been tried on a real export.")
	in.Report.Warn("Members can read a channel's whole history, unless the export has their hide_messages_before. Blocks are not migrated.")
	lists := map[string]handler{"messages": func(r record) error { return s.message(r, "") }}
	if err := in.eachJSON(func(e entry) error {
		return in.records(ctx, e, lists, func(r record) error {
			defer func() { s.objects++ }()
			return s.object(r)
		})
	}); err != nil || in.Err() != nil {
		return err
	}
	for c := range s.channels.All(nil) {
		for m := range s.members.All(export.KeyOf(c.ID)) {
			if at := s.reads.Get(export.KeyOf(c.ID).Text(m.User)); at != nil {
				m.ReadAt = *at
			}
			m.HistoryFrom = cmp.Or(m.HistoryFrom, c.HideBefore)
			c.Members = append(c.Members, m.Member)
		}
		if strings.Contains(c.ID, ":!members-") && len(c.Members) == 2 {
			c.Kind = export.Direct
		}
		s.AddConversation(&c.Conversation)
	}
	for m := range s.members.All(nil) {
		if s.channels.Get(export.KeyOf(m.Channel)) == nil {
			s.Invalid(m.Where, "the member's channel %.60q is not in the export", m.Channel)
		}
	}
	s.addMessages()
	return nil
}

func (s *stream) object(r record) error {
	var x streamShape
	if err := r.decode(&x); err != nil {
		return fmt.Errorf("%w; check --from", err)
	}
	hasUser := x.User != nil || x.UserID != ""
	switch {
	case x.Item != nil && x.ID == "":
		return s.object(r.part(x.Item))
	case x.ID != "" && hasUser && x.Text != nil:
		return s.message(r, x.channel(""))
	case x.MessageID != "" && hasUser && x.Type != "":
		return s.reaction(r)
	case hasUser && x.channel("") != "" && (x.ChannelRole != nil || x.LastRead != nil):
		return s.member(r, "", x.ChannelRole != nil, time.Time{})
	case x.Channel != nil && !hasUser:
		return s.channel(r.part(x.Channel), &x)
	case x.CID == x.Type+":"+x.ID:
		return s.channel(r, &streamShape{})
	case x.ID != "" && x.Role != nil && !hasUser:
		u, err := s.user(r)
		s.SetUser(u)
		return err
	}
	fields := cleanName(strings.Join(slices.Sorted(maps.Keys(objectOf(r.json))), ", "))
	if hasUser || bytes.Contains(r.json, []byte(`user_id"`)) { // it may restrict that user
		return r.errorf("not a Stream channel, member, read state, message, reaction or user; it has the fields %.200s; check --from", fields)
	}
	s.Report.Change(export.Files, r.where(), fmt.Sprintf("an object that is not read, with the fields %.200s", fields))
	return nil
}

// customFields returns those beside the standard fields, and those under "custom".
func customFields(object []byte, standard []string) map[string]any {
	fields := objectOf(object)
	nested, isObject := fields["custom"].(map[string]any)
	maps.DeleteFunc(fields, func(name string, value any) bool {
		list, isList := value.([]any)
		return slices.Contains(standard, name) || value == nil || (isList && len(list) == 0) || (name == "custom" && isObject)
	})
	maps.Copy(fields, nested)
	return fields
}

// takeText removes a field that is a string, and returns it.
func takeText(fields map[string]any, name string) string {
	text, ok := fields[name].(string)
	if ok {
		delete(fields, name)
	}
	return text
}

func (s *stream) user(r record) (export.User, error) {
	var u struct {
		ID          string
		Banned      bool
		Deactivated timestamp `json:"deactivated_at"`
		Deleted     timestamp `json:"deleted_at"`
	}
	err := r.decode(&u)
	custom := customFields(r.json, streamUserFields)
	return export.User{
		ID: u.ID, Name: takeText(custom, "name"), PictureFile: export.PictureAt(takeText(custom, "image")),
		Metadata:    s.metadata(export.Users, r.where(), custom),
		Deactivated: u.Banned || !u.Deactivated.IsZero() || !u.Deleted.IsZero(), Where: r.where(),
	}, err
}

// streamUserID returns the ID in a field that is a user or an ID.
func streamUserID(user json.RawMessage) string {
	var u struct{ ID string }
	if json.Unmarshal(user, &u) != nil {
		_ = json.Unmarshal(user, &u.ID) // an empty ID is reported where one is needed
	}
	return u.ID
}

// named adds the user of a record's fields "user" and "user_id", and returns their ID.
func (s *stream) named(r record, user json.RawMessage, id string) (string, error) {
	id = cmp.Or(streamUserID(user), id)
	if known := s.User(id); len(user) == 0 || user[0] != '{' || (known != nil && known.Name != "") {
		return s.EnsureUser(export.User{ID: id, Where: r.where()}), nil
	}
	u, err := s.user(r.part(user))
	if s.User(id) == nil || u.Name != "" || u.Deactivated {
		s.SetUser(u)
	}
	return id, err
}

// channel reads a channel, and the members and read states in it or beside it.
func (s *stream) channel(r record, outer *streamShape) error {
	var c struct {
		CID, Type        string
		Frozen, Disabled bool
		Members, Read    []json.RawMessage
		MemberCount      int       `json:"member_count"`
		Deleted          timestamp `json:"deleted_at"`
		Truncated        timestamp `json:"truncated_at"`
		HideBefore       timestamp `json:"hide_messages_before"`
	}
	if err := r.decode(&c); err != nil {
		return err
	}
	if c.CID == "" {
		return r.errorf(`the channel has no "cid"; check --from`)
	}
	if other := s.channels.Get(export.KeyOf(c.CID)); other != nil {
		return r.errorf("the channel %.100q is also at %s; migrate one export at a time, the oldest first", c.CID, other.Where)
	}
	custom := customFields(r.json, streamChannelFields)
	out := streamChannel{export.Conversation{
		ID: c.CID, Title: takeText(custom, "name"), Description: takeText(custom, "description"), Picture: takeText(custom, "image"),
		Metadata: s.metadata(export.Conversations, r.where(), custom), Frozen: c.Frozen,
		Truncated: c.Truncated.Time, MemberCount: c.MemberCount, Where: r.where(),
	}, cmp.Or(outer.HideBefore, c.HideBefore).Time}
	if c.Disabled || !c.Deleted.IsZero() {
		out.Deleted = true
	} else if c.Type == "livestream" {
		out.Kind = export.Room
		s.Report.Change(export.Conversations, out.Where, "livestream becomes a private room: the export does not say who may read it")
	}
	var err error
	for _, m := range append(c.Members, outer.Members...) {
		err = cmp.Or(err, s.member(r.part(m), c.CID, true, time.Time{}))
	}
	for _, m := range append(c.Read, outer.Read...) {
		err = cmp.Or(err, s.member(r.part(m), c.CID, false, time.Time{}))
	}
	if !out.HideBefore.IsZero() && len(objectOf(outer.Membership)) > 0 { // otherwise it could be anyone's, and applies to all
		err = cmp.Or(err, s.member(r.part(outer.Membership), c.CID, true, out.HideBefore))
		out.HideBefore = time.Time{}
	}
	s.channels.Set(export.KeyOf(c.CID), &out)
	s.parents.Set(export.Key{}.Number(s.objects), &c.CID)
	return err
}

// member reads a membership, or only a read state.
func (s *stream) member(r record, parent string, belongs bool, hideBefore time.Time) error {
	var m struct {
		streamShape
		Role            string
		Banned, Invited bool
		Moderator       bool      `json:"is_moderator"`
		Shadowed        bool      `json:"shadow_banned"`
		Muted           bool      `json:"notifications_muted"`
		BanExpires      timestamp `json:"ban_expires"`
		Accepted        timestamp `json:"invite_accepted_at"`
		Deleted         timestamp `json:"deleted_at"`
		Archived        timestamp `json:"archived_at"`
		Pinned          timestamp `json:"pinned_at"`
	}
	if err := r.decode(&m); err != nil {
		return err
	}
	id, err := s.named(r, m.User, m.UserID)
	key := export.KeyOf(m.channel(parent)).Text(id)
	if m.LastRead != nil {
		s.reads.Set(key, new(m.LastRead.readPosition()))
	}
	if !belongs {
		return err
	}
	out := export.Member{
		User: id, HistoryFrom: cmp.Or(m.HideBefore.Time, hideBefore), Banned: m.Banned || m.Shadowed, BannedUntil: m.BanExpires.Time,
		Archived: !m.Archived.IsZero(), Pinned: !m.Pinned.IsZero(), Muted: m.Muted,
	}
	if m.Moderator || m.Role == "owner" || m.Role == "moderator" || (m.ChannelRole != nil && *m.ChannelRole == "channel_moderator") {
		out.Role = "admin"
	}
	switch {
	case !m.Deleted.IsZero():
		out.Skip = "has left"
	case m.Invited && m.Accepted.IsZero():
		out.Skip = "invited, but has not joined"
	case m.Shadowed:
		s.Report.Change(export.Members, r.where(), "shadow ban becomes a ban")
	}
	if other := s.members.Get(key); other != nil { // the stricter record wins
		out.Skip = cmp.Or(out.Skip, other.Skip)
		if other.HistoryFrom.After(out.HistoryFrom) {
			out.HistoryFrom = other.HistoryFrom
		}
		if other.Banned {
			out.Banned, out.BannedUntil = true, other.BannedUntil
		}
	}
	s.members.Set(key, &streamMember{out, m.channel(parent), r.where()})
	return err
}
