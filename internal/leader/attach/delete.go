package attach

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/media"
)

// Referenced reports whether a message, handshake, profile or group refers to a file. It is a media.Shown.
func (f *Files) Referenced(ctx context.Context, r *media.Record) (bool, error) {
	if f.pool.Stopping() {
		return false, parley.Stopping
	}
	if isUserFile(r) { // it is kept for as long as its user exists
		return convert.Build(ctx, f.service, func(e *convert.Encoder) bool { return e.Subject(r.By) != "" })
	}
	if r.Conversation.IsZero() {
		return f.isPicture(ctx, r)
	}
	erased, err := f.sentByErased(ctx, r)
	if err != nil {
		return false, err
	}
	for i := range r.Claims {
		if erased && r.Claims[i].By != r.By { // others cannot keep an erased user's file
			continue
		}
		if claimsPicture(&r.Claims[i]) {
			if picture, err := f.groupPicture(ctx, r.Tenant, r.Conversation); err != nil || namesGroupPicture(picture, r) {
				return true, err
			}
			continue
		}
		if count, ok := handshakeOf(&r.Claims[i]); ok {
			if ok, err := f.groups.Keeps(ctx, r.Tenant, r.Conversation, count, r.Media); ok || err != nil {
				return true, err
			}
			continue
		}
		seq, err := f.claimant(ctx, parley.UserID{}, r, i, true)
		if err != nil {
			return false, err
		}
		if seq == 0 {
			continue
		}
		all, visible, err := f.service.Media(ctx, r.Tenant, r.Conversation, seq)
		if err != nil || (visible && slices.Contains(all, r.Media)) {
			return true, err
		}
	}
	return false, nil
}

// sentByErased reports whether a file's uploader sent it, and has been erased since. A file
// that only others have sent is theirs.
func (f *Files) sentByErased(ctx context.Context, r *media.Record) (bool, error) {
	if !slices.ContainsFunc(r.Claims, func(c media.Claim) bool { return c.By == r.By }) {
		return false, nil
	}
	return convert.Build(ctx, f.service, func(e *convert.Encoder) bool { return e.Subject(r.By) == "" })
}

// orphaned reports whether an erased user sent a file and none of their own messages has it.
func (f *Files) orphaned(ctx context.Context, r *media.Record) (bool, error) {
	if erased, err := f.sentByErased(ctx, r); !erased || err != nil {
		return false, err
	}
	referenced, err := f.Referenced(ctx, r)
	return !referenced, err
}

const (
	sweepFirst = time.Minute // after the start
	sweepEvery = time.Hour
)

func (f *Files) sweep() (pause time.Duration) {
	if f.service.MayLackHolds() {
		return sweepFirst
	}
	sweep := func(shown media.Shown) error { return f.store.Sweep(f.pool.Context(), shown) }
	if err := f.beforeHolds(f.referencedOrHeld, sweep); err != nil && !errors.Is(err, parley.Stopping) {
		f.logger.Error("cannot delete unreferenced attachments; retrying", "err", err)
	}
	return sweepEvery
}

// Release deletes the files of deleted or expired messages, unless something else refers to
// them. A failure leaves a file that nobody can download.
func (f *Files) Release(files []parley.MediaID) {
	if f.store == nil {
		return
	}
	for _, id := range files {
		release := func(shown media.Shown) error { return f.store.Release(f.pool.Context(), id, shown) }
		if err := f.beforeHolds(f.referencedOrHeld, release); err != nil {
			f.logger.Warn("cannot delete the attachment of a deleted message", "media", id, "err", err)
		}
	}
}

// ReleaseIn is Release for a request, which gives up its worker meanwhile.
func (f *Files) ReleaseIn(ctx context.Context, files []parley.MediaID) {
	if len(files) > 0 {
		defer yield.Park(ctx, yield.Call).Resume()
		f.Release(files)
	}
}

// DeleteMessage calls remove, which deletes a message for everyone, and then releases its
// files. A retry releases them even if an earlier attempt has deleted the message.
func (f *Files) DeleteMessage(ctx context.Context, t parley.TenantID, c parley.ConversationID, s parley.Seq, remove func() error) error {
	if f.store == nil {
		return remove()
	}
	files, _, err := f.service.Media(ctx, t, c, s)
	if err != nil {
		return err
	}
	if err := remove(); err != nil {
		return err
	}
	f.ReleaseIn(ctx, files)
	return nil
}

// Erase deletes the uploads of a user who is being erased; see leader.Router.EraseFiles.
func (f *Files) Erase(ctx context.Context, who parley.Identity, files ...parley.MediaID) error {
	defer f.Release(files) // other users' uploads
	store, ok := f.store.(interface {
		Erase(ctx context.Context, tenant parley.TenantID, user parley.UserID, shown media.Shown) error
		EraseFile(ctx context.Context, id parley.MediaID, tenant parley.TenantID, user parley.UserID) error
	})
	if !ok {
		return nil
	}
	if len(files) == 0 {
		var err error
		if chat.DirectoryOf(f.service).IsHome(who.User) { // an erasure in the background has not cleared the profile
			profile, _ := f.service.Profile(who.User)
			if id, ok := f.uploaded(who, profile.Picture); ok {
				err = store.EraseFile(ctx, id, who.Tenant, who.User)
			}
		}
		erase := func(shown media.Shown) error { return store.Erase(ctx, who.Tenant, who.User, shown) }
		return errors.Join(err, f.beforeHolds(f.Referenced, erase))
	}
	for _, id := range files {
		if err := f.unlessHeld(ctx, id, func() error { return store.EraseFile(ctx, id, who.Tenant, who.User) }); err != nil {
			return err
		}
	}
	return nil
}
