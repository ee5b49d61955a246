package client

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// ControlChange changes a conversation's controls. Nil fields stay as they are.
type ControlChange struct {
	Frozen   *bool
	SlowMode *time.Duration // whole seconds up to parley.SlowModeMax; 0 ends it

	// Permissions has the new least roles, which can be parley.RoleNobody. A role of 0 restores the default.
	Permissions map[parley.Permission]parley.Role
}

// Control freezes a group or channel, or sets its slow mode or permissions. It returns when the device shows the change.
func (c *Client) Control(ctx context.Context, id parley.ConversationID, change ControlChange) error {
	q := &wire.Control{Conversation: id[:], Frozen: change.Frozen}
	if d := change.SlowMode; d != nil {
		if *d < 0 || *d > parley.SlowModeMax || *d%time.Second != 0 {
			return fmt.Errorf("client: slow mode is %v, must be whole seconds up to %v: %w", *d, parley.SlowModeMax, parley.BadRequest)
		}
		q.SlowMode = new(uint32(*d / time.Second))
	}
	for _, p := range slices.Sorted(maps.Keys(change.Permissions)) {
		o := &wire.Override{Permission: wire.Permission(p), Nobody: change.Permissions[p] == parley.RoleNobody}
		if !o.Nobody {
			o.Role = wire.Role(change.Permissions[p])
		}
		q.Permissions = append(q.Permissions, o)
	}
	if err := c.done(ctx, &wire.Request{Control: q}, true); err != nil {
		return err
	}
	_, err := c.create(ctx, &wire.Request{State: &wire.GetState{Conversation: id[:]}})
	return err
}

// Silence stops a member of a lower role from writing until a time. The zero time ends that.
func (c *Client) Silence(ctx context.Context, id parley.ConversationID, user string, until time.Time) error {
	q := &wire.Silence{Conversation: id[:], User: user}
	if !until.IsZero() {
		q.Until = max(microsOf(until), 1) // 0 would end it
	}
	return c.call(ctx, &wire.Request{Silence: q}, true, func(*wire.ServerMessage) {
		v := c.conversations[id]
		if v == nil {
			return
		}
		if i, found := v.member(user); found { // only the member gets a push
			v.Members[i].SilencedUntil = timeOf(q.Until)
			c.put(v)
		}
	})
}

func controlsOf(w *wire.Controls) parley.Controls {
	x := parley.Controls{
		Frozen: w.GetFrozen(), FrozenByBackend: w.GetFrozenByBackend(), Locked: w.GetLocked(),
		SlowMode: time.Duration(w.GetSlowMode()) * time.Second, FollowThreads: w.GetFollowThreads(), Public: w.GetPublic(),
		MaxLength: int(w.GetMaxLength()), JoinedBefore: timeOf(w.GetJoinedBefore()),
	}
	for _, o := range w.GetPermissions() {
		switch p := int(o.Permission); {
		case p < 0 || p >= len(x.Permissions):
		case o.Nobody:
			x.Permissions[p] = parley.RoleNobody
		default:
			x.Permissions[p] = parley.Role(o.Role)
		}
	}
	return x
}

// followSilence ends the user's silence if it is over, and otherwise sets the timer, because no push announces its end. c.mu is held.
func (c *Client) followSilence(v *conversation, now time.Time) {
	delete(c.silenced, v)
	switch {
	case v.SilencedUntil.IsZero() || c.conversations[v.ID] != v:
	case c.clock.local.IsZero(): // the first connection brings the server's time
		c.silenced[v] = true
	case now.Before(c.clock.localOf(v.SilencedUntil)):
		c.silenced[v] = true
		c.attend(c.clock.localOf(v.SilencedUntil))
	default:
		v.May, v.MayAfterSilence, v.SilencedUntil = v.MayAfterSilence, 0, time.Time{}
		c.put(v)
	}
}

// endSilences is followSilence for all conversations that have one. c.mu is held.
func (c *Client) endSilences(now time.Time) {
	for _, v := range slices.Collect(maps.Keys(c.silenced)) {
		c.followSilence(v, now)
	}
}

// refusedByControl fetches the state if a control has caused a refusal. c.mu is held.
func (c *Client) refusedByControl(id parley.ConversationID, code parley.Code) {
	if v := c.conversations[id]; v != nil && (code == parley.Frozen || code == parley.Silenced || code == parley.SlowMode) {
		c.refreshControls(v)
	}
}

// refreshControls fetches the state, because a channel's followers get no push when its controls or pins change. c.mu is held.
func (c *Client) refreshControls(v *conversation) {
	v.stateAgain = v.stateDue // the reply in flight may be older than the change
	c.askState(v)
}

// slowLane pauses one conversation's drafts after a slow_mode refusal. c.mu is held.
func (c *Client) slowLane(l *lane, pause time.Duration) {
	if pause == 0 {
		pause = c.o.backoff(1)
	}
	l.slow, l.plan = true, max(l.plan, planResend)
	if until := time.Now().Add(pause); until.After(l.until) {
		l.until = until
	}
	c.attend(l.until)
}

// resumeLane ends that pause early, which can be an hour long. c.mu is held.
func (c *Client) resumeLane(id parley.ConversationID) {
	if l := c.lanes[id]; l != nil && l.slow && l.plan <= planResend {
		l.slow, l.until = false, time.Time{}
		c.signal()
	}
}
