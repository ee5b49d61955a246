package source

import (
	"cmp"
	"encoding/json"
	"regexp"
	"strings"

	"github.com/parleychat/parley/internal/migrate/export"
)

// slackAttachment is a link preview, a shared message or a bot's layout.
type slackAttachment struct {
	Pretext, Title, Text, Fallback, Footer string
	Author                                 string `json:"author_name"`
	Link                                   string `json:"title_link"`
	From                                   string `json:"from_url"`
	App                                    string `json:"app_unfurl_url"`
	Original                               string `json:"original_url"`
	Image                                  string `json:"image_url"`
	Files                                  []json.RawMessage
	Shared                                 bool `json:"is_share"`
	Unfurled                               bool `json:"is_msg_unfurl"`
	Fields                                 []struct{ Title, Value scalar }
	Blocks                                 json.RawMessage
}

var (
	slackToken     = regexp.MustCompile(`(\?t=)?xox[a-z][.-][\w.-]{8,}\w`)
	slackReference = regexp.MustCompile(`<[^<>\n]+>`)
	slackMarkup    = regexp.MustCompile("(?s)```.+?```|`[^`\n]+`|" + slackReference.String() + `|\d(:\d+)+|:[\w+-]+:(:skin-tone-\d:)?`)
	slackEntities  = strings.NewReplacer("&lt;", "<", "&gt;", ">", "&amp;", "&")
)

// content converts a message's text, files and attachments.
func (s *slack) content(m *slackMessage, out *export.Message) {
	text := m.Text
	if comment := m.Comment.Comment; comment != "" {
		out.Changes = append(out.Changes, "a comment on a file becomes an ordinary message")
		if !strings.Contains(text, comment) {
			text = lines(text, comment)
		}
	}
	first := lines(text, firstBlockText(m.Blocks)) // see slack_first.go
	text = withBlocks(text, m.Blocks, out)
	if m.File != nil && m.Files == nil && m.Subtype == "file_share" {
		m.Files = []slackFile{*m.File}
	}
	for _, f := range m.Files {
		if f.External {
			text, first = lines(text, "<"+f.URL+">"), lines(first, "<"+f.URL+">")
			out.Changes = append(out.Changes, "external file not copied: its URL, with the query, becomes text")
			continue
		}
		out.Files = append(out.Files, s.file(f))
	}
	for _, value := range m.Attachments {
		var a slackAttachment
		if json.Unmarshal(value, &a) != nil { // apps choose these fields
			out.Changes = append(out.Changes, "ignored a field of an attachment, which has an unexpected type")
		}
		if a.Shared || (a.From == "" && !a.Unfurled) {
			first = lines(first, a.firstText())
		}
		switch page := cmp.Or(a.From, a.App, a.Original); {
		case a.Unfurled && !a.Shared:
			out.Changes = append(out.Changes, "preview of another message dropped: not every member may be allowed to read it")
		case page != "" && !a.Shared:
			var preview export.Message
			title, about := cmp.Or(a.Title, a.Fallback), withBlocks(a.Text, a.Blocks, &preview)
			addLink(out, slackToken.ReplaceAllString(page, ""), s.text(title, &preview), s.text(about, &preview))
		default:
			text = lines(text, a.text(out))
			out.Changes = append(out.Changes, layoutChange)
		}
	}
	if u := s.User(out.From); u != nil && u.Service && m.Username != "" && !strings.EqualFold(m.Username, u.Name) {
		text, out.Changes = lines(m.Username+":", text), append(out.Changes, "a bot's name for this message becomes its first line")
		first = lines(m.Username+":", first)
	}
	out.Text = s.text(text, out)
	if first != text {
		out.Remapped, out.FirstText = true, s.text(first, &export.Message{})
	}
	out.OnlyNamesVary = m.Edited.TS.IsZero() && m.Bot == "" && (strings.Contains(text, "<@") || strings.Contains(text, "<#"))
}

// text converts an attachment that is no preview.
func (a slackAttachment) text(out *export.Message) string {
	if a.Link != "" {
		a.Title = "<" + a.Link + "|" + a.Title + ">"
	}
	text := lines(a.Pretext, a.Title, withBlocks(a.Text, a.Blocks, out))
	for _, f := range a.Fields {
		text = lines(text, strings.TrimPrefix(string(f.Title+": "+f.Value), ": "))
	}
	text = cmp.Or(text, a.Fallback)
	if !a.Shared { // whose footer only names the channel
		text = lines(text, link(a.Image, ""), a.Footer)
	}
	if len(a.Files) > 0 {
		out.Changes = append(out.Changes, "the files of a shared message are not repeated")
	}
	if a.Author != "" {
		text = lines(a.Author+":", text)
	}
	if a.Shared {
		return "> " + strings.ReplaceAll(text, "\n", "\n> ")
	}
	return text
}

// text converts Slack's markup to Parley's, and adds the mentions to a message.
func (s *slack) text(text string, m *export.Message) string {
	if strings.Contains(text, "xox") && slackToken.MatchString(text) {
		text, m.Changes = slackToken.ReplaceAllString(text, ""), append(m.Changes, "a Slack token was removed from the text")
	}
	if !strings.ContainsAny(text, "<:&") {
		return text
	}
	reference := func(markup string) string { return s.reference(markup[1:len(markup)-1], m) }
	return slackEntities.Replace(slackMarkup.ReplaceAllStringFunc(text, func(markup string) string {
		switch markup[0] {
		case '`', '<':
			return slackReference.ReplaceAllStringFunc(markup, reference)
		case ':':
			return cmp.Or(emojiOf(strings.Trim(markup, ":")), markup)
		}
		return markup // a time or a ratio, such as 1:100:2
	}))
}

func (s *slack) reference(markup string, m *export.Message) string {
	to, label, _ := strings.Cut(markup, "|")
	_, address, isLink := strings.Cut(to, ":")
	switch {
	case strings.HasPrefix(to, "@"):
		m.Mentions = append(m.Mentions, to[1:])
		if u := s.User(to[1:]); u != nil {
			label = cmp.Or(u.Name, label)
		}
		return "@" + cmp.Or(label, to[1:])
	case strings.HasPrefix(to, "#"):
		if title := s.titles.Get(export.KeyOf(to[1:])); title != nil {
			label = *title
		}
		return "#" + cmp.Or(label, to[1:])
	case to == "!here" || to == "!channel" || to == "!everyone":
		return "@" + to[1:]
	case strings.HasPrefix(to, "!"): // a user group or a date
		return cmp.Or(label, "@"+to[1:])
	case !isLink:
		return "<" + markup + ">"
	case label == "" || label == to || label == strings.TrimPrefix(address, "//"):
		return cmp.Or(label, to)
	}
	return label + " (" + to + ")"
}
