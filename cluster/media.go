package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/media"
	"github.com/parleychat/parley/wire"
)

// Media keeps the files that messages show. A media.Folder does.
type Media interface {
	// Upload lets a file come, Download has it fetched: whoever has the ticket may.
	Upload(f *media.File) (media.Ticket, error)
	Download(id parley.MediaID) media.Ticket
	// Find tells of a file that is there, and is parley.NoMedia for others.
	Find(id parley.MediaID) (*media.Record, error)
	// Claim keeps a file for a message, durably; it is parley.NoMedia where the
	// conversation has no such file.
	// Unclaim takes that back where the message was never stored.
	Claim(id parley.MediaID, c media.Claim) error
	Unclaim(id parley.MediaID, c media.Claim) error
	// Release deletes a file, and Sweep all, that no message shows.
	Release(ctx context.Context, id parley.MediaID, shown media.Shown) error
	Sweep(ctx context.Context, shown media.Shown) error
}

var errNoMedia = fmt.Errorf("%w: attachments are disabled on this server", parley.Unsupported)

// carryOutMedia is the answer to a request about files. It is not ok for those that are
// none.
func (r *Router) carryOutMedia(ctx context.Context, who parley.Identity, q *wire.Request) (m *wire.ServerMessage, ok bool, err error) {
	var t media.Ticket
	switch {
	case q.Upload == nil && q.Download == nil:
		return nil, false, nil
	case r.opts.Media == nil:
		return nil, true, errNoMedia
	case q.Upload != nil:
		t, err = r.upload(ctx, who, q.Upload)
	default:
		t, err = r.download(ctx, who, q.Download)
	}
	return &wire.ServerMessage{Ticket: &wire.Ticket{Media: t.Media[:], Url: t.URL, Expires: micros(t.Expires)}}, true, err
}

func (r *Router) upload(ctx context.Context, who parley.Identity, q *wire.Upload) (t media.Ticket, err error) {
	c, err := conversationOrNone(q.Conversation)
	if err != nil {
		return t, err
	}
	f := media.File{Tenant: who.Tenant, Conversation: c, By: who.User, Size: int64(min(q.Size, 1<<62)), Type: q.Type}
	if copy(f.SHA256[:], q.Sha256) != len(f.SHA256) || len(q.Sha256) != len(f.SHA256) {
		return t, fmt.Errorf("%w: sha256 is %d bytes, must be 32", parley.BadRequest, len(q.Sha256))
	}
	return r.Upload(ctx, who, &f)
}

// Upload gives a ticket to whoever may send a message that shows the file.
func (r *Router) Upload(ctx context.Context, who parley.Identity, f *media.File) (t media.Ticket, err error) {
	if r.opts.Media == nil {
		return t, errNoMedia
	}
	if !f.Conversation.IsZero() { // else it is a profile picture
		if err := (chat.Groups{Service: r.service}).MayUpload(ctx, who, f.Conversation, f.Type); err != nil {
			return t, err
		}
	}
	return r.opts.Media.Upload(f)
}

func (r *Router) download(ctx context.Context, who parley.Identity, q *wire.Download) (t media.Ticket, err error) {
	c, err := conversationOrNone(q.Conversation)
	if err != nil {
		return t, err
	}
	id, err := mediaOf(q.Media)
	if err != nil {
		return t, err
	}
	return r.Download(ctx, who, c, id)
}

// Download gives a ticket to whoever can read a message that shows the file.
func (r *Router) Download(ctx context.Context, who parley.Identity, c parley.ConversationID, id parley.MediaID) (t media.Ticket, err error) {
	if r.opts.Media == nil {
		return t, errNoMedia
	}
	if c.IsZero() {
		return downloadPicture(r.opts.Media, r.service, who, id)
	}
	if _, err := r.service.History(ctx, who, c, parley.SeqRange{From: 1}, false); err != nil {
		return t, err // a stranger learns nothing of files
	}
	f, err := r.opts.Media.Find(id)
	if err != nil {
		return t, err
	}
	if f.Tenant != who.Tenant || f.Conversation != c {
		return t, parley.NoMedia
	}
	if orphaned, err := r.orphaned(ctx, f); orphaned || err != nil {
		return t, cmp.Or(err, error(parley.NoMedia))
	}
	for i := range slices.Backward(f.Claims) { // what was refused was sent again, and is behind
		if count, ok := handshakeOf(&f.Claims[i]); ok {
			if ok, err := (chat.Groups{Service: r.service}).Reads(ctx, who, c, count, id); ok || err != nil {
				return r.opts.Media.Download(id), err
			}
			continue
		}
		seq, err := r.claimant(ctx, f, i, false)
		if err != nil {
			return t, err
		}
		if ok, err := r.reads(ctx, who, c, seq, id); ok || err != nil {
			return r.opts.Media.Download(id), err
		}
	}
	return t, parley.NoMedia
}

// reads reports whether a user can read a message, and it shows a file.
func (r *Router) reads(ctx context.Context, who parley.Identity, c parley.ConversationID, seq parley.Seq, id parley.MediaID) (bool, error) {
	if seq == 0 {
		return false, nil
	}
	page, err := r.service.History(ctx, who, c, parley.SeqRange{From: seq, To: seq}, false)
	return err == nil && len(page.Items) == 1 && slices.Contains(page.Items[0].Message.Media, id), err
}

// claimant is the sequence of the message that claims a file, 0 if it was never stored. What
// was found is noted, for a search may read all of a conversation. Like those of findSent
// few may run at once; who waits is told in time, who does not is refused.
func (r *Router) claimant(ctx context.Context, f *media.Record, claim int, wait bool) (parley.Seq, error) {
	c := f.Claims[claim]
	if c.Seq != 0 {
		return c.Seq, nil
	}
	if err := r.beginSearch(ctx, wait); err != nil {
		return 0, err
	}
	defer func() { <-r.searches }()
	m, err := r.service.Sent(ctx, parley.Identity{Tenant: c.Tenant, User: c.By}, c.Conversation, c.Stream, c.Number)
	if errors.Is(err, parley.ResendUnknown) {
		return 0, r.opts.Media.Unclaim(f.Media, c) // or it would be looked for again
	}
	if err != nil {
		return 0, err
	}
	c.Seq = m.Seq
	return m.Seq, r.opts.Media.Claim(f.Media, c)
}

// shown reports whether a message shows a file to anybody.
func (r *Router) shown(ctx context.Context, f *media.Record) (bool, error) {
	if r.isStopping() {
		return false, parley.Stopping
	}
	if f.Conversation.IsZero() {
		return isPicture(r.service, f), nil
	}
	sentByErased := r.sentByErased(f)
	for i := range f.Claims {
		if sentByErased && f.Claims[i].By != f.By { // others cannot keep an erased user's file
			continue
		}
		if count, ok := handshakeOf(&f.Claims[i]); ok {
			if ok, err := (chat.Groups{Service: r.service}).Keeps(ctx, f.Tenant, f.Conversation, count, f.Media); ok || err != nil {
				return true, err
			}
			continue
		}
		seq, err := r.claimant(ctx, f, i, true)
		if err != nil {
			return false, err
		}
		if seq == 0 {
			continue
		}
		all, shows, err := r.service.Media(ctx, f.Tenant, f.Conversation, seq)
		if err != nil || shows && slices.Contains(all, f.Media) {
			return true, err
		}
	}
	return false, nil
}

// sentByErased reports whether a file's uploader sent it, and has been erased since. A file
// that only others have sent is theirs.
func (r *Router) sentByErased(f *media.Record) bool {
	_, exists := r.service.Subject(f.By)
	return !exists && slices.ContainsFunc(f.Claims, func(c media.Claim) bool { return c.By == f.By })
}

// orphaned reports whether an erased user sent a file and none of their own messages shows it.
func (r *Router) orphaned(ctx context.Context, f *media.Record) (bool, error) {
	if !r.sentByErased(f) {
		return false, nil
	}
	shown, err := r.shown(ctx, f)
	return !shown, err
}

// sweepEvery is how often files are looked for that no message shows, and sweepFirst how long
// after the start.
const (
	sweepEvery = time.Hour
	sweepFirst = time.Minute
)

// sweep deletes files that no message shows, until the router closes.
func (r *Router) sweep() {
	for wait := sweepFirst; ; wait = sweepEvery {
		select {
		case <-r.closed:
			return
		case <-time.After(wait):
		}
		if err := r.opts.Media.Sweep(r.context, r.shown); err != nil && !errors.Is(err, parley.Stopping) {
			r.opts.Logger.Error("cannot delete unreferenced attachments; retrying", "err", err)
		}
	}
}

// release deletes the files of messages that were deleted for everyone, or have expired. What
// fails here leaves a file that nobody can fetch.
func (r *Router) release(files []parley.MediaID) {
	if r.opts.Media == nil {
		return
	}
	for _, id := range files {
		if err := r.opts.Media.Release(r.context, id, r.shown); err != nil {
			r.opts.Logger.Warn("cannot delete the attachment of a deleted message", "media", id, "err", err)
		}
	}
}

func mediaOf(b []byte) (parley.MediaID, error) {
	if len(b) != len(parley.MediaID{}) {
		return parley.MediaID{}, fmt.Errorf("%w: attachment ID is %d bytes, must be 16", parley.BadRequest, len(b))
	}
	return parley.MediaID(b), nil
}

// EraseFiles deletes the uploads of a user who is being erased, without the grace periods of
// Release and Sweep. Given the files of the user's deleted messages, it deletes those that the
// user uploaded, even if others have attached them too. Given none, it deletes the user's
// recent uploads that no message shows.
func (r *Router) EraseFiles(ctx context.Context, who parley.Identity, files ...parley.MediaID) error {
	defer r.release(files) // others' uploads
	folder, ok := r.opts.Media.(interface {
		Erase(ctx context.Context, tenant parley.TenantID, user parley.UserID, shown media.Shown) error
		EraseFile(ctx context.Context, id parley.MediaID, tenant parley.TenantID, user parley.UserID) error
	})
	if !ok {
		return nil
	}
	if len(files) == 0 {
		return folder.Erase(ctx, who.Tenant, who.User, r.shown)
	}
	for _, id := range files {
		if err := folder.EraseFile(ctx, id, who.Tenant, who.User); err != nil {
			return err
		}
	}
	return nil
}
