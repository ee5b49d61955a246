package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

const octetStream = "application/octet-stream"

// Upload puts a file where the members of a conversation can get it, and returns what names
// it in Extras.Media. Its type is one like image/jpeg. The file is read twice from its start,
// first for its digest. An upload does not go through the outbox: if it fails, call it again.
// It continues after a broken connection, and a file above 1 MB also in a later call or process.
//
// With the zero conversation ID, the file is a profile picture; see PictureRef. An empty type
// means application/octet-stream. For an encrypted conversation, the file is encrypted in memory.
func (c *Client) Upload(ctx context.Context, id parley.ConversationID, mediaType string, file io.ReadSeeker) (parley.MediaID, error) {
	mediaType = cmp.Or(mediaType, octetStream)
	sealed, err := c.sealsUploads(ctx, id)
	if err != nil {
		return parley.MediaID{}, err
	}
	if !sealed {
		return c.upload(ctx, id, mediaType, file)
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return parley.MediaID{}, fmt.Errorf("client: upload: %w", err)
	}
	return c.layer.Upload(id, mediaType, file, func(data []byte) (parley.MediaID, error) {
		return c.upload(ctx, id, octetStream, bytes.NewReader(data))
	})
}

func (c *Client) upload(ctx context.Context, id parley.ConversationID, mediaType string, file io.ReadSeeker) (parley.MediaID, error) {
	digest := sha256.New()
	_, err := file.Seek(0, io.SeekStart)
	size := int64(0)
	if err == nil {
		size, err = io.Copy(digest, file)
	}
	if err != nil {
		return parley.MediaID{}, fmt.Errorf("client: upload: %w", err)
	}
	q := &wire.Upload{Conversation: mediaScope(id), Size: uint64(size), Type: mediaType, Sha256: digest.Sum(nil)}
	var media parley.MediaID
	ask := func(ctx context.Context) (to string, err error) {
		media, to, err = c.ticket(ctx, &wire.Request{Upload: q})
		return to, err
	}
	to, err := ask(ctx)
	if err == nil {
		err = c.putFile(ctx, to, mediaType, size, file, ask)
	}
	return media, err
}

// MediaURL asks where a file is that a message of the conversation shows. Whoever has the
// URL can fetch it, for an hour at least. With the zero conversation ID, the file is a profile
// picture; see ParsePictureRef. In an encrypted conversation it returns parley.Encrypted: use Download.
func (c *Client) MediaURL(ctx context.Context, id parley.ConversationID, media parley.MediaID) (string, error) {
	if v, err := c.Conversation(id); err == nil && v.EncryptedSince > 0 {
		return "", fmt.Errorf("client: a URL cannot decrypt the attachments of an encrypted conversation; use Download: %w", parley.Encrypted)
	}
	_, at, err := c.ticket(ctx, &wire.Request{Download: &wire.Download{Conversation: mediaScope(id), Media: media[:]}})
	if err != nil {
		return "", err
	}
	return c.fileURL(ctx, at)
}

// mediaScope is the conversation of a ticket request: none for a profile picture.
func mediaScope(id parley.ConversationID) []byte {
	if id.IsZero() {
		return nil
	}
	return id[:]
}

// ticket asks for one. Its URL may be relative to that of the server.
func (c *Client) ticket(ctx context.Context, q *wire.Request) (media parley.MediaID, at string, err error) {
	err = c.call(ctx, q, true, func(m *wire.ServerMessage) {
		if m.Ticket != nil && copy(media[:], m.Ticket.Media) == len(media) {
			at = strings.Clone(m.Ticket.Url)
		}
	})
	if err == nil && at == "" {
		err = fmt.Errorf("client: reply has no valid file URL: %w", parley.Unavailable)
	}
	return media, at, err
}

// Report tells the operator of up to 20 messages, and why. After ErrInterrupted he may know.
func (c *Client) Report(ctx context.Context, id parley.ConversationID, reason string, seqs ...parley.Seq) error {
	q := &wire.Report{Conversation: id[:], Reason: reason}
	for _, seq := range seqs {
		q.Seqs = append(q.Seqs, uint64(seq))
	}
	return c.done(ctx, &wire.Request{Report: q}, false)
}

// Quote is the decrypted text of a reported message.
type Quote struct {
	Seq  parley.Seq
	Text string
}

// ReportQuotes is Report for encrypted messages, which the operator cannot read. Unlike the reason, a
// quote is in no event, and is erased with its author's messages.
func (c *Client) ReportQuotes(ctx context.Context, id parley.ConversationID, reason string, quotes ...Quote) error {
	q := &wire.Report{Conversation: id[:], Reason: reason}
	for _, quote := range quotes {
		q.Seqs, q.Quotes = append(q.Seqs, uint64(quote.Seq)), append(q.Quotes, quote.Text)
	}
	return c.done(ctx, &wire.Request{Report: q}, false)
}
