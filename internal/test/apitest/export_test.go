package apitest

import (
	"fmt"
	"strings"
	"testing"
)

func TestExportHasOwnEditsAndHiddenMessages(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob := b.user("ann"), b.user("bob")
	c := ann.group(bob)
	const edited = 10 // more than a page takes
	for _, u := range []user{bob, ann} {
		for range edited {
			u.must("PATCH "+c.path("messages", u.say(c, "first of "+u.name)), object{"text": "second of " + u.name})
		}
		seq := u.say(c, "draft")
		u.must("PATCH "+c.path("messages", seq), object{"text": "hidden of " + u.name})
		ann.must("PUT "+c.path("marks"), object{"read": seq})
		ann.must("DELETE "+c.path("messages", seq), nil)
	}
	export := string(b.get("/admin/users/ann/export").body)
	for text, want := range map[string]int{
		"first of ann": edited, "second of ann": 2 * edited, "hidden of ann": 1,
		"first of bob": 0, "second of bob": edited, "hidden of bob": 0, "complete": 1,
	} {
		equal(t, text, strings.Count(export, fmt.Sprintf("%q", text)), want)
	}
}
