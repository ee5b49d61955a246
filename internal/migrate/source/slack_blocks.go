package source

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/parleychat/parley/internal/migrate/export"
)

const layoutChange = "an app's layout or a shared message becomes text"

var slackEscapes = strings.NewReplacer("<", "&lt;", ">", "&gt;", "&", "&amp;")

// block is a Block Kit object. A field's type depends on the object's, so it is not decoded into a struct.
type block map[string]any

func (b block) string(name string) string {
	text, _ := b[name].(string)
	return text
}

// renderer converts blocks to Slack's markup.
type renderer struct {
	written strings.Builder // what the author of rich text has typed, without formatting
	changes []string
}

// withBlocks returns a message's text with what only its blocks have. The text usually repeats its rich_text blocks,
// but can be empty or a short form for notifications.
func withBlocks(text string, list json.RawMessage, out *export.Message) string {
	var blocks []any
	if len(list) > 0 && json.Unmarshal(list, &blocks) != nil {
		out.Changes = append(out.Changes, `ignored "blocks", which is not a list`)
	}
	var r renderer
	var all, layout string
	for _, value := range blocks {
		part := strings.Trim(r.render(value), "\n")
		all = lines(all, part)
		if b, _ := value.(map[string]any); b["type"] != "rich_text" {
			layout = lines(layout, part)
		}
	}
	if layout != "" {
		r.note(layoutChange)
	}
	out.Changes = append(out.Changes, r.changes...)
	switch written := r.written.String(); {
	case text != "" && written != "" && hasWords(text, written):
		return lines(text, layout)
	case len(words(text)) > 0 && hasWords(all, text):
		return all
	}
	return lines(text, all)
}

func words(text string) []string {
	return strings.FieldsFunc(slackEntities.Replace(text), func(r rune) bool { return !unicode.In(r, unicode.L, unicode.N) })
}

// hasWords reports whether the letters and digits of part occur in whole, word by word and in order.
func hasWords(whole, part string) bool {
	whole = slackEntities.Replace(whole)
	for _, word := range words(part) {
		_, rest, found := strings.Cut(whole, word)
		if !found {
			return false
		}
		whole = rest
	}
	return true
}

func (r *renderer) note(change string) {
	if !slices.Contains(r.changes, change) {
		r.changes = append(r.changes, change)
	}
}

// each renders the items of a list.
func (r *renderer) each(value any) (parts []string) {
	list, _ := value.([]any)
	for _, item := range list {
		parts = append(parts, r.render(item))
	}
	return parts
}

func link(address, label string) string {
	if address == "" {
		return label
	}
	return "<" + slackEscapes.Replace(address) + "|" + strings.Join(strings.Fields(label), " ") + ">"
}

func (r *renderer) render(value any) string {
	if text, ok := value.(string); ok {
		return slackEscapes.Replace(text)
	}
	fields, ok := value.(map[string]any)
	if !ok {
		return lines(r.each(value)...)
	}
	b := block(fields)
	if text, ok := r.inline(b); ok {
		return text
	}
	switch kind := b.string("type"); kind {
	case "mrkdwn", "plain_text":
		return b.string("text")
	case "rich_text_section":
		return strings.Join(r.each(b["elements"]), "")
	case "rich_text_preformatted":
		return "```" + strings.Join(r.each(b["elements"]), "") + "```"
	case "rich_text_quote":
		return "&gt; " + strings.ReplaceAll(strings.Join(r.each(b["elements"]), ""), "\n", "\n&gt; ")
	case "rich_text_list":
		return r.list(b)
	case "table":
		return r.table(b)
	case "image", "video":
		file, _ := b["slack_file"].(map[string]any)
		address := cmp.Or(b.string("title_url"), b.string("video_url"), b.string("image_url"), block(file).string("url"))
		r.note("an image or video in a layout becomes a link")
		return lines(link(address, cmp.Or(r.render(b["title"]), r.render(b["alt_text"]))), r.render(b["description"]))
	case "button", "workflow_button", "overflow", "checkboxes", "radio_buttons", "datepicker", "timepicker", "static_select", "input":
		if b.string("url") != "" {
			return link(b.string("url"), r.render(b["text"]))
		}
		r.note("an app's button, menu or input is dropped")
		return ""
	case "rich_text", "section", "header", "context", "actions", "divider", "markdown", "raw_text":
	default:
		r.note(fmt.Sprintf("unknown block %.60q: only its text is kept", kind))
	}
	var parts []string
	for _, name := range []string{"title", "text", "fields", "elements", "blocks", "accessory"} {
		parts = append(parts, strings.TrimRight(r.render(b[name]), "\n"))
	}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "\n")
}

// inline renders an element of rich text.
func (r *renderer) inline(b block) (text string, ok bool) {
	var typed string
	switch b.string("type") {
	case "text":
		typed = r.render(b["text"])
		text = styled(typed, b["style"])
	case "link":
		typed, text = r.render(b["text"]), link(b.string("url"), r.render(b["text"]))
		typed = cmp.Or(typed, r.render(b["url"]))
	case "user":
		typed, text = b.string("user_id"), "<@"+b.string("user_id")+">"
	case "channel":
		typed, text = b.string("channel_id"), "<#"+b.string("channel_id")+">"
	case "usergroup":
		text = "<!subteam^" + b.string("usergroup_id") + ">"
	case "broadcast":
		text = "<!" + b.string("range") + ">"
	case "emoji":
		text = ":" + b.string("name") + ":"
	case "date":
		text = r.render(b["fallback"])
	case "color":
		text = r.render(b["value"])
	default:
		return "", false
	}
	r.written.WriteString(typed + " ")
	return text, true
}

func styled(text string, style any) string {
	on, _ := style.(map[string]any)
	core := strings.TrimSpace(text)
	marked := core
	for _, s := range [][2]string{{"code", "`"}, {"strike", "~"}, {"italic", "_"}, {"bold", "*"}} {
		if on[s[0]] == true && core != "" {
			marked = s[1] + marked + s[1]
		}
	}
	return strings.Replace(text, core, marked, 1)
}

func (r *renderer) list(b block) string {
	const indentMax = 8
	indent, _ := b["indent"].(float64)
	offset, _ := b["offset"].(float64)
	items := r.each(b["elements"])
	for i, item := range items {
		mark := "•"
		if b["style"] == "ordered" {
			mark = fmt.Sprint(int(offset)+i+1, ".")
		}
		items[i] = strings.Repeat("    ", int(min(max(indent, 0), indentMax))) + mark + " " + item
	}
	return strings.Join(items, "\n")
}

func (r *renderer) table(b block) string {
	var cells renderer // the message's text never repeats them
	var text []string
	rows, _ := b["rows"].([]any)
	for _, row := range rows {
		text = append(text, strings.Join(cells.each(row), " | "))
	}
	for _, change := range cells.changes {
		r.note(change)
	}
	return strings.Join(text, "\n")
}
