package e2ee

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/internal/mls/mlswire"
	"github.com/parleychat/parley/wire"
)

const (
	emojiMax = 64  // bytes, as at the server
	typeMax  = 100 // bytes of an attachment's type, as at the server

	// The most that MLS adds to a Content, and that a file's key adds to it.
	sealOverhead = mls.Overhead
	fileOverhead = 96 + typeMax

	// lock and a digest in hexadecimal stand for an encrypted reaction.
	lock = "🔒"
)

// contentOf returns the content of a draft, without the keys of its files.
func contentOf(s *wire.Send) *wire.Content {
	return &wire.Content{
		Kind: s.Kind, Text: s.Text, Data: s.Data, Metadata: s.Metadata, Card: s.Card, Markdown: s.Markdown,
		ReplyTo: s.ReplyTo, Forwarded: s.Forwarded, Mentions: s.Mentions, MentionsEveryone: s.MentionsEveryone,
		Thread: s.Thread, ThreadOnly: s.ThreadOnly,
	}
}

func (hook) Size(s *wire.Send) int {
	c := contentOf(s)
	if c.ReplyTo > 0 {
		c.ReplyDigest = make([]byte, len(digest{}))
	}
	if c.Thread > 0 {
		c.ThreadDigest = make([]byte, len(digest{}))
	}
	return c.SizeVT() + len(s.Media)*fileOverhead + sealOverhead
}

func (hook) TimerSize(timer time.Duration) int {
	return (&wire.Content{Timer: uint32(timer / time.Second)}).SizeVT()
}

// checkContent applies the rules that the server applies to plaintext. The sender checks
// before it encrypts, and each receiver after it decrypts.
func checkContent(c *wire.Content) error {
	switch {
	case !utf8.ValidString(c.Text) || !utf8.ValidString(c.Metadata) || !utf8.ValidString(c.Card) ||
		slices.ContainsFunc(c.Mentions, func(user string) bool { return !utf8.ValidString(user) }):
		return refuse(parley.BadRequest, "text is not valid UTF-8")
	case c.Type == wire.ContentType_CONTENT_NOTE:
		return nil
	case c.Type != wire.ContentType_CONTENT_MESSAGE && len(c.Files) > 0:
		return refuse(parley.BadRequest, "only a message can have attachments")
	case c.Type == wire.ContentType_CONTENT_REACTION && (c.Text == "" || len(c.Text) > emojiMax):
		return refuse(parley.TooLarge, "emoji is %d bytes, must be 1 to %d", len(c.Text), emojiMax)
	case isAnnotation(c) && (len(c.Data) > closingMax || len(c.Target) != len(digest{})):
		return refuse(parley.BadRequest, "a vote or a poll's closing is malformed")
	case c.Type == wire.ContentType_CONTENT_REACTION, isAnnotation(c):
		return nil
	case c.Kind < wire.Kind_KIND_TEXT || c.Kind > wire.Kind_KIND_CIPHERTEXT:
		return refuse(parley.BadRequest, "clients cannot send messages of kind %d", c.Kind)
	case c.Kind == wire.Kind_KIND_TEXT && len(c.Data) > 0, c.Kind != wire.Kind_KIND_TEXT && c.Text != "":
		return refuse(parley.BadRequest, "a text message has only text, and any other only data")
	case len(c.Mentions) > parley.MentionsMax || len(c.Files) > parley.MediaMax:
		return refuse(parley.TooLarge, "%d mentions and %d attachments, limits are %d and %d",
			len(c.Mentions), len(c.Files), parley.MentionsMax, parley.MediaMax)
	case c.Metadata != "" &&
		(len(c.Metadata) > parley.MetadataMax || !json.Valid([]byte(c.Metadata)) || strings.TrimSpace(c.Metadata)[0] != '{'):
		return refuse(parley.BadRequest, "metadata must be a JSON object of at most %d bytes", parley.MetadataMax)
	case slices.ContainsFunc(c.Files, badFileKey):
		return refuse(parley.BadRequest, "an attachment's key is malformed")
	}
	return nil
}

func badFileKey(f *wire.FileKey) bool {
	return len(f.Media) != len(parley.MediaID{}) || len(f.Key) != fileKeySize || len(f.Sha256) != sha256.Size || !utf8.ValidString(f.Type)
}

// parseContent returns nil for a plaintext that is not valid content.
func parseContent(b []byte) *wire.Content {
	c := &wire.Content{}
	if c.UnmarshalVT(b) != nil || checkContent(c) != nil {
		return nil
	}
	return c
}

// sealed reports whether data is an MLS message of one of a conversation's groups.
func sealed(id parley.ConversationID, data []byte) bool {
	group, _, err := mlswire.ParsePrivateMessage(data)
	return err == nil && bytes.HasPrefix(group, id[:])
}

// sealedEmoji returns the digest that an emoji stands for, or nil.
func sealedEmoji(emoji string) []byte {
	digits, ok := strings.CutPrefix(emoji, lock)
	if !ok || len(digits) != 2*len(digest{}) {
		return nil
	}
	d, err := hex.DecodeString(digits)
	if err != nil {
		return nil
	}
	return d
}

// sameDraft reports whether two contents were made from one draft. The timer, and what is known
// about the message that it answers, may have changed between them.
func sameDraft(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	x, y := parseContent(a), parseContent(b)
	if x == nil || y == nil {
		return false
	}
	x.Timer, x.ReplyDigest, x.ThreadDigest = y.Timer, y.ReplyDigest, y.ThreadDigest
	return proto.Equal(x, y)
}
