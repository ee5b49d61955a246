package chat

import (
	"encoding/json"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// checkChars checks a text that people write, and whose limit is therefore in characters.
func (s *Service) checkChars(field, text string, chars int) error {
	switch n := utf8.RuneCountInString(text); {
	case !utf8.ValidString(text):
		return fmt.Errorf("%w: %s is not valid UTF-8", parley.BadRequest, field)
	case n > chars:
		return fmt.Errorf("%w: %s has %d characters, the limit is %d", parley.BadRequest, field, n, chars)
	}
	return nil
}

// metadataDepthMax keeps metadata readable for JSON parsers that limit nesting.
const metadataDepthMax = 16

// checkMetadata accepts a JSON object, or nothing.
func (s *Service) checkMetadata(text string) error {
	if text == "" {
		return nil
	}
	if len(text) > parley.MetadataMax {
		return fmt.Errorf("%w: metadata is %d bytes, the limit is %d", parley.TooLarge, len(text), parley.MetadataMax)
	}
	var value any
	err := json.Unmarshal([]byte(text), &value)
	switch _, object := value.(map[string]any); {
	case err != nil:
		return fmt.Errorf("%w: metadata is not valid JSON: %w", parley.BadRequest, err)
	case !object || !utf8.ValidString(text):
		return fmt.Errorf("%w: metadata must be a JSON object in UTF-8", parley.BadRequest)
	case depth(text) > metadataDepthMax:
		return fmt.Errorf("%w: metadata is nested more than %d levels deep", parley.BadRequest, metadataDepthMax)
	}
	return nil
}

// depth returns how deeply valid JSON is nested.
func depth(text string) (deepest int) {
	quoted, level := false, 0
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '{' || c == '[':
			level++
			deepest = max(deepest, level)
		case c == '}' || c == ']':
			level--
		}
	}
	return deepest
}

// checkExtras checks the rarer parts of a draft.
func (s *Service) checkExtras(x *parley.Extras) error {
	switch imported := !x.Imported.IsZero(); {
	case imported && (x.Imported.Before(rules.FirstTime) || x.Imported.Truncate(time.Second).After(rules.LastTime)):
		return fmt.Errorf("%w: the time of an imported message must be in the years 1 to 9999 (UTC)", parley.BadRequest)
	case x.Quiet && !imported:
		return fmt.Errorf("%w: only an imported message can be quiet", parley.BadRequest)
	case x.Notice && x.Streaming:
		return fmt.Errorf("%w: a notice cannot be streamed", parley.BadRequest)
	}
	if err := s.checkMetadata(x.Metadata); err != nil {
		return err
	}
	return CheckExtras(len(x.Mentions), len(x.Media))
}

// ErrReplyTo explains parley.BadRequest in the outcome of a send. Every other cause of that
// code is found before the send reaches the log.
var ErrReplyTo = fmt.Errorf("%w: reply_to is beyond the last message of the conversation", parley.BadRequest)
