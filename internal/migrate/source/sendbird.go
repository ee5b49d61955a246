package source

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/migrate/export"
)

// sendbird collects two descriptions of each channel. The channel export decides who is a member; only the message export has roles.
type sendbird struct {
	*Input
	listed, embedded export.Table[sendbirdChannel]
}

type sendbirdUser struct {
	ID                                 scalar `json:"user_id"`
	Nickname, Name, Image, State, Role string
	Picture                            string `json:"profile_url"`
	Metadata                           json.RawMessage
	Active                             *bool `json:"is_active"`
	Bot                                bool  `json:"is_bot"`
	Muted                              bool  `json:"is_muted"`
}

type sendbirdChannel struct {
	URL                string `json:"channel_url"`
	Name, Data         string
	Cover              string `json:"cover_url"`
	CustomType         string `json:"custom_type"`
	Distinct           bool   `json:"is_distinct"`
	Public             bool   `json:"is_public"`
	NeedsCode          bool   `json:"is_access_code_required"`
	Broadcast          bool   `json:"is_broadcast"`
	Freeze             bool
	Members, Operators []sendbirdUser
	MemberCount        int                  `json:"member_count"`
	Read               map[string]timestamp `json:"read_receipt"`
	Last               struct {
		At timestamp `json:"created_at"`
	} `json:"last_message"`

	Open  bool // it is in the list of open channels
	Where string
}

type sendbirdFile struct {
	URL, Name, Type string
	FileName        string `json:"file_name"`
	FileType        string `json:"file_type"`
}

type sendbirdMessage struct {
	ID            scalar `json:"message_id"`
	Channel       string `json:"channel_url"`
	Message, Data string
	CustomType    string `json:"custom_type"`
	User          sendbirdUser
	Created       timestamp      `json:"created_at"`
	Updated       timestamp      `json:"updated_at"`
	Removed       bool           `json:"is_removed"`
	Survival      int            `json:"message_survival_seconds"`
	Mentioned     []sendbirdUser `json:"mentioned_users"`
	Parent        scalar         `json:"parent_message_id"`
	ToChannel     bool           `json:"is_reply_to_channel"`
	File          sendbirdFile
	Files         []sendbirdFile
	Reactions     []sendbirdReaction
	Preview       struct {
		URL         string `json:"og:url"`
		Title       string `json:"og:title"`
		Description string `json:"og:description"`
	} `json:"og_tag"`
	Poll struct {
		Title   string
		Options []pollOption
	}
}

type sendbirdReaction struct {
	Key     string
	Users   []scalar `json:"user_ids"`
	Count   int
	Updated timestamp `json:"updated_at"`
}

func readSendbird(ctx context.Context, in *Input) error {
	s := sendbird{in, export.NewTable[sendbirdChannel](in.Export), export.NewTable[sendbirdChannel](in.Export)}
	in.Report.Warn(`Members can read a channel's whole history. Sendbird does not export its "Chat history" setting, bans or blocks.`)
	in.Report.Warn("Sendbird's files, threads, reactions and polls are a preview: they have not been tried on a real export.")
	lists := map[string]handler{
		"active_users": s.user, "deactivated_users": s.user, "users": s.user, "messages": s.message,
		"group_channels": func(r record) error { return s.channel(r, "group_channels") },
		"open_channels":  func(r record) error { return s.channel(r, "open_channels") },
	}
	err := in.eachJSON(func(e entry) error {
		return in.records(ctx, e, lists, func(r record) error {
			var fields map[string]json.RawMessage
			if err := r.decode(&fields); err != nil {
				return err
			}
			known := fields["channel"] != nil
			for name, value := range fields {
				known = known || lists[name] != nil
				if value[0] == '[' && len(value) > len("[]") {
					in.Report.Change(export.Files, r.where(), "a list in the export that is not read: "+cleanName(name))
				}
			}
			if !known {
				in.Report.Change(export.Files, r.where(), `an object that is not read: it has no "active_users", "group_channels" or "messages"`)
			}
			if fields["channel"] == nil {
				return nil
			}
			return s.channel(r.part(fields["channel"]), "")
		})
	})
	for c := range s.listed.All(nil) {
		s.add(c, cmp.Or(s.embedded.Get(export.KeyOf(c.URL)), c))
	}
	for c := range s.embedded.All(nil) {
		if s.listed.Get(export.KeyOf(c.URL)) == nil {
			in.Report.Change(export.Conversations, c.Where, "not in a channel export: it has the members of its newest message export")
			s.add(c, c)
		}
	}
	return err
}

func (s *sendbird) convertUser(u *sendbirdUser, where string) export.User {
	return export.User{
		ID: string(u.ID), Name: cmp.Or(u.Nickname, u.Name), PictureFile: export.PictureAt(cmp.Or(u.Picture, u.Image)), Service: u.Bot,
		Deactivated: u.Active != nil && !*u.Active, Where: where,
	}
}

func (s *sendbird) user(r record) error {
	var u sendbirdUser
	if err := r.decode(&u); err != nil {
		return err
	}
	s.reportUnknown(export.Users, r, sendbirdUserFields)
	out := s.convertUser(&u, r.where())
	out.Metadata = s.metadata(export.Users, out.Where, objectOf(u.Metadata))
	s.SetUser(out)
	return nil
}

// channel reads a channel of a list, or without one, of a message export.
func (s *sendbird) channel(r record, list string) error {
	var c sendbirdChannel
	if err := r.decode(&c); err != nil {
		return err
	}
	s.reportUnknown(export.Conversations, r, sendbirdChannelFields)
	var raw struct{ Members []json.RawMessage }
	_ = r.decode(&raw) // it was valid above
	for _, member := range raw.Members {
		s.reportUnknown(export.Members, r.part(member), sendbirdMemberFields)
	}
	c.Open, c.Where = list == "open_channels", r.where()
	into := s.listed
	if list == "" {
		into = s.embedded
	}
	switch other := into.Get(export.KeyOf(c.URL)); {
	case c.URL == "":
		return r.errorf(`the channel has no "channel_url"; check --from`)
	case other != nil && list != "":
		return r.errorf("the channel %.100q is also at %s; pass only the newest channel export", c.URL, other.Where)
	case other == nil || !c.Last.At.Before(other.Last.At.Time):
		into.Set(export.KeyOf(c.URL), &c)
	}
	return nil
}

// custom keeps data as an object or an array if it is one.
func (s *sendbird) custom(kind export.Kind, where, customType, data string) json.RawMessage {
	fields := map[string]any{}
	if customType != "" {
		fields["custom_type"] = customType
	}
	if strings.ContainsAny(data, "{[") && json.Valid([]byte(data)) {
		fields["data"] = objectOf([]byte(`{"data":` + data + "}"))["data"]
	} else if data != "" {
		fields["data"] = data
	}
	return s.metadata(kind, where, fields)
}

func (s *sendbird) add(c, detailed *sendbirdChannel) {
	out := export.Conversation{
		ID: c.URL, Title: c.Name, Picture: c.Cover, Metadata: s.custom(export.Conversations, c.Where, c.CustomType, c.Data),
		Public: c.Open || (c.Public && !c.NeedsCode), Frozen: c.Freeze, AdminsSend: c.Broadcast, MemberCount: c.MemberCount, Where: c.Where,
	}
	if c.Open {
		out.Kind, c.Members = export.Room, c.Operators
	} else if c.Distinct && len(c.Members) == 2 {
		out.Kind = export.Direct
	}
	details := map[scalar]sendbirdUser{}
	for _, u := range detailed.Members {
		details[u.ID] = u
	}
	for _, u := range c.Members {
		m, detail := export.Member{User: s.EnsureUser(s.convertUser(&u, c.Where))}, details[u.ID]
		if cmp.Or(u.Role, detail.Role) == "operator" || slices.ContainsFunc(c.Operators, func(o sendbirdUser) bool { return o.ID == u.ID }) {
			m.Role = "admin"
		}
		if cmp.Or(u.State, detail.State, "joined") != "joined" {
			m.Skip = "invited, but has not joined"
		} else if u.Active != nil && !*u.Active && out.Kind != export.Direct {
			m.Skip = "deactivated user"
		}
		if u.Muted || detail.Muted {
			s.Report.Change(export.Members, c.Where, "muted by a moderator in the source: can write again")
		}
		if at, ok := c.Read[m.User]; ok {
			m.ReadAt = at.readPosition()
		}
		out.Members = append(out.Members, m)
	}
	s.AddConversation(&out)
}

// editedAt returns the zero time unless the message was updated after it was sent.
func (m *sendbirdMessage) editedAt() time.Time {
	if m.Updated.After(m.Created.Time) {
		return m.Updated.Time
	}
	return time.Time{}
}

func (s *sendbird) message(r record) error {
	var m sendbirdMessage
	if err := r.decode(&m); err != nil {
		return err
	}
	if m.ID == "" || m.Channel == "" || m.Created.IsZero() {
		return r.errorf(`a Sendbird message needs "message_id", "channel_url" and "created_at"; check --from`)
	}
	s.reportUnknown(export.Messages, r, sendbirdMessageFields)
	out := export.Message{ID: string(m.ID), At: m.Created.Time, EditedAt: m.editedAt(), Text: m.Message, ThreadOnly: !m.ToChannel}
	out.Where, out.Metadata = r.where(), s.custom(export.Messages, r.where(), m.CustomType, m.Data)
	switch {
	case m.Removed:
		out.Skip, out.Hidden, out.From = "deleted message", true, string(m.User.ID)
	case m.Survival > 0:
		out.Skip = "disappearing message"
	case m.User.ID == "":
		out.From = s.system(out.Where)
	default:
		out.From = s.EnsureUser(s.convertUser(&m.User, out.Where))
	}
	if m.Parent != "0" {
		out.Thread = string(m.Parent)
	}
	for _, u := range m.Mentioned {
		out.Mentions = append(out.Mentions, string(u.ID))
	}
	if len(m.Files) == 0 && m.File != (sendbirdFile{}) {
		m.Files = []sendbirdFile{m.File}
	}
	for _, f := range m.Files {
		out.Files = append(out.Files, export.File{URL: f.URL, Name: cmp.Or(f.Name, f.FileName), Type: cmp.Or(f.Type, f.FileType)})
	}
	slices.SortStableFunc(m.Reactions, func(a, b sendbirdReaction) int { return a.Updated.Compare(b.Updated.Time) })
	for _, x := range m.Reactions {
		out.Unlisted += max(x.Count-len(x.Users), 0)
		for _, user := range x.Users {
			out.Reactions = append(out.Reactions, export.Reaction{User: string(user), Emoji: reactionOf(x.Key)})
		}
	}
	if m.Preview.URL != "" {
		addLink(&out, m.Preview.URL, m.Preview.Title, m.Preview.Description)
	}
	if m.Poll.Title != "" {
		addPoll(&out, m.Poll.Title, m.Poll.Options)
	}
	s.AddVersion(m.Channel, &out, m.Updated.Time)
	return nil
}
