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

// outcomesOf describes the outcomes of an import with the key "k".
func (s *server) outcomesOf(conversation, body string) (all []string) {
	var out Outcomes
	s.ask(s.operator, "POST /admin/conversations/"+conversation+"/messages", body, "Idempotency-Key", "k").into(&out)
	for _, m := range out.Messages {
		if m.Problem != nil {
			all = append(all, m.Problem.Name)
		} else {
			all = append(all, fmt.Sprint(m.Seq))
		}
	}
	return all
}

// A caller who took a stored message for a stopped one would send it again.
func TestImportStopRepeated(t *testing.T) {
	s := start(t, Options{})
	group := s.group("ann", "bob")
	body := importBody(`"partial":true,"stop":true,`, "ann:a", "bob:b", "ann:c")
	s.outcomesOf(group, body)
	s.ask(s.operator, "DELETE /admin/users/bob", "").into(nil)
	if got := s.outcomesOf(group, body); !slices.Equal(got, []string{"2", "unknown_user", "4"}) {
		t.Errorf("outcomes %q", got)
	}
}

// The notices of a conversation share a few streams, however many authors they have.
func TestImportNoticesOfManyAuthors(t *testing.T) {
	s := start(t, Options{})
	group := s.group("ann", "bob")
	var messages, want []string
	for i := range 100 {
		author := fmt.Sprint("bot", i%25)
		s.ask(s.operator, "POST /admin/users", `{"users":[{"user":"`+author+`"}]}`).into(nil)
		messages, want = append(messages, author+":x"), append(want, fmt.Sprint(i+2))
	}
	body := strings.ReplaceAll(importBody("", messages...), `"text"`, `"notice":true,"text"`)
	for range 2 {
		if got := s.outcomesOf(group, body); !slices.Equal(got, want) {
			t.Fatalf("outcomes %q", got)
		}
		s.restart()
	}
}

func TestImportNoticeAndMessageOfOneAuthor(t *testing.T) {
	s := start(t, Options{})
	group := s.group("ann", "bob")
	body := strings.Replace(importBody("", "ann:a", "ann:b"), `"text"`, `"notice":true,"text"`, 1)
	for range 2 {
		if got := s.outcomesOf(group, body); !slices.Equal(got, []string{"2", "3"}) {
			t.Errorf("outcomes %q", got)
		}
	}
	if got := texts(s.history(s.as("ann"), group, "?after=1")); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("stored %q", got)
	}
}

func TestImportedDeletionIsNoModeration(t *testing.T) {
	s := start(t, Options{})
	group := s.group("ann", "bob")
	admin := " /admin/conversations/" + group
	s.ask(s.operator, "POST"+admin+"/messages", importBody(`"after":1,`, "ann:a", "ann:b")).into(nil)
	s.ask(s.as("ann"), "POST /conversations/"+group+"/messages", `{"text":"live"}`).into(nil)
	for range 2 {
		s.ask(s.operator, "DELETE"+admin+"/imports/2", "").into(nil)
	}
	s.ask(s.operator, "DELETE"+admin+"/messages/3", "").into(nil)
	s.ask(s.operator, "DELETE"+admin+"/imports/4", "").refused(parley.BadRequest)
	var got []string
	for _, m := range s.history(s.as("bob"), group, "?after=1").Messages {
		got = append(got, fmt.Sprint(m.Deleted, m.Moderated))
	}
	if !slices.Equal(got, []string{"true false", "true true", "false false"}) {
		t.Errorf("deleted and moderated: %q", got)
	}
}
