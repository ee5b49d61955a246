package push_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events/push"
)

const sellerApp = "com.example.seller"

func withSellerApp(r *rig, o *push.Options) {
	r.apns.Options.Topic += "," + sellerApp
	o.APNs = r.apns.Options
}

// The mock fails the test if a token is used with another app's topic.
func TestEachAppGetsItsTopic(t *testing.T) {
	r := newRig(t, withSellerApp)
	for _, a := range []parley.PushAddress{r.apns.Device(parley.APNs), r.apns.DeviceOf("com.example.chat"), r.apns.DeviceOf(sellerApp)} {
		must(t, r.Check(a))
		r.send(message(a, "hello"))
		r.apns.Next(a.Address)
	}
}

func TestTopicsThatAreRefused(t *testing.T) {
	onlyAccepts := func(topics string) func(*rig, *push.Options) {
		return func(_ *rig, o *push.Options) {
			o.APNs, o.Accept = push.APNsOptions{Topic: topics}, []parley.PushProvider{parley.APNs}
		}
	}
	seller := parley.PushAddress{Provider: parley.APNs, Address: "ab12", Topic: sellerApp}
	must(t, newRig(t, onlyAccepts("com.example.chat, "+sellerApp)).Check(seller))
	for _, x := range []struct {
		r       *rig
		address parley.PushAddress
		want    string
	}{
		{newRig(t), seller, `"com.example.seller" is not listed in --apns-topic`},
		{newRig(t, onlyAccepts("")), seller, "not listed"},
		{newRig(t, withSellerApp), parley.PushAddress{Provider: parley.FCM, Address: "a", Topic: sellerApp}, "only an APNs address"},
	} {
		if err := x.r.Check(x.address); !errors.Is(err, parley.BadRequest) || !strings.Contains(err.Error(), x.want) {
			t.Errorf("got %v, want %q", err, x.want)
		}
	}
}

func TestATopicThatWasRemovedKeepsItsAddress(t *testing.T) {
	r := newRig(t)
	a := r.apns.DeviceOf(sellerApp)
	r.send(message(a, "hello"))
	r.await("the refusal", func(s push.Stats) bool { return s.Total(push.Blocked) == 1 })
	if log := r.logged(a); !strings.Contains(log, "not listed in --apns-topic") || len(r.removed()) > 0 {
		t.Errorf("the address was removed, or the log lacks the cause: %s", log)
	}
}
