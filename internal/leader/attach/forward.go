package attach

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/fair"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

const (
	// forwardsMax is how many of the pool's workers may copy files at once.
	forwardsMax = 2
	// forwardTimeout limits a copy through the object store.
	forwardTimeout = time.Minute
)

// readableRequest asks the shard of a conversation for a file that a user can download.
type readableRequest struct {
	Who          parley.Identity
	Conversation parley.ConversationID
	Media        parley.MediaID
}

var readableCall = shard.Method[readableRequest, media.File]{Name: "leader.readable-file"}

// copier is implemented by a Store that can forward files.
type copier interface {
	Copy(ctx context.Context, from parley.MediaID, to *media.File) (media.Ticket, error)
}

// Forward copies a file that a user can download from source to a conversation in which they may
// upload it. The copy is theirs, and does not refer to the original. The ticket has no URL.
func (f *Files) Forward(
	ctx context.Context, who parley.Identity, target, source parley.ConversationID, id parley.MediaID,
) (t media.Ticket, err error) {
	store, ok := f.store.(copier)
	switch {
	case f.store == nil:
		return t, ErrDisabled
	case !ok:
		return t, fmt.Errorf("%w: this server cannot forward attachments", parley.Unsupported)
	case source.IsZero():
		return t, parley.NotMember
	}
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	var file media.File
	q := readableRequest{who, source, id}
	if peers := chat.PeersOf(f.service); peers != nil {
		file, err = readableCall.Call(ctx, peers, f.service.Engine().Partition(who.Tenant, source), q)
	} else {
		file, err = f.readable(ctx, q)
	}
	if err != nil {
		return t, err
	}
	if err := f.groups.MayUpload(ctx, who, target, file.Type); err != nil {
		return t, err
	}
	file.Conversation, file.By = target, who.User
	return store.Copy(ctx, id, &file)
}

// readable describes a file of this shard, if the user can download it.
func (f *Files) readable(ctx context.Context, q readableRequest) (media.File, error) {
	if _, err := f.Download(ctx, q.Who, q.Conversation, q.Media); err != nil {
		return media.File{}, err
	}
	r, err := f.store.Find(q.Media)
	if err != nil {
		return media.File{}, err
	}
	return r.File, nil
}

// HandleForwardFile is the work.Handler of a request to forward a file.
func (f *Files) HandleForwardFile(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.ForwardFile
	source, err := convert.ConversationID(q.Source)
	if err != nil {
		return nil, err
	}
	id, err := convert.MediaID(q.Media)
	if err != nil {
		return nil, err
	}
	if !f.forwards.Take(j.Who.User, fair.OneMore(forwardsMax)) {
		return nil, fmt.Errorf("%w: limit of %d concurrent file copies reached; retry later", parley.Overloaded, forwardsMax)
	}
	defer f.forwards.Release(j.Who.User)
	return ticket(f.Forward(ctx, j.Who, j.Conversation, source, id))
}

// Same reports whether two files exist, and have the same content, type, uploader and conversation.
func (f *Files) Same(a, b parley.MediaID) bool {
	if f.store == nil {
		return false
	}
	first, err := f.store.Find(a)
	if err != nil {
		return false
	}
	second, err := f.store.Find(b)
	return err == nil && first.File == second.File
}
