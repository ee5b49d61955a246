package rest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley"
)

func TestImportStops(t *testing.T) {
	const at = `"at":"2020-01-01T00:00:00Z","text":"x"`
	for name, refused := range map[string]string{
		"unknown author": `"from":"zed"`, "no member": `"from":"cat"`, "invalid card": `"from":"bob","card":{"type":"odd"}`,
		"missing root": `"from":"bob","thread":1`, "notice of an unknown author": `"from":"zed","notice":true`,
	} {
		t.Run(name, func(t *testing.T) {
			s := start(t, Options{})
			group := s.group("ann", "bob")
			s.as("cat")
			var out Outcomes
			body := fmt.Sprintf(`{"after":1,"partial":true,"stop":true,"messages":[{"from":"ann",%s},{%s,%[1]s},{"from":"ann",%[1]s}]}`, at, refused)
			s.ask(s.operator, "POST /admin/conversations/"+group+"/messages", body).into(&out)
			if m := out.Messages; m[0].Seq != 2 || m[1].Problem == nil || m[2].Problem == nil || !strings.Contains(m[2].Problem.Detail, "has stop") {
				t.Errorf("outcomes %+v", m)
			}
			if got := texts(s.history(s.as("ann"), group, "?after=1")); !slices.Equal(got, []string{"x"}) {
				t.Errorf("stored %q", got)
			}
		})
	}
}

func TestImportChangesRefusals(t *testing.T) {
	s := start(t, Options{})
	group := s.group("ann", "bob")
	admin := "POST /admin/conversations/" + group
	s.ask(s.operator, admin+"/messages", importBody(`"after":1,`, "ann:a")).into(nil)
	s.ask(s.as("ann"), "POST /conversations/"+group+"/messages", `{"text":"live"}`).into(nil)
	const edit = `"type":"edit","at":"2020-01-02T00:00:00Z"`
	for _, invalid := range []string{
		`"type":"edit","text":"b"`, edit + `,"user":"ann"`, edit + `,"text":"b","data":"Yg=="`, edit + `,"card":{"type":"a.b"}`,
		`"type":"read"`, `"type":"read","user":"ann","emoji":"x"`, `"type":"reaction","user":"ann","text":"b"`,
	} {
		s.ask(s.operator, admin+"/import-changes", `{"changes":[{"seq":2,`+invalid+`}]}`).refused(parley.BadRequest)
	}
	var out changeRefusals
	s.ask(s.operator, admin+"/import-changes", `{"changes":[{"seq":3,"text":"b",`+edit+`},{"seq":2,"data":"Yg==",`+edit+`},
		{"seq":2,"type":"reaction","user":"zed","emoji":"x"},{"seq":2,"text":"b",`+edit+`}]}`).into(&out)
	var got []string
	for _, r := range out.Refused {
		got = append(got, fmt.Sprint(r.Index, r.Problem.Name))
	}
	if !slices.Equal(got, []string{"0bad_request", "1bad_request", "2unknown_user"}) {
		t.Errorf("refused %q", got)
	}
	if got := texts(s.history(s.as("ann"), group, "?after=1")); !slices.Equal(got, []string{"b", "live"}) {
		t.Errorf("stored %q", got)
	}
}
