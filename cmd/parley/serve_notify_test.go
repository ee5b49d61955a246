package main

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/node"
)

func TestNotifyFlags(t *testing.T) {
	parse := func(args ...string) (node.NotifyConfig, error) {
		var s notifyFlags
		var c node.Config
		f := pflag.NewFlagSet("serve", pflag.ContinueOnError)
		s.add(f)
		if err := f.Parse(args); err != nil {
			t.Fatal(err)
		}
		err := s.apply(f, &c)
		return c.Notify, err
	}
	defaults := node.NotifyConfig{
		After: node.DefaultNotifyAfter, Interval: node.DefaultNotifyInterval, UnreadAfter: node.DefaultNotifyUnreadAfter,
	}
	if got, err := parse(); err != nil || got != defaults {
		t.Errorf("defaults = %+v, %v", got, err)
	}
	got, err := parse("--notify-after=0", "--notify-interval=1m", "--notify-previews=false",
		"--notify-unread-after=0", "--notify-badges=false")
	want := node.NotifyConfig{After: time.Millisecond, Interval: time.Minute, HidePreviews: true, UnreadAfter: -1, NoBadgeUpdates: true}
	if err != nil || got != want {
		t.Errorf("config = %+v, %v", got, err)
	}
	for name, value := range map[string]string{"--notify-after": "-1s", "--notify-interval": "1h", "--notify-unread-after": "2h"} {
		if _, err := parse(name + "=" + value); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s=%s: %v", name, value, err)
		}
	}
}

func TestRemindAfterFlag(t *testing.T) {
	for after, valid := range map[time.Duration]bool{
		0: true, time.Minute: true, 24 * time.Hour: true, -time.Hour: false, 59 * time.Second: false, 25 * time.Hour: false,
	} {
		var s eventFlags
		var c node.Config
		f := pflag.NewFlagSet("serve", pflag.ContinueOnError)
		s.add(f)
		if err := f.Set("remind-after", after.String()); err != nil {
			t.Fatal(err)
		}
		if err := s.apply(f, &c); (err == nil) != valid || (valid && c.Events.RemindAfter != after) {
			t.Errorf("--remind-after=%v gives %v, %v", after, c.Events.RemindAfter, err)
		}
	}
}
