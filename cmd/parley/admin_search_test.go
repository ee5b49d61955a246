package main

import (
	"strings"
	"testing"
)

func TestAdminSearches(t *testing.T) {
	a := newAdminClient(t)
	var order struct{ ID string }
	a.decode(a.ok("create", "--as", "shop", "--title", "Order", "--members", "ann"), &order)
	for _, text := range []string{"A refund, please", "REFUND sent", "Thanks"} {
		a.request(a.token("ann"), "POST /conversations/"+order.ID+"/messages", `{"text":"`+text+`"}`, new(any))
	}
	for filters, want := range map[string]int{"": 2, "--user ann --conversation " + order.ID: 2, "--sender shop": 0, "--kind image": 0} {
		if out := a.ok(append([]string{"search", "refund"}, strings.Fields(filters)...)...); strings.Count(out, "\n") != want {
			t.Errorf("search %s printed %s, want %d lines", filters, out, want)
		}
	}
	a.prints([]string{"search", "sent refund"}, `"conversation":"`+order.ID, `"ranges":[0,6,7,11]`)
	if _, _, err := a.run("", "search", "refund", "--user", ""); err == nil || !strings.Contains(err.Error(), "--user is empty") {
		t.Errorf("an empty --user: %v", err)
	}
	a.fails("the query is empty", "search", " ")
}
