package replica

import "testing"

func TestMemberCountsAtOneAddress(t *testing.T) {
	members := &Members{Version: 3, Members: []Member{{ID: 1, Address: "a:1"}, {ID: 3, Address: "new:1"}}}
	older := &Members{Version: 2, Members: []Member{{ID: 1, Address: "a:1"}, {ID: 3, Address: "old:1"}}}
	g := &Group{id: 1, members: members}
	for _, c := range []struct {
		name      string
		m         Message
		misplaced bool
	}{
		{"the member", Message{From: 3, Address: "new:1"}, false},
		{"a member that is not known yet", Message{From: 5, Address: "c:1"}, false},
		{"the directory that it left behind", Message{From: 3, Address: "old:1", report: &Report{Members: older}}, true},
		{"a copy", Message{From: 3, Address: "copy:1", report: &Report{Members: members.next()}}, true},
	} {
		if got := g.misplaced(&c.m); got != c.misplaced {
			t.Errorf("%s: misplaced is %v", c.name, got)
		}
	}
}
