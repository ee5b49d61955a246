package rest

import (
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
)

func TestKeyRates(t *testing.T) {
	for _, c := range []struct {
		Options
		rate, burst, appends time.Duration
	}{
		{Options{}, DefaultKeyRate, 4 * DefaultKeyRate, appendRate},
		{Options{Rate: 10, Burst: 30}, 100, 300, appendRate},
		{Options{Rate: 10, Burst: 30, KeyRate: 5}, 5, 20, appendRate},
		{Options{KeyRate: 50_000}, 50_000, 200_000, 50_000},
	} {
		ordinary, appends := newLanes(c.Options)
		r := ordinary.keys
		if time.Second/r.each != c.rate || r.burst/r.each != c.burst || time.Second/appends.keys.each != c.appends {
			t.Errorf("%+v: a request takes %v of %v, an append %v", c, r.each, r.burst, appends.keys.each)
		}
	}
}

func TestAppendsDoNotCountAgainstTheKeyRate(t *testing.T) {
	s := start(t, Options{KeyRate: 1})
	s.api.ordinary.keys.each *= 3600 // so that a slow machine earns no further request
	s.api.ordinary.keys.burst *= 3600
	route := "POST /admin/conversations/" + s.group("ann", "bob") + "/replies/2/append"
	appendText := func(size int) reply {
		return s.ask(s.operator, route, `{"offset":0,"text":"`+strings.Repeat("x", size)+`"}`)
	}
	for range burstSeconds {
		appendText(10).refused(parley.Unsupported) // by the handler, because this server has no sessions
		s.ask(s.operator, "GET /admin/users", "").into(nil)
	}
	s.ask(s.operator, "GET /admin/users", "").refused(parley.Overloaded)
	appendText(10).refused(parley.Unsupported)
	appendText(appendBytesMax).refused(parley.Overloaded)
}
