package source

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/parleychat/parley/internal/migrate/export"
)

type slack struct {
	*Input
	directories export.Table[slackChannel] // by path
	titles      export.Table[string]       // of public channels, by ID
	uploads     export.Table[string]       // paths in the export, by the ID of a file or a user
}

type slackChannel struct {
	ID, Name, Creator string
	Members           []string
	Archived          bool `json:"is_archived"`
	Private           bool `json:"is_private"`
	Topic, Purpose    struct{ Value string }
	Pins              []struct{ ID string }
}

type slackProfile struct {
	Email    string
	RealName string `json:"real_name"`
	Image    string `json:"image_192"`
}

type slackMessage struct {
	Subtype, User, Username, Text string
	TS                            scalar
	Thread                        scalar                `json:"thread_ts"`
	Bot                           string                `json:"bot_id"`
	BotProfile                    struct{ Name string } `json:"bot_profile"`
	Profile                       slackProfile          `json:"user_profile"`
	PinnedTo                      []string              `json:"pinned_to"`
	Hidden                        bool
	Ephemeral                     bool   `json:"is_ephemeral"`
	Deleted                       scalar `json:"deleted_ts"`
	Original                      scalar `json:"original_ts"`
	Previous                      json.RawMessage
	Changed                       json.RawMessage `json:"message"`
	Edited                        struct{ TS timestamp }
	Comment                       struct{ User, Comment string }
	File                          *slackFile
	Files                         []slackFile
	Attachments                   []json.RawMessage
	Blocks                        json.RawMessage
	Reactions                     []struct {
		Name  string
		Users []string
		Count int
	}
}

var (
	slackLists  = []string{"channels.json", "groups.json", "mpims.json", "dms.json"}
	slackUsers  = []string{"users.json", "org_users.json"}
	slackDay    = regexp.MustCompile(`(^|/)\d{4}-\d\d-\d\d[^/]*\.json$`)
	slackCanvas = regexp.MustCompile(`^FC\PL?F[A-Z0-9]{8,}`) // unpacking can replace or remove the colon
	slackEvent  = regexp.MustCompile(`^((channel|group)_\w+|(un)?pinned_item|bot_(add|remove|enable|disable))$`)
)

func readSlack(ctx context.Context, in *Input) error {
	s := slack{in, export.NewTable[slackChannel](in.Export), export.NewTable[string](in.Export), export.NewTable[string](in.Export)}
	if err := s.findUploads(); err != nil {
		return err
	}
	for _, step := range []struct {
		files []string
		read  handler
	}{{slackUsers, s.user}, {slackLists, s.channel}} {
		found := false
		if err := in.Archive.walk(true, func(e entry) error {
			if !slices.Contains(step.files, path.Base(e.name)) || slackUpload.MatchString(e.name) {
				return nil
			}
			found = true
			return in.records(ctx, e, nil, step.read)
		}); err != nil || in.Err() != nil {
			return err
		}
		if !found {
			return fmt.Errorf("%s: contains no %s; pass a whole Slack export, or change --from", in.Archive.roots[0].name, step.files[0])
		}
	}
	return in.Archive.walk(true, func(e entry) error {
		if slackUpload.MatchString(e.name) {
			return nil
		}
		if !slackDay.MatchString(e.name) {
			if !slices.Contains(slices.Concat(slackUsers, slackLists, []string{"integration_logs.json"}), path.Base(e.name)) {
				in.ignore(e)
			}
			return nil
		}
		c := s.directories.Get(export.KeyOf(path.Dir(e.name)))
		if c == nil {
			s.ignoreDay(e)
			return nil
		}
		return in.records(ctx, e, nil, func(r record) error { return s.message(c, r) })
	})
}

// ignoreDay lists a file of messages that belongs to no conversation. Slack's ZIP files do not flag their names as
// UTF-8, so some programs garble them. That is an error, because a channel would otherwise arrive without its messages.
func (s *slack) ignoreDay(e entry) {
	switch dir := path.Base(path.Dir(e.name)); {
	case slackCanvas.MatchString(dir):
		s.Report.Change(export.Files, e.name, "comments on a canvas or list, which are not read")
	case utf8.RuneCountInString(dir) < len(dir):
		s.Invalid(e.name, "no conversation is named %q, so the name may have been garbled by unpacking; "+
			"pass the ZIP file as Slack made it, or rename or remove the directory", dir)
	default:
		s.Report.Change(export.Files, e.name,
			"messages that are not read: no conversation has their directory's name; if one should, pass the ZIP file as Slack made it")
	}
}

func (s *slack) user(r record) error {
	var u struct {
		ID, Name   string
		RealName   string `json:"real_name"`
		Deleted    bool
		Bot        bool `json:"is_bot"`
		Guest      bool `json:"is_restricted"`
		OneChannel bool `json:"is_ultra_restricted"`
		Stranger   bool `json:"is_stranger"`
		Profile    slackProfile
	}
	if err := r.decode(&u); err != nil {
		return err
	}
	if u.ID == "" {
		return r.errorf(`a Slack user needs "id"; check --from`)
	}
	s.reportUnknown(export.Users, r, slackUserFields)
	s.SetUser(export.User{
		ID: u.ID, Name: cmp.Or(u.Profile.RealName, u.RealName, u.Name), PictureFile: s.picture(u.ID, u.Profile.Image), Email: u.Profile.Email,
		Service: u.Bot || u.ID == slackbot, Deactivated: u.Deleted, Guest: u.Guest || u.OneChannel || u.Stranger, Outsider: u.Stranger,
		Where: r.where(),
	})
	return nil
}

const slackbot = "USLACKBOT"

// named adds a user whom users.json may lack, such as one of another organization.
func (s *slack) named(id, name, where string) string {
	if id == slackbot {
		return s.EnsureUser(export.User{ID: id, Name: "Slackbot", Service: true, Where: where})
	}
	return s.EnsureUser(export.User{ID: id, Name: name, Guest: true, Outsider: true, Where: where})
}

func (s *slack) channel(r record) error {
	var c slackChannel
	if err := r.decode(&c); err != nil {
		return err
	}
	s.reportUnknown(export.Conversations, r, slackChannelFields)
	out := export.Conversation{ID: c.ID, Frozen: c.Archived, Where: r.where()}
	switch list := path.Base(r.file); list {
	case "dms.json":
		out.Kind = export.Direct
	case "channels.json", "groups.json":
		out.Title, out.Public = c.Name, list == "channels.json" && !c.Private
		out.Description = s.text(lines(c.Purpose.Value, c.Topic.Value), &export.Message{})
	}
	if out.Public {
		s.titles.Set(export.KeyOf(c.ID), &c.Name)
	}
	for _, id := range c.Members {
		m := export.Member{User: s.named(id, "", out.Where)}
		if id == c.Creator && out.Title != "" {
			m.Role = "admin"
		}
		out.Members = append(out.Members, m)
	}
	s.AddConversation(&out)
	key := export.KeyOf(path.Join(path.Dir(r.file), cleanName(cmp.Or(c.Name, c.ID))))
	if other := s.directories.Get(key); other != nil && other.ID != c.ID {
		return r.errorf("the conversations %q and %q have the same directory; rename one in Slack and export again", other.ID, c.ID)
	}
	s.directories.Set(key, &slackChannel{ID: c.ID, Pins: c.Pins})
	return nil
}

func (s *slack) message(c *slackChannel, r record) error {
	var m slackMessage
	if err := r.decode(&m); err != nil {
		return err
	}
	if deleted := m.deletes(); deleted != "" {
		m.Subtype, m.TS = "tombstone", deleted
	}
	at, err := s.Dates.Parse(string(m.TS))
	if err != nil {
		return r.errorf(`"ts" is %.40q: expected a time such as "1434139102.000002"`, m.TS)
	}
	out := export.Message{ID: string(m.TS), At: at, Thread: string(m.Thread), ThreadOnly: !strings.HasSuffix(m.Subtype, "_broadcast")}
	out.EditedAt = m.Edited.TS.Time
	out.Where, out.Pinned = r.where(), slices.Contains(m.PinnedTo, c.ID) || slices.Contains(c.Pins, struct{ ID string }{out.ID})
	switch user := cmp.Or(m.User, m.Comment.User); {
	case m.Subtype == "tombstone":
		out.Skip, out.Hidden = "deleted message", true
	case m.Subtype == "message_changed" || m.Subtype == "message_deleted":
		out.ID, out.Skip = "", "log entry about an edit or a deletion"
		s.logEdit(c, &m, at)
	case m.Hidden || m.Ephemeral:
		out.Skip, out.Hidden = "message for some users only", true
	case slackEvent.MatchString(m.Subtype):
		out.Skip = "line about joining, leaving or a setting"
	case user != "" && (m.Bot == "" || s.User(user) != nil):
		out.From = s.named(user, m.Profile.RealName, out.Where)
	case m.Bot != "":
		out.From = s.EnsureUser(export.User{ID: m.Bot, Name: cmp.Or(m.BotProfile.Name, m.Username, "Bot"), Service: true, Where: out.Where})
	default:
		out.From = s.system(out.Where)
	}
	for _, x := range m.Reactions {
		out.Unlisted += max(x.Count-len(x.Users), 0)
		for _, user := range x.Users {
			out.Reactions = append(out.Reactions, export.Reaction{User: user, Emoji: reactionOf(x.Name)})
		}
	}
	if out.Skip == "" {
		s.reportUnknown(export.Messages, r, slackMessageFields)
	}
	s.content(&m, &out)
	s.AddVersion(c.ID, &out, m.Edited.TS.Time)
	return nil
}
