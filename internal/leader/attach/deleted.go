package attach

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/media"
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
	err := store.EraseDeleted(ctx, in, files, f.Referenced)
	if err == nil || work.Transient(err) || ctx.Err() != nil {
		return err
	}
	f.logger.Warn("cannot delete an attachment of a deleted conversation", "err", err)
	return nil
}
