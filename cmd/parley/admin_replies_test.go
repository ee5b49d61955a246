package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
)

// replyServer is the REST API of one streamed reply. It loses its text once, and reports a stop from a size on.
type replyServer struct {
	text, final string
	lost        bool
	stopAt      int
}

func (s *replyServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var q struct {
		Offset int
		Text   string
	}
	if json.NewDecoder(r.Body).Decode(&q) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	if !s.lost && q.Offset > 0 {
		s.lost, s.text = true, ""
	}
	switch {
	case strings.HasSuffix(r.URL.Path, "/replies/7/finish"):
		s.final = q.Text
	case !strings.HasSuffix(r.URL.Path, "/replies/7/append"):
		_, _ = io.WriteString(w, `{"seq":7,"message_id":"id"}`)
	case q.Offset != len(s.text):
		w.WriteHeader(http.StatusConflict)
		_, _ = io.WriteString(w, `{"code":2017,"name":"wrong_offset"}`)
	default:
		s.text += q.Text
		_, _ = fmt.Fprintf(w, `{"size":%d,"stop":%v}`, len(s.text), len(s.text) >= s.stopAt)
	}
}

func TestAdminStreamResendsAndStops(t *testing.T) {
	t.Parallel()
	for stopAt, want := range map[int]string{100: "aé€!", 3: "aé"} {
		s, out := &replyServer{stopAt: stopAt}, &strings.Builder{}
		api := httptest.NewServer(s)
		cmd := adminCommand()
		cmd.SetArgs([]string{"stream", "room", "assistant", "--url", api.URL, "--key", "key"})
		cmd.SetIn(iotest.OneByteReader(strings.NewReader("aé€!")))
		cmd.SetOut(out)
		err := cmd.ExecuteContext(t.Context())
		api.Close()
		printed := fmt.Sprintf(`{"seq":7,"message_id":"id","stopped":%v}`+"\n", stopAt == 3)
		if err != nil || s.text != want || s.final != want || !s.lost || out.String() != printed {
			t.Errorf("error %v, output %q, server %+v; want %q and the text %q", err, out, s, printed, want)
		}
	}
}
