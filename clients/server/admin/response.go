package admin

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// decodeResult reads a successful response, and returns any failure that it reports.
func decodeResult(body []byte, result any) *Error {
	if lines, ok := result.(*[]Exported); ok {
		return decodeExport(body, lines)
	}
	if err := unmarshal(body, result); err != nil {
		return wrap("bad_response", err)
	}
	if outcomes, ok := result.(*Outcomes); ok {
		for _, outcome := range outcomes.Messages {
			if outcome.Problem != nil {
				return errorOf(outcome.Problem, outcomes.Messages)
			}
		}
	}
	return nil
}

func decodeExport(body []byte, lines *[]Exported) *Error {
	for text := range bytes.Lines(body) {
		var line Exported
		if err := unmarshal(text, &line); err != nil {
			return wrap("bad_response", err)
		}
		if line.Problem != nil {
			return errorOf(line.Problem, nil)
		}
		*lines = append(*lines, line)
		if line.Complete || line.Cursor != "" {
			return nil
		}
	}
	return &Error{Code: "network", Detail: "the export ended early"}
}

func refusal(response *http.Response, body []byte) *Error {
	e := &Error{Code: "bad_response", Detail: fmt.Sprintf("HTTP status %d: %.200s", response.StatusCode, body)}
	var problem Problem
	var ofTransfer struct{ Code, Title string }
	switch {
	case !strings.HasPrefix(response.Header.Get("Content-Type"), "application/problem+json"):
	case unmarshal(body, &problem) == nil && problem.Name != "":
		e = errorOf(&problem, nil)
	case unmarshal(body, &ofTransfer) == nil && ofTransfer.Code != "":
		e = &Error{Code: ofTransfer.Code, Detail: ofTransfer.Title}
	}
	e.Status = response.StatusCode
	wait := response.Header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(wait, 10, 32); err == nil {
		e.RetryAfter = time.Duration(seconds) * time.Second
	} else if at, err := http.ParseTime(wait); err == nil {
		e.RetryAfter = max(0, time.Until(at))
	}
	return e
}

// unmarshal keeps the digits of the numbers in an Object.
func unmarshal(text []byte, v any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return decoder.Decode(v)
}
