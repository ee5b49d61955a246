package migrate_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate"
	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/test/strict"
)

func (s *target) exportOptions(dir string) migrate.ExportOptions {
	return migrate.ExportOptions{Dir: dir, URL: s.URL(), Key: s.key, Progress: func(string, uint64, uint64) {}}
}

func (s *target) exportTenant(t *testing.T) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "export")
	_, err := migrate.ExportTenant(t.Context(), s.exportOptions(dir))
	check(t, err)
	return dir
}

func readLines[T any](t *testing.T, dir, name string) (lines []T) {
	for line := range strings.Lines(readFile(t, filepath.Join(dir, name))) {
		var record T
		check(t, json.Unmarshal([]byte(line), &record))
		lines = append(lines, record)
	}
	return lines
}

// checkFiles looks for the canary in every file and in the bodies that are in base64, and for anonymous voters.
// It also checks that the files are private.
func checkFiles(t *testing.T, dir string) {
	t.Helper()
	check(t, filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if mode := admin.Must(os.Stat(path)).Mode(); mode.Perm()&0o077 != 0 && runtime.GOOS != "windows" {
			t.Errorf("%s has the mode %v", path, mode)
		}
		if err != nil || e.IsDir() {
			return err
		}
		for line := range bytes.Lines(admin.Must(os.ReadFile(path))) {
			var m export.Message
			_ = json.Unmarshal(line, &m) // other lines have no body
			if bytes.Contains(slices.Concat(line, m.Data, cmp.Or(m.Body, &export.Body{}).Data), []byte(canary)) {
				t.Errorf("%s has the canary: %q", path, line)
			}
			if m.Poll != nil && len(m.Poll.Votes) > 0 && bytes.Contains(m.Card, []byte(`"anonymous":true`)) {
				t.Errorf("%s names anonymous voters: %q", path, line)
			}
		}
		return nil
	}))
}

// nameOf names a conversation in the same way on both servers.
func nameOf(c *export.Conversation) string {
	if c.Kind == export.Direct {
		return c.Members[0].User + " and " + c.Members[1].User
	}
	return c.ID
}

// normalised returns an export's records without what a server assigns. Messages are numbered from 1, a member's ranges
// become lists of those numbers, and a file's content replaces its path.
func normalised(t *testing.T, dir string) map[string]string {
	records := map[string]string{}
	inline := func(f *export.File) {
		if f != nil && f.Path != "" {
			f.Path = readFile(t, filepath.Join(dir, f.Path))
		}
	}
	for _, u := range readLines[export.User](t, dir, "users.jsonl") {
		inline(u.PictureFile)
		records["user "+u.ID] = jsonLines(u)
	}
	for _, c := range readLines[export.Conversation](t, dir, "conversations.jsonl") {
		name, numbers := nameOf(&c), map[string]string{}
		var seqs []int64
		for i, m := range readLines[export.Message](t, dir, c.Messages) {
			numbers[m.ID], seqs = fmt.Sprint(i+1), append(seqs, m.Seq)
			m.ID, m.ReplyTo, m.Thread, m.Seq = numbers[m.ID], numbers[m.ReplyTo], numbers[m.Thread], 0
			if !m.ExpiresAt.IsZero() {
				m.ExpiresAt = m.At
			}
			for j := range m.Files {
				inline(&m.Files[j])
			}
			records[fmt.Sprintf("%s, message %4d", name, i+1)] = jsonLines(m)
		}
		numbered := func(ranges, except export.Ranges) (list []int) {
			for i, seq := range seqs {
				if ranges.Has(seq) && !except.Has(seq) {
					list = append(list, i+1)
				}
			}
			return list
		}
		for _, m := range c.Members {
			read, _ := slices.BinarySearch(seqs, *cmp.Or(m.ReadTo, new(int64))+1)
			for read > 0 && m.Gaps.Has(seqs[read-1]) {
				read--
			}
			limits := fmt.Sprintln("read", read, "gaps", numbered(m.Gaps, nil), "hidden", numbered(m.Hidden, m.Gaps))
			m.ReadTo, m.Gaps, m.Hidden = nil, nil, nil
			records[name+", member "+m.User] = limits + jsonLines(m)
		}
		inline(c.PictureFile)
		c.ID, c.Messages, c.Members = "", "", nil
		records[name] = jsonLines(c)
	}
	return records
}

func checkAgree(t *testing.T, first, second map[string]string) {
	t.Helper()
	defer strict.Check(t)
	keys, shown := slices.AppendSeq(slices.Collect(maps.Keys(first)), maps.Keys(second)), 0
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		if first[key] != second[key] && shown < 10 {
			t.Errorf("%s:\n%sbut then\n%s", key, first[key], second[key])
			shown++
		}
	}
}

// fact is something that a user can read.
type fact struct{ user, conversation, what string }

// readable returns what users read, by the route of one user's export. Each fact says whether it is a message.
func (s *target) readable(t *testing.T, users []string) map[fact]bool {
	facts := map[fact]bool{}
	for _, user := range users {
		name, leftChannel := "", false
		for line, err := range s.api.ExportUser(t.Context(), user) {
			check(t, err)
			if c := line.Conversation; c != nil {
				found, _ := s.api.InspectConversation(t.Context(), c.ID) // it may be deleted
				name, leftChannel = cmp.Or(found.ExternalID, c.ID), c.Left && found.Kind == "channel"
				if c.Peer != nil && c.Peer.User != "" {
					name = min(user, c.Peer.User) + " and " + max(user, c.Peer.User)
				}
			}
			m := line.Message
			if m == nil || m.Event != nil || m.Deleted || (leftChannel && m.From == user) { // only their export still has those
				continue
			}
			words := m.Text + m.Caption
			facts[fact{user, name, words}] = true
			for _, r := range m.Reactions {
				for _, by := range r.Users {
					facts[fact{user, name, words + r.Emoji + by}] = false
				}
			}
			for i, option := range cmp.Or(m.Poll, &admin.PollResult{}).Options {
				for _, by := range option.Users {
					facts[fact{user, name, fmt.Sprint(words, " vote ", i, by)}] = false
				}
			}
			if m.Pinned {
				facts[fact{user, name, words + " is pinned"}] = false
			}
		}
	}
	return facts
}

// checkAccess requires that nobody reads more or less, except for a cause that the export lists.
func checkAccess(t *testing.T, dir string, before, after map[fact]bool) {
	t.Helper()
	defer strict.Check(t)
	names, members, listed := map[string]string{}, map[fact]bool{}, map[string]string{}
	for _, c := range readLines[export.Conversation](t, dir, "conversations.jsonl") {
		names[c.ID] = nameOf(&c)
		for _, m := range c.Members {
			members[fact{m.User, nameOf(&c), ""}] = !m.Banned
		}
	}
	for _, line := range readLines[struct{ Conversation, What string }](t, dir, export.LeftOutFile) {
		listed[names[line.Conversation]] += line.What
	}
	for f := range after {
		if _, could := before[f]; !could {
			t.Errorf("only after the load: %+v", f)
		}
	}
	for f, isMessage := range before {
		cause := "edited during a block"
		switch {
		case !isMessage, after[f], strings.Contains(f.what, canary):
			continue
		case !members[fact{f.user, f.conversation, ""}]:
			cause = "former members"
		case f.what == "":
			cause = "encrypted"
		}
		if !strings.Contains(listed[f.conversation], cause) {
			t.Errorf("only before the load, and not listed: %+v", f)
		}
	}
}

// checkStopped requires that a stopped load shows nobody a message of a group or direct conversation that they never had.
func checkStopped(t *testing.T, dir string, before, during map[fact]bool) {
	t.Helper()
	defer strict.Check(t)
	rooms, hidden := map[string]bool{}, map[fact]bool{}
	for _, c := range readLines[export.Conversation](t, dir, "conversations.jsonl") {
		rooms[c.ID] = c.Kind == export.Room
		for _, m := range readLines[export.Message](t, dir, c.Messages) {
			for _, member := range c.Members {
				if member.Hidden.Has(m.Seq) && !member.Gaps.Has(m.Seq) {
					hidden[fact{member.User, nameOf(&c), m.Text}] = true
				}
			}
		}
	}
	for f, isMessage := range during {
		if isMessage && !before[f] && !hidden[f] && !rooms[f.conversation] {
			t.Errorf("only while the load is stopped: %+v", f)
		}
	}
}
