package encryption

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// The rate limits of each user, in device lists. A burst of reads covers the largest MLS group twice.
const (
	listWritesBurst     = 256
	listWritesPerSecond = 1
	listReadsBurst      = 8192
	listReadsPerSecond  = 200
)

// HandleSetDeviceList is the work.Handler of a request to replace the user's device list.
func (k *Keys) HandleSetDeviceList(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.SetDeviceList
	if !k.listWrites.Take(j.Who.User, 1, time.Now()) {
		return nil, fmt.Errorf("%w: rate limit of %d stored device list per second reached; retry later", parley.Overloaded, listWritesPerSecond)
	}
	return work.Done(chat.KeysOf(k.service).SetDeviceList(ctx, j.Who, q.List, q.Version))
}

// HandleGetDeviceLists is the work.Handler of a request for the user's own device list, or for those of members.
func (k *Keys) HandleGetDeviceLists(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.GetDeviceLists
	if !k.listReads.Take(j.Who.User, min(max(len(q.Users), 1), chat.DeviceListsMax), time.Now()) {
		return nil, fmt.Errorf("%w: rate limit of %d read device lists per second reached; retry later", parley.Overloaded, listReadsPerSecond)
	}
	subjects, lists, err := k.deviceLists(ctx, j.Who, q)
	if err != nil {
		return nil, err
	}
	out := &wire.DeviceLists{}
	for i, l := range lists {
		out.Lists = append(out.Lists, &wire.DeviceList{User: subjects[i], List: l.List, Version: l.Version})
	}
	return &wire.ServerMessage{DeviceLists: out}, nil
}

func (k *Keys) deviceLists(ctx context.Context, who parley.Identity, q *wire.GetDeviceLists) ([]string, []chat.DeviceList, error) {
	if len(q.Conversation) == 0 && len(q.Users) == 0 {
		subject, _ := k.service.Subject(who.User)
		own, err := chat.KeysOf(k.service).DeviceList(ctx, who)
		return []string{subject}, []chat.DeviceList{own}, err
	}
	c, err := convert.ConversationID(q.Conversation)
	if err != nil {
		return nil, nil, err
	}
	found, err := chat.DirectoryOf(k.service).Find(ctx, who.Tenant, q.Users[:min(len(q.Users), chat.DeviceListsMax)]...)
	if err != nil {
		return nil, nil, err
	}
	users := make([]parley.UserID, len(q.Users)) // MemberDeviceLists rejects too many
	copy(users, found)                           // zero for an unknown user, who is no member
	lists, err := chat.KeysOf(k.service).MemberDeviceLists(ctx, who, c, users)
	return q.Users, lists, err
}
