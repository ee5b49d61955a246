package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/card"
	"github.com/parleychat/parley/wire"
)

// forwardMax limits the bytes of a file that is forwarded through this device, which holds it in memory.
const forwardMax = 1 << 30

// Forward puts a copy of a message, marked as forwarded, into the outbox of another conversation.
// The copy has the body, the files and a location or link, but no other card and nothing that points to the source. A message that is
// deleted or not there is ErrUnknown. One that is still streaming, or is neither text nor an
// attachment, is parley.BadRequest.
//
// The server copies files between plain conversations. If either is encrypted, this device
// downloads and uploads them. The server can read what is forwarded to a plain conversation.
func (c *Client) Forward(ctx context.Context, from parley.ConversationID, seq parley.Seq, to parley.ConversationID) (Draft, error) {
	m, err := c.messageAt(ctx, from, seq)
	if err != nil {
		return Draft{}, err
	}
	extras := Extras{Forwarded: true, Markdown: m.Markdown}
	if m.CardType() == card.Location || m.Link() != nil {
		extras.Card = m.Card
	}
	return c.sendCopy(ctx, m, to, extras)
}

// messageAt returns ErrUnknown for a message that is deleted or not there.
func (c *Client) messageAt(ctx context.Context, id parley.ConversationID, seq parley.Seq) (*Message, error) {
	var messages []Message
	if seq > 0 { // History takes 0 for the last
		var err error
		messages, err = c.History(ctx, id, parley.SeqRange{From: seq, To: seq})
		if err != nil {
			return nil, err
		}
	}
	if len(messages) == 0 || messages[0].Deleted {
		return nil, fmt.Errorf("%w: message %d", ErrUnknown, seq)
	}
	return &messages[0], nil
}

// sendCopy sends the body of a message with copies of its files.
func (c *Client) sendCopy(ctx context.Context, m *Message, to parley.ConversationID, extras Extras) (Draft, error) {
	if m.Streaming {
		return Draft{}, fmt.Errorf("client: %w: message %d is still being written", parley.BadRequest, m.Seq)
	}
	if m.Kind < parley.KindText || m.Kind > parley.KindDocument {
		return Draft{}, fmt.Errorf("client: %w: cannot copy a message of kind %v", parley.BadRequest, m.Kind)
	}
	for i := range m.Media {
		media, err := c.forwardFile(ctx, m, i, to)
		if err != nil {
			return Draft{}, err
		}
		extras.Media = append(extras.Media, media)
	}
	return c.SendWith(to, m.Kind, m.Body, extras)
}

// forwardFile returns the ID of a copy of a message's file in another conversation.
func (c *Client) forwardFile(ctx context.Context, m *Message, i int, to parley.ConversationID) (media parley.MediaID, err error) {
	sealed, err := c.sealsUploads(ctx, to)
	switch {
	case err != nil:
		return media, err
	case c.layer == nil && (c.encryptedFrom(to) != neverEncrypted || m.Seq > c.encryptedFrom(m.Conversation)):
		return media, errNoEncryption
	case !sealed && m.Seq < c.encryptedFrom(m.Conversation):
		q := &wire.ForwardFile{Conversation: to[:], Source: m.Conversation[:], Media: m.Media[i][:]}
		err := c.call(ctx, &wire.Request{ForwardFile: q}, false, func(reply *wire.ServerMessage) { copy(media[:], reply.Ticket.GetMedia()) })
		if !errors.Is(err, parley.Unsupported) && !errors.Is(err, parley.Encrypted) {
			return media, err
		}
	}
	file, err := c.Download(ctx, *m, m.Media[i])
	if err != nil {
		return media, err
	}
	defer func() { _ = file.Close() }() // it was only read
	content, err := io.ReadAll(io.LimitReader(file, forwardMax+1))
	if err != nil {
		return media, fmt.Errorf("client: download: %w", err)
	}
	if len(content) > forwardMax {
		return media, fmt.Errorf("client: %w: the file exceeds %d bytes", parley.TooLarge, forwardMax)
	}
	return c.Upload(ctx, to, declaredType(m.Body, i), bytes.NewReader(content))
}

// declaredType returns a file's type from attachment metadata, or the empty string.
func declaredType(metadata []byte, i int) string {
	var attached struct{ Files []struct{ Type string } }
	if json.Unmarshal(metadata, &attached) != nil || i >= len(attached.Files) {
		return ""
	}
	return attached.Files[i].Type
}
