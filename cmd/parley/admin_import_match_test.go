package main

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// upload stores a user's attachment and returns its ID.
func (a *adminClient) upload(user, conversation, content string) string {
	a.t.Helper()
	var ticket struct{ Media, URL string }
	description := fmt.Sprintf(`{"size":%d,"type":"application/octet-stream","sha256":"%x"}`, len(content), sha256.Sum256([]byte(content)))
	a.request(a.token(user), "POST /conversations/"+conversation+"/media", description, &ticket)
	q, err := http.NewRequestWithContext(a.t.Context(), http.MethodPut, a.url+ticket.URL, strings.NewReader(content))
	if err != nil {
		a.t.Fatal(err)
	}
	q.Close = true
	r, err := http.DefaultClient.Do(q)
	if err != nil {
		a.t.Fatal(err)
	}
	if err := r.Body.Close(); err != nil || r.StatusCode >= 300 {
		a.t.Fatalf("upload: %s %v", r.Status, err)
	}
	return ticket.Media
}

func TestImportTellsSimilarLinesApart(t *testing.T) {
	a := newAdminClient(t)
	for i := range 3 {
		group := a.group()
		fields := [2]string{`"kind":"image"`, `"kind":"video"`}
		switch i {
		case 1:
			fields = [2]string{`"metadata":{"n":12345678901234567890}`, `"metadata":{"n":12345678901234567891}`}
		case 2:
			for j := range fields {
				fields[j] = fmt.Sprintf(`"kind":"document","media":[%q]`, strings.ToUpper(a.upload("ann", group, fmt.Sprint("file ", j))))
			}
		}
		first, second := importLine("ann", 0, "", fields[0]), importLine("ann", 0, "", fields[1])
		a.imports(group, second, `{"imported":1}`)
		a.imports(group, first+second, "1 stored, 1 already")
		a.imports(group, first, "0 stored, 1 already")
		var list struct{ Messages []struct{ Digest string } }
		a.request(a.key, "GET /admin/conversations/"+group+"/imports", "", &list)
		if m := list.Messages; len(m) != 2 || m[0].Digest == m[1].Digest {
			t.Errorf("%s: the conversation has %v, want two different messages", fields, m)
		}
	}

	group := a.group()
	a.imports(group, importLine("ann", 0, "a", `"metadata":{"x":"<é>","y":{"b":1,"a":2}}`))
	a.imports(group, importLine("ann", 0, "a", `"kind":"text"`, `"media":[]`, `"metadata":{"y": {"a":2, "b":1}, "x":"\u003c\u00e9>"}`),
		"0 stored, 1 already")
}

func TestImportResumesAfterEdit(t *testing.T) {
	a := newAdminClient(t)
	ann := a.token("ann")
	resume := func(group, file string) {
		t.Helper()
		if _, notices, err := a.run(file, "import", group); err != nil || strings.Contains(notices, "different content") {
			t.Errorf("got %q, %v", notices, err)
		}
	}
	for _, texts := range [][2]string{{"a", "b"}, {"b", "a"}} { // both orders of the digests
		before, first, second := importLine("bob", 0, "before"), importLine("ann", 1, texts[0]), importLine("ann", 1, texts[1])
		group := a.group()
		a.imports(group, before+first)
		a.request(ann, "PATCH /conversations/"+group+"/messages/3", `{"text":"edited"}`, nil)
		resume(group, before+first+second)
		a.wantMessages(group, "before", "edited", texts[1])

		// Without a matched neighbour, file order decides.
		group = a.group()
		a.imports(group, first)
		a.request(ann, "PATCH /conversations/"+group+"/messages/2", `{"text":"edited"}`, nil)
		resume(group, first+second)
		a.wantMessages(group, "edited", texts[1])

		// A deleted message accounts for the first line, and the edited one for the second.
		group = a.group()
		a.imports(group, before+first+second)
		a.request(a.key, "DELETE /admin/conversations/"+group+"/messages/3", "", nil)
		a.request(ann, "PATCH /conversations/"+group+"/messages/4", `{"text":"edited"}`, nil)
		resume(group, before+first+second+importLine("ann", 1, "third"))
		a.wantMessages(group, "before", "", "edited", "third")
	}
}
