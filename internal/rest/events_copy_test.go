package rest

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/testenv"
)

// TestCopyFromEventsEqualsTheAdminAPI makes random requests, reads the feed at random moments,
// and compares the copy that it builds with the admin API. PARLEY_SEED selects one run.
func TestCopyFromEventsEqualsTheAdminAPI(t *testing.T) {
	first, last := testenv.Seeds(t, testenv.Depth[uint64](3, 3, 200))
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			p := &randomRequests{server: startWithEvents(t, Options{}), rng: rand.New(rand.NewPCG(seed, 0))}
			c := &eventCopy{users: map[string]*copiedUser{}, conversations: map[string]*copiedConversation{}}
			for range 5 {
				for range 100 {
					if p.step(); p.rng.IntN(30) == 0 {
						c.catchUp(p.server)
					}
				}
				c.catchUp(p.server)
				got, want := c.view(), adminView(p.server, c)
				for _, line := range got {
					if !slices.Contains(want, line) {
						t.Errorf("only the copy has      %s", line)
					}
				}
				for _, line := range want {
					if !slices.Contains(got, line) {
						t.Errorf("only the admin API has %s", line)
					}
				}
				if t.Failed() {
					return
				}
			}
		})
	}
}

// randomRequests makes requests of users and of the backend. Many are refused.
type randomRequests struct {
	*server
	rng           *rand.Rand
	conversations []*playedConversation
}

type playedConversation struct {
	id      string
	users   []string // who has had a part in it
	lastSeq int
}

func (p *randomRequests) oneOf(choices ...string) string { return choices[p.rng.IntN(len(choices))] }

func (p *randomRequests) user() string { return p.oneOf("ann", "bob", "cem", "dora", "eli") }

// try makes a request as a user, or as the backend for "". It decodes a successful response into out.
func (p *randomRequests) try(by, what, body string, out any) bool {
	token := p.operator
	if by != "" {
		token = p.as(by)
	} else {
		what = strings.Replace(what, " /", " /admin/", 1)
	}
	r := p.ask(token, what, body)
	if r.status >= 500 {
		p.t.Fatalf("%s %s: %d %s", what, body, r.status, r.body)
	}
	if r.status < 300 && out != nil {
		p.check(json.Unmarshal(r.body, out))
	}
	return r.status < 300
}

func (p *randomRequests) step() {
	a, b, text := p.user(), p.user(), fmt.Sprint("text ", p.rng.IntN(1000))
	metadata := p.oneOf(``, `,"metadata":{"n":"`+text+`"}`)
	var made struct{ ID string }
	switch n := p.rng.IntN(100); {
	case n < 3:
		p.try(a, "PATCH /profile", p.oneOf(`{"name":"`+text+`"}`, `{"picture":"`+text+`"}`, `{"name":""}`, `{"hide_reads":true}`), nil)
	case n < 5:
		p.try("", "POST /users", fmt.Sprintf(`{"users":[{"user":%q},{"user":%q,"name":%q}]}`, a, b, text), nil)
	case n < 6:
		p.try("", "DELETE /users/"+a+p.oneOf("", "?messages=true"), "", nil)
	case n < 10: // a block can create a direct conversation that only the blocker has
		if p.try(a, p.oneOf("PUT", "PUT", "DELETE")+" /blocks/"+b, "", nil) {
			x, y := p.identity(a), p.identity(b)
			made.ID = parley.DirectConversation(x.Tenant, x.User, y.User).String()
		}
	case n < 11:
		p.ahead.Add(int64(2 * time.Hour))
		for more := 1; more > 0; {
			var err error
			more, err = p.service.Expire(p.t.Context(), 100, nil)
			p.check(err)
		}
	case n < 16 || len(p.conversations) == 0:
		body := p.oneOf(`"kind":"direct","peer":"`+b+`"`, `"kind":"group","title":"G","members":["`+b+`"]`, `"kind":"channel","title":"C"`)
		if p.rng.IntN(2) == 0 {
			p.try(a, "POST /conversations", "{"+body+metadata+"}", &made)
		} else {
			p.try("", "POST /conversations", `{"as":"`+a+`",`+body+metadata+p.oneOf(``, `,"external_id":"`+text+`"`)+"}", &made)
		}
	default:
		recent := p.conversations[max(len(p.conversations)-6, 0):]
		p.stepIn(recent[p.rng.IntN(len(recent))], text, metadata)
	}
	if made.ID != "" {
		p.conversations = append(p.conversations, &playedConversation{id: made.ID, users: []string{a, b}})
	}
}

func (p *randomRequests) identity(user string) parley.Identity {
	who, err := p.api.known(parley.DefaultTenant, user)
	p.check(err)
	return who
}

func (p *randomRequests) stepIn(c *playedConversation, text, metadata string) {
	by, other, path := p.oneOf(c.users...), p.oneOf(c.users...), " /conversations/"+c.id
	byOrBackend, message := p.oneOf(by, c.users[0], ""), fmt.Sprint(path, "/messages/", max(c.lastSeq-p.rng.IntN(3), 1))
	switch n := p.rng.IntN(100); {
	case n < 25:
		var sent struct{ Seq int }
		body := p.oneOf(`"text":"`+text+`"`, `"kind":"image","data":"e30="`, `"text":"re","reply_to":1,"forwarded":true`,
			`"text":"@","mentions":["`+other+`"]`)
		if p.try(by, "POST"+path+"/messages", "{"+body+metadata+"}", &sent) {
			c.lastSeq = sent.Seq
		}
	case n < 27:
		p.try("", "POST"+path+"/messages",
			fmt.Sprintf(`{"quiet":true,"messages":[{"from":%q,"at":"2020-01-01T00:00:00Z","text":%q}]}`, by, text), nil)
	case n < 35:
		p.try(by, "PATCH"+message, `{"text":"`+text+`"}`, nil)
	case n < 39:
		p.try(byOrBackend, "DELETE"+message+"?everyone=true", "", nil)
	case n < 50:
		p.try(by, p.oneOf("PUT", "PUT", "DELETE")+message+"/reaction", `{"emoji":"`+p.oneOf("👍", "🎉")+`"}`, nil)
	case n < 60:
		c.users = append(c.users, p.user())
		p.try(byOrBackend, "POST"+path+"/members", fmt.Sprintf(`{"users":[%q,%q]}`, other, c.users[len(c.users)-1]), nil)
	case n < 63:
		var invitation struct{ Code string }
		c.users = append(c.users, p.user())
		if p.try(by, "POST"+path+"/invitations", "{}", &invitation) {
			p.try(c.users[len(c.users)-1], "POST /invitations/"+invitation.Code+"/join", "", nil)
		}
	case n < 73:
		p.try(p.oneOf(other, byOrBackend), "DELETE"+path+"/members/"+other, "", nil)
	case n < 81:
		p.try(byOrBackend, "PUT"+path+"/members/"+other+"/role", `{"role":"`+p.oneOf("member", "admin", "owner")+`"}`, nil)
	case n < 85:
		p.try("", p.oneOf("PUT", "DELETE")+path+"/bans/"+other, "", nil)
	case n < 86:
		p.try(byOrBackend, "PATCH"+path, `{"encrypted":true}`, nil)
	default:
		p.try(byOrBackend, "PATCH"+path, p.oneOf(`{"title":"`+text+`"}`, `{"description":"`+text+`"}`, `{"picture":"`+text+`"}`,
			`{"metadata":{"n":"`+text+`"}}`, `{"metadata":{}}`, `{"timer":3600}`, `{"timer":0}`,
			`{"policy":{"members_add":true,"open_history":true}}`, `{"policy":{}}`), nil)
	}
}

// eventCopy is what a backend builds by following docs/backend/events.md.
type eventCopy struct {
	cursor        string
	users         map[string]*copiedUser // by ID, like all users below
	conversations map[string]*copiedConversation
}

type copiedUser struct{ ID, User, Name, Picture string }

type copiedConversation struct {
	Inspected
	roles    map[string]string
	banned   map[string]bool
	messages map[uint64]*copiedMessage
}

type copiedMessage struct {
	eventData
	reactions map[string]string
}

type eventData struct {
	Conversation, Kind, Text, Emoji, Role, Changed string
	Title, Description, Picture, Name              string
	ConversationKind                               string `json:"conversation_kind"`
	ExternalID                                     string `json:"external_id"`
	ReplyTo                                        uint64 `json:"reply_to"`
	Seq                                            uint64
	Seqs                                           []uint64
	Actor                                          copiedUser
	Users, Mentions                                []copiedUser
	Data                                           []byte
	Metadata                                       json.RawMessage
	Policy                                         *Policy
	Timer                                          int
	Encrypted, Forwarded                           bool
	Imported                                       time.Time
}

func (c *eventCopy) catchUp(s *server) {
	for more := true; more; {
		var page struct {
			Events []struct {
				Type string
				Data eventData
			}
			Cursor string
			More   bool
		}
		s.check(json.Unmarshal(s.ask(s.operator, "GET /admin/events?cursor="+c.cursor, "").body, &page))
		for _, e := range page.Events {
			c.apply(strings.TrimSuffix(strings.TrimPrefix(e.Type, "parley."), ".v1"), e.Data)
		}
		c.cursor, more = page.Cursor, page.More
	}
}

func (c *eventCopy) apply(typ string, d eventData) {
	switch in := c.conversations[d.Conversation]; typ {
	case "user.created", "user.updated":
		u := d.Users[0]
		u.Name, u.Picture, c.users[u.ID] = d.Name, d.Picture, &u
	case "user.erased":
		delete(c.users, d.Users[0].ID)
	case "conversation.created":
		in = &copiedConversation{roles: map[string]string{}, banned: map[string]bool{}, messages: map[uint64]*copiedMessage{}}
		in.Inspected = Inspected{ID: d.Conversation, Kind: d.ConversationKind, Title: d.Title, ExternalID: d.ExternalID,
			Metadata: Metadata(d.Metadata), Timer: d.Timer, Encrypted: d.Encrypted}
		c.conversations[in.ID], in.roles[d.Actor.ID] = in, "owner"
		if in.Kind == "direct" {
			in.roles[d.Actor.ID] = "member"
		} else if in.Kind == "channel" {
			in.Policy = &Policy{OpenHistory: true}
		}
		in.apply("member.added", d)
	default:
		in.apply(typ, d)
	}
}

func (c *copiedConversation) apply(typ string, d eventData) {
	switch m := c.messages[d.Seq]; typ {
	case "conversation.updated":
		c.update(d)
	case "message.created":
		c.messages[d.Seq] = &copiedMessage{d, map[string]string{}}
	case "message.edited":
		m.Text, m.Data = d.Text, d.Data
	case "message.deleted":
		delete(c.messages, d.Seq)
	case "message.expired":
		maps.DeleteFunc(c.messages, func(seq uint64, _ *copiedMessage) bool { return slices.Contains(d.Seqs, seq) })
	case "reaction.added", "reaction.removed":
		if m != nil { // the message may be gone, or a system message
			m.reactions[d.Actor.ID] = d.Emoji
		}
	}
	for _, u := range d.Users {
		switch typ {
		case "member.added":
			c.roles[u.ID] = "member"
		case "member.role_changed":
			c.roles[u.ID] = d.Role
		case "member.removed":
			delete(c.roles, u.ID)
		case "member.banned", "member.unbanned":
			c.banned[u.ID] = typ == "member.banned"
		}
	}
}

func (c *copiedConversation) update(d eventData) {
	switch d.Changed {
	case "title":
		c.Title = d.Title
	case "description":
		c.Description = d.Description
	case "picture":
		c.Picture = d.Picture
	case "metadata":
		c.Metadata = Metadata(strings.TrimPrefix(string(d.Metadata), "null"))
	case "policy":
		c.Policy = policyOf(d.Policy.bits())
	case "timer":
		c.Timer = d.Timer
	case "encrypted":
		c.Encrypted = true
	}
}

// name returns "" for an erased user, as the admin API does.
func (c *eventCopy) name(id string) string {
	if u := c.users[id]; u != nil {
		return u.User
	}
	return ""
}

// knowsReactions is false once a user who reacted is erased, because their emoji is then redacted.
func (c *eventCopy) knowsReactions(conversation string, seq uint64) bool {
	in := c.conversations[conversation]
	return in != nil && in.messages[seq] != nil &&
		!slices.ContainsFunc(slices.Collect(maps.Keys(in.messages[seq].reactions)), func(id string) bool { return c.name(id) == "" })
}

func conversationLine(c Inspected) string {
	return fmt.Sprintf("%s: %s %q %q %q %q, metadata %s, policy %v, timer %d, encrypted %v, %d followers",
		c.ID, c.Kind, c.Title, c.Description, c.Picture, c.ExternalID, c.Metadata, c.Policy, c.Timer, c.Encrypted, c.Followers)
}

func messageLine(conversation string, m Message, reactions map[string]int) string {
	return fmt.Sprintf("%s/%d: %s from %q: %q %q, reply to %d, forwarded %v, mentions %q, metadata %s, imported %d, reactions %v",
		conversation, m.Seq, m.Kind, m.From, m.Text, m.Data, m.ReplyTo, m.Forwarded, m.Mentions, m.Metadata, m.Imported.Unix(), reactions)
}

// view has a line for each user, conversation, member, ban and message.
func (c *eventCopy) view() (lines []string) {
	for _, u := range c.users {
		lines = append(lines, fmt.Sprintf("user %s: %q %q", u.User, u.Name, u.Picture))
	}
	for id, in := range c.conversations {
		in.Followers = 0
		for u, role := range in.roles {
			if in.Kind == "channel" && role == "member" {
				in.Followers++
			} else {
				lines = append(lines, fmt.Sprintf("%s: %q is %s", id, c.name(u), role))
			}
		}
		for u, banned := range in.banned {
			if banned && c.name(u) != "" {
				lines = append(lines, fmt.Sprintf("%s: %q is banned", id, c.name(u)))
			}
		}
		lines = append(lines, conversationLine(in.Inspected))
		for seq, m := range in.messages {
			shown := Message{Seq: seq, Kind: m.Kind, From: c.name(m.Actor.ID), Text: m.Text, Data: m.Data, ReplyTo: m.ReplyTo,
				Forwarded: m.Forwarded, Metadata: Metadata(m.Metadata), Imported: m.Imported}
			for _, u := range m.Mentions {
				shown.Mentions = append(shown.Mentions, c.name(u.ID))
			}
			reactions := map[string]int{}
			for _, emoji := range m.reactions {
				if emoji != "" && c.knowsReactions(id, seq) {
					reactions[emoji]++
				}
			}
			lines = append(lines, messageLine(id, shown, reactions))
		}
	}
	return lines
}

// adminView is eventCopy.view from the admin API.
func adminView(s *server, copied *eventCopy) (lines []string) {
	var users UserList
	s.ask(s.operator, "GET /admin/users", "").into(&users)
	for _, u := range users.Users {
		lines = append(lines, fmt.Sprintf("user %s: %q %q", u.User, u.Name, u.Picture))
	}
	for cursor, more := "", true; more; more = cursor != "" {
		var page ConversationList
		s.ask(s.operator, "GET /admin/conversations?cursor="+cursor, "").into(&page)
		for _, c := range page.Conversations {
			lines = append(append(lines, conversationLine(c)), adminViewOf(s, c, copied)...)
		}
		cursor = page.Cursor
	}
	return lines
}

func adminViewOf(s *server, c Inspected, copied *eventCopy) (lines []string) {
	for _, m := range c.Members {
		lines = append(lines, fmt.Sprintf("%s: %q is %s", c.ID, m.User, m.Role))
	}
	var bans Bans
	s.ask(s.operator, "GET /admin/conversations/"+c.ID+"/bans", "").into(&bans)
	for _, u := range bans.Users {
		lines = append(lines, fmt.Sprintf("%s: %q is banned", c.ID, u))
	}
	var page Messages
	s.ask(s.operator, "GET /admin/conversations/"+c.ID+"/messages?limit=200", "").into(&page)
	for _, m := range page.Messages {
		reactions := map[string]int{}
		for _, r := range m.Reactions {
			if copied.knowsReactions(c.ID, m.Seq) {
				reactions[r.Emoji] = r.Count
			}
		}
		if m.Event == nil && !m.Deleted {
			lines = append(lines, messageLine(c.ID, m, reactions))
		}
	}
	return lines
}
