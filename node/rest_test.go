package node

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// askHTTP sends a request that must succeed: "GET /path" below /v1.
func askHTTP(t *testing.T, n *Node, token, what, body string) []byte {
	t.Helper()
	method, path, _ := strings.Cut(what, " ")
	q, err := http.NewRequestWithContext(t.Context(), method, n.URL()+"/v1"+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	q.Header.Set("Authorization", "Bearer "+token)
	r, err := http.DefaultClient.Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Body.Close() }()
	b, _ := io.ReadAll(r.Body)
	if r.StatusCode >= 300 {
		t.Fatalf("%s: %d %s", what, r.StatusCode, b)
	}
	return b
}

// A file that was sent over HTTP alone is there for whoever reads the message, and stays as
// long as the message does.
func TestPicturesOverHTTP(t *testing.T) {
	var later atomic.Int64
	n := start(t, t.TempDir(), func(c *Config) {
		c.Media.Now = func() time.Time { return time.Now().Add(time.Duration(later.Load())) }
	})
	_, ann := askToken(t, n, "application/json", `{"user":"ann"}`)
	_, bob := askToken(t, n, "application/json", `{"user":"bob"}`)
	askHTTP(t, n, bob, "GET /badge", "")
	var group struct{ ID string }
	into := func(b []byte, v any) {
		t.Helper()
		if err := json.Unmarshal(b, v); err != nil {
			t.Fatal(err)
		}
	}
	into(askHTTP(t, n, ann, "POST /conversations", `{"kind":"group","title":"x","members":["bob"]}`), &group)
	files := "/conversations/" + group.ID + "/media"
	var up, down struct{ Media, URL string }
	for _, key := range []string{"", `,"stream":"77","number":1`} {
		file := append(fileOver(), key...)
		into(askHTTP(t, n, ann, "POST "+files, fmt.Sprintf(`{"size":%d,"type":"image/gif","sha256":"%x"}`, len(file), sha256.Sum256(file))), &up)
		if status, _, b := do(t, "PUT", n.URL()+up.URL, file, ""); status != http.StatusCreated {
			t.Fatalf("put: %d %s", status, b)
		}
		askHTTP(t, n, ann, "POST /conversations/"+group.ID+"/messages", `{"kind":"image","data":"e30=","media":["`+up.Media+`"]`+key+`}`)
		into(askHTTP(t, n, bob, "GET "+files+"/"+up.Media, ""), &down)
		if status, _, b := do(t, "GET", n.URL()+down.URL, nil, ""); status != http.StatusOK || !bytes.Equal(b, file) {
			t.Errorf("fetched: %d with %d bytes", status, len(b))
		}
	}
	later.Store(int64(2 * time.Hour))
	for _, message := range []string{"2", "3"} {
		askHTTP(t, n, ann, "DELETE /conversations/"+group.ID+"/messages/"+message+"?everyone=true", "")
	}
	if left := n.Stats().Media.Files; left != 0 {
		t.Errorf("of deleted messages %d files are left", left)
	}
}

// What is done over HTTP is told to sockets at once, and who is erased has none.
func TestRequestsOverHTTPReachSockets(t *testing.T) {
	dir := t.TempDir()
	n := start(t, dir, nil)
	key, err := auth.CreateAPIKey(dir, "test", 0, auth.Scopes...)
	if err != nil {
		t.Fatal(err)
	}
	ask := func(token, what, body string) []byte { return askHTTP(t, n, token, what, body) }
	phone, laptop := connect(t, n, "ann", wire.Binary), connect(t, n, "ann", wire.JSON)
	phone.ask(&wire.Request{Profiles: &wire.GetProfiles{}}) // she is there
	laptop.ask(&wire.Request{Profiles: &wire.GetProfiles{}})

	_, ann := askToken(t, n, "application/json", `{"user":"ann"}`)
	ask(ann, "PATCH /profile", `{"name":"Ann"}`)
	for _, d := range []*device{phone, laptop} {
		d.await("her profile", func(m *wire.ServerMessage) bool {
			return m.ReplyTo == 0 && m.Profiles != nil && m.Profiles.Profiles[0].Name == "Ann"
		})
	}
	time.Sleep(time.Second) // until the server has looked at its keys again
	ask(key, "POST /admin/messages", `{"from":"news","users":["ann"],"text":"hello"}`)
	phone.await(strict.Marker+"the message", func(m *wire.ServerMessage) bool {
		return m.Message != nil && m.Message.Text == "hello" && m.Message.From == "news"
	})

	var erased struct{ Cursor string }
	if err := json.Unmarshal(ask(key, "DELETE /admin/users/ann", ""), &erased); err != nil || erased.Cursor != "" {
		t.Errorf("%+v, %v", erased, err)
	}
	for _, d := range []*device{phone, laptop} {
		giveUp := time.AfterFunc(late, func() { t.Error("a socket of hers stays open"); _ = d.conn.Close() })
		for err = nil; err == nil; {
			_, err = d.conn.Read()
		}
		giveUp.Stop()
	}
}
