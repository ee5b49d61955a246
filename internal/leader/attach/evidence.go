package attach

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/media"
)

// heldTimeout limits how long a deletion waits for the shard of the reports. The file is then left to a sweep.
const heldTimeout = 5 * time.Second

// holder is implemented by a Store that can keep the files of reported messages.
type holder interface {
	Hold(id parley.MediaID, h media.Hold, account parley.UserID) error
	DownloadHeld(id parley.MediaID) media.Ticket
}

// hold keeps the files of a reported message. The report stands even if that fails, and no further file is
// tried then, because each could wait for the same shard.
func (f *Files) hold(r *chat.Report, m *parley.Message) bool {
	store, ok := f.store.(holder)
	if !ok {
		return false
	}
	// The quota is apart from that of the reporter's uploads. The word list has one for each author.
	reporter := cmp.Or(r.By, parley.UserID(rules.CopiesOf(m.From)))
	account := parley.UserID(rules.CopiesOf(reporter))
	for _, id := range m.Media {
		err := store.Hold(id, media.Hold{Report: r.Seq, Message: m.Seq, Sent: m.At}, account)
		if err != nil && !errors.Is(err, parley.OverQuota) && !errors.Is(err, parley.NoMedia) {
			f.logger.Warn("cannot keep all attachments of a reported message", "report", r.Seq, "media", id, "err", err)
			return false
		}
	}
	return true
}

// held reports whether an open report keeps a file.
func (f *Files) held(ctx context.Context, r *media.Record) (bool, error) {
	if len(r.Holds) == 0 {
		return false, nil
	}
	if erased, err := f.sentByErased(ctx, r); erased || err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, heldTimeout)
	defer cancel()
	admin := chat.Admin{Service: f.service, Tenant: r.Tenant}
	for _, h := range slices.Backward(r.Holds) {
		if keeps, err := admin.ReportKeepsFiles(ctx, h.Report, r.Conversation, h.Message, h.Sent); keeps || err != nil {
			return keeps, err
		}
	}
	return false, nil
}

// referencedOrHeld is the media.Shown of deletions and sweeps. Erasures use Referenced, because no report stops them.
func (f *Files) referencedOrHeld(ctx context.Context, r *media.Record) (bool, error) {
	if referenced, err := f.Referenced(ctx, r); referenced || err != nil {
		return referenced, err
	}
	held, err := f.held(ctx, r)
	if held {
		return false, media.ErrHeld
	}
	return false, err
}

// downloadHeld returns a signed URL for a file that no message shows, if the backend asks and a report keeps it.
func (f *Files) downloadHeld(ctx context.Context, who parley.Identity, r *media.Record) (media.Ticket, error) {
	store, ok := f.store.(holder)
	if !ok || !who.User.IsZero() {
		return media.Ticket{}, parley.NoMedia
	}
	if held, err := f.held(ctx, r); !held || err != nil {
		return media.Ticket{}, cmp.Or(err, error(parley.NoMedia))
	}
	return store.DownloadHeld(r.Media), nil
}
