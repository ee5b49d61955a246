package rest

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// Problem is a refusal (RFC 9457), with the code that a socket would be told.
type Problem struct {
	Title    string `json:"title" doc:"Text of the HTTP status."`
	Status   int    `json:"status"`
	Detail   string `json:"detail,omitempty" doc:"Explanation for developers."`
	Code     uint16 `json:"code" doc:"Error code, the same as on the WebSocket. 1000-1999: retry. 2000-2999: fix the request. 3000 and above: sign in again." example:"2001"`
	Name     string `json:"name" doc:"Name of the error code." example:"not_member"`
	Expected uint32 `json:"expected,omitempty" doc:"For retry_in_order: the next number that the server expects."`
	Flaws    []Flaw `json:"flaws,omitempty" doc:"Validation errors in the request, at most 20."`

	RetryAfterMs int64 `json:"retry_after_ms,omitempty" doc:"For slow_mode: how long the member must wait."`
}

// Flaw is something wrong with a request.
type Flaw struct {
	Where   string `json:"where,omitempty" example:"body.text"`
	Message string `json:"message"`
}

// flawsMax bounds the flaws that are named: the first say enough.
const flawsMax = 20

// statuses are those of refusals.
var statuses = map[parley.Code]int{
	parley.Overloaded: http.StatusTooManyRequests, parley.OverQuota: http.StatusTooManyRequests,
	parley.Stopping:    http.StatusServiceUnavailable,
	parley.Unavailable: http.StatusServiceUnavailable, parley.DiskFull: http.StatusServiceUnavailable,
	parley.RetryInOrder: http.StatusConflict, parley.ResendUnknown: http.StatusConflict,

	parley.NotMember: http.StatusNotFound, parley.UnknownUser: http.StatusNotFound, parley.BadInvite: http.StatusNotFound, parley.NoMedia: http.StatusNotFound,
	parley.NotAllowed: http.StatusForbidden, parley.Blocked: http.StatusForbidden, parley.Rejected: http.StatusForbidden,
	parley.TooLarge: http.StatusRequestEntityTooLarge, parley.BadRequest: http.StatusUnprocessableEntity, parley.Unsupported: http.StatusUnprocessableEntity,
	parley.NumberReused: http.StatusConflict, parley.AlreadyExists: http.StatusConflict,
	parley.GroupFull: http.StatusConflict, parley.TooLate: http.StatusConflict,
	parley.Encrypted: http.StatusConflict, parley.StaleEpoch: http.StatusConflict, parley.WrongOffset: http.StatusConflict,

	parley.SlowMode: http.StatusTooManyRequests, parley.UnknownExternalID: http.StatusNotFound, parley.BadCard: http.StatusUnprocessableEntity,
	parley.Frozen: http.StatusForbidden, parley.Silenced: http.StatusForbidden, parley.Held: http.StatusConflict,
	parley.BadToken: http.StatusUnauthorized, parley.Revoked: http.StatusUnauthorized, parley.Suspended: http.StatusForbidden,
}

// explanations are the details of errors that are only a code.
var explanations = map[parley.Code]string{
	parley.Frozen:     "the conversation is read-only; the backend can still send a notice",
	parley.DiskFull:   "the server's free disk space is below --disk-reserve; retry once space is freed",
	parley.Overloaded: "the limit on changes that wait for the disk or the log is reached; retry later",
	parley.Stopping:   "the server is shutting down; retry later",
	parley.Silenced:   "the member is silenced in this conversation",
	parley.Held:       "the conversation is on hold, so nothing in it can be deleted",
	parley.Suspended:  "the user is suspended; the same token works again once they are reinstated",
	parley.Encrypted:  "the conversation is end-to-end encrypted and accepts no plaintext or metadata; use an SDK with encryption",
	parley.StaleEpoch: "the ciphertext is not for the current epoch of the conversation's MLS group, or the group needs a commit; encrypt it again",
}

// refusals are the statuses that every operation may answer with, besides those of a
// request that can not be read.
var refusals = []int{
	http.StatusInternalServerError, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusConflict,
	http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity, http.StatusTooManyRequests, http.StatusServiceUnavailable,
}

// ofBodies are those of requests with a body that can not be read.
var ofBodies = []int{http.StatusBadRequest, http.StatusRequestTimeout, http.StatusUnsupportedMediaType}

// The library has one function for all errors that it makes itself.
func init() {
	huma.NewError = func(status int, message string, errs ...error) huma.StatusError {
		return unreadable(status, message, errs)
	}
}

// unreadable is a request that the library refuses, or the problem that it is given.
func unreadable(status int, message string, errs []error) *Problem {
	if message == "cannot read request body" { // the library takes that for a fault of the server
		status = http.StatusBadRequest
		message = "the request body ends early or is malformed"
	}
	p := problem(parley.BadRequest, message)
	switch {
	case status == http.StatusRequestEntityTooLarge:
		p = problem(parley.TooLarge, message)
	case status >= http.StatusInternalServerError:
		p = problem(parley.Unavailable, "")
	}
	p.Status, p.Title = status, http.StatusText(status)
	for _, err := range errs {
		if known, ok := errors.AsType[*Problem](err); ok {
			return known
		}
		if d, ok := errors.AsType[*huma.ErrorDetail](err); ok && len(p.Flaws) < flawsMax {
			p.Flaws = append(p.Flaws, Flaw{d.Location, d.Message}) // the value stays out: it may be a secret
		}
	}
	return p
}

func problem(c parley.Code, detail string) *Problem {
	status, ok := statuses[c]
	if !ok {
		status = http.StatusServiceUnavailable
	}
	if detail == c.String() {
		detail = explanations[c]
	} else if why := explanations[c]; why != "" && c.Retry() && strings.HasSuffix(detail, ": "+c.String()) {
		detail += ": " + why
	}
	return &Problem{Title: http.StatusText(status), Status: status, Detail: detail, Code: uint16(c), Name: c.String()}
}

// problemOf is an error as callers see it. Of one without a code they learn no more
// than that it may pass.
func (a *API) problemOf(err error) *Problem {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p
	}
	if slow, ok := errors.AsType[*chat.SlowModeError](err); ok {
		p := problem(parley.SlowMode, err.Error())
		p.RetryAfterMs = slow.RetryAfter.Milliseconds()
		return p
	}
	if o, ok := errors.AsType[*chat.OrderError](err); ok {
		p := problem(parley.RetryInOrder, err.Error())
		p.Expected = uint32(o.Expected)
		return p
	}
	if c, ok := errors.AsType[parley.Code](err); ok {
		return problem(c, err.Error())
	}
	if !errors.Is(err, context.Canceled) {
		a.failed(err)
	}
	return problem(parley.Unavailable, "")
}

// Error says what is wrong.
func (p *Problem) Error() string {
	if p.Detail != "" {
		return p.Detail
	}
	return p.Name
}

// GetStatus implements huma.StatusError.
func (p *Problem) GetStatus() int { return p.Status }

// ContentType implements huma.ContentTypeFilter.
func (p *Problem) ContentType(string) string { return "application/problem+json" }

// GetHeaders implements huma.HeadersError.
func (p *Problem) GetHeaders() http.Header {
	h := http.Header{}
	switch {
	case p.Status == http.StatusUnauthorized:
		h.Set("WWW-Authenticate", "Bearer")
	case p.RetryAfterMs > 0:
		h.Set("Retry-After", strconv.FormatInt((p.RetryAfterMs+999)/1000, 10))
	case parley.Code(p.Code).Retry() && p.Status != http.StatusConflict:
		h.Set("Retry-After", strconv.Itoa(int(retryAfter/time.Second)))
	}
	return h
}

// setHeaders is for a problem that no operation returns, whose headers the library would leave out.
func (p *Problem) setHeaders(ctx huma.Context) {
	for name, values := range p.GetHeaders() {
		ctx.SetHeader(name, values[0])
	}
}

// answer writes it where no operation does.
func (p *Problem) answer(w http.ResponseWriter) {
	for name, values := range p.GetHeaders() {
		w.Header()[name] = values
	}
	w.Header().Set("Content-Type", p.ContentType(""))
	w.WriteHeader(p.Status)
	_ = json.NewEncoder(w).Encode(p) // who has gone hears nothing
}

// retryAfter is when a caller that was refused for want of room may come again.
const retryAfter = time.Second
