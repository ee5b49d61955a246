package importer

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/digest"
)

// draft is a message as the REST API takes it, without reply_to and its thread.
type draft struct {
	From      string          `json:"from"`
	At        time.Time       `json:"at"`
	Kind      string          `json:"kind,omitempty"`
	Text      string          `json:"text,omitempty"`
	Data      []byte          `json:"data,omitempty"`
	Forwarded bool            `json:"forwarded,omitempty"`
	Mentions  []string        `json:"mentions,omitempty"`
	Media     []string        `json:"media,omitempty"`
	Metadata  json.RawMessage `json:"metadata,omitempty"`
	Card      json.RawMessage `json:"card,omitempty"`
	Markdown  bool            `json:"markdown,omitempty"`
}

// Message is a parsed object of the input.
type Message struct {
	draft
	ID, ReplyTo, Thread string
	ThreadOnly          bool
	Unknown             []string // fields that are not imported

	hasText bool // "text" is present, even if it is empty, or "files" replaces it
	extra   map[string]any
}

// digest matches the digest in the server's list of imported messages.
func (d *draft) digest() []byte {
	return digest.Of(cmp.Or(d.Kind, "text"), append([]byte(d.Text), d.Data...), d.Media, string(d.Metadata))
}

const fromMax = 128 // characters

var (
	kinds = []string{"", "text", "image", "video", "audio", "document", "ciphertext"}

	// escapePattern matches JSON escapes. Its group is a surrogate that is not part of a pair.
	escapePattern = regexp.MustCompile(`(?i)\\ud[89ab]..\\ud[c-f]..|(\\ud[89a-f]..)|\\.`)
)

// ParseMessage parses the object that starts on a line. Its error names the line.
// The fields that extra names are decoded into its values.
func ParseMessage(object []byte, line int, dates Dates, extra map[string]any) (*Message, error) {
	var fields map[string]json.RawMessage
	if err := Unmarshal(object, line, &fields); err != nil {
		return nil, err
	}
	m := &Message{extra: extra}
	if err := m.setAll(fields, dates); err != nil {
		return nil, fmt.Errorf("line %d: %w", line, err)
	}
	return m, nil
}

func lineAt(object []byte, offset, first int) int {
	return first + bytes.Count(object[:min(offset, len(object))], []byte("\n"))
}

func (m *Message) setAll(fields map[string]json.RawMessage, dates Dates) error {
	var seen []string
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		value, field := fields[name], strings.ToLower(name)
		if string(value) == "null" {
			continue
		}
		if into := m.extra[field]; into != nil {
			if err := json.Unmarshal(value, into); err != nil { // without an excerpt, because a file's URL can hold a token
				return fmt.Errorf("%q: %w", name, explainJSON(err))
			}
			m.hasText = m.hasText || field == "files"
			continue
		}
		known, err := m.set(field, value, dates)
		switch {
		case err != nil:
			return fmt.Errorf("%q is %s: %w", name, excerpt(value), err)
		case !known:
			m.Unknown = append(m.Unknown, name)
		case slices.Contains(seen, field):
			return fmt.Errorf("%q appears twice", field)
		default:
			seen = append(seen, field)
		}
	}
	return m.validate()
}

// excerpt shortens a JSON value to one line for an error message.
func excerpt(value []byte) string {
	text := strings.Join(strings.Fields(string(value)), " ")
	if utf8.RuneCountInString(text) > 60 {
		return fmt.Sprintf("%.60s…", text)
	}
	return text
}

func (m *Message) set(field string, value json.RawMessage, dates Dates) (known bool, err error) {
	switch field {
	case "from":
		m.From, err = Scalar(value)
	case "id":
		m.ID, err = Scalar(value)
	case "reply_to":
		m.ReplyTo, err = Scalar(value)
	case "at":
		var text string
		text, err = Scalar(value)
		if err == nil {
			m.At, err = dates.Parse(text)
		}
	case "text":
		m.hasText, err = true, decode(value, &m.Text, "a string")
	case "kind":
		if json.Unmarshal(value, &m.Kind) != nil || !slices.Contains(kinds, m.Kind) {
			err = fmt.Errorf("expected one of %s", strings.Join(kinds[1:], ", "))
		}
	case "data":
		err = decode(value, &m.Data, "a base64 string")
	case "forwarded":
		err = decode(value, &m.Forwarded, "true or false")
	case "mentions":
		err = decode(value, &m.Mentions, "an array of strings")
	case "media":
		err = decode(value, &m.Media, "an array of strings")
	case "metadata":
		m.Metadata, err = value, decode(value, &struct{}{}, "an object")
	default:
		return m.setIfValid(field, value), nil
	}
	return true, err
}

// setIfValid sets the fields that 0.5.0 ignored. A value of another type is still ignored.
func (m *Message) setIfValid(field string, value json.RawMessage) (known bool) {
	var err error
	switch {
	case field == "thread":
		m.Thread, err = Scalar(value)
	case field == "thread_only":
		err = json.Unmarshal(value, &m.ThreadOnly)
	case field == "markdown":
		err = json.Unmarshal(value, &m.Markdown)
	case field == "card" && value[0] == '{':
		m.Card = value
	default:
		return false
	}
	return err == nil
}

// Scalar returns a JSON string, or a number as it is written. It drops the ".0" that tools
// such as pandas add to whole numbers.
func Scalar(value json.RawMessage) (text string, err error) {
	if value[0] == '-' || (value[0] >= '0' && value[0] <= '9') {
		return strings.TrimSuffix(string(value), ".0"), nil
	}
	err = decode(value, &text, "a string or a number")
	return text, err
}

func decode(value json.RawMessage, into any, expected string) error {
	if json.Unmarshal(value, into) != nil {
		return fmt.Errorf("expected %s", expected)
	}
	if !bytes.Contains(value, []byte(`\ud`)) && !bytes.Contains(value, []byte(`\uD`)) {
		return nil
	}
	for _, m := range escapePattern.FindAllSubmatch(value, -1) {
		if m[1] != nil { // encoding/json would silently replace it
			return fmt.Errorf("%s is half of a surrogate pair", m[1])
		}
	}
	return nil
}

// validate also checks the limits for which the server would reject a whole batch.
func (m *Message) validate() error {
	isText := m.Kind == "" || m.Kind == "text"
	switch {
	case m.From == "" && slices.Contains(m.Unknown, "messages"):
		return errors.New(`the messages are wrapped in an object; extract them, for example with jq -c '.messages[]'`)
	case m.From == "":
		return errors.New(`"from" is missing or empty`)
	case utf8.RuneCountInString(m.From) > fromMax:
		return fmt.Errorf(`"from" is longer than %d characters`, fromMax)
	case m.At.IsZero():
		return errors.New(`"at" is missing`)
	case isText && len(m.Data) > 0:
		return errors.New(`a text message must not have "data"; set "kind"`)
	case isText && !m.hasText && len(m.Media) == 0 && m.Card == nil:
		return errors.New(`"text" is missing`)
	case !isText && m.Text != "":
		return fmt.Errorf(`a message of kind %s must not have "text"; use "data"`, m.Kind)
	case len(m.Mentions) > parley.MentionsMax:
		return fmt.Errorf(`"mentions" has %d users, the limit is %d`, len(m.Mentions), parley.MentionsMax)
	case len(m.Media) > parley.MediaMax:
		return fmt.Errorf(`"media" has %d attachments, the limit is %d`, len(m.Media), parley.MediaMax)
	}
	return nil
}
