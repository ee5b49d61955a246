package apitest

import "testing"

func TestImportOfAFormerMembersFile(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, _ := b.trio()
	for how, leave := range map[string]func(conversation){
		"left":    func(c conversation) { bob.must("DELETE "+c.path("members", "bob"), nil) },
		"removed": func(c conversation) { b.must("DELETE "+c.admin("members", "bob"), nil) },
		"removed from a frozen group": func(c conversation) {
			b.must("DELETE "+c.admin("members", "bob"), nil)
			b.must("PATCH "+c.admin("controls"), object{"frozen": true})
		},
	} {
		c := ann.group(bob)
		root := ann.say(c, "Photos?")
		leave(c)
		for what, message := range map[string]object{
			"text": {"text": "Here"}, "image": {"kind": "image", "data": []byte("{}")}, "thread reply": {"text": "Here", "thread": root},
		} {
			name, file := how+", "+what, describeFile(png+what)
			file["from"] = "bob"
			ticket := b.must("POST "+c.admin("media"), file)
			fetch(t, "PUT", b.server.URL()+ticket.text("url"), []byte(png+what)).ok()
			message["media"] = list{ticket.text("media")}
			bob.call("POST "+c.path("messages"), message).fails("not_member")
			message["from"], message["at"] = "cem", "2020-01-01T00:00:00Z"
			refused := b.call("POST "+c.admin("messages"), object{"messages": list{message}}, "Idempotency-Key", "cem "+name).ok()
			equal(t, name+": the stranger's status", refused.get("messages.problem.status"), list{404})
			message["from"] = "bob"
			b.call("POST "+c.admin("messages"), object{"messages": list{message}}, "Idempotency-Key", name).ok()
			ann.get(c.path("media", ticket.text("media")))
			bob.call("GET "+c.path("media", ticket.text("media")), nil).fails("no_media")
		}
	}
}
