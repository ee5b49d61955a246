package rest

import (
	"slices"
	"testing"

	"github.com/parleychat/parley"
)

func TestReports(t *testing.T) {
	s := start(t, Options{})
	group, ann, bob := s.group("ann", "bob"), s.as("ann"), s.as("bob")
	var all Reports
	if s.ask(s.operator, "GET /admin/reports", "").into(&all); len(all.Reports) != 0 {
		t.Errorf("at first there is %+v", all)
	}
	s.ask(ann, "POST /conversations/"+group+"/messages", `{"text":"spam"}`).into(nil)
	s.ask(bob, "POST /conversations/"+group+"/reports", `{"messages":[2],"reason":"spam"}`).into(nil)
	s.ask(bob, "POST /conversations/"+group+"/reports", `{"messages":[3]}`).refused(parley.BadRequest)
	s.ask(s.operator, "GET /admin/reports", "").into(&all)
	if len(all.Reports) != 1 || all.Reports[0].By != "bob" || all.Reports[0].Conversation != group || !slices.Equal(all.Reports[0].Messages, []uint64{2}) {
		t.Fatalf("reported is %+v", all)
	}
	if s.ask(s.operator, "GET /admin/reports?after=1", "").into(&all); len(all.Reports) != 0 {
		t.Errorf("behind it is %+v", all)
	}
}
