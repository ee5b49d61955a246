package source

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/migrate/export"
)

type streamMessage struct {
	ID, CID, Type, Text       string
	User                      json.RawMessage
	UserID                    string            `json:"user_id"`
	Created                   timestamp         `json:"created_at"`
	Updated                   timestamp         `json:"updated_at"`
	Edited                    timestamp         `json:"message_text_updated_at"`
	Deleted                   timestamp         `json:"deleted_at"`
	PinExpires                timestamp         `json:"pin_expires"`
	Parent                    string            `json:"parent_id"`
	InChannel                 bool              `json:"show_in_channel"`
	Quoted                    string            `json:"quoted_message_id"`
	Mentioned                 []json.RawMessage `json:"mentioned_users"`
	Restricted                []string          `json:"restricted_visibility"`
	Latest                    []streamReaction  `json:"latest_reactions"`
	Counts                    map[string]int    `json:"reaction_counts"`
	Pinned, Shadowed, Pending bool
	Attachments               []streamAttachment
	Poll                      struct {
		Name    string
		Options []pollOption
		Votes   map[scalar]int `json:"vote_counts_by_option"`
	}
}

type streamAttachment struct {
	Title, Text, Fallback string
	Link                  string `json:"og_scrape_url"`
	Asset                 string `json:"asset_url"`
	Image                 string `json:"image_url"`
	Thumbnail             string `json:"thumb_url"`
	MIME                  string `json:"mime_type"`
	Width                 scalar `json:"original_width"`
	Height                scalar `json:"original_height"`
}

type streamReaction struct {
	Type    string
	User    json.RawMessage `json:",omitempty"`
	UserID  string          `json:"user_id"`
	Message string          `json:"message_id"`
	Created timestamp       `json:"created_at"`
}

// streamStaged is a message that waits for its channel and its reactions.
type streamStaged struct {
	export.Message
	Channel string
	Object  uint64 // the number of the top-level object that has it
	Updated time.Time
	Counted int // reactions
}

var (
	streamMessageFields = strings.Fields(`attachments channel channel_cid channel_id channel_type cid command created_at deleted_at
		deleted_for_me deleted_reply_count draft html i18n id image_labels latest_reactions member mentioned_channel mentioned_group_ids
		mentioned_groups mentioned_here mentioned_roles mentioned_users message_text_updated_at mml moderation moderation_details
		own_reactions parent_id pending pin_expires pinned pinned_at pinned_by poll poll_id quoted_message quoted_message_id reaction_counts
		reaction_groups reaction_scores reminder reply_count restricted_visibility shadowed show_in_channel silent text
		thread_participants type updated_at user user_id`)

	// streamEmoji has the reactions of Stream's UI components.
	streamEmoji = map[string]string{"like": "👍", "love": "❤️", "haha": "😂", "wow": "😮", "sad": "😔"}
)

func (s *stream) message(r record, channel string) (err error) {
	var m streamMessage
	if err := r.decode(&m); err != nil {
		return err
	}
	if m.ID == "" || m.Created.IsZero() {
		return r.errorf(`a Stream message needs "id" and "created_at"; check --from`)
	}
	out := export.Message{
		ID: m.ID, At: m.Created.Time, Text: m.Text, Markdown: true, ReplyTo: m.Quoted, Thread: m.Parent, ThreadOnly: !m.InChannel,
		Pinned: m.Pinned && (m.PinExpires.IsZero() || m.PinExpires.After(time.Now())), Notes: export.Notes{Where: r.where()},
		EditedAt: m.Edited.Time, Metadata: s.metadata(export.Messages, r.where(), customFields(r.json, streamMessageFields)),
	}
	switch author := cmp.Or(streamUserID(m.User), m.UserID); {
	case m.Type == "deleted" || !m.Deleted.IsZero():
		out.Skip, out.Hidden, out.From = "deleted message", true, author
	case m.Shadowed || m.Pending || len(m.Restricted) > 0 || m.Type == "ephemeral" || m.Type == "error":
		out.Skip, out.Hidden, out.From = "message for some users only", true, author
	case author == "":
		out.From = s.system(out.Where)
	default:
		out.From, err = s.named(r, m.User, m.UserID)
	}
	m.content(&out)
	staged := streamStaged{Message: out, Channel: cmp.Or(m.CID, channel), Object: s.objects, Updated: m.Updated.Time}
	for _, n := range m.Counts {
		staged.Counted += n
	}
	for _, x := range m.Latest {
		x.Message = m.ID
		s.addReaction(x)
	}
	s.serial++
	s.messages.Set(export.Key{}.Number(s.serial), &staged)
	s.Progress("parsing", s.serial, 0)
	return err
}

func (m *streamMessage) content(out *export.Message) {
	for _, user := range m.Mentioned {
		out.Mentions = append(out.Mentions, streamUserID(user))
	}
	for _, a := range m.Attachments {
		switch address := cmp.Or(a.Asset, a.Image, a.Thumbnail); {
		case a.Link != "":
		case address != "":
			out.Files = append(out.Files, export.File{
				URL: address, Name: cmp.Or(a.Title, a.Fallback), Type: a.MIME, Width: a.Width.number(), Height: a.Height.number(),
			})
		default:
			out.Text, out.Changes = lines(out.Text, a.Title, a.Text), append(out.Changes, "custom attachment: only its title and text are kept")
		}
	}
	for _, a := range m.Attachments {
		if a.Link != "" {
			addLink(out, a.Link, a.Title, a.Text)
		}
	}
	if poll := m.Poll; poll.Name != "" {
		for i, o := range poll.Options {
			poll.Options[i].Votes = poll.Votes[o.ID]
		}
		addPoll(out, poll.Name, poll.Options)
	}
}

func (s *stream) reaction(r record) error {
	var x streamReaction
	err := r.decode(&x)
	s.addReaction(x)
	return err
}

func (s *stream) addReaction(x streamReaction) {
	x.UserID, x.User = cmp.Or(x.UserID, streamUserID(x.User)), nil
	s.reactions.Set(export.KeyOf(x.Message).Text(x.UserID).Text(x.Type), &x)
}

// addMessages joins the messages with their channels and reactions.
func (s *stream) addMessages() {
	joined := export.NewTable[bool](s.Export)
	for m := range s.messages.All(nil) {
		if m.Channel == "" {
			m.Channel = *cmp.Or(s.parents.Get(export.Key{}.Number(m.Object)), new(""))
		}
		byTime := func(a, b *streamReaction) int { return a.Created.Compare(b.Created.Time) }
		for _, x := range slices.SortedStableFunc(s.reactions.All(export.KeyOf(m.ID)), byTime) {
			m.Reactions = append(m.Reactions, export.Reaction{User: x.UserID, Emoji: cmp.Or(streamEmoji[x.Type], reactionOf(x.Type))})
			joined.Set(export.KeyOf(m.ID), new(true))
		}
		m.Unlisted = max(m.Counted-len(m.Reactions), 0)
		s.AddVersion(m.Channel, &m.Message, m.Updated)
	}
	for x := range s.reactions.All(nil) {
		if one := (export.Counts{export.Reactions: 1}); joined.Get(export.KeyOf(x.Message)) == nil {
			s.Report.Found(one)
			s.Report.Skip(one, "message "+cleanName(x.Message), "its message is not in the export")
		}
	}
}
