package migrate_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/test/strict"
)

// service models the chat service that a team leaves.
type service struct {
	random *rand.Rand
	now    time.Time
	users  []string
	chats  []*chat
}

type chat struct {
	export.Conversation
	messages []export.Message
	allowed  map[string][2]int // the range of messages that the service has ever shown to a user
}

func newService(prefix string, seed uint64) *service {
	s := &service{random: rand.New(rand.NewPCG(seed, 0)), now: time.Now().Add(-time.Hour).UTC().Truncate(time.Second)}
	for i := range 8 {
		s.users = append(s.users, fmt.Sprint(prefix, " user/", i))
	}
	for i, kind := range []string{export.Direct, export.Group, export.Group, export.Group, export.Room} {
		c := &chat{allowed: map[string][2]int{}}
		c.ID, c.Kind, c.Messages = fmt.Sprint(prefix, ":chat/", i), kind, fmt.Sprint(i, ".jsonl")
		c.Frozen, c.AdminsSend = i == 1, i >= 3
		c.Members = []export.Member{{User: s.users[0]}, {User: s.users[1]}}
		if kind != export.Direct {
			c.Title, c.Description = fmt.Sprint("Chat ", i), "About it"
			c.Members[0].Role, c.Members = "admin", append(c.Members, export.Member{User: s.users[2]})
		}
		s.chats = append(s.chats, c)
	}
	return s
}

// live adds a period. In each group and room, a member leaves, another joins, and a visitor comes and goes.
func (s *service) live(period int) {
	for step := range 14 {
		for _, i := range s.random.Perm(len(s.chats)) {
			c := s.chats[i]
			s.now = s.now.Add(time.Second)
			author := c.Members[s.random.IntN(len(c.Members))].User
			switch {
			case c.Kind == export.Direct:
			case step == 3 || step == 7:
				author = s.users[3+2*period+step/7]
				m := export.Member{User: author}
				if i == 2 {
					m.HistoryFrom = s.now
					c.allowed[author] = [2]int{len(c.messages), 0}
				}
				c.Members = append(c.Members, m)
			case step == 5:
				c.Members, author = c.Members[:2], s.users[0]
			}
			s.write(c, author, step == 3)
			for j := range c.Members {
				if m := &c.Members[j]; m.User == author || step == 0 || s.random.IntN(6) == 0 {
					m.ReadAt = s.now
				}
			}
		}
	}
}

func (s *service) write(c *chat, author string, withFile bool) {
	n := len(c.messages)
	m := export.Message{ID: fmt.Sprint("m", n), From: author, At: s.now, Text: fmt.Sprint("m", n), Pinned: s.random.IntN(8) == 0}
	if first := c.allowed[author][0]; first < n {
		switch earlier := c.messages[first+s.random.IntN(n-first)]; {
		case s.random.IntN(3) == 0 && earlier.Thread == "":
			m.Thread, m.ThreadOnly = earlier.ID, s.random.IntN(4) > 0
		case s.random.IntN(5) == 0:
			m.ReplyTo = earlier.ID
		}
	}
	if withFile {
		m.Files = []export.File{{Path: fmt.Sprint("files/", n, ".txt")}}
	}
	c.messages = append(c.messages, m)
	if liked := &c.messages[s.random.IntN(n+1)]; s.random.IntN(3) == 0 && len(liked.Reactions) < 2 {
		liked.Reactions = append(liked.Reactions, export.Reaction{User: s.users[len(liked.Reactions)], Emoji: "👍"})
	}
	for _, member := range c.Members {
		c.allowed[member.User] = [2]int{c.allowed[member.User][0], n + 1}
	}
}

// export writes the messages newest first. A file's content is its path.
func (s *service) export() tree {
	files := tree{}
	for _, user := range s.users {
		files["users.jsonl"] += jsonLines(export.User{ID: user, Name: strings.ToUpper(user)})
	}
	for _, c := range s.chats {
		files["conversations.jsonl"] += jsonLines(c.Conversation)
		for _, m := range slices.Backward(c.messages) {
			files[c.Messages] += jsonLines(m)
			for _, f := range m.Files {
				files[f.Path] = f.Path
			}
		}
	}
	return files
}

// checkPrivacy holds at any moment of a migration.
func (s *service) checkPrivacy(t *testing.T, to *target) {
	defer strict.Check(t)
	for _, c := range s.chats[1:] {
		found := admin.Must(to.api.ListAllConversations(t.Context(), admin.ListAllConversationsQuery{ExternalID: &c.ID}))
		for _, stored := range found.Conversations {
			for _, user := range s.users[2:] {
				allowed := c.messages[c.allowed[user][0]:c.allowed[user][1]]
				for _, m := range to.visible(t, user, stored.ID) {
					if !slices.ContainsFunc(allowed, func(x export.Message) bool { return x.At.Equal(m.Imported) }) {
						t.Fatalf("%s can read %s in %s", user, m.Text+m.Caption, c.ID)
					}
				}
			}
		}
	}
}

// check compares each user's list and messages with the service. It returns the last sequences, which count system messages too.
func (s *service) check(t *testing.T, to *target) (last []int64) {
	s.checkPrivacy(t, to)
	chats := slices.SortedFunc(slices.Values(s.chats), func(a, b *chat) int {
		return b.messages[len(b.messages)-1].At.Compare(a.messages[len(a.messages)-1].At)
	})
	for _, user := range s.users {
		list := admin.Must(to.api.InspectList(t.Context(), user, admin.InspectListQuery{})).Conversations
		for _, c := range chats {
			i := slices.IndexFunc(c.Members, func(m export.Member) bool { return m.User == user })
			if i < 0 {
				continue
			}
			if len(list) == 0 || list[0].Title != c.Title {
				t.Fatalf("%s has %s in their list, want %q next", user, jsonLines(list...), c.Title)
			}
			c.checkEntry(t, &c.Members[i], &list[0])
			c.checkMessages(t, to, user, list[0].ID)
			last, list = append(last, list[0].Last), list[1:]
		}
		if len(list) > 0 {
			t.Errorf("%s is still in %s", user, list[0].Title)
		}
	}
	return last
}

func (c *chat) checkEntry(t *testing.T, member *export.Member, got *admin.Conversation) {
	var unread, total int64
	for _, m := range c.messages {
		if m.At.After(member.ReadAt) {
			total++
			if !m.ThreadOnly || c.Kind == export.Room {
				unread++
			}
		}
	}
	const format = "%d unread, %d with threads, %s, frozen %t, sends %t"
	sends := !c.Frozen && (!c.AdminsSend || member.Role == "admin")
	want := fmt.Sprintf(format, unread, total, cmp.Or(member.Role, "member"), c.Frozen, sends)
	frozen := got.Controls != nil && got.Controls.Frozen
	if got := fmt.Sprintf(format, got.Unread, got.TotalUnread, got.Role, frozen, slices.Contains(got.May, "send")); got != want {
		t.Errorf("%s in %s: %s, want %s", member.User, c.ID, got, want)
	}
}

func (c *chat) checkMessages(t *testing.T, to *target, user, id string) {
	defer strict.Check(t)
	names := map[int64]string{}
	for _, m := range to.visible(t, c.Members[0].User, id) {
		names[m.Seq] = m.Text + m.Caption
	}
	var got, want string
	for _, m := range to.visible(t, user, id) {
		reactions := int64(0)
		for _, r := range m.Reactions {
			reactions += r.Count
		}
		got += fmt.Sprintln(names[m.Seq], m.From, m.Imported.Unix(), names[m.ReplyTo], names[m.Thread], m.ThreadOnly, m.Pinned, reactions)
		for _, media := range m.Media {
			got += to.download(t, id, media)
		}
		if !m.Silent {
			t.Errorf("%s in %s can notify devices", names[m.Seq], c.ID)
		}
	}
	for _, m := range c.messages[c.allowed[user][0]:] {
		m.ReplyTo = cmp.Or(m.ReplyTo, m.Thread)
		if c.Kind == export.Room {
			m.Thread, m.ThreadOnly = "", false
		}
		want += fmt.Sprintln(m.Text, m.From, m.At.Unix(), m.ReplyTo, m.Thread, m.ThreadOnly, m.Pinned, len(m.Reactions))
		for _, f := range m.Files {
			want += f.Path
		}
	}
	if got != want {
		t.Fatalf("%s reads in %s:\n%s\nwant:\n%s", user, c.ID, got, want)
	}
}
