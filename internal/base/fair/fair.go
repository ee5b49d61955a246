// Package fair keeps a few callers from using up a limit that all share.
//
// On top of such a limit is a reserve for callers who hold little of it. Limit is that rule, for code that does its
// own counting. Places counts as well, and Queues makes a caller wait behind their own requests instead of refusing them.
package fair

import (
	"hash/maphash"
	"net/http"
)

// Limit is an amount that callers share.
type Limit struct {
	Max     int // for all callers together, whatever each holds
	Reserve int // on top of Max
	Little  int // the most that a caller may hold if they use the reserve
}

// WithReserve returns a limit of amount with the usual reserve, a quarter more.
func WithReserve(amount, little int) Limit {
	return Limit{Max: amount, Reserve: amount / 4, Little: little}
}

// OneMore returns a limit of a few places, with one more for a caller who has none.
func OneMore(places int) Limit { return Limit{Max: places, Reserve: 1, Little: 1} }

// For returns how much all callers together may hold, if it is to be granted that one of them holds own.
func (l Limit) For(own int) int {
	if own > l.Little {
		return l.Max
	}
	return l.Max + l.Reserve
}

// Credential tells the callers of HTTP requests apart before they are authenticated.
type Credential uint64

var seed = maphash.MakeSeed()

// CredentialOf returns a hash of a request's Authorization header.
func CredentialOf(r *http.Request) Credential {
	return Credential(maphash.String(seed, r.Header.Get("Authorization")))
}
