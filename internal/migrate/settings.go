package migrate

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"reflect"
	"time"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

// This file stores a plan's export.Settings. Without them, a conversation keeps those that it has.

// roomPermissions let the followers of a room write.
var roomPermissions = map[string]string{"send": "member", "attach": "member", "edit": "member", "delete": "member"}

// settingsOf returns those that the server has.
func settingsOf(c *admin.Inspected) export.Settings {
	controls := cmp.Or(c.Controls, &admin.Controls{})
	s := export.Settings{
		Timer: c.Timer, SlowMode: controls.SlowMode, Locked: controls.Locked, FollowThreads: controls.FollowThreads,
		MaxLength: controls.MaxLength, JoinedBefore: controls.JoinedBefore, Hold: controls.Hold, Encrypted: c.Encrypted,
	}
	if p := c.Policy; p != nil && c.Kind == export.Group {
		s.OpenHistory, s.MembersAdd, s.MembersEdit = p.OpenHistory, p.MembersAdd, p.MembersEdit
	}
	if text, err := export.Marshal(controls.Permissions); err == nil { // the SDK has a field for each permission
		_ = json.Unmarshal(text, &s.Permissions)
	}
	return s
}

// liftSettings removes what could refuse a message, a reaction or a vote. storeSettings sets it again.
func (c *conversation) liftSettings(ctx context.Context) error {
	if c.Plan.Settings == nil {
		return nil
	}
	open := c.Settings
	open.Permissions, open.MaxLength, open.JoinedBefore = nil, 0, time.Time{}
	if c.Kind == export.Room {
		open.Permissions = roomPermissions
	}
	return c.setControls(ctx, open)
}

func (c *conversation) storeSettings(ctx context.Context) error {
	want := c.Plan.Settings
	if want == nil {
		return nil
	}
	policy := admin.Policy{
		AdminsSend: c.Plan.AdminsSend, MembersAdd: want.MembersAdd, MembersEdit: want.MembersEdit, OpenHistory: want.OpenHistory,
	}
	if c.Kind == export.Group && policy != c.Policy {
		c.Policy = policy
		if err := c.update(ctx, admin.UpdateConversationRequest{Policy: &policy}); err != nil {
			return err
		}
	}
	if err := c.setTimer(ctx, want.Timer); err != nil {
		return err
	}
	return c.setControls(ctx, *want)
}

func (c *conversation) setControls(ctx context.Context, want export.Settings) error {
	has := &c.Settings
	r := admin.SetControlsRequest{
		SlowMode: ifChanged(has.SlowMode, want.SlowMode), Locked: ifChanged(has.Locked, want.Locked),
		FollowThreads: ifChanged(has.FollowThreads, want.FollowThreads), MaxLength: ifChanged(has.MaxLength, want.MaxLength),
	}
	if !has.JoinedBefore.Equal(want.JoinedBefore) {
		r.JoinedBefore = new(cmp.Or(want.JoinedBefore, time.Unix(0, 0).UTC()))
	}
	if !maps.Equal(has.Permissions, want.Permissions) {
		roles := map[string]string{}
		for name := range has.Permissions {
			roles[name] = "default"
		}
		maps.Copy(roles, want.Permissions)
		text, _ := export.Marshal(roles) // strings cannot fail
		if err := json.Unmarshal(text, &r.Permissions); err != nil {
			return err
		}
	}
	if reflect.ValueOf(r).IsZero() {
		return nil
	}
	if err := c.api.SetControls(ctx, c.ID, r); err != nil {
		return err
	}
	has.SlowMode, has.Locked, has.FollowThreads = want.SlowMode, want.Locked, want.FollowThreads
	has.MaxLength, has.JoinedBefore, has.Permissions = want.MaxLength, want.JoinedBefore, want.Permissions
	return nil
}

// useTimer gives the next message the timer under which it was sent.
func (c *conversation) useTimer(ctx context.Context, m *export.Message) error {
	if (c.Plan.Settings == nil && m.Timer == 0) || m.Timer == c.Settings.Timer {
		return nil
	}
	if err := c.flush(ctx); err != nil {
		return err
	}
	return c.setTimer(ctx, m.Timer)
}

func (c *conversation) setTimer(ctx context.Context, seconds int64) error {
	if c.Settings.Timer == seconds {
		return nil
	}
	if err := c.update(ctx, admin.UpdateConversationRequest{Timer: &seconds}); err != nil {
		return err
	}
	c.Settings.Timer = seconds
	return nil
}

func (c *conversation) setSilences(ctx context.Context) error {
	for _, m := range c.Plan.Members {
		if m.SilencedUntil.After(time.Now()) && (c.Roles[m.User] != "" || c.Authors[m.User]) {
			if err := c.api.SilenceMember(ctx, c.ID, m.User, admin.SilenceMemberRequest{Until: m.SilencedUntil}); err != nil {
				return err
			}
		}
	}
	return nil
}

// seal comes after all else, because encryption ends imports permanently, and a hold refuses deletions. Neither is ever lifted.
func (c *conversation) seal(ctx context.Context) error {
	want := cmp.Or(c.Plan.Settings, &export.Settings{})
	if want.Encrypted && !c.Settings.Encrypted {
		if err := c.update(ctx, admin.UpdateConversationRequest{Encrypted: new(true)}); err != nil {
			return err
		}
	}
	if want.Hold && !c.Settings.Hold {
		return c.api.SetHold(ctx, c.ID)
	}
	return nil
}
