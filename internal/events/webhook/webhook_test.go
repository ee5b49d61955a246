package webhook

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/events"
)

const testSecret = "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="

func TestSecretFilesAsEditorsSaveThem(t *testing.T) {
	// printf 'id.1700000000.[]' | openssl dgst -sha256 -hmac 0123456789abcdef0123456789abcdef -binary | base64
	const signature = "v1,Db8oiV6/1C6iyQFWXvaEe+h8dp4Ukpcs65hXlrDDUXo="
	wide := strings.Join(strings.Split(testSecret+"\r\n", ""), "\x00")
	for file, want := range map[string]string{
		testSecret:                                  signature,
		"\ufeff" + testSecret + "\r\n":              signature,
		"# current\n\n  " + testSecret + " \t\n":    signature,
		"\xff\xfe" + wide + "\x00":                  signature,
		"\xfe\xff\x00" + wide:                       signature,
		testSecret + "\r\n" + testSecret + "\r\n\n": signature + " " + signature,
	} {
		signer, err := ParseSecrets([]byte(file))
		h := http.Header{}
		err = errors.Join(err, signer.Sign(h, "id", time.Unix(1700000000, 0), []byte("[]")))
		if err != nil || h.Get("webhook-signature") != want {
			t.Errorf("%q: got %v and %v, want %s", file, h, err, want)
		}
	}
}

func TestInvalidSecretsAreNotQuoted(t *testing.T) {
	for file, want := range map[string]string{
		" \n":                              "no secret found",
		"MDEyMzQ1":                         "line 1: the secret does not start with whsec_",
		testSecret + "\r\nwhsec_MDEy!":     "line 2: the secret is not valid base64",
		"whsec_MDEyMzQ1":                   "has 6 bytes, but needs at least 24",
		strings.Repeat(testSecret+"\n", 9): "more than 8 secrets",
	} {
		if _, err := ParseSecrets([]byte(file)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "MDEy") {
			t.Errorf("%q: got %v, want %q", file, err, want)
		}
	}
}

func TestCheckURL(t *testing.T) {
	for url, valid := range map[string]bool{
		"https://example.com": true, "HTTP://u:hunter2@10.0.0.1:3000/a?b": true, "http://[::1]/": true,
		"": false, "example.com/hunter2": false, "ftp://example.com": false, "http://:80": false, "http://u:hunter2@a b": false,
		"http://example.com:65536": false, "http://example.com/" + strings.Repeat("a", urlMax): false,
	} {
		if err := CheckURL(url); (err == nil) != valid || strings.Contains(fmt.Sprint(err), "hunter2") {
			t.Errorf("%q: %v", url, err)
		}
	}
}

// publish sends a batch to a handler, at a URL with "hunter2" wherever a credential can be.
func publish(t *testing.T, timeout time.Duration, handler http.HandlerFunc) error {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, password, _ := r.BasicAuth()
		if timeout == timeoutMax && (string(body) != `[{"a":1},{"b":2}]` || password != "hunter2" || r.URL.Path != "/hunter2") {
			t.Errorf("unexpected request for %v: %s", r.URL, body)
		}
		handler(w, r)
	}))
	defer server.Close()
	c, err := NewConsumer(Endpoint{
		URL:     "http://hunter2:hunter2@" + server.Listener.Addr().String() + "/hunter2?token=hunter2",
		Secret:  testSecret,
		Timeout: timeout,
	})
	if err != nil {
		t.Fatal(err)
	}
	err = c.Sink.Publish(t.Context(), &events.Batch{ID: "id", Events: []events.Event{{JSON: []byte(`{"a":1}`)}, {JSON: []byte(`{"b":2}`)}}})
	if text := fmt.Sprint(err); strings.Contains(text, "hunter2") || len(text) > 200 {
		t.Errorf("the error reveals too much: %v", err)
	}
	return err
}

func TestStructuredMode(t *testing.T) {
	requests := make(chan string, 2)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		requests <- fmt.Sprintf("%s, %s, %s", r.Header.Get("webhook-id"), r.Header.Get("Content-Type"), body)
	}))
	defer server.Close()
	c, err := NewConsumer(Endpoint{URL: server.URL, Secret: testSecret, Structured: true})
	if err != nil || c.BatchMax != 1 {
		t.Fatalf("%+v, %v", c, err)
	}
	two := []events.Event{{ID: []byte("a"), JSON: []byte(`{"id":"a"}`)}, {ID: []byte("b"), JSON: []byte(`{"id":"b"}`)}}
	if err := c.Sink.Publish(t.Context(), &events.Batch{ID: "a_2", Events: two}); err != nil {
		t.Fatal(err)
	}
	for _, e := range two {
		if got, want := <-requests, fmt.Sprintf("%s, application/cloudevents+json; charset=utf-8, %s", e.ID, e.JSON); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if _, err := NewConsumer(Endpoint{URL: server.URL, Secret: testSecret, Structured: true, BatchSize: 20}); err == nil {
		t.Error("a batch size without effect was accepted")
	}
}

func TestStatuses(t *testing.T) {
	for _, status := range []int{200, 204, 299, 302, 307, 400, 410, 413, 429, 503} {
		err := publish(t, timeoutMax, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", "/elsewhere")
			if status == 429 {
				w.Header().Set("Retry-After", "7")
			}
			w.WriteHeader(status)
		})
		retry, waits := errors.AsType[*events.RetryAfterError](err)
		if (err == nil) != (status < 300) || errors.Is(err, events.ErrGone) != (status == 410) ||
			errors.Is(err, events.ErrTooLarge) != (status == 413) ||
			waits != (status == 429) || (waits && retry.After != 7*time.Second) ||
			(err != nil && !strings.Contains(err.Error(), fmt.Sprint(status))) {
			t.Errorf("%d: got %v", status, err)
		}
	}
}

func TestRetryAfter(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for header, want := range map[string]time.Duration{
		"":                              0,
		"soon":                          0,
		"-1":                            0,
		"90":                            90 * time.Second,
		"Fri, 02 Jan 2026 03:06:05 GMT": 2 * time.Minute,
		"99999999999999999999":          (1<<32 - 1) * time.Second,
	} {
		if got := retryAfter(header, now); got != want {
			t.Errorf("%q: got %v, want %v", header, got, want)
		}
	}
}

func TestMisbehavingEndpoints(t *testing.T) {
	for name, c := range map[string]struct {
		timeout time.Duration
		want    string
		handler http.HandlerFunc
	}{
		"no response": {20 * time.Millisecond, "no response within 20ms", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }},
		"endless body": {timeoutMax, "<nil>", func(w http.ResponseWriter, _ *http.Request) {
			for err := error(nil); err == nil; {
				_, err = w.Write(make([]byte, 4096))
			}
		}},
		"stalled body": {timeoutMax, "<nil>", func(w http.ResponseWriter, r *http.Request) {
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}},
		"huge header": {timeoutMax, "headers exceeded", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Large", strings.Repeat("a", 2*responseHeaderMax))
		}},
		"invalid redirect": {timeoutMax, "Location", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Location", "http://[?"+r.URL.RawQuery)
			w.WriteHeader(http.StatusFound)
		}},
		"echo": {timeoutMax, "malformed HTTP", func(w http.ResponseWriter, r *http.Request) {
			if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				_ = r.Write(conn)
				_ = conn.Close()
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if err := publish(t, c.timeout, c.handler); !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("got %v, want %s", err, c.want)
			}
		})
	}
}
