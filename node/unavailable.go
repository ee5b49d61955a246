package node

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/rest"
)

// answerUnavailable answers 503, to a REST request in the API's error format.
func answerUnavailable(w http.ResponseWriter, r *http.Request, detail string) {
	w.Header().Set("Retry-After", "1")
	answerProblem(w, r, http.StatusServiceUnavailable, parley.Unavailable, detail)
}

func answerProblem(w http.ResponseWriter, r *http.Request, status int, code parley.Code, detail string) {
	if !isREST(r.URL.Path) {
		http.Error(w, detail, status)
		return
	}
	p := &rest.Problem{Title: http.StatusText(status), Status: status, Detail: detail, Code: uint16(code), Name: code.String()}
	w.Header().Set("Content-Type", p.ContentType(""))
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(p) // the client may have left
}

// plainRefusalError is the text of a 503 that a leader has sent before a request reached its REST API.
type plainRefusalError string

// Error returns the text.
func (e plainRefusalError) Error() string { return string(e) }

// checkPlainRefusal returns a plainRefusalError for such a response.
func checkPlainRefusal(r *http.Response) error {
	plain := strings.HasPrefix(r.Header.Get("Content-Type"), "text/plain")
	if r.StatusCode != http.StatusServiceUnavailable || !plain || !isREST(r.Request.URL.Path) {
		return nil
	}
	text, err := io.ReadAll(io.LimitReader(r.Body, 1<<10))
	if err != nil {
		return err
	}
	return plainRefusalError(strings.TrimSpace(string(text)))
}

func answerProxyError(w http.ResponseWriter, r *http.Request, err error) {
	detail := "the store is unreachable; the request may have taken effect"
	if refusal, ok := errors.AsType[plainRefusalError](err); ok {
		detail = refusal.Error()
	}
	answerUnavailable(w, r, detail)
}
