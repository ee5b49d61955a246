package rest

import (
	"bufio"
	"bytes"
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestScopes(t *testing.T) {
	strict.Test(t)
	s := start(t, Options{})
	s.group("ann", "bob")
	for _, c := range []struct {
		scope auth.Scope
		what  string
		body  string
	}{
		{auth.ScopeTokens, "POST /admin/tokens", `{"user":"ann"}`},
		{auth.ScopeUsers, "POST /admin/users", `{"users":[{"user":"ann"}]}`},
		{auth.ScopeConversations, "POST /admin/conversations", `{"as":"ann","kind":"channel","title":"news"}`},
		{auth.ScopeMessages, "POST /admin/messages", `{"from":"news","users":["ann"],"text":"x"}`},
		{auth.ScopeRead, "GET /admin/users/ann", ``},
	} {
		without := slices.DeleteFunc(slices.Clone(auth.Scopes), func(o auth.Scope) bool { return o == c.scope })
		less, err := auth.CreateAPIKey(s.dir, "less", 0, without...)
		s.check(err)
		exact, err := auth.CreateAPIKey(s.dir, "exact", 0, c.scope)
		s.check(err)
		elsewhere, err := auth.CreateAPIKey(s.dir, "elsewhere", 7, auth.Scopes...)
		s.check(err)
		s.until("a new key is known", func() bool { return s.ask(exact, c.what, c.body).status < 300 })
		s.ask(less, c.what, c.body).refused(parley.NotAllowed)
		if c.scope == auth.ScopeRead || c.scope == auth.ScopeMessages {
			s.ask(elsewhere, c.what, c.body).refused(parley.UnknownUser) // Ann is of another tenant
		}
	}
	keys, err := auth.ListAPIKeys(s.dir)
	s.check(err)
	s.check(auth.RevokeAPIKey(s.dir, keys[0].ID))
	s.until("a revoked key is refused", func() bool { return s.ask(s.operator, "GET /admin/users/ann", "").status == 401 })
}

// until waits for something that comes by itself.
func (s *server) until(what string, is func() bool) {
	s.t.Helper()
	for end := time.Now().Add(testenv.Timeout(30 * time.Second)); !is(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			s.t.Fatalf("waiting in vain: %s", what)
		}
	}
}

func TestTokensForUsers(t *testing.T) {
	s := start(t, Options{})
	var token Token
	s.ask(s.operator, "POST /admin/tokens", `{"user":"ann","ttl":60}`).into(&token)
	var p Profile
	if s.ask(token.Token, "GET /profile", "").into(&p); p.User != "ann" {
		t.Errorf("it is that of %+v", p)
	}
	if left := time.Until(token.Expires); left > time.Minute || left < 0 {
		t.Errorf("it holds for %v", left)
	}
	s.ask(s.operator, "POST /admin/tokens", `{"user":"a\nb"}`).refused(parley.BadRequest)
}

// Users who are brought again as they are cost no write.
func TestUsersBroughtAgain(t *testing.T) {
	s := start(t, Options{})
	applied := func(body string) uint64 {
		t.Helper()
		before := s.service.Engine().Stats().Applied
		s.ask(s.operator, "POST /admin/users", body).into(nil)
		return s.service.Engine().Stats().Applied - before
	}
	const users = `{"users":[{"user":"ann","name":"Ann","picture":"a"},{"user":"bob"}]}`
	if first, again := applied(users), applied(users); first != 3 || again != 0 {
		t.Errorf("at first %d commands, then %d", first, again)
	}
	applied(`{"users":[{"user":"ann","name":"","picture":"a"}]}`)
	var p Profile
	if s.ask(s.as("ann"), "GET /profile", "").into(&p); p.Name != "" || p.Picture != "a" {
		t.Errorf("the profile is %+v", p)
	}
}

// An import that is sent again stores nothing twice, and neither does a message to many.
func TestManyMessagesOnce(t *testing.T) {
	strict.Test(t)
	s := start(t, Options{})
	s.ask(s.operator, "POST /admin/users", `{"users":[{"user":"ann","name":"Ann"},{"user":"bob"}]}`).into(nil)
	var c Inspected
	s.ask(s.operator, "POST /admin/conversations", `{"as":"ann","kind":"group","title":"old","members":["bob"]}`).into(&c)
	const history = `{"messages":[{"from":"ann","at":"2020-01-01T00:00:00Z","text":"a"},{"from":"bob","at":"2020-01-02T00:00:00Z","text":"b","reply_to":2},{"from":"ann","at":"2020-01-03T00:00:00Z","text":"c"}]}`
	var first, again Outcomes
	s.ask(s.operator, "POST /admin/conversations/"+c.ID+"/messages", history, "Idempotency-Key", "1").into(&first)
	s.restart()
	s.ask(s.operator, "POST /admin/conversations/"+c.ID+"/messages", history, "Idempotency-Key", "1").into(&again)
	if len(first.Messages) != 3 || first.Messages[2].Seq != 4 || !slices.Equal(first.Messages, again.Messages) {
		t.Errorf("first %+v, then %+v", first, again)
	}
	page := s.history(s.as("bob"), c.ID, "?after=1")
	if !slices.Equal(texts(page), []string{"a", "b", "c"}) || page.Messages[1].From != "bob" || page.Messages[1].Imported.Year() != 2020 || page.Messages[1].ReplyTo != 2 {
		t.Errorf("Bob reads %+v", page)
	}
	for _, users := range []string{`"ann","bob"`, `"bob","ann"`} { // whose order is that of some map
		var sent Outcomes
		s.ask(s.operator, "POST /admin/messages", `{"from":"news","users":[`+users+`],"text":"hello"}`, "Idempotency-Key", "2").into(&sent)
		if len(sent.Messages) != 2 || sent.Messages[0].Seq != 1 || sent.Messages[1].Seq != 1 {
			t.Errorf("sent: %+v", sent)
		}
	}
	s.ask(s.operator, "POST /admin/messages", `{"from":"news","conversation":"`+c.ID+`","text":"hello"}`).into(&again)
	if p := again.Messages[0].Problem; p == nil || p.Code != uint16(parley.NotMember) {
		t.Errorf("who is no member sends: %+v", again)
	}
}

// Who is named twice gets a message once, and its outcome stands there for each.
func TestMessageToWhoIsNamedTwice(t *testing.T) {
	s := start(t, Options{})
	s.group("ann", "bob")
	for want := uint64(1); want <= 2; want++ {
		var out Outcomes
		s.ask(s.operator, "POST /admin/messages", `{"from":"news","users":["ann","bob","ann"],"text":"hello"}`).into(&out)
		if len(out.Messages) != 3 || out.Messages[0] != out.Messages[2] || out.Messages[1].Conversation == out.Messages[0].Conversation {
			t.Fatalf("outcomes %+v", out)
		}
		for _, m := range out.Messages {
			if m.Seq != want {
				t.Errorf(strict.Marker+"message %d is stored as %+v", want, m)
			}
		}
	}
}

// exported reads an export to its end.
func (s *server) exported(user string) (all []Exported) {
	s.t.Helper()
	for cursor := ""; ; {
		r := s.ask(s.operator, "GET /admin/users/"+user+"/export?cursor="+cursor, "")
		for lines := bufio.NewScanner(bytes.NewReader(r.body)); lines.Scan(); {
			var e Exported
			s.check(json.Unmarshal(lines.Bytes(), &e))
			all = append(all, e)
		}
		last := all[len(all)-1]
		if last.Complete {
			return all
		}
		if cursor = last.Cursor; cursor == "" {
			s.t.Fatalf("the export ends with %+v", last)
		}
	}
}

// What a user wrote to somebody whom he has blocked goes with him, too.
func TestErasureOfWhoBlocks(t *testing.T) {
	s := start(t, Options{})
	s.group("ann", "bob")
	ann, bob := s.as("ann"), s.as("bob")
	var c Conversation
	s.ask(bob, "POST /conversations", `{"kind":"direct","peer":"ann"}`).into(&c)
	s.ask(bob, "POST /conversations/"+c.ID+"/messages", `{"text":"of Bob"}`).into(nil)
	s.ask(bob, "PUT /blocks/ann", "").into(nil)
	var e Erased
	if s.ask(s.operator, "DELETE /admin/users/bob?messages=true", "").into(&e); e != (Erased{Deleted: 1}) {
		t.Errorf("erased: %+v", e)
	}
	for _, m := range s.history(ann, c.ID, "").Messages {
		if m.Text != "" {
			t.Errorf("there is still %+v", m)
		}
	}
}

func TestExportAndErasure(t *testing.T) {
	s := start(t, Options{Rate: 1000, Burst: 1000})
	group, ann, bob := s.group("ann", "bob"), s.as("ann"), s.as("bob")
	at := "/conversations/" + group
	for range 3 {
		s.ask(ann, "POST "+at+"/messages", `{"text":"of Ann"}`).into(nil)
		s.ask(bob, "POST "+at+"/messages", `{"text":"of Bob"}`).into(nil)
	}
	conversations, messages := 0, 0
	for _, e := range s.exported("bob") {
		if e.Conversation != nil {
			conversations++
		}
		if e.Message != nil {
			messages++
		}
	}
	if conversations != 1 || messages != 7 {
		t.Errorf("exported are %d conversations with %d messages", conversations, messages)
	}

	id, _ := s.service.User(parley.DefaultTenant, "bob")
	c, err := parley.ParseConversationID(group)
	if err != nil {
		t.Fatal(err)
	}
	who := parley.Identity{Tenant: parley.DefaultTenant, User: id}
	err = s.service.Acknowledge(t.Context(), who, chat.Acknowledgement{Conversation: c, Watermarks: parley.Watermarks{Delivered: 3, Read: 3}})
	if err == nil { // one of them is his
		err = s.service.Hide(t.Context(), who, c, parley.SeqRange{From: 1, To: 3})
	}
	if err != nil {
		t.Fatal(err)
	}
	var e Erased
	if s.ask(s.operator, "DELETE /admin/users/bob?messages=true", "").into(&e); e != (Erased{Deleted: 3}) {
		t.Errorf("erased: %+v", e)
	}
	s.ask(s.operator, "GET /admin/users/bob", "").refused(parley.UnknownUser)
	if !slices.Equal(slices.Compact(s.dismissed), []parley.UserID{id}) {
		t.Errorf("closed are the sockets of %v", s.dismissed)
	}
	for range 2 {
		page := s.history(ann, group, "")
		for _, m := range page.Messages {
			if m.From == "bob" || m.Text == "of Bob" {
				t.Errorf("there is still %+v", m)
			}
		}
		var members Members
		if s.ask(ann, "GET "+at+"/members", "").into(&members); len(members.Members) != 1 {
			t.Errorf("members are %+v", members)
		}
		s.restart()
	}
	s.ask(bob, "GET "+at, "").refused(parley.NotMember) // he is another one now
	if now, _ := s.service.User(parley.DefaultTenant, "bob"); now == id {
		t.Error("he has his id again")
	}
}
