package client

import (
	"testing"

	"github.com/parleychat/parley"
)

func TestMentionInAChannelCountsOnlyForStaff(t *testing.T) {
	var c Client
	var v conversation
	c.meta.User, v.Kind = "bob", parley.Channel
	m := Message{From: "ann", Kind: parley.KindText, Extras: Extras{Mentions: []string{"bob"}}}
	for role, want := range map[parley.Role]bool{parley.RoleMember: false, parley.RoleAdmin: true} {
		v.Role = role
		if got := c.tallyOf(&v, &m, 0).names; got != want {
			t.Errorf("the mention counts for the role %v: got %v, want %v", role, got, want)
		}
	}
}
