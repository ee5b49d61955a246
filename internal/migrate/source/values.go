package source

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kyokomi/emoji/v2"

	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/migrate/importer"
)

// scalar is a JSON string or number.
type scalar string

// UnmarshalJSON implements json.Unmarshaler.
func (s *scalar) UnmarshalJSON(value []byte) error {
	text, err := importer.Scalar(value)
	*s = scalar(text)
	return err
}

// number returns 0 for anything but a whole number.
func (s scalar) number() int64 {
	n, _ := strconv.ParseInt(string(s), 10, 64)
	return n
}

// boolean also accepts 0 and 1, as SQLite and MySQL write it.
type boolean bool

// UnmarshalJSON implements json.Unmarshaler.
func (b *boolean) UnmarshalJSON(value []byte) error {
	if on, err := strconv.ParseBool(strings.Trim(string(value), `"`)); err == nil {
		*b = boolean(on)
		return nil
	}
	return json.Unmarshal(value, (*bool)(b))
}

// timestamp is a date with a UTC offset, or a Unix time. 0 and -1 mean that it is not set.
type timestamp struct{ time.Time }

// UnmarshalJSON implements json.Unmarshaler.
func (t *timestamp) UnmarshalJSON(value []byte) error {
	text, err := importer.Scalar(value)
	if err != nil || slices.Contains([]string{"", "0", "-1", "0001-01-01T00:00:00Z"}, text) {
		return err
	}
	t.Time, err = importer.Dates{}.Parse(text)
	if err != nil {
		return fmt.Errorf("the time %.40q: %w", text, err)
	}
	return nil
}

// readPosition returns the time as a member's ReadAt. If it is not set, they have read nothing.
func (t timestamp) readPosition() time.Time {
	if t.IsZero() {
		return time.Unix(0, 0).UTC()
	}
	return t.Time
}

// objectOf returns the fields of a JSON object with the digits of its numbers, or an empty map.
func objectOf(text []byte) map[string]any {
	var fields map[string]any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if decoder.Decode(&fields) != nil || decoder.More() || fields == nil {
		return map[string]any{}
	}
	return fields
}

var secretName = regexp.MustCompile(`(?i)(token|secret|password|api_?key)s?$`)

// metadata encodes custom fields, without those that are named like credentials.
func (in *Input) metadata(kind export.Kind, where string, fields map[string]any) json.RawMessage {
	if dropSecrets(fields) {
		in.Report.Change(kind, where, "custom field dropped: it is named like a token or a password")
	}
	if len(fields) == 0 {
		return nil
	}
	text, _ := export.Marshal(fields) // they were decoded from JSON
	return text
}

func dropSecrets(value any) (dropped bool) {
	switch v := value.(type) {
	case map[string]any:
		for name, field := range v {
			if _, count := field.(json.Number); secretName.MatchString(name) && !count {
				delete(v, name)
				dropped = true
			}
			dropped = dropSecrets(field) || dropped
		}
	case []any:
		for _, item := range v {
			dropped = dropSecrets(item) || dropped
		}
	}
	return dropped
}

// emojiOf returns the standard emoji for a name such as "+1" or "wave::skin-tone-3", or "".
func emojiOf(name string) string {
	name, tone, _ := strings.Cut(name, "::")
	if name == "simple_smile" { // only Slack has it
		name = "slightly_smiling_face"
	}
	base := strings.TrimSpace(emoji.Emojize(":" + name + ":"))
	if strings.Contains(base, ":") {
		return ""
	}
	if modifier := emoji.CodeMap()[":"+tone+":"]; modifier != "" {
		first := string([]rune(base)[:1])
		return first + modifier + strings.TrimPrefix(base[len(first):], "\ufe0f")
	}
	return base
}

var emojiName = regexp.MustCompile(`^[\w+-]+$`)

// reactionOf returns the emoji or the short code for a reaction's name, which may be an emoji already.
func reactionOf(name string) string {
	if standard := emojiOf(name); standard != "" {
		return standard
	}
	if emojiName.MatchString(name) {
		return ":" + name + ":"
	}
	return name
}

// addLink gives a message a link preview, if it can have one.
func addLink(m *export.Message, address, title, description string) {
	u, err := url.Parse(address)
	valid := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && u.User == nil
	if !valid || len(address) > 2048 || strings.ContainsAny(address, ` \`) || m.Card != nil || m.Files != nil {
		m.Changes = append(m.Changes, "link preview dropped: a message has one, and none beside files")
		return
	}
	m.Card, _ = export.Marshal(struct { // strings cannot fail
		Type        string `json:"type"`
		URL         string `json:"url"`
		Title       string `json:"title,omitempty"`
		Description string `json:"description,omitempty"`
	}{"link", address, fmt.Sprintf("%.200s", title), fmt.Sprintf("%.400s", description)})
}

type pollOption struct {
	ID    scalar
	Text  string
	Votes int `json:"vote_count"`
}

func addPoll(m *export.Message, question string, options []pollOption) {
	m.Text, m.Changes = lines(m.Text, question), append(m.Changes, "poll becomes its question and totals as text")
	for _, o := range options {
		m.Text += fmt.Sprintf("\n- %s: %d", o.Text, o.Votes)
	}
}

// lines joins the texts that are not empty, without repeats.
func lines(texts ...string) string {
	return strings.Join(slices.Compact(slices.DeleteFunc(texts, func(s string) bool { return s == "" })), "\n")
}
