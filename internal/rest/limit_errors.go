package rest

import (
	"fmt"
	"time"

	"github.com/parleychat/parley"
)

var errTokenKeys = fmt.Errorf("%w: the keys that verify tokens cannot be fetched; retry later", parley.Unavailable)

// errLimit is a refusal that names its limit.
func errLimit(limit int, what string) error {
	return fmt.Errorf("%w: limit of %d %s reached; retry later", parley.Overloaded, limit, what)
}

// named prepares the refusals of r, so that they cost nothing under overload. flag is the setting of the rate, if it has one.
func (r *rates) named(what, caller, flag string) *rates {
	perSecond := int(time.Second / max(r.each, 1))
	r.errRate = errLimit(perSecond, what+" a second for one "+caller+flag)
	r.errRunning = errLimit(r.most, "concurrent "+what+" for one "+caller)
	return r
}
