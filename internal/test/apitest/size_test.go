package apitest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// Values that are each within their limit must not add up to a reply that closes the session.
// JSON spells a control character with six bytes.
func TestLargestRepliesAreDelivered(t *testing.T) {
	testenv.LongOnly(t)
	t.Parallel()
	wide := func(n int) string { return strings.Repeat("\x01", n) }
	metadata := object{"x": strings.Repeat(`"`, 1000)}
	for name, fill := range map[string]func(b backend, ann user, c conversation) []*wire.Request{
		"members": func(b backend, ann user, c conversation) []*wire.Request {
			var all []string
			for len(all) < 499 {
				users, added := list{}, []string{}
				for range min(100, 499-len(all)) {
					added = append(added, fmt.Sprintf("%s%03d", strings.Repeat(`"`, 125), len(all)+len(added)))
					users = append(users, object{"user": added[len(added)-1], "name": wide(100), "picture": wide(512)})
				}
				b.must("POST /admin/users", object{"users": users})
				ann.must("POST "+c.path("members"), object{"users": added})
				all = append(all, added...)
			}
			for range 200 {
				b.must("POST /admin/messages", object{"from": "ann", "conversation": c, "text": "x", "mentions": all[:50]})
			}
			return []*wire.Request{
				{Members: &wire.ListMembers{Conversation: c.bytes()}},
				{Profiles: &wire.GetProfiles{Users: all[:200]}},
				{History: &wire.History{Conversation: c.bytes()}},
			}
		},
		"messages": func(b backend, _ user, c conversation) []*wire.Request {
			for range 200 {
				b.must("POST /admin/messages", object{"from": "ann", "conversation": c, "text": wide(600), "metadata": metadata})
			}
			return []*wire.Request{{History: &wire.History{Conversation: c.bytes()}}}
		},
		"edits": func(_ backend, ann user, c conversation) []*wire.Request {
			first := ann.say(c, wide(60<<10))
			for i := range 30 {
				ann.call("PATCH "+c.path("messages", first), object{"text": fmt.Sprint(wide(60000), i)}) // up to the limit of edits
				ann.call("PATCH "+c.path("messages", ann.say(c, "x")), object{"text": wide(60 << 10)})
			}
			return []*wire.Request{
				{Edits: &wire.GetEdits{Conversation: c.bytes(), Seq: first}},
				{Amendments: &wire.GetAmendments{Conversation: c.bytes()}},
				{History: &wire.History{Conversation: c.bytes()}},
			}
		},
		"conversations": func(b backend, ann user, _ conversation) []*wire.Request {
			for i := range 200 {
				c := b.must("POST /admin/conversations", object{"as": "ann", "kind": "group", "title": wide(200), "metadata": metadata}).conversation()
				b.must("PATCH "+c.admin(), object{"picture": wide(512)})
				b.must("POST /admin/messages", object{"from": "ann", "conversation": c, "text": wide(60 << 10), "metadata": metadata})
				if i < 100 {
					ann.call("PATCH "+c.path("preferences"), object{"pinned": true}) // up to the limit of pins
				}
			}
			return []*wire.Request{{Sync: &wire.Sync{}}, {List: &wire.GetList{Limit: 100}}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBackend(t, sharedServer(t))
			ann := b.user("ann")
			for _, q := range fill(b, ann, ann.group()) {
				for _, p := range subprotocols {
					m, err := ann.connect(p).try(q)
					if err != nil || m.Error != nil {
						t.Errorf("%.80v over %v: %v %v", q, p, err, m.GetError())
					} else if size := len(wire.AppendServerMessage(nil, p, m)); size > 4<<20 {
						t.Errorf("%.80v over %v: the reply has %d bytes, but clients need to accept only 4 MiB", q, p, size)
					}
				}
			}
		})
	}
}
