package attach

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/media"
)

// EraseDeleted deletes files of deleted conversations; see media.Folder.EraseDeleted. It returns
// only the errors that a retry can cure, so that a damaged file does not keep the messages on disk.
func (f *Files) EraseDeleted(ctx context.Context, in map[parley.ConversationID]parley.TenantID, files []parley.MediaID) error {
	store, ok := f.store.(interface {
		EraseDeleted(ctx context.Context, in map[parley.ConversationID]parley.TenantID, files []parley.MediaID, shown media.Shown) error
	})
	if !ok {
		f.Release(files)
		return nil
	}
	shown := f.Referenced
	if files == nil {
		shown = f.referencedOrRestarted
	}
	err := store.EraseDeleted(ctx, in, files, shown)
	if err == nil || work.Transient(err) || ctx.Err() != nil {
		return err
	}
	f.logger.Warn("cannot delete an attachment of a deleted conversation", "err", err)
	return nil
}

// referencedOrRestarted is Referenced, but also keeps the files of a direct conversation that has
// started again since the purge looked at it: an unsent upload may then be for a new message.
func (f *Files) referencedOrRestarted(ctx context.Context, r *media.Record) (bool, error) {
	e, cleared := f.service.Engine(), false
	err := e.Look(ctx, e.Partition(r.Tenant, r.Conversation), r.Conversation, func(_ *engine.View, at *engine.Conversation) {
		row, ok := rules.StoredRow(at, r.Tenant)
		cleared = ok && row.Cleared()
	})
	if err != nil || !cleared {
		return true, err
	}
	return f.Referenced(ctx, r)
}
