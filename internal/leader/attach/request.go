package attach

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/wire"
)

// HandleUpload is the work.Handler of an upload request.
func (f *Files) HandleUpload(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.Upload
	c, err := f.conversationOrNone(q.Conversation)
	if err != nil {
		return nil, err
	}
	if len(q.Sha256) != sha256.Size {
		return nil, fmt.Errorf("%w: sha256 is %d bytes, must be 32", parley.BadRequest, len(q.Sha256))
	}
	return ticket(f.Upload(ctx, j.Who, &media.File{
		Tenant: j.Who.Tenant, Conversation: c, By: j.Who.User, Size: int64(min(q.Size, 1<<62)), Type: q.Type, SHA256: [sha256.Size]byte(q.Sha256),
	}))
}

// HandleDownload is the work.Handler of a download request.
func (f *Files) HandleDownload(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.Download
	c, err := f.conversationOrNone(q.Conversation)
	if err != nil {
		return nil, err
	}
	id, err := convert.MediaID(q.Media)
	if err != nil {
		return nil, err
	}
	return ticket(f.Download(ctx, j.Who, c, id))
}

// conversationOrNone parses a request's conversation. ErrDisabled takes precedence over errors
// in the request.
func (f *Files) conversationOrNone(b []byte) (c parley.ConversationID, err error) {
	switch {
	case f.store == nil:
		return c, ErrDisabled
	case len(b) == 0:
		return c, nil
	}
	return convert.ConversationID(b)
}

func ticket(t media.Ticket, err error) (*wire.ServerMessage, error) {
	return &wire.ServerMessage{Ticket: &wire.Ticket{Media: t.Media[:], Url: t.URL, Expires: convert.Micros(t.Expires)}}, err
}
