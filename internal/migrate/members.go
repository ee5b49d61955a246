package migrate

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

// forever is after every message, and is also the end of a permanent mute.
var forever = time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC)

func (c *conversation) changeMember(user, how string) {
	c.change(export.Members, fmt.Sprintf("%s: %q", c.Plan.Where, user), how)
}

// setMembers leaves the conversation with exactly those who may read the next message.
func (c *conversation) setMembers(ctx context.Context, past *history, followers int64) error {
	if c.Kind == export.Direct {
		return nil
	}
	next, stays := past.next, map[string]bool{}
	if next.IsZero() {
		next = forever
	}
	var unlimited []export.Member
	for _, m := range c.Plan.Members {
		stays[m.User] = !next.Before(m.HistoryFrom)
		if !m.IsLimited() { // reach and crossGaps add the others
			unlimited = append(unlimited, m)
			c.reportNewcomer(m.User, past)
		}
	}
	for _, user := range slices.Sorted(maps.Keys(c.Roles)) {
		if stay, listed := stays[user]; !stay {
			if _, err := c.remove(ctx, user, past.hasMessages && !listed); err != nil {
				return err
			}
		}
	}
	if c.Kind == export.Group && len(c.Plan.Members) > export.GroupMax {
		return conversationError("it has more than 500 members now, but an earlier run has stored it as a group, which cannot become a room; " +
			"delete the conversation in Parley, which loses what the export lacks, and run again")
	}
	if err := c.admitFormerMembers(ctx, past); err != nil {
		return err
	}
	if err := c.setPolicy(ctx, &c.Policy.OpenHistory, c.Plan.OpensHistory(c.Policy.OpenHistory)); err != nil {
		return err
	}
	if err := c.join(ctx, unlimited, c.Kind == export.Group); err != nil || followers == 0 {
		return err
	}
	return c.removeFollowers(ctx)
}

// removeUnlisted removes a group's leavers when the conversation fails before setMembers.
func (c *conversation) removeUnlisted(ctx context.Context) error {
	if c.Kind != export.Group || c.Plan.Incomplete || c.Plan.Deleted {
		return nil
	}
	for _, user := range slices.Sorted(maps.Keys(c.Roles)) {
		if !c.Plan.HasMember(user) {
			if _, err := c.remove(ctx, user, true); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *conversation) reportNewcomer(user string, past *history) {
	if c.Kind == export.Group && c.Roles[user] == "" && past.hasAbsent {
		c.changeMember(user, "new member who can also read the stored messages that this export lacks")
	}
}

// unknownAuthors returns the former members whom the server may not know as such.
func (c *conversation) unknownAuthors() []string {
	return slices.DeleteFunc(slices.Clone(c.Plan.Former), func(user string) bool { return c.Authors[user] || c.Roles[user] != "" })
}

// admitFormerMembers adds and removes a group's former members. Whoever is added under open history keeps it.
func (c *conversation) admitFormerMembers(ctx context.Context, past *history) error {
	users := c.unknownAuthors()
	if c.Kind != export.Group || len(users) == 0 {
		return nil
	}
	if past.hasMessages {
		if err := c.setPolicy(ctx, &c.Policy.OpenHistory, false); err != nil {
			return err
		}
	}
	for some := range slices.Chunk(users, max(export.GroupMax-len(c.Roles), 1)) {
		if err := c.addAndRemove(ctx, some...); failure(err).Code == "group_full" {
			return conversationError("the group is too full to add and remove a former author; remove a member, whom the next run adds again")
		} else if err != nil {
			return err
		}
	}
	return nil
}

// addAndRemove makes users former members, from whom the server accepts imports.
func (c *conversation) addAndRemove(ctx context.Context, users ...string) error {
	if err := c.addUsers(ctx, users, false); err != nil {
		return err
	}
	for _, user := range users {
		if _, err := c.remove(ctx, user, false); err != nil {
			return err
		}
	}
	return nil
}

// addUsers also lifts the bans of an earlier export.
func (c *conversation) addUsers(ctx context.Context, users []string, shareHistory bool) error {
	request := admin.AdminAddMembersRequest{Users: users, ShareHistory: shareHistory}
	if err := c.api.AdminAddMembers(ctx, c.ID, request); failure(err).Code != "not_allowed" {
		return err
	}
	bans, err := c.api.ListBans(ctx, c.ID)
	for _, user := range bans.Users {
		if err == nil && slices.Contains(users, user) {
			c.changeMember(user, "ban lifted: the export has them as a member or a new author")
			err = c.api.Unban(ctx, c.ID, user)
		}
	}
	if err != nil {
		return err
	}
	return c.api.AdminAddMembers(ctx, c.ID, request)
}

func (c *conversation) remove(ctx context.Context, user string, isLeaver bool) (removed bool, err error) {
	if isLeaver && c.Plan.Incomplete {
		return false, conversationError("the export lists only some of the members, so it does not say who has left; export all members")
	}
	if c.Roles[user] != "" { // the retry after a lost response gets not_member
		c.Authors[user] = true
	}
	delete(c.Roles, user)
	err = c.api.AdminRemoveMember(ctx, c.ID, user)
	if failure(err).Code == "not_member" {
		return false, nil
	} else if err != nil {
		return false, err
	}
	c.Authors[user] = true
	if isLeaver {
		c.changeMember(user, "removed: not a member in this export")
	}
	return true, nil
}

// removeFollowers removes a room's leavers. The API only counts followers, so it tries other users until the count is right.
func (c *conversation) removeFollowers(ctx context.Context) error {
	room, err := c.api.InspectConversation(ctx, c.ID)
	extra := int(room.Followers) + len(room.Members) - len(c.Roles)
	if err != nil || extra <= 0 {
		return err
	}
	for page, err := range c.api.ListUsersPages(ctx, admin.ListUsersQuery{}) {
		if err != nil {
			return err
		}
		for _, u := range page.Users {
			if c.Roles[u.User] != "" {
				continue
			}
			removed, err := c.remove(ctx, u.User, true)
			if removed {
				extra--
			}
			if err != nil || extra == 0 {
				return err
			}
		}
	}
	return nil
}

// join adds the members who are missing, and sets their roles.
func (c *conversation) join(ctx context.Context, members []export.Member, shareHistory bool) error {
	var missing []string
	for _, m := range members {
		if c.Roles[m.User] == "" {
			missing, c.Roles[m.User] = append(missing, m.User), "member"
		}
	}
	for some := range slices.Chunk(missing, export.GroupMax) {
		if err := c.addUsers(ctx, some, shareHistory); err != nil {
			return err
		}
	}
	for _, role := range []string{"owner", "admin", "member"} { // the only owner cannot take a lower role
		for _, m := range members {
			if m.Role != role || c.Roles[m.User] == role {
				continue
			}
			if err := c.api.AdminSetRole(ctx, c.ID, m.User, admin.AdminSetRoleRequest{Role: role}); refused(err) {
				c.changeMember(m.User, "role not changed: "+err.Error())
				continue
			} else if err != nil {
				return err
			}
			c.Roles[m.User] = role
		}
	}
	return nil
}

// reach does what must precede a message. It marks the messages so far for those who have not read that
// one, and adds the members whose history starts there. A later mark would not clear a thread that is partly read.
func (c *conversation) reach(ctx context.Context, next *export.Message) error {
	readers := takeWhile(&c.Readers, func(m export.Member) bool { return !m.HasRead(next) })
	joiners := takeWhile(&c.Late, func(m export.Member) bool { return !next.At.Before(m.HistoryFrom) })
	if len(readers)+len(joiners) == 0 {
		return nil
	}
	if err := c.flush(ctx); err != nil {
		return err
	}
	if err := c.markRead(ctx, readers); err != nil {
		return err
	}
	return c.join(ctx, joiners, false)
}

func takeWhile(members *[]export.Member, due func(export.Member) bool) (taken []export.Member) {
	n := 0
	for n < len(*members) && due((*members)[n]) {
		n++
	}
	taken, *members = (*members)[:n], (*members)[n:]
	return taken
}

// markRead marks the messages so far as read.
func (c *conversation) markRead(ctx context.Context, members []export.Member) error {
	marked := false
	for _, m := range members {
		if c.Roles[m.User] == "" || max(c.Read[m.User], c.ReadByAll) >= c.Newest {
			continue
		}
		if err := c.queue(ctx, "", admin.ImportedChange{Type: "read", Seq: c.Newest, User: m.User}); err != nil {
			return err
		}
		c.Read[m.User], marked = c.Newest, true
	}
	if !marked {
		return nil
	}
	return c.sendChanges(ctx)
}

// finishMembers does what follows the last message.
func (c *conversation) finishMembers(ctx context.Context) error {
	if err := c.markRead(ctx, c.Readers); err != nil {
		return err
	}
	if err := c.join(ctx, c.Late, false); err != nil {
		return err
	}
	if err := c.crossGaps(ctx, math.MaxInt64); err != nil {
		return err
	}
	return c.storePreferences(ctx)
}

// storePreferences reads a room's followers first, because most have the mute with which they start, and each change is a request.
func (c *conversation) storePreferences(ctx context.Context) (err error) {
	stored := &roster{}
	if c.Kind == export.Room && c.Plan.Settings != nil {
		stored, err = c.readRoster(ctx, c.ID)
		if err != nil {
			return err
		}
	}
	for _, m := range c.Plan.Members {
		r := admin.PreferAsRequest{Archived: ifChanged(false, m.Archived), Pinned: ifChanged(false, m.Pinned)}
		r.MarkedUnread = ifChanged(false, m.MarkedUnread)
		switch {
		case m.Muted:
			r.MutedUntil = &forever
		case !m.MutedUntil.IsZero():
			r.MutedUntil = &m.MutedUntil
		case c.Kind == export.Room && c.Plan.Settings != nil: // its followers start muted
			r.MutedUntil = new(time.Unix(0, 0).UTC())
		}
		if has, known := stored.members[m.User]; known && r.MutedUntil != nil {
			unmuted := has.MutedUntil.IsZero() && r.MutedUntil.Before(time.Now())
			if unmuted || has.MutedUntil.Equal(*r.MutedUntil) {
				r.MutedUntil = nil
			}
		}
		if r != (admin.PreferAsRequest{}) && c.Roles[m.User] != "" {
			if err := c.api.PreferAs(ctx, c.ID, m.User, r); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *conversation) setBans(ctx context.Context) error {
	for _, m := range c.Plan.Banned {
		if m.BannedUntil.IsZero() || m.BannedUntil.After(time.Now()) {
			if err := c.api.Ban(ctx, c.ID, m.User, admin.BanRequest{Until: m.BannedUntil}); err != nil {
				return err
			}
		}
	}
	return nil
}
