package admin

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"time"
)

type repeat int

const (
	repeatNever repeat = iota
	repeatSafe
	repeatKeyed
)

// A call describes a request.
type call struct {
	method, path string // the path has a {name} for each segment
	segments     []any
	repeat       repeat
	key          string
	query, body  any
	file         *Attachment // the body for a signed URL, which gets no API key
}

func (q *call) idempotent() bool {
	// The repeat of an import with After would be refused because of the first attempt's messages.
	imported, _ := q.body.(ImportMessagesRequest)
	return q.repeat != repeatNever && imported.After == nil
}

// encode returns the request and, apart from it, its body.
func (q *call) encode(address, apiKey string) (*http.Request, []byte, error) {
	if !strings.HasPrefix(address, "http://") && !strings.HasPrefix(address, "https://") {
		return nil, nil, errors.New("the server's address must start with http:// or https://")
	}
	if strings.ContainsFunc(apiKey+q.key, func(r rune) bool { return r < ' ' || r > '~' }) {
		return nil, nil, errors.New("an API key or an idempotency key must be printable ASCII")
	}
	path := q.path
	for _, value := range q.segments {
		segment := fmt.Sprint(value)
		before, rest, _ := strings.Cut(path, "{")
		name, after, _ := strings.Cut(rest, "}")
		if segment == "" || segment == "." || segment == ".." { // these would lead to another route
			return nil, nil, fmt.Errorf("%s: %q is not a valid ID", name, segment)
		}
		path = before + url.PathEscape(segment) + after
	}
	request, err := http.NewRequest(q.method, address+path, nil)
	if err != nil {
		return nil, nil, err
	}
	if q.file != nil {
		request.Header.Set("Content-Type", q.file.Type)
		return request, q.file.Content, nil
	}
	request.Header.Set("Authorization", "Bearer "+apiKey)
	if q.key != "" {
		request.Header.Set("Idempotency-Key", q.key)
	}
	request.URL.RawQuery, err = encodeQuery(q.query)
	if err != nil || q.body == nil {
		return request, nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	body, err := q.encodeBody()
	return request, body, err
}

func (q *call) encodeBody() ([]byte, error) {
	if err := checkValue("body", reflect.ValueOf(q.body), 0); err != nil {
		return nil, err
	}
	body, err := marshal(q.body)
	if _, marks := q.body.(MarkAsRequest); string(body) == "{}" && (marks || q.method == http.MethodPatch) {
		warn(fmt.Sprintf("%T: no field has a value, so nothing changes", q.body))
	}
	return body, err
}

// extraTime is what a healthy server can need for a large body, or for the feed's wait.
func (q *call) extraTime(body []byte) time.Duration {
	feed, _ := q.query.(ListEventsQuery)
	wait := min(max(feed.Wait, 0), int64(longestWait/time.Second))
	return time.Duration(wait+int64(len(body)/slowestBytesPerSecond)) * time.Second
}

// encodeQuery turns the JSON fields of a struct into parameters.
func encodeQuery(query any) (string, error) {
	text, err := marshal(query)
	if err != nil {
		return "", err
	}
	var fields Object
	if err := unmarshal(text, &fields); err != nil {
		return "", err
	}
	values := url.Values{}
	for name, field := range fields {
		list, isList := field.([]any)
		if !isList {
			list = []any{field}
		}
		if field == nil {
			return "", fmt.Errorf("query.%s: expected a value, got nil", name)
		}
		if len(list) == 0 {
			warn(fmt.Sprintf("%T: %s is given without a value, so it does not limit the result", query, name))
		}
		for _, value := range list {
			values.Add(name, fmt.Sprint(value))
		}
	}
	return values.Encode(), nil
}

// marshal does not escape HTML, which would make cards and metadata larger.
func marshal(v any) ([]byte, error) {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(v)
	return bytes.TrimSpace(text.Bytes()), err
}
