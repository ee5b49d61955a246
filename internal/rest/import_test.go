package rest

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
)

// importBody is an import request with further fields, and a message for each "author:text".
func importBody(fields string, messages ...string) string {
	list := make([]string, len(messages))
	for i, m := range messages {
		from, text, _ := strings.Cut(m, ":")
		list[i] = fmt.Sprintf(`{"from":%q,"at":"2020-01-01T00:00:00Z","text":%q}`, from, text)
	}
	return `{` + fields + `"messages":[` + strings.Join(list, ",") + `]}`
}

func TestImportAfterStoresOnce(t *testing.T) {
	s := start(t, Options{})
	group, ann := s.group("ann", "bob"), s.as("ann")
	post := "POST /admin/conversations/" + group + "/messages"
	s.ask(s.operator, post, importBody("", "ann:a")).refused(parley.BadRequest) // neither a key nor after
	s.ask(s.operator, post, importBody(`"after":2,`, "ann:a")).refused(parley.BadRequest)
	s.ask(ann, "POST /conversations/"+group+"/messages", `{"text":"live"}`).into(nil)
	s.ask(s.operator, post, importBody(`"after":1,`, "ann:a")).into(nil)
	s.restart()
	s.ask(s.operator, post, importBody(`"after":1,`, "ann:a")).refused(parley.AlreadyExists)
	if got := texts(s.history(ann, group, "?after=1")); !slices.Equal(got, []string{"live", "a"}) {
		t.Errorf("stored %q", got)
	}
}

func TestImportIsRepeatedAfterAnErasure(t *testing.T) {
	s := start(t, Options{})
	group := s.group("ann", "bob")
	post := "POST /admin/conversations/" + group + "/messages"
	body := strings.Replace(importBody("", "ann:a", "ann:b"), `"text":"b"`, `"text":"b","mentions":["bob"]`, 1)
	var first, again Outcomes
	s.ask(s.operator, post, body, "Idempotency-Key", "one").into(&first)
	s.ask(s.operator, "DELETE /admin/users/bob", "").into(nil)
	if s.ask(s.operator, post, body, "Idempotency-Key", "one").into(&again); !reflect.DeepEqual(again, first) {
		t.Errorf("the repeat has the outcomes %+v, want %+v", again, first)
	}
	s.ask(s.operator, post, body, "Idempotency-Key", "two").refused(parley.UnknownUser)
	if got := texts(s.history(s.as("ann"), group, "?after=1")); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("stored %q", got)
	}
}

func TestImportPartial(t *testing.T) {
	s := start(t, Options{})
	post := "POST /admin/conversations/" + s.group("ann", "bob") + "/messages"
	s.ask(s.operator, post, importBody(`"after":1,`, "ann:a", "zed:b", "bob:c")).refused(parley.UnknownUser)
	var out Outcomes
	s.ask(s.operator, post, importBody(`"after":1,"partial":true,`, "ann:a", "zed:b", "bob:c")).into(&out)
	if m := out.Messages; m[0].Seq != 2 || m[1].Problem == nil || m[1].Problem.Code != uint16(parley.UnknownUser) || m[2].Seq != 3 {
		t.Errorf("outcomes %+v", m)
	}
}

func TestImportRejectsUnservableDates(t *testing.T) {
	s := start(t, Options{})
	post := "POST /admin/conversations/" + s.group("ann", "bob") + "/messages"
	for _, at := range []string{"9999-12-31T23:00:00-05:00", "0000-06-01T00:00:00Z", "0001-01-01T00:00:00Z"} {
		body := `{"quiet":true,"messages":[{"from":"ann","at":"` + at + `","text":"a"}]}`
		s.ask(s.operator, post, body, "Idempotency-Key", at).refused(parley.BadRequest)
	}
}

// A message without an original timestamp is not listed as imported, so after could not detect a retry.
func TestImportAfterRejectsZeroTime(t *testing.T) {
	s := start(t, Options{})
	post := "POST /admin/conversations/" + s.group("ann", "bob") + "/messages"
	const messages = `"messages":[{"from":"ann","at":"0001-01-01T00:00:00Z","text":"a"}]}`
	s.ask(s.operator, post, `{"after":1,`+messages).refused(parley.BadRequest)
	s.ask(s.operator, post, `{`+messages, "Idempotency-Key", "k").into(nil)
}

func TestImportRecords(t *testing.T) {
	s := start(t, Options{})
	group, ann := s.group("ann", "bob"), s.as("ann")
	own, admin := "/conversations/"+group+"/messages", "/admin/conversations/"+group
	s.ask(s.operator, "POST "+admin+"/messages", importBody(`"after":1,`, "ann:kept", "ann:edited", "ann:deleted")).into(nil)
	s.ask(ann, "PATCH "+own+"/3", `{"text":"new"}`).into(nil)
	s.ask(ann, "DELETE "+own+"/4?everyone=true", "").into(nil)
	s.ask(ann, "POST "+own, `{"text":"live"}`).into(nil)
	var got ImportRecords
	s.ask(s.operator, "GET "+admin+"/imports", "").into(&got)
	at := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	sum := sha256.Sum256([]byte("\x00\x00\x00\x00\x00\x00\x00\x04text\x00\x00\x00\x00\x00\x00\x00\x04kept" + strings.Repeat("\x00", 16)))
	edited := sha256.Sum256([]byte("\x00\x00\x00\x00\x00\x00\x00\x04text\x00\x00\x00\x00\x00\x00\x00\x03new" + strings.Repeat("\x00", 16)))
	want := ImportRecords{To: 5, Last: 5, Messages: []ImportRecord{
		{Seq: 2, From: "ann", At: at, Digest: sum[:16]}, {Seq: 3, From: "ann", At: at, EditedDigest: edited[:16]},
		{Seq: 4, From: "ann", Deleted: true},
	}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if s.ask(s.operator, "GET "+admin+"/imports?after=18446744073709551615", "").into(&got); len(got.Messages) != 0 || got.To != 5 {
		t.Errorf("after the end: %+v", got)
	}
}

// An import stays in order when the log has forgotten the stream of one of its authors.
func TestImportOrderWithForgottenStream(t *testing.T) {
	s := start(t, Options{})
	group, ann := s.group("ann", "bob"), s.as("ann")
	post := "POST /admin/conversations/" + group + "/messages"
	s.ask(s.operator, post, importBody(`"after":1,`, "ann:old")).into(nil)
	birth := time.Now().Unix() + 1
	for i := range int64(8) {
		s.ask(ann, "POST /conversations/"+group+"/messages", fmt.Sprintf(`{"text":"x","stream":"%d","number":1}`, birth<<32+i)).into(nil)
	}
	s.until("a new stream is younger than the forgotten one", func() bool { return time.Now().Unix() >= birth })
	s.ask(s.operator, post, importBody(`"after":2,`, "ann:a", "bob:b", "ann:c")).into(nil)
	if got := texts(s.history(ann, group, "?after=10")); !slices.Equal(got, []string{"a", "b", "c"}) {
		t.Errorf("stored %q", got)
	}
}

// failingClaim fails the message "b" with an error.
type failingClaim struct {
	Sessions
	err error
}

func (f failingClaim) Claim(_ context.Context, _ parley.Identity, d *parley.Draft) error {
	if string(d.Body) == "b" {
		return f.err
	}
	return nil
}

func TestImportStopsAtATemporaryFailure(t *testing.T) {
	s := start(t, Options{})
	for _, failure := range []error{parley.Unavailable, parley.DiskFull, parley.Overloaded, errors.New("read error")} {
		group := s.group("ann", "bob")
		post := "POST /admin/conversations/" + group + "/messages"
		s.api.outboxes.sessions = failingClaim{alone{s}, failure}
		var out Outcomes
		s.ask(s.operator, post, importBody(`"after":1,"partial":true,`, "ann:a", "ann:b", "bob:c", "ann:d")).into(&out)
		for _, m := range out.Messages[1:] {
			if m.Problem == nil || !parley.Code(m.Problem.Code).Retry() {
				t.Fatalf("%v: outcomes %+v", failure, out.Messages)
			}
		}
		s.api.outboxes.sessions = alone{s}
		s.ask(s.operator, post, importBody(`"after":2,`, "ann:b", "bob:c", "ann:d")).into(nil)
		if got := texts(s.history(s.as("ann"), group, "?after=1")); !slices.Equal(got, []string{"a", "b", "c", "d"}) {
			t.Errorf("%v: stored %q", failure, got)
		}
	}
}
