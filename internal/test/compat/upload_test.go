package compat

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
)

// upload is a text file of which the release has received the first Offset bytes.
type upload struct {
	User, Conversation, Content string
	Offset                      int
}

// checkUpload finishes the upload with a new ticket. The part counts as new at any date, because unpack has just written its file.
func checkUpload(t *testing.T, u *upload, s *api) {
	if u == nil {
		return
	}
	token := s.token(t, u.User)
	var ticket struct{ Media, URL string }
	file := fmt.Sprintf(`{"size": %d, "type": "text/plain", "sha256": "%x"}`, len(u.Content), sha256.Sum256([]byte(u.Content)))
	s.call(t, token, "POST", u.Conversation+"/media", file, &ticket)
	for _, step := range []struct {
		method, body string
		offset       int
	}{{"HEAD", "", u.Offset}, {"PATCH", u.Content[u.Offset:], len(u.Content)}} {
		r, err := http.NewRequestWithContext(t.Context(), step.method, s.URL()+ticket.URL, strings.NewReader(step.body))
		must(t, err)
		r.Header.Set("Content-Type", "application/offset+octet-stream")
		r.Header.Set("Upload-Offset", strconv.Itoa(u.Offset))
		response, err := server.Web.Do(r)
		must(t, err)
		must(t, response.Body.Close())
		if got := response.Header.Get("Upload-Offset"); got != strconv.Itoa(step.offset) {
			t.Fatalf("%s of the unfinished upload: status %d and offset %q, want %d", step.method, response.StatusCode, got, step.offset)
		}
	}
	s.call(t, token, "POST", u.Conversation+"/messages", `{"kind": "document", "data": "e30=", "media": ["`+ticket.Media+`"]}`, new(any))
	if got := s.download(t, token, u.Conversation+"/media/"+ticket.Media); got != u.Content {
		t.Errorf("the resumed upload has the content %q, want %q", got, u.Content)
	}
}
