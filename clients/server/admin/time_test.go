package admin

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// handlerTransport answers requests without a network, so that synctest controls the time.
type handlerTransport http.HandlerFunc

func (h handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h(w, r)
	_, _ = w.WriteString("{}")
	return w.Result(), r.Context().Err()
}

func clientOf(h handlerTransport) *Client {
	c := New("http://parley.example", "key")
	c.HTTP = &http.Client{Transport: h}
	return c
}

func TestDeadlines(t *testing.T) {
	hang := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	busy := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "60")
		w.WriteHeader(http.StatusTooManyRequests)
	}
	for i, c := range []struct {
		server         handlerTransport
		deadline, want time.Duration
	}{{hang, 0, time.Minute}, {busy, 0, 5 * time.Minute}, {busy, 90 * time.Second, time.Minute}} {
		synctest.Test(t, func(t *testing.T) {
			client, start := clientOf(c.server), time.Now()
			client.Deadline = c.deadline
			if _, err := client.GetStats(t.Context()); err == nil || time.Since(start) != c.want {
				t.Errorf("case %d: %v after %v, want an error after %v", i, err, time.Since(start), c.want)
			}
		})
	}
}

func TestHungSourceDoesNotKeepItsReplyOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, last := time.Now(), time.Duration(0)
		client := clientOf(func(_ http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, "/append") {
				last = time.Since(start)
			}
		})
		source, model := io.Pipe()
		time.AfterFunc(2*replySilenceMax, func() { _ = model.Close() })
		_, err := client.StreamReply(t.Context(), "chat", source, StartReplyRequest{From: "bot"})
		if err != nil || last.Round(time.Minute) != replySilenceMax {
			t.Errorf("the last append was after %v, want %v; error: %v", last, replySilenceMax, err)
		}
	})
}
