package compat

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/strict"
)

// TestReleasedMigration finishes a migration that a release stopped halfway. The command keeps no state, so it must
// read the same source as the release did, and recognise what the release has stored.
func TestReleasedMigration(t *testing.T) {
	t.Parallel()
	for _, release := range releasesFrom("0.6.0") {
		t.Run(release, func(t *testing.T) {
			dir, want := unpack(t, release, "migration")
			m := &migration{dir: dir, key: want.Key, subjects: readUserMap(t, dir), api: serve(t, dir)}
			conversations := readLines[sourceConversation](t, filepath.Join(dir, "source", "conversations.jsonl"))
			m.checkUnfinished(t, conversations)

			for range 2 { // the second run must add nothing
				report := run(t, dir, "admin", "migrate", "--from", "parley", "source", "--users", "users.csv", "--url", m.URL(), "--key", m.key)
				if strings.Contains(report, "ignored") {
					t.Errorf("a part of the released source is ignored:\n%s", report)
				}
				for _, c := range conversations {
					m.checkFinished(t, c)
				}
			}
			must(t, m.Stop())
			run(t, dir, "verify", "data")
		})
	}
}

// migration is an unpacked fixture of record-migration.mjs, and its server.
type migration struct {
	*api
	dir, key string
	subjects map[string]string // by the source's user ID
}

type sourceConversation struct{ ID, Kind, Messages string }

// migratedMessage is what the test compares of a message.
type migratedMessage struct {
	From, Text, Data, File string
	At                     time.Time
	RefersTo               int // the position of the quoted message or of the thread's root, from 1
	Reactions              int
	Pinned                 bool
}

// checkUnfinished requires that the release has left one conversation out, and has stored only the start of the others.
func (m *migration) checkUnfinished(t *testing.T, conversations []sourceConversation) {
	absent := 0
	for _, c := range conversations {
		stored, all := len(m.stored(t, c)), len(m.source(t, c))
		if stored == 0 {
			absent++
		} else if stored < all/3 || stored > all*2/3 {
			t.Fatalf("%s: the fixture has %d of %d messages, want about half", c.ID, stored, all)
		}
	}
	if absent != 1 {
		t.Fatalf("the fixture lacks %d of %d conversations, want one", absent, len(conversations))
	}
}

// checkFinished requires every message once, in the source's order.
func (m *migration) checkFinished(t *testing.T, c sourceConversation) {
	defer strict.Check(t)
	got, want := m.stored(t, c), m.source(t, c)
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Fatalf("%s: message %d is %+v, want %+v", c.ID, i+1, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		t.Fatalf("%s has %d messages, want %d", c.ID, len(got), len(want))
	}
}

// source returns the messages of a conversation's file, which is sorted by time.
func (m *migration) source(t *testing.T, c sourceConversation) (messages []migratedMessage) {
	type line struct {
		ID, Thread       int
		ReplyTo          int `json:"reply_to"`
		From, Text, Data string
		At               time.Time
		Files            []struct{ Path string }
		Reactions        []any
		Pinned, Deleted  bool
	}
	positions := make(map[int]int)
	for _, l := range readLines[line](t, filepath.Join(m.dir, "source", c.Messages)) {
		if l.Deleted {
			continue
		}
		message := migratedMessage{
			From: m.subjects[l.From], Text: l.Text, Data: l.Data, At: l.At.UTC(),
			RefersTo: positions[cmp.Or(l.Thread, l.ReplyTo)], Reactions: len(l.Reactions), Pinned: l.Pinned,
		}
		for _, f := range l.Files {
			content, err := os.ReadFile(filepath.Join(m.dir, "source", f.Path))
			must(t, err)
			message.File += string(content)
		}
		messages = append(messages, message)
		positions[l.ID] = len(messages)
	}
	return messages
}

// storedMessage is a message in the REST API.
type storedMessage struct {
	Seq, Thread                     int
	ReplyTo                         int `json:"reply_to"`
	From, Kind, Text, Caption, Data string
	Imported                        time.Time
	Media                           []string
	Reactions                       []struct{ Count int }
	Pinned                          bool
}

// stored returns the server's messages of a conversation, without the system messages.
func (m *migration) stored(t *testing.T, c sourceConversation) (messages []migratedMessage) {
	path := m.pathOf(t, c)
	if path == "" {
		return nil
	}
	var page struct {
		Messages []storedMessage
		To, Last int
	}
	m.call(t, m.key, "GET", path+"/messages?after=0&limit=100", "", &page)
	if page.To != page.Last {
		t.Fatalf("%s: one page has only %d of %d messages", c.ID, page.To, page.Last)
	}
	positions := make(map[int]int)
	for _, s := range slices.DeleteFunc(page.Messages, func(s storedMessage) bool { return s.Kind == "system" }) {
		message := migratedMessage{
			From: s.From, Text: cmp.Or(s.Text, s.Caption), At: s.Imported.UTC(),
			RefersTo: positions[cmp.Or(s.Thread, s.ReplyTo)], Pinned: s.Pinned,
		}
		if len(s.Media) == 0 { // otherwise it describes the files
			message.Data = s.Data
		}
		for _, id := range s.Media {
			message.File += m.download(t, m.key, path+"/media/"+id)
		}
		for _, r := range s.Reactions {
			message.Reactions += r.Count
		}
		messages = append(messages, message)
		positions[s.Seq] = len(messages)
	}
	return messages
}

// pathOf returns the path of a conversation in the admin API, or "" if the server lacks it.
func (m *migration) pathOf(t *testing.T, c sourceConversation) string {
	const all = "/v1/admin/conversations"
	if c.Kind == "direct" { // it has no external ID
		var list struct{ Conversations []struct{ ID string } }
		m.call(t, m.key, "GET", all+"?kind=direct", "", &list)
		if len(list.Conversations) != 1 {
			t.Fatalf("the server has %d direct conversations, want one", len(list.Conversations))
		}
		return all + "/" + list.Conversations[0].ID
	}
	path := fmt.Sprint(all, "/external:", c.ID)
	if status, _ := request(t, m.key, "GET", m.URL()+path, ""); status == http.StatusNotFound {
		return ""
	}
	return path
}

func readUserMap(t *testing.T, dir string) map[string]string {
	text, err := os.ReadFile(filepath.Join(dir, "users.csv"))
	must(t, err)
	subjects := make(map[string]string)
	for _, row := range strings.Fields(string(text)) {
		id, subject, _ := strings.Cut(row, ",")
		subjects[id] = subject
	}
	return subjects
}

// readLines decodes a JSON Lines file.
func readLines[T any](t *testing.T, path string) (records []T) {
	text, err := os.ReadFile(path)
	must(t, err)
	for line := range bytes.Lines(text) {
		var record T
		must(t, json.Unmarshal(line, &record))
		records = append(records, record)
	}
	return records
}
