package main

import (
	"cmp"
	"time"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/node"
)

type notifyFlags struct {
	after, interval, unread time.Duration
	previews, badges        bool
}

const (
	notifyWaitMax   = 10 * time.Minute
	notifyUnreadMax = time.Hour
)

func (s *notifyFlags) add(f *pflag.FlagSet) {
	f.DurationVar(&s.after, "notify-after", node.DefaultNotifyAfter,
		"grace period: a member whose devices have not confirmed delivery of a message within it gets a push notification")
	f.DurationVar(&s.interval, "notify-interval", node.DefaultNotifyInterval,
		"minimum time between two push notifications for one conversation; messages in between are coalesced")
	f.DurationVar(&s.unread, "notify-unread-after", node.DefaultNotifyUnreadAfter,
		"send a push notification for a message that a device has confirmed, if it is still unread after this time; 0 never does")
	f.BoolVar(&s.badges, "notify-badges", true, "send a silent push to APNs and FCM addresses when their user's badge changes")
	f.BoolVar(&s.previews, "notify-previews", true, "include the start of the message text in push notifications")
}

func (s *notifyFlags) apply(_ *pflag.FlagSet, c *node.Config) error {
	switch {
	case s.after < 0 || s.after > notifyWaitMax:
		return usagef("--notify-after (%v) must be between 0 and %v", s.after, notifyWaitMax)
	case s.interval < 0 || s.interval > notifyWaitMax:
		return usagef("--notify-interval (%v) must be between 0 and %v", s.interval, notifyWaitMax)
	case s.unread < 0 || s.unread > notifyUnreadMax:
		return usagef("--notify-unread-after (%v) must be between 0 and %v", s.unread, notifyUnreadMax)
	}
	// In a Config, 0 selects the default.
	c.Notify = node.NotifyConfig{After: max(s.after, time.Millisecond), Interval: max(s.interval, time.Millisecond), HidePreviews: !s.previews}
	c.Notify.UnreadAfter, c.Notify.NoBadgeUpdates = cmp.Or(s.unread, -1), !s.badges
	return nil
}
