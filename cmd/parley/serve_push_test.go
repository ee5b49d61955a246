package main

import (
	"errors"
	"fmt"
	"testing"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/node"
)

func TestPushFlags(t *testing.T) {
	parse := func(dev bool, args ...string) (node.PushConfig, error) {
		var s pushFlags
		f, c := pflag.NewFlagSet("", pflag.ContinueOnError), node.Config{Dev: dev}
		s.add(f)
		err := errors.Join(f.Parse(args), s.apply(f, &c))
		return c.Push, err
	}
	c, err := parse(false, "--push-allow", "10.1.2.3/16, 127.0.0.1,::1,", "--push-accept", "APNs, fcm")
	got := fmt.Sprint(c.Allow, c.Accept)
	if err != nil || c.Contact != "" || got != "[10.1.0.0/16 127.0.0.1/32 ::1/128] [apns apns_sandbox fcm fcm_installation]" {
		t.Errorf("got %s, contact %q, %v", got, c.Contact, err)
	}
	if c, err := parse(true); err != nil || c.Contact != node.DevPushContact {
		t.Errorf("with --dev: contact %q, %v", c.Contact, err)
	}
	for _, flag := range []string{"--push-allow=localhost", "--push-allow=10.0.0.0/33", "--push-accept=web"} {
		if _, err := parse(false, flag); !errors.Is(err, errUsage) {
			t.Errorf("%s: got %v, want a usage error", flag, err)
		}
	}
}
