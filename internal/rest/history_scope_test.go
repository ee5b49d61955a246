package rest

import (
	"bytes"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/test/strict"
)

func TestSharingHistoryNeedsAScopeThatReadsIt(t *testing.T) {
	strict.Test(t)
	s := start(t, Options{})
	const share, open = `{"users":["eve"],"share_history":true}`, `{"policy":{"open_history":true}}`
	s.ask(s.as("eve"), "GET /profile", "").into(nil)
	newGroup := func() string {
		group := s.group("ann", "bob")
		s.ask(s.as("ann"), "POST /conversations/"+group+"/messages", `{"text":"diagnosis"}`).into(nil)
		return "/conversations/" + group
	}
	eveReads := func(group string) bool {
		return bytes.Contains(s.ask(s.as("eve"), "GET "+group+"/messages", "").body, []byte("diagnosis"))
	}

	key, group := s.newKey(0, auth.ScopeConversations, auth.ScopeUsers, auth.ScopeMessages), newGroup()
	s.ask(key, "POST /admin"+group+"/members", share).refused(parley.NotAllowed)
	s.ask(key, "PATCH /admin"+group, `{"title":"changed","policy":{"open_history":true}}`).refused(parley.NotAllowed)
	var now Inspected
	if s.ask(key, "GET /admin"+group, "").into(&now); len(now.Members) != 2 || now.Title != "group" {
		t.Errorf("the refused requests have changed the group: %+v", now)
	}
	s.ask(key, "PATCH /admin"+group, `{"policy":{"admins_send":true}}`).into(nil)
	s.ask(key, "POST /admin"+group+"/members", `{"users":["eve"]}`).into(nil)
	if eveReads(group) {
		t.Error("the key has given access to earlier messages")
	}

	// A history that is open already needs no further scope.
	var created Inspected
	s.ask(key, "POST /admin/conversations", `{"as":"ann","kind":"group","title":"open","open_history":true}`).into(&created)
	s.ask(key, "PATCH /admin/conversations/"+created.ID, `{"policy":{"open_history":true,"members_add":true}}`).into(nil)
	s.ask(key, "POST /admin/conversations/"+created.ID+"/members", share).into(nil)
	s.ask(key, "POST /admin/conversations", `{"as":"ann","kind":"channel","title":"news"}`).into(&created)
	s.ask(key, "POST /admin/conversations/"+created.ID+"/members", share).into(nil)

	for _, scope := range []auth.Scope{auth.ScopeRead, auth.ScopeTokens} {
		key, group := s.newKey(0, auth.ScopeConversations, scope), newGroup()
		s.ask(key, "POST /admin"+group+"/members", share).into(nil)
		if !eveReads(group) {
			t.Errorf("with the scope %s, the history was not shared", scope)
		}
		s.ask(key, "PATCH /admin"+group, open).into(nil)
	}
}
