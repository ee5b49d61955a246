package attach

import (
	"context"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/shard"
)

// An uploaded profile picture is a file without a conversation. It is kept, and can be
// downloaded in its tenant, for as long as its uploader's profile refers to it. Its record is
// at the uploader's home.

// picturePrefix precedes the file's UUID in a profile.
const picturePrefix = "media:"

type pictureRequest struct {
	Tenant parley.TenantID
	Media  parley.MediaID
}

var pictureCall = shard.Method[pictureRequest, media.Ticket]{Name: "leader.picture"}

// locator is implemented by a Store whose records are spread over shards.
type locator interface {
	Locate(ctx context.Context, id parley.MediaID) (parley.PartitionID, error)
}

func pictureID(reference string) (parley.MediaID, bool) {
	text, ok := strings.CutPrefix(reference, picturePrefix)
	id, err := parley.ParseMediaID(text)
	return id, ok && err == nil
}

// uploaded returns the file that a reference names, if the user uploaded it as a picture. Any
// other reference is opaque to the server.
func (f *Files) uploaded(who parley.Identity, reference string) (parley.MediaID, bool) {
	id, ok := pictureID(reference)
	if !ok || f.store == nil {
		return id, false
	}
	r, err := f.store.Find(id)
	return id, err == nil && r.Conversation.IsZero() && !isUserFile(r) && r.By == who.User
}

// ClaimPicture keeps the file of a new picture. It must precede the change of the profile.
func (f *Files) ClaimPicture(ctx context.Context, who parley.Identity, reference string) error {
	if id, ok := f.uploaded(who, reference); ok {
		return f.claim(ctx, id, media.Claim{Tenant: who.Tenant, By: who.User})
	}
	return nil
}

// ReleasePicture deletes the file of a previous picture, unless the profile still refers to it.
func (f *Files) ReleasePicture(ctx context.Context, who parley.Identity, reference string) {
	if id, ok := f.uploaded(who, reference); ok {
		f.ReleaseIn(ctx, []parley.MediaID{id})
	}
}

func (f *Files) isPicture(ctx context.Context, r *media.Record) (bool, error) {
	return convert.Build(ctx, f.service, func(e *convert.Encoder) bool {
		_, p := e.Person(r.By)
		id, ok := pictureID(p.Picture)
		return ok && id == r.Media
	})
}

// picture asks the shard that has the picture's record for a signed URL.
func (f *Files) picture(ctx context.Context, q pictureRequest) (media.Ticket, error) {
	peers := chat.PeersOf(f.service)
	store, ok := f.store.(locator)
	if peers == nil || !ok {
		return f.localPicture(ctx, q)
	}
	partition, err := store.Locate(ctx, q.Media)
	if err != nil {
		return media.Ticket{}, err
	}
	return pictureCall.Call(ctx, peers, partition, q)
}

func (f *Files) localPicture(ctx context.Context, q pictureRequest) (t media.Ticket, err error) {
	r, err := f.store.Find(q.Media)
	if err != nil {
		return t, err
	}
	if r.Tenant != q.Tenant || !r.Conversation.IsZero() || isUserFile(r) {
		return t, parley.NoMedia
	}
	if ok, err := f.isPicture(ctx, r); err != nil {
		return t, err
	} else if !ok {
		return t, parley.NoMedia
	}
	return f.store.Download(q.Media), nil
}
