package rest

import (
	"context"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/media"
)

func (a *API) registerMedia() {
	const files = "/conversations/{conversation}/media"
	upload := toConversation.post(files, "upload-media", "Start an attachment upload")
	upload.Description = "Returns a signed URL. Upload the file to it with PUT. The file is kept once a message refers to it."
	forUsers(a, upload, a.upload)
	forUsers(a, toConversation.get(files+"/{media}", "download-media", "Download an attachment"), a.download)
	a.registerForwardFile()
	picture := toCaller.post("/me/picture", "upload-picture", "Start a profile picture upload")
	picture.Description = "Returns a signed URL. Upload the image to it with PUT, then set the profile's picture to `media:` followed by the returned ID."
	forUsers(a, picture, func(ctx context.Context, who parley.Identity, in *struct{ Body Upload }) (*content[Ticket], error) {
		return a.uploadTo(ctx, who, parley.ConversationID{}, &in.Body)
	})
	forUsers(a, anyShard.get("/pictures/{media}", "download-picture", "Download a user's current profile picture"),
		func(ctx context.Context, who parley.Identity, in *OfMedia) (*content[Ticket], error) {
			return a.downloadFrom(ctx, who, parley.ConversationID{}, in.Media)
		})
}

type uploadInput struct {
	OfConversation
	Body Upload
}

// Upload describes a file that is about to be uploaded.
type Upload struct {
	Size   int64  `json:"size" minimum:"1" doc:"File size in bytes."`
	Type   string `json:"type" maxLength:"255" example:"image/jpeg"`
	SHA256 string `json:"sha256" pattern:"^[0-9a-f]{64}$" doc:"SHA-256 of the file, in hexadecimal."`
}

// Ticket is where a file is put or fetched, without a token: whoever has it may.
type Ticket struct {
	Media   string    `json:"media" format:"uuid"`
	URL     string    `json:"url" doc:"Signed URL, relative to the root of this server."`
	Expires time.Time `json:"expires"`
}

func ticketOf(t media.Ticket) Ticket { return Ticket{t.Media.String(), t.URL, t.Expires} }

func (a *API) upload(ctx context.Context, who parley.Identity, in *uploadInput) (*content[Ticket], error) {
	return a.uploadTo(ctx, who, in.id(), &in.Body)
}

func (a *API) uploadTo(ctx context.Context, who parley.Identity, c parley.ConversationID, in *Upload) (*content[Ticket], error) {
	return a.uploadFor(ctx, who, who.User, c, in)
}

func (a *API) uploadFor(ctx context.Context, who parley.Identity, author parley.UserID, c parley.ConversationID, in *Upload) (*content[Ticket], error) {
	f := media.File{Tenant: who.Tenant, Conversation: c, By: author, Size: in.Size, Type: in.Type}
	if n, err := hex.Decode(f.SHA256[:], []byte(in.SHA256)); err != nil || n != len(f.SHA256) {
		return nil, fmt.Errorf("%w: sha256 must be 64 hexadecimal digits, got %d characters", parley.BadRequest, len(in.SHA256))
	}
	t, err := a.sessions.Upload(ctx, who, &f)
	return answer(ticketOf(t), err)
}

type downloadInput struct {
	OfConversation
	OfMedia
}

// OfMedia names a file in the path.
type OfMedia struct {
	Media string `path:"media" format:"uuid"`
}

func (a *API) download(ctx context.Context, who parley.Identity, in *downloadInput) (*content[Ticket], error) {
	return a.downloadFrom(ctx, who, in.id(), in.Media)
}

func (a *API) downloadFrom(ctx context.Context, who parley.Identity, c parley.ConversationID, file string) (*content[Ticket], error) {
	id, err := parley.ParseMediaID(file)
	if err != nil {
		return nil, fmt.Errorf("%w: invalid attachment ID", parley.BadRequest)
	}
	t, err := a.sessions.Download(ctx, who, c, id)
	return answer(ticketOf(t), err)
}
