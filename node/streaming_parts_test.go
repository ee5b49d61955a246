package node

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/wire"
)

func TestFloodOfAppendsIsMerged(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), func(c *Config) {
		c.Gateway.RequestsPerSecond, c.Gateway.UserRequestsPerSecond, c.Cluster.StreamTimeout = 1<<20, 1<<20, time.Hour
	})
	ann, bob := connect(t, n, "ann", wire.Binary), connect(t, n, "bob", wire.Binary)
	room := ann.groupOf("bob")
	bob.watch(room)
	for i, part := range []string{"", "ö"} {
		r, began := ann.startReply(room, uint32(i+1)), time.Now()
		want := "begin " + strings.Repeat(part, 1000) + " end"
		size := ann.gets(r.add(0, "begin "), parley.OK).Appended.Size
		for range 1000 {
			size = ann.gets(r.add(int(size), part), parley.OK).Appended.Size
		}
		ann.gets(r.add(int(size), " end"), parley.OK)

		text, parts := make([]byte, len(want)), 0
		for received := 0; received < len(want); parts++ { // parts can arrive out of order
			p := bob.await("a part", func(m *wire.ServerMessage) bool { return m.TextPart.GetSeq() == r.seq }).TextPart
			received += copy(text[p.Offset:], p.Text)
		}
		if string(text) != want {
			t.Errorf("appending %q: the watcher has %q", part, text)
		}
		if most := 10 + int(time.Since(began)/(50*time.Millisecond)); parts > most {
			t.Errorf("appending %q: the watcher got %d parts, want at most %d", part, parts, most)
		}
	}
}

func TestSurrogatePairIsJoinedOverAppends(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), func(c *Config) { c.Cluster.StreamTimeout = time.Hour })
	key, err := auth.CreateAPIKey(n.config.Data, "test", 0, auth.ScopeMessages)
	if err != nil {
		t.Fatal(err)
	}
	ann := connect(t, n, "ann", wire.Binary)
	room := ann.groupOf()
	for i, c := range []struct {
		parts []string // in JSON
		want  string
	}{
		{[]string{`hi \ud83d`, `\ude00 ok`}, "hi 😀 ok"},
		{[]string{`\uD83D`, ``, `\uDE00\ud83c`, `\udf55`}, "😀🍕"},
		{[]string{`\ud83d\ude00`, `\\ud83d`, `\ufffd`}, "😀\\ud83d\ufffd"},
	} {
		r := ann.startReply(room, uint32(i+1))
		path := fmt.Sprint("POST /admin/conversations/", parley.ConversationID(room), "/replies/", r.seq, "/append")
		var state struct{ Size int }
		for _, part := range c.parts {
			body := fmt.Sprintf(`{"offset":%d,"text":"%s"}`, state.Size, part)
			askHTTP(t, n, key, path, body)
			if retry := askHTTP(t, n, key, path, body); json.Unmarshal(retry, &state) != nil {
				t.Fatalf("%s: %s", body, retry)
			}
		}
		if got := ann.gets(r.get(), parley.OK).TextPart.Text; got != c.want || state.Size != len(c.want) {
			t.Errorf("%s: the text is %q with the size %d, want %q", c.parts, got, state.Size, c.want)
		}
	}
}
