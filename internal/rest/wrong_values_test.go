package rest

import (
	"encoding/base64"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/parleychat/parley"
)

func (s *server) lastMessage(group string) Message {
	s.t.Helper()
	var page Messages
	s.ask(s.operator, "GET /admin/conversations/"+group+"/messages?limit=1", "").into(&page)
	return page.Messages[0]
}

func (s *server) sendDocument(group, data string) (path string) {
	s.t.Helper()
	var sent Sent
	body := fmt.Sprintf(`{"kind":"document","data":%q}`, base64.StdEncoding.EncodeToString([]byte(data)))
	s.ask(s.as("ann"), "POST /conversations/"+group+"/messages", body).into(&sent)
	return fmt.Sprintf("/conversations/%s/messages/%d", group, sent.Seq)
}

func TestTextEditsTheCaption(t *testing.T) {
	s := start(t, Options{Rate: 1000, Burst: 1000})
	group := s.group("ann", "bob")
	const rest = `"files":[{"name":"invoice.pdf","size":15,"thumbnail":"abcd"}],"own":12345678901234567890}`
	const paid = `{"caption":"Paid",` + rest
	for prefix, token := range map[string]string{"PATCH /admin": s.operator, "PATCH ": s.as("ann")} {
		for _, c := range []struct{ before, edit, after string }{
			{paid, `{"text":"<Delivered>"}`, `{"caption":"<Delivered>",` + rest},
			{paid, `{"text":"Delivered","card":{"type":"shop.order"}}`, `{"caption":"Delivered",` + rest},
			{paid, `{"text":""}`, `{"caption":"",` + rest},
			{paid, `{"card":{"type":"shop.order"}}`, paid},
			{"{" + rest, `{"text":"Paid"}`, paid},
			{"", `{"text":"Paid"}`, `{"caption":"Paid"}`},
			// These replace the body, as they do on released servers.
			{paid, `{"data":"eA=="}`, "x"},
			{paid, `{"text":"{\"files\":[{}]}"}`, `{"files":[{}]}`},
			{`{"caption":"a","url":"x"}`, `{"text":"{\"caption\":\"b\"}"}`, `{"caption":"b"}`},
			{"another format", `{"text":"x"}`, "x"},
		} {
			s.ask(token, prefix+s.sendDocument(group, c.before), c.edit).into(nil)
			if got := s.lastMessage(group).Data; string(got) != c.after {
				t.Errorf("%s %s on %s: got %s, want %s", prefix, c.edit, c.before, got, c.after)
			}
		}
		edit := prefix + s.sendDocument(group, paid)
		s.ask(token, edit, `{"text":"`+strings.Repeat("x", 4001)+`"}`).refused(parley.TooLarge)
		s.ask(token, edit, `{}`).refused(parley.BadRequest)
		s.ask(token, edit, `{"text":null,"card":null}`).refused(parley.BadRequest)
		if got := s.lastMessage(group).Data; string(got) != paid {
			t.Errorf("%s: a refused edit stored %s", prefix, got)
		}
	}
}

func TestReadsDecodeCaptionsAndFiles(t *testing.T) {
	s := start(t, Options{Rate: 1000, Burst: 1000})
	group := s.group("ann", "bob")
	for data, want := range map[string]Attached{
		`{"caption":"Lake","files":[{"kind":"video","name":"a.mp4","type":"video/mp4","size":9,"width":4,"height":3,"duration":1.5}]}`: {
			"Lake", []AttachedFile{{"video", "a.mp4", "video/mp4", 9, 4, 3, 1.5}},
		},
		`{"caption":7,"Caption":"x","files":[{"kind":"exe","name":"../a\n.pdf","size":1e999,"width":-1,"height":"3"},null]}`: {
			"", []AttachedFile{{Kind: "document", Name: "a.pdf"}, {Kind: "document"}},
		},
		"not JSON": {},
	} {
		s.sendDocument(group, data)
		if got := s.lastMessage(group).Attached; !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", data, got, want)
		}
	}
	message := s.sendDocument(group, `{"files":[{"name":"a.pdf"}]}`)
	s.ask(s.as("ann"), "PATCH "+message, `{"text":"New"}`).into(nil)
	for _, path := range []string{message + "/edits", "/conversations/" + group + "/amendments", "/conversations", "/search/messages?q=new"} {
		r := s.ask(s.as("bob"), "GET "+path, "")
		if !strings.Contains(string(r.body), `"caption":"New","files":[{"kind":"document","name":"a.pdf"}]`) {
			t.Errorf("%s: %s", path, r.body)
		}
	}
}

func TestWrongValuesInMessagesAreNamed(t *testing.T) {
	s := start(t, Options{Rate: 1000, Burst: 1000})
	group := s.group("ann", "bob")
	const (
		place = `"card":{"latitude":1,"longitude":2,"type":"location"`
		link  = `"card":{"type":"link","url":"https://news.example"`
		poll  = `"card":{"type":"poll","question":"?","options":["a","b"]`
	)
	send := func(fields string) reply {
		return s.ask(s.operator, "POST /admin/conversations/"+group+"/send", `{"from":"ann","text":"x",`+fields+"}")
	}
	for fields, cause := range map[string]string{
		poll + `,"choices":"2"}`:      "choices: expected an integer, got string",
		poll + `,"anonymous":"yes"}`:  "anonymous: expected true or false, got string",
		poll + `,"closes":1}`:         "closes: expected a time",
		poll + `,"closes":"today"}`:   "closes: expected a time",
		link + `,"title":["x"]}`:      "title: expected a string, got array",
		place + `,"name":7}`:          "name: expected a string, got number",
		place + `,"address":{"a":1}}`: "address: expected a string, got object",
		`"reply_to":1e30`:             "reply_to",
	} {
		r := send(fields)
		if body := string(r.body); r.status != 422 || !strings.Contains(body, cause) || strings.Contains(body, "nmarshal") {
			t.Errorf("%s: %d %s; want %q", fields, r.status, body, cause)
		}
	}
	s.ask(s.operator, "POST /admin/messages", `{"from":"ann","text":null,"conversation":"`+group+`"}`).refused(parley.BadRequest)
	if m := s.lastMessage(group); m.Seq != 1 {
		t.Errorf("a refused request stored %+v", m)
	}

	for fields, warning := range map[string]string{
		place + `,"addr":"x"}`: `"addr"`, link + `,"titel":"x"}`: `"titel"`, place + "}": "", `"card":{"type":"a.b","c":1}`: "",
	} {
		r := send(fields)
		r.into(nil)
		if got := r.header.Get(warningHeader); !strings.Contains(got, warning) || (got == "") != (warning == "") {
			t.Errorf("%s: the warning is %q, want %q", fields, got, warning)
		}
	}
	const unnamed = `"text":"x",` + place + `,"name":null,"address":null}`
	for what, body := range map[string]string{
		"/send":     `{"from":"ann",` + unnamed + "}",
		"/messages": `{"messages":[{"from":"ann","at":"2019-01-01T00:00:00Z",` + unnamed + "}]}",
	} {
		s.ask(s.operator, "POST /admin/conversations/"+group+what, body, "Idempotency-Key", what).into(nil)
		if got := s.lastMessage(group).Card; `"card":`+got != place+"}" {
			t.Errorf("%s: stored %s", what, got)
		}
	}
}
