package rest

import (
	"testing"

	"github.com/parleychat/parley"
)

func (s *server) invite(user, group string) string {
	s.t.Helper()
	var made Invitation
	s.ask(s.as(user), "POST /conversations/"+group+"/invitations", `{}`).into(&made)
	return "/invitations/" + made.Code
}

func TestBanRevokesTheUsersInvitations(t *testing.T) {
	s := start(t, Options{})
	group := s.group("ann", "bob")
	s.ask(s.operator, "PUT /admin/conversations/"+group+"/members/bob/role", `{"role":"admin"}`).into(nil)
	banned, kept := s.invite("bob", group), s.invite("ann", group)
	s.ask(s.operator, "PUT /admin/conversations/"+group+"/bans/bob", "").into(nil)
	s.ask(s.as("cem"), "POST "+banned+"/join", "").refused(parley.BadInvite)
	s.ask(s.as("cem"), "POST "+kept+"/join", "").into(nil)
}

func TestBanBeforeTheFirstSignIn(t *testing.T) {
	s := start(t, Options{})
	group := s.group("ann", "bob")
	s.ask(s.operator, "PUT /admin/conversations/"+group+"/bans/cem", "").into(nil)
	s.ask(s.as("cem"), "POST "+s.invite("ann", group)+"/join", "").refused(parley.NotAllowed)

	s.ask(s.operator, "PUT /admin/conversations/00000000-0000-4000-8000-000000000001/bans/dora", "").refused(parley.NotMember)
	s.ask(s.operator, "DELETE /admin/conversations/"+group+"/bans/dora", "").refused(parley.UnknownUser)
}
