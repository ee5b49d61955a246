package attach

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/media"
)

// unmetered is implemented by a Store that can skip the uploader's daily quota.
type unmetered interface {
	UploadUnmetered(f *media.File) (media.Ticket, error)
}

// uploadForBackend accepts a file wherever the backend could send it as a notice.
func (f *Files) uploadForBackend(ctx context.Context, backend parley.Identity, file *media.File) (media.Ticket, error) {
	notice := parley.Draft{Conversation: file.Conversation, Extras: parley.Extras{Notice: true}}
	if err := chat.NewScreen(f.service).Permits(ctx, backend, &notice); err != nil {
		return media.Ticket{}, err
	}
	if store, ok := f.store.(unmetered); ok {
		return store.UploadUnmetered(file)
	}
	return f.store.Upload(file)
}

// history reads at most one message, as a member or as the backend.
func (f *Files) history(ctx context.Context, who parley.Identity, c parley.ConversationID, want parley.SeqRange) (chat.Page, error) {
	if who.User.IsZero() {
		return f.service.InspectMessages(ctx, who.Tenant, c, want, 1, false)
	}
	return f.service.History(ctx, who, c, want, false)
}
