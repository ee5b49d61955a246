package attach

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/media/userfile"
	"github.com/parleychat/parley/wire"
)

// isUserFile distinguishes the two kinds of files that belong to no conversation.
func isUserFile(r *media.Record) bool { return r.Conversation.IsZero() && r.Type == userfile.Type }

// userFiles returns the store that has a user's files.
func (f *Files) userFiles(user parley.UserID) (userfile.Store, error) {
	store, ok := f.store.(interface{ UserFiles() userfile.Store })
	switch {
	case !ok:
		return nil, fmt.Errorf("%w: this server stores no user files", parley.Unsupported)
	case !chat.DirectoryOf(f.service).IsHome(user):
		return nil, fmt.Errorf("%w: the user's files have moved to another shard", parley.Unavailable)
	}
	return store.UserFiles(), nil
}

// DirectNotes returns the store of direct notes, or nil if the server has none.
func (f *Files) DirectNotes() userfile.Notes {
	if store, ok := f.store.(interface{ UserFiles() userfile.Store }); ok {
		return store.UserFiles().Notes()
	}
	return nil
}

// HandlePutUserFile is the work.Handler of a request for a user file's upload URL.
func (f *Files) HandlePutUserFile(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.PutUserFile
	store, err := f.userFiles(j.Who.User)
	if err != nil {
		return nil, err
	}
	if len(q.Sha256) != sha256.Size {
		return nil, fmt.Errorf("%w: sha256 is %d bytes, must be 32", parley.BadRequest, len(q.Sha256))
	}
	defer yield.Park(ctx, yield.Call).Resume()
	t, err := store.Put(j.Who, userfile.File{Name: q.Name, Size: int64(min(q.Size, 1<<62)), SHA256: [sha256.Size]byte(q.Sha256)})
	return ticket(media.Ticket(t), err)
}

// HandleGetUserFile is the work.Handler of a request for a user file's download URL.
func (f *Files) HandleGetUserFile(_ context.Context, j *work.Job) (*wire.ServerMessage, error) {
	store, err := f.userFiles(j.Who.User)
	if err != nil {
		return nil, err
	}
	t, err := store.Get(j.Who.User, j.Request.GetUserFile.Name)
	return ticket(media.Ticket(t), err)
}

// HandleListUserFiles is the work.Handler of a request for a page of the user's files.
func (f *Files) HandleListUserFiles(_ context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.ListUserFiles
	store, err := f.userFiles(j.Who.User)
	if err != nil {
		return nil, err
	}
	page, err := store.List(j.Who.User, q.Prefix, q.After)
	out := &wire.UserFiles{More: page.More, Used: uint64(page.Used), Quota: uint64(page.Quota)}
	for _, file := range page.Files {
		out.Files = append(out.Files, &wire.UserFile{
			Name: file.Name, Size: uint64(file.Size), Sha256: file.SHA256[:], At: convert.Micros(file.At),
		})
	}
	return &wire.ServerMessage{UserFiles: out}, err
}

// HandleDeleteUserFiles is the work.Handler of a request to delete user files.
func (f *Files) HandleDeleteUserFiles(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	store, err := f.userFiles(j.Who.User)
	if err != nil {
		return nil, err
	}
	defer yield.Park(ctx, yield.Call).Resume()
	return work.Done(store.Delete(ctx, j.Who.User, j.Request.DeleteUserFiles.Name))
}
