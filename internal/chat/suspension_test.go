package chat

import (
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

func TestSuspendedUserKeepsTheirDevices(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, phone := w.user("ann"), Device{ID: parley.DeviceID{1}, Token: [16]byte{1}}
	w.check(OpenPushAddresses(w.Service).Set(ctx, ann.Identity, phone, webAddress("phone")))
	want(t, Admin{w.Service, 7}.Suspend(ctx, ann.User, true), parley.UnknownUser)
	w.check(Admin{Service: w.Service}.Suspend(ctx, ann.User, true))
	w.flush()
	w.restart()

	p := OpenPushAddresses(w.Service)
	wantPushes(t, p, ann, nil)
	_, err := w.Login(ctx, parley.DefaultTenant, "ann", phone)
	want(t, err, parley.Suspended)
	_, err = w.Enter(ctx, parley.DefaultTenant, "ann", phone.Token)
	want(t, err, parley.Suspended)
	want(t, w.Admits(ann.Identity, phone.ID), parley.Suspended)

	w.check(Admin{Service: w.Service}.Suspend(ctx, ann.User, false))
	wantPushes(t, p, ann, map[byte]parley.PushAddress{1: webAddress("phone")})
	_, err = w.Login(ctx, parley.DefaultTenant, "ann", phone)
	w.check(err)
}

func TestSuspensionEndsByItsLatestTerms(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	hour, day := SuspensionTerms{Until: w.now().Add(time.Hour)}, SuspensionTerms{w.now().Add(24 * time.Hour), "again"}
	cases := []struct {
		first, second SuspensionTerms
		lasts         bool
	}{{hour, hour, false}, {day, hour, false}, {SuspensionTerms{}, hour, false}, {hour, day, true}, {hour, SuspensionTerms{}, true}}
	users := w.users(len(cases))
	for i, c := range cases {
		w.check(Admin{Service: w.Service}.SuspendWith(ctx, users[i].User, c.first))
		w.check(Admin{Service: w.Service}.SuspendWith(ctx, users[i].User, c.second))
	}
	w.flush()
	w.restart()
	w.clock.pass(2 * time.Hour)
	if next, err := w.EndSuspensions(ctx); err != nil || next.UnixMicro() != day.Until.UnixMicro() {
		t.Errorf("the next end is %v: %v", next, err)
	}
	for i, c := range cases {
		u, admin := users[i], Admin{Service: w.Service}
		late := rules.AppendSuspend(nil, u.User, false, rules.SuspensionTerms{Until: hour.Until.UnixMicro()})
		want(t, w.appendAccount(ctx, u.Identity, rules.KindSuspend, late), parley.TooLate)
		if terms := admin.SuspensionTerms(u.User); admin.Suspended(u.User) != c.lasts || terms.Reason != c.second.Reason {
			t.Errorf("case %d: suspended is %t, with %v", i, admin.Suspended(u.User), terms)
		}
	}
}

func TestModerationBeforeAndAfterRules7(t *testing.T) {
	for _, version := range []int{rules.Version6, rules.Version7} {
		w, ctx := open(t, Options{Rules: version}), t.Context()
		u := w.users(2)
		c := w.group(u[0], u[1])
		w.check(w.Delete(ctx, u[0].Identity, c, w.say(u[1], c, "one").Seq))
		two := w.say(u[1], c, "two")
		if version == rules.Version7 {
			w.check(w.DeleteAny(ctx, 0, c, two.Seq))
		} else {
			target := rules.Target{Conversation: c, Seq: two.Seq, Author: u[1].User, At: two.At.UnixMicro(), Kind: parley.KindText}
			w.check(w.appendTo(ctx, parley.Identity{}, c, rules.KindDelete, rules.AppendDelete(nil, &target, 0)))
		}
		w.flush()
		w.opts.Rules = 0
		w.restart()
		page, err := w.History(ctx, u[1].Identity, c, parley.SeqRange{From: 2, To: 3}, false)
		w.check(err)
		for i := range 2 {
			if m := page.Items[i].Message; !m.Deleted || m.Moderated != (version == rules.Version7) {
				t.Errorf("version %d: message %d is %+v", version, m.Seq, m.Amended)
			}
		}
	}
}
