package node

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// annotatedGroup is a group of ann, who owns it, bob and cem.
type annotatedGroup struct {
	*restoreWorld
	id      []byte
	users   map[string]*device
	numbers map[string]uint32
}

func newAnnotatedGroup(w *restoreWorld) *annotatedGroup {
	g := &annotatedGroup{restoreWorld: w, users: map[string]*device{}, numbers: map[string]uint32{}}
	g.connect()
	g.id = g.ask("ann", &wire.Request{Create: &wire.Create{Title: "group", Members: []string{"bob", "cem"}}}).State.Conversation
	return g
}

func (g *annotatedGroup) connect() {
	clear(g.numbers)
	for _, name := range []string{"ann", "bob", "cem"} {
		g.users[name] = connect(g.t, g.server, name, wire.Binary)
	}
}

func (g *annotatedGroup) disconnect() {
	for _, d := range g.users {
		_ = d.conn.Close() // the server need not wait for it
	}
}

func (g *annotatedGroup) ask(user string, q *wire.Request) *wire.ServerMessage {
	g.t.Helper()
	m := g.users[user].ask(q)
	if m.Error != nil {
		g.t.Fatalf("%s: %v: %v", user, q, m.Error)
	}
	// The next read reuses the memory of the reply's strings.
	b, err := m.MarshalVT()
	g.check(err)
	kept := &wire.ServerMessage{}
	g.check(kept.UnmarshalVT(b))
	return kept
}

func (g *annotatedGroup) sending(user string, q *wire.Send) *wire.Request {
	q.Conversation, q.Stream, q.Number, q.Kind = g.id, g.users[user].conn.Welcome().Stream, g.numbers[user]+1, wire.Kind_KIND_TEXT
	return &wire.Request{Send: q}
}

func (g *annotatedGroup) send(user string, q *wire.Send) uint64 {
	g.t.Helper()
	seq := g.ask(user, g.sending(user, q)).Sent.Seq
	g.numbers[user]++
	return seq
}

func (g *annotatedGroup) annotating(seq uint64, kind wire.AnnotationType, value ...byte) *wire.Request {
	return &wire.Request{Annotate: &wire.Annotate{Conversation: g.id, Seq: seq, Type: kind, Value: value}}
}

func anonymousPollCard(text string) string {
	return fmt.Sprintf(`{"type":"poll","question":%q,"options":["no",%q],"anonymous":true}`, text, text)
}

// fill has bob send an anonymous poll and a reply with a link preview, which have the marker in each text. cem votes, and
// ann pins the poll and has the reply unread.
func (g *annotatedGroup) fill(marker string) (poll, reply uint64) {
	poll = g.send("bob", &wire.Send{Text: marker, Card: anonymousPollCard(marker)})
	link := "https://news.example/" + marker
	card := fmt.Sprintf(`{"type":"link","url":%q,"title":%q}`, link, marker)
	reply = g.send("bob", &wire.Send{Text: link, Card: card, Thread: poll, ThreadOnly: true, Mentions: []string{"ann"}})
	g.ask("cem", g.annotating(poll, wire.AnnotationType_ANNOTATION_VOTE, 2, 0))
	g.ask("ann", g.annotating(poll, wire.AnnotationType_ANNOTATION_PIN, 1))
	return poll, reply
}

// view returns a user's pins and unread threads, and one thread with its root.
func (g *annotatedGroup) view(user string, root uint64) *wire.ServerMessage {
	s := g.ask(user, &wire.Request{State: &wire.GetState{Conversation: g.id}}).State
	page := g.ask(user, &wire.Request{Thread: &wire.GetThread{Conversation: g.id, Root: root}}).ThreadPage
	return &wire.ServerMessage{State: &wire.State{Pins: s.Pins, Threads: s.Threads, Unread: s.Unread}, ThreadPage: page}
}

func TestRestoreKeepsThreadsPinsAndVotes(t *testing.T) {
	t.Parallel()
	for shards, name := range map[int]string{0: "standalone", 2: "two shards"} {
		t.Run(name, func(t *testing.T) {
			if shards > 0 {
				testenv.LongOnly(t)
			}
			t.Parallel()
			w := newRestoreWorld(t)
			dir, stop := w.serve(shards)
			g := newAnnotatedGroup(w)
			poll, _ := g.fill(keptMarker)
			want := map[string]*wire.ServerMessage{"ann": g.view("ann", poll), "cem": g.view("cem", poll)}
			saved := w.backUp(dir)
			g.send("cem", &wire.Send{Text: "lost", Thread: poll, ThreadOnly: true})
			g.ask("bob", g.annotating(poll, wire.AnnotationType_ANNOTATION_CLOSED, 1))
			g.disconnect()
			stop()

			w.restore(saved, backup.RestoreOptions{})
			g.connect()
			for user := range want {
				if got := g.view(user, poll); !proto.Equal(got, want[user]) {
					t.Errorf("%s sees %v, want %v", user, got, want[user])
				}
			}
			g.ask("ann", g.annotating(poll, wire.AnnotationType_ANNOTATION_VOTE, 1, 0))
			g.send("cem", &wire.Send{Text: "again", Thread: poll, ThreadOnly: true})
			if got := g.view("ann", poll); len(got.State.Pins) != 1 || len(got.State.Threads) != 1 || got.State.Threads[0].Unread != 2 {
				t.Errorf("ann sees %v, want a pin and two unread replies", got.State)
			}
		})
	}
}

func TestPollsRepliesAndPreviewsLeaveTheDisk(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"deletion", "expiry", "erasure", "deletion of the group"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			var ahead atomic.Int64
			w, dir := newRestoreWorld(t), t.TempDir()
			n := start(t, dir, func(c *Config) {
				eraseSoon(c)
				c.Chat.Engine.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
			})
			w.server = n
			w.createKey(dir)
			g := newAnnotatedGroup(w)
			g.ask("ann", &wire.Request{Describe: &wire.Describe{Conversation: g.id, Timer: new(uint32(3600))}})
			poll, reply := g.fill(deletedMarker)
			w.check(n.service.Engine().Checkpoint(t.Context()))
			testenv.Eventually(t, "the marker on the disk", func() bool { return len(filesContaining(t, dir, deletedMarker)) > 0 })
			switch how {
			case "deletion":
				both := []*wire.SeqRange{{From: poll, To: reply}}
				g.ask("bob", &wire.Request{Delete: &wire.Delete{Conversation: g.id, ForEveryone: true, Ranges: both}})
			case "expiry":
				ahead.Store(int64(2 * time.Hour))
			case "erasure":
				w.must(w.key, "DELETE /admin/users/bob?messages=true", "")
			default:
				w.must(w.key, "DELETE /admin/conversations/"+parley.ConversationID(g.id).String(), "")
			}
			testenv.Eventually(t, "the marker to be erased", func() bool { return len(filesContaining(t, dir, deletedMarker)) == 0 })
			if badge := g.ask("ann", &wire.Request{Badge: &wire.GetBadge{}}).Badge; proto.Size(badge) > 0 {
				t.Errorf("the badge is %v", badge)
			}
		})
	}
}

// exported returns a message's line in a user's export.
func (g *annotatedGroup) exported(user string, seq uint64) string {
	_, lines := g.try(g.key, "GET /admin/users/"+user+"/export", "")
	for line := range strings.Lines(lines) {
		var x struct{ Message struct{ Seq uint64 } }
		g.check(json.Unmarshal([]byte(line), &x))
		if x.Message.Seq == seq {
			return line
		}
	}
	g.t.Fatalf("the export of %s lacks message %d: %s", user, seq, lines)
	return ""
}

func TestExportHasRepliesAndOnlyTheOwnVote(t *testing.T) {
	t.Parallel()
	w := newRestoreWorld(t)
	w.serve(0)
	g := newAnnotatedGroup(w)
	poll, reply := g.fill(keptMarker)
	const choice = `"mine":true`
	if line := g.exported("ann", reply); !strings.Contains(line, `"thread_only":true`) || !strings.Contains(line, `"type":"link"`) {
		t.Errorf("the reply is exported as %s", line)
	}
	if line := g.exported("ann", poll); strings.Contains(line, "cem") || strings.Contains(line, choice) {
		t.Errorf("another user's export has the anonymous vote: %s", line)
	}
	if line := g.exported("cem", poll); !strings.Contains(line, choice) {
		t.Errorf("the voter's export lacks the vote: %s", line)
	}
}
