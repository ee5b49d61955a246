// Package attach decides who may upload and download attachments, profile pictures and user
// files, and deletes the files that nothing refers to.
package attach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/fair"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/media"
)

// Store keeps the files. A media.Folder implements it.
type Store interface {
	// Upload and Download return signed URLs, which anybody who has them can use.
	Upload(f *media.File) (media.Ticket, error)
	Download(id parley.MediaID) media.Ticket
	// Find returns the record of an uploaded file, or parley.NoMedia.
	Find(id parley.MediaID) (*media.Record, error)
	// Claim durably keeps a file for a message. It returns parley.NoMedia if the conversation has
	// no such file. Unclaim undoes that for a message that was never stored.
	Claim(id parley.MediaID, c media.Claim) error
	Unclaim(id parley.MediaID, c media.Claim) error
	// Release deletes one file, and Sweep all files, to which no message refers.
	Release(ctx context.Context, id parley.MediaID, shown media.Shown) error
	Sweep(ctx context.Context, shown media.Shown) error
}

// ErrDisabled is returned by a server without a Store.
var ErrDisabled = fmt.Errorf("%w: attachments are disabled on this server", parley.Unsupported)

// Files applies chat's rules to a Store.
type Files struct {
	store   Store // nil if attachments are disabled
	service *chat.Service
	groups  chat.Groups
	pool    *work.Pool
	scans   *actions.Scans
	logger  *slog.Logger

	forwards fair.Places[parley.UserID] // workers that are copying a file
	lookups  lookups
}

// Start returns the files of a store, which may be nil, and sweeps it until the pool closes.
func Start(store Store, s *chat.Service, pool *work.Pool, scans *actions.Scans, logger *slog.Logger) *Files {
	f := &Files{store: store, service: s, groups: chat.Groups{Service: s}, pool: pool, scans: scans, logger: logger}
	if store == nil {
		return f
	}
	s.OnReportedFiles(f.hold)
	pool.NewTask(sweepFirst, f.sweep).Wake()
	if peers := chat.PeersOf(s); peers != nil {
		pictureCall.Handle(peers, f.localPicture)
		readableCall.Handle(peers, f.readable)
	}
	return f
}

// Upload returns a signed URL for a user who may send the file.
func (f *Files) Upload(ctx context.Context, who parley.Identity, file *media.File) (t media.Ticket, err error) {
	if f.store == nil {
		return t, ErrDisabled
	}
	if who.User.IsZero() {
		return f.uploadForBackend(ctx, who, file)
	}
	if !file.Conversation.IsZero() { // otherwise it is a profile picture
		if err := f.groups.MayUpload(ctx, who, file.Conversation, file.Type); err != nil {
			return t, err
		}
	}
	defer yield.Park(ctx, yield.Call).Resume()
	return f.store.Upload(file)
}

// Claim durably keeps a draft's attachments for its message. It must precede the send.
func (f *Files) Claim(ctx context.Context, who parley.Identity, d *parley.Draft) error {
	switch {
	case len(d.Media) == 0:
		return nil
	case f.store == nil:
		return ErrDisabled
	case len(d.Media) > parley.MediaMax:
		return fmt.Errorf("%w: message has %d attachments, the limit is %d", parley.BadRequest, len(d.Media), parley.MediaMax)
	}
	if err := chat.NewScreen(f.service).Permits(ctx, who, d); err != nil {
		return err
	}
	for _, id := range d.Media {
		c := media.Claim{Tenant: who.Tenant, Conversation: d.Conversation, By: who.User, Stream: d.Stream, Number: d.Number}
		if err := f.claim(ctx, id, c); err != nil {
			return err
		}
	}
	return nil
}

// ClaimForHandshake durably keeps a file for the MLS handshake with the given count.
func (f *Files) ClaimForHandshake(
	ctx context.Context, who parley.Identity, c parley.ConversationID, id parley.MediaID, count uint64,
) error {
	if f.store == nil {
		return ErrDisabled
	}
	return f.claim(ctx, id, media.Claim{Tenant: who.Tenant, Conversation: c, By: who.User, Number: parley.Number(count)})
}

func (f *Files) claim(ctx context.Context, id parley.MediaID, c media.Claim) error {
	defer yield.Park(ctx, yield.Call).Resume()
	return f.store.Claim(id, c)
}

// handshakeOf returns the count of the handshake that made a claim, or false for a message's
// claim. No message has stream 0.
func handshakeOf(c *media.Claim) (count uint64, ok bool) { return uint64(c.Number), c.Stream == 0 }

// Download returns a signed URL for a user who can read a message with the file. Without a
// conversation, the file is a profile picture.
func (f *Files) Download(ctx context.Context, who parley.Identity, c parley.ConversationID, id parley.MediaID) (t media.Ticket, err error) {
	if f.store == nil {
		return t, ErrDisabled
	}
	if c.IsZero() {
		return f.picture(ctx, pictureRequest{who.Tenant, id})
	}
	if _, err := f.history(ctx, who, c, parley.SeqRange{From: 1}); err != nil {
		return t, err // first, so that a non-member does not learn which files exist
	}
	r, err := f.store.Find(id)
	if err != nil {
		return t, err
	}
	if r.Tenant != who.Tenant || r.Conversation != c {
		return t, parley.NoMedia
	}
	if orphaned, err := f.orphaned(ctx, r); orphaned || err != nil {
		return t, cmp.Or(err, error(parley.NoMedia))
	}
	for i := range slices.Backward(r.Claims) { // the retry of a rejected send comes later
		if ok, err := f.canRead(ctx, who, r, i); err != nil {
			return t, err
		} else if ok {
			return f.store.Download(id), nil
		}
	}
	return f.downloadHeld(ctx, who, r)
}

// canRead reports whether a user can read the message or handshake that made a claim, and
// whether that still refers to the file.
func (f *Files) canRead(ctx context.Context, who parley.Identity, r *media.Record, claim int) (bool, error) {
	if claimsPicture(&r.Claims[claim]) {
		return f.seesGroupPicture(ctx, who, r)
	}
	if count, ok := handshakeOf(&r.Claims[claim]); ok {
		return f.groups.Reads(ctx, who, r.Conversation, count, r.Media)
	}
	seq, err := r.Claims[claim].Seq, error(nil)
	if seq == 0 {
		seq, err = f.lookups.share(lookupKey{r.Media, r.Claims[claim]}, func() (parley.Seq, error) {
			return f.claimant(ctx, who.User, r, claim, false)
		})
	}
	if seq == 0 || err != nil {
		return false, err
	}
	page, err := f.history(ctx, who, r.Conversation, parley.SeqRange{From: seq, To: seq})
	return err == nil && len(page.Items) == 1 && slices.Contains(page.Items[0].Message.Media, r.Media), err
}

// claimant returns the sequence number of the message that made a claim, or 0 if it was never
// stored. It records the result, because the search may read the whole conversation.
func (f *Files) claimant(ctx context.Context, caller parley.UserID, r *media.Record, claim int, wait bool) (parley.Seq, error) {
	c := r.Claims[claim]
	if c.Seq != 0 {
		return c.Seq, nil
	}
	if err := f.scans.Begin(ctx, caller, wait); err != nil {
		return 0, err
	}
	defer f.scans.End(caller)
	m, err := f.service.Sent(ctx, parley.Identity{Tenant: c.Tenant, User: c.By}, c.Conversation, c.Stream, c.Number)
	if errors.Is(err, parley.ResendUnknown) {
		defer yield.Park(ctx, yield.Call).Resume()
		return 0, f.store.Unclaim(r.Media, c)
	}
	if err != nil {
		return 0, err
	}
	c.Seq = m.Seq
	return m.Seq, f.claim(ctx, r.Media, c)
}
