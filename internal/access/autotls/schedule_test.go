package autotls

import (
	"net/http"
	"path/filepath"
	"testing"
	"time"
)

func after(d time.Duration) func(time.Time) time.Time {
	return func(issued time.Time) time.Time { return issued.Add(d) }
}

func TestRenewalTime(t *testing.T) {
	revoked := func(issued time.Time) time.Time {
		if time.Since(issued) > 90*time.Minute {
			return issued
		}
		return issued.Add(60 * day)
	}
	for name, c := range map[string]struct {
		behaviour
		want     time.Duration
		replaced int
	}{
		"90 days":                   {behaviour{}, 60 * day, 0},
		"6 days":                    {behaviour{lifetime: 6 * day}, 3 * day, 0},
		"an early window":           {behaviour{window: after(5 * day)}, 5 * day, 1},
		"a window after the expiry": {behaviour{lifetime: 12 * day, window: after(20 * day)}, 8 * day, 1},
		"no answer about a window":  {behaviour{lifetime: 12 * day, window: after(day), refuses: "window"}, 8 * day, 0},
		"a revocation":              {behaviour{window: revoked}, 6 * time.Hour, 1},
		"a short Retry-After":       {behaviour{window: revoked, retryAfter: "3600"}, 2 * time.Hour, 1},
		"a long Retry-After":        {behaviour{window: revoked, retryAfter: "9999999"}, 12 * time.Hour, 1},
		"another account":           {behaviour{window: after(day), refusesReplace: true}, day, 0},
		"always due":                {behaviour{window: after(-day)}, 2 * day, 1},
	} {
		withAuthority(t, name, c.behaviour, func(t *testing.T, a *authority) {
			a.start("chat.test")
			a.behave(c.behaviour, c.want+2*time.Minute)
			if got := a.requests["finalize"]; len(got) != 2 || got[1] < c.want || a.replaced != c.replaced {
				t.Errorf("issued at %v, with %d replaced; want a renewal at %v, with %d", got, a.replaced, c.want, c.replaced)
			}
		})
	}
}

func TestRestartAsksForTheWindow(t *testing.T) {
	for name, stopped := range map[string]time.Duration{"revoked": time.Minute, "expired": 100 * day} {
		withAuthority(t, name, behaviour{window: after(60 * day)}, func(t *testing.T, a *authority) {
			a.start("chat.test")()
			a.behave(behaviour{window: after(-day)}, stopped)
			a.start("chat.test")
			if got := a.requests["finalize"]; len(got) != 2 {
				t.Errorf("issued at %v, want a renewal", got)
			}
		})
	}
}

func TestBackoff(t *testing.T) {
	for retryAfter, want := range map[string][2]time.Duration{
		"":                              {time.Minute, day},
		"soon":                          {time.Minute, day},
		"1":                             {time.Minute, day},
		"172800":                        {2 * day, 2 * day},
		"99999999999999":                {7 * day, 7 * day},
		"Sat, 01 Jan 2000 03:00:00 GMT": {3 * time.Hour, day},
	} {
		b := behaviour{refuses: "order", status: http.StatusTooManyRequests, retryAfter: retryAfter}
		withAuthority(t, retryAfter, b, func(t *testing.T, a *authority) {
			a.start("chat.test")
			a.behave(b, 8*day)
			at := a.requests["order"]
			if got := [2]time.Duration{at[1], at[len(at)-1] - at[len(at)-2]}; got != want {
				t.Errorf("the first and last pauses are %v, want %v", got, want)
			}
		})
	}
}

func TestBackoffEndsBeforeTheExpiry(t *testing.T) {
	withAuthority(t, "one day", behaviour{lifetime: day}, func(t *testing.T, a *authority) {
		a.start("chat.test")
		a.behave(behaviour{refuses: "*"}, 22*time.Hour)
		a.behave(behaviour{}, 2*time.Hour)
		if got := a.requests["finalize"]; len(got) != 2 {
			t.Errorf("issued at %v, want a renewal", got)
		}
	})
}

func (a *authority) wantFailing(when string, want bool) {
	a.t.Helper()
	if got := Failing(filepath.Dir(a.dir)); got != want {
		a.t.Errorf("%s: failing is %v", when, got)
	}
}

func TestLastingFailureIsReported(t *testing.T) {
	good := behaviour{window: after(2 * day)}
	for name, c := range map[string]struct {
		behaviour
		brief, lasting time.Duration
	}{
		"refuses the account": {behaviour{refuses: "account", status: http.StatusForbidden}, 2*day + time.Minute, 5 * time.Minute},
		"an unknown error":    {behaviour{refuses: "order", status: http.StatusTeapot}, 2*day + time.Minute, 5 * time.Minute},
		"a long rate limit":   {behaviour{refuses: "order", status: http.StatusTooManyRequests, retryAfter: "20000"}, day, day + time.Hour},
		"unreachable":         {behaviour{refuses: "*"}, 7 * time.Hour, 12 * time.Hour},
		"not found":           {behaviour{refuses: "*", status: http.StatusNotFound}, 7 * time.Hour, 12 * time.Hour},
	} {
		withAuthority(t, name, good, func(t *testing.T, a *authority) {
			a.start("chat.test")
			c.window = good.window
			a.behave(c.behaviour, c.brief)
			a.wantFailing("at first", false)
			a.behave(c.behaviour, c.lasting)
			a.wantFailing("after a while", true)
			a.behave(good, 7*time.Hour)
			a.wantFailing("after the recovery", false)
		})
	}
}

func TestWithdrawnWindowEndsTheFailure(t *testing.T) {
	withAuthority(t, "false alarm", behaviour{window: after(2 * time.Hour)}, func(_ *testing.T, a *authority) {
		a.start("chat.test")
		a.behave(behaviour{refuses: "*"}, 3*time.Hour)
		a.wantFailing("in the window", true)
		a.behave(behaviour{refuses: "order", window: after(60 * day)}, 4*time.Hour)
		a.wantFailing("before the new window", false)
	})
}

func TestCertificateForAnotherNameIsReported(t *testing.T) {
	withAuthority(t, "wrong DNS", behaviour{}, func(_ *testing.T, a *authority) {
		a.start("old.test")()
		a.behave(behaviour{refuses: "order", status: http.StatusForbidden}, 0)
		a.start("new.test")()
		a.wantFailing("with the new name", true)
		a.start("old.test")()
		a.wantFailing("with the old name again", false)
		a.start("new.test")
		a.behave(behaviour{}, time.Hour)
		a.wantFailing("with a new certificate", false)
	})
}
