package admin

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Error is any failure of this package.
type Error struct {
	// Code is the name of the server's error code, such as "frozen", or "network", "bad_response" or "bad_signature".
	Code           string
	Detail         string
	Status         int           // the HTTP status of the failure, or 0
	RetryAfter     time.Duration // how long the server has asked the caller to wait, or 0
	Problem        *Problem
	Outcomes       []Outcome // the result of each message, if a request with several may have stored some
	IdempotencyKey string    // the key with which the call can be repeated

	cause error
}

// Error returns the code and the detail.
func (e *Error) Error() string { return e.Code + ": " + strings.TrimPrefix(e.Detail, e.Code+": ") }

// Unwrap returns the cause, such as a context's error, or nil.
func (e *Error) Unwrap() error { return e.cause }

// Temporary reports whether the same request can succeed later. It may also have taken effect.
func (e *Error) Temporary() bool {
	return e.Code == "network" || e.Code == "overloaded" || slices.Contains([]int{408, 429, 502, 503, 504}, e.Status)
}

// Must returns v, or panics with err. It is for scripts, and for the start of a program.
func Must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func wrap(code string, cause error) *Error {
	return &Error{Code: code, Detail: cause.Error(), cause: cause}
}

func badRequest(detail string) *Error { return &Error{Code: "bad_request", Detail: detail} }

func errorOf(p *Problem, outcomes []Outcome) *Error {
	details := []string{cmp.Or(p.Detail, p.Title)}
	for _, flaw := range p.Flaws {
		details = append(details, cmp.Or(flaw.Where, "request")+": "+flaw.Message)
	}
	return &Error{Code: p.Name, Detail: strings.Join(details, "; "), Status: int(p.Status), Problem: p, Outcomes: outcomes}
}
