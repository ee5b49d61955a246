package chat

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/shard"
)

// DeviceList is a user's signed list of devices, which the server does not parse. It is zero if
// the user has none.
type DeviceList struct {
	List    []byte
	Version uint64
}

// DeviceListsMax is the most users in one call of MemberDeviceLists.
const DeviceListsMax = 100

// listsTogether is how many device lists are read at once. An old one may be in the archive.
const listsTogether = 20

// SetDeviceList replaces the user's device list that has a version, which is 0 before the first.
// It returns parley.StaleEpoch for any other version, unless the same list is stored.
func (x KeyDirectory) SetDeviceList(ctx context.Context, by parley.Identity, list []byte, version uint64) error {
	switch err := x.s.atHome(by.User); {
	case err != nil:
		return err
	case len(list) == 0:
		return fmt.Errorf("%w: the device list is empty", parley.BadRequest)
	case len(list) > rules.DeviceListMax:
		return fmt.Errorf("%w: device list is %d bytes, the limit is %d", parley.TooLarge, len(list), rules.DeviceListMax)
	}
	return x.s.appendAccount(ctx, by, rules.KindSetDeviceList, rules.AppendDeviceList(nil, by.User, version, list))
}

// DeviceList returns the user's own device list.
func (x KeyDirectory) DeviceList(ctx context.Context, by parley.Identity) (DeviceList, error) {
	if err := x.s.atHome(by.User); err != nil {
		return DeviceList{}, err
	}
	return x.readList(ctx, by.User)
}

// MemberDeviceLists returns the device list of each user, for a member of an encrypted conversation.
// The result for a user who is no member is zero. A user who is blocked gets the same results as before.
func (x KeyDirectory) MemberDeviceLists(
	ctx context.Context, by parley.Identity, c parley.ConversationID, users []parley.UserID,
) ([]DeviceList, error) {
	if len(users) > DeviceListsMax {
		return nil, fmt.Errorf("%w: %d users in one request for device lists, the limit is %d", parley.TooLarge, len(users), DeviceListsMax)
	}
	belongs, err := Groups{x.s}.Members(ctx, by, c, users)
	if err != nil {
		return nil, err
	}
	var members []parley.UserID
	for i, u := range users {
		if belongs[i] && !slices.Contains(members, u) {
			members = append(members, u)
		}
	}
	found, err := x.gatherLists(ctx, members)
	if err != nil {
		return nil, err
	}
	lists := make([]DeviceList, len(users))
	for i, u := range users {
		if belongs[i] {
			lists[i] = found[slices.Index(members, u)]
		}
	}
	return lists, nil
}

// gatherLists asks the home of each user, with one call for each shard.
func (x KeyDirectory) gatherLists(ctx context.Context, users []parley.UserID) ([]DeviceList, error) {
	if x.s.shards == nil || len(users) == 0 {
		return x.readLists(ctx, users)
	}
	lists := make([]DeviceList, len(users))
	home := func(u parley.UserID) parley.PartitionID { return x.s.place(u) }
	ask := func(some []parley.UserID) []parley.UserID { return some }
	return lists, shard.Scatter(ctx, x.s.peers, callDeviceLists, users, home, ask, func(asked []int, got []DeviceList) {
		for n, list := range got {
			lists[asked[n]] = list
		}
	})
}

// readLists returns the lists of users whose home is this shard.
func (x KeyDirectory) readLists(ctx context.Context, users []parley.UserID) ([]DeviceList, error) {
	var reads errgroup.Group
	reads.SetLimit(listsTogether)
	if x.s.opts.Engine.Manual { // such an engine is stepped by one goroutine at a time
		reads.SetLimit(1)
	}
	lists := make([]DeviceList, len(users))
	for i, u := range users {
		reads.Go(func() (err error) {
			lists[i], err = x.readList(ctx, u)
			return err
		})
	}
	return lists, reads.Wait()
}

func (x KeyDirectory) listVersion(ctx context.Context, u parley.UserID) (version uint64, err error) {
	err = x.s.engine.Look(ctx, x.s.place(u), rules.DeviceListsOf(u), func(_ *engine.View, at *engine.Conversation) {
		version = rules.DeviceListVersion(at)
	})
	return version, err
}

func (x KeyDirectory) readList(ctx context.Context, u parley.UserID) (DeviceList, error) {
	version, err := x.listVersion(ctx, u)
	if err != nil || version == 0 {
		return DeviceList{}, err
	}
	newest := parley.SeqRange{From: parley.Seq(version), To: parley.Seq(version)}
	for m, err := range x.s.engine.Read(ctx, x.s.place(u), rules.DeviceListsOf(u), newest) {
		if err != nil || m.Erased {
			return DeviceList{}, err
		}
		d := rules.Decoder{Rest: m.Body}
		if _, _, list := d.DeviceList(); !d.Bad {
			return DeviceList{bytes.Clone(list), version}, nil
		}
	}
	return DeviceList{}, fmt.Errorf("%w: cannot decode version %d of the device list of user %v", engine.ErrCorrupt, version, u)
}

// eraseLists has all of a user's device lists erased from the disk.
func (x KeyDirectory) eraseLists(ctx context.Context, who parley.Identity) error {
	if version, err := x.listVersion(ctx, who.User); err != nil || version == 0 {
		return err
	}
	return x.s.appendAccount(ctx, who, rules.KindEraseDeviceLists, rules.AppendActor(nil, rules.DeviceListsOf(who.User), who.User))
}
