package attach

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/media"
)

// The uploaded picture of a group or channel is a file of that conversation. It is kept, and its
// current members can download it, for as long as the conversation's picture is
// "media:<conversation>/<file>".

// pictureClaim is the number of a group picture's claim, which has stream 0 like a handshake's.
const pictureClaim = math.MaxUint32

func claimsPicture(c *media.Claim) bool { return c.Stream == 0 && c.Number == pictureClaim }

func groupPictureID(c parley.ConversationID, reference string) (parley.MediaID, bool) {
	text, ok := strings.CutPrefix(reference, picturePrefix+c.String()+"/")
	id, err := parley.ParseMediaID(text)
	return id, ok && err == nil
}

func namesGroupPicture(reference string, r *media.Record) bool {
	id, ok := groupPictureID(r.Conversation, reference)
	return ok && id == r.Media
}

// ReplaceGroupPicture calls change, which sets a conversation's picture to reference or deletes
// the conversation. It keeps the new file before that, and releases the previous one afterwards.
func (f *Files) ReplaceGroupPicture(
	ctx context.Context, who parley.Identity, c parley.ConversationID, reference string, change func() error,
) error {
	if f.store == nil {
		return change()
	}
	before, err := f.groupPicture(ctx, who.Tenant, c)
	if err != nil {
		return err
	}
	if err := f.claimGroupPicture(ctx, who, c, reference); err != nil {
		return err
	}
	err = change() // it may fail after it has changed the picture
	if id, ok := groupPictureID(c, before); ok && before != reference {
		f.ReleaseIn(ctx, []parley.MediaID{id})
	}
	return err
}

// claimGroupPicture claims only the user's own upload. Otherwise a member could reveal an
// attachment that they cannot read. Any other reference is opaque to the server.
func (f *Files) claimGroupPicture(ctx context.Context, who parley.Identity, c parley.ConversationID, reference string) error {
	id, ok := groupPictureID(c, reference)
	if !ok {
		return nil
	}
	r, err := f.store.Find(id)
	switch {
	case errors.Is(err, parley.NoMedia):
		return nil
	case err != nil:
		return err
	case r.Conversation != c || r.By != who.User:
		return nil
	case r.Size > media.PictureSizeMax:
		return fmt.Errorf("%w: picture is %d bytes, the limit is %d", parley.TooLarge, r.Size, media.PictureSizeMax)
	}
	return f.claim(ctx, id, media.Claim{Tenant: who.Tenant, Conversation: c, By: who.User, Number: pictureClaim})
}

// groupPicture returns a conversation's picture, or "" if the conversation does not exist.
func (f *Files) groupPicture(ctx context.Context, t parley.TenantID, c parley.ConversationID) (string, error) {
	info, err := f.service.Inspect(ctx, t, c)
	if errors.Is(err, parley.NotMember) {
		return "", nil
	}
	return info.Picture, err
}

// seesGroupPicture reports whether a file is the picture of a conversation that the user is in.
func (f *Files) seesGroupPicture(ctx context.Context, who parley.Identity, r *media.Record) (bool, error) {
	st, err := f.service.State(ctx, who, r.Conversation)
	if errors.Is(err, parley.NotMember) {
		return false, nil
	}
	return err == nil && namesGroupPicture(st.Picture, r), err
}
