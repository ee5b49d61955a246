package rest

import (
	"strings"
	"testing"
)

func TestListShortensPreviewsAboveItsLimit(t *testing.T) {
	const length, count = 60_000, 12
	s := start(t, Options{})
	ann := s.as("ann")
	for range count {
		s.ask(ann, "POST /conversations/"+s.group("ann", "bob")+"/messages", `{"text": "`+strings.Repeat("é", length/2)+`"}`).into(nil)
	}
	var list List
	s.ask(ann, "GET /conversations", "").into(&list)
	if len(list.Conversations) != count {
		t.Fatalf("%d conversations are listed", len(list.Conversations))
	}
	lengths := map[int]int{}
	for _, c := range list.Conversations {
		lengths[len(c.Preview.Text)]++
	}
	if lengths[length] != 8 || lengths[400] != count-8 {
		t.Errorf("previews by length: %v", lengths)
	}
}
