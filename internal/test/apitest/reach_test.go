package apitest

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// limit says what keeps a user from flooding the others with a request.
type limit int

const (
	private  limit = iota // it reaches no other user
	byRate                // --conversation-rate refuses the excess
	onlyOnce              // a repeat reaches nobody, so the requests that it depends on limit it
	merged                // the server merges or drops the excess
)

// afterBlock says what a user notices of the request of someone whom they have blocked. It never waits for them.
type afterBlock int

const (
	unseen  afterBlock = iota // nothing
	shown                     // it shows in a group that both are in
	refused                   // it fails with blocked
)

// reach has a row for every WebSocket request, and for every REST operation of users other than GET.
var reach = []struct {
	requests, routes string
	limit            limit
	block            afterBlock
	cost             cost
	ban              afterBan
}{
	{"send", "send-message", byRate, shown, cost{1, 256}, noTrace},
	{"edit", "edit-message", byRate, shown, cost{1, 256}, noTrace},
	{"react", "react take-back-reaction", byRate, shown, cost{1, 1024}, noTrace},
	{"annotate", "vote close-poll pin-message unpin-message", byRate, shown, cost{2, 256}, aVote},
	{"rename describe", "describe-conversation", byRate, shown, cost{1, 256}, noTrace},
	{"control silence set_role", "control silence unsilence set-role", byRate, shown, cost{1, 256}, noTrace},
	{"join", "join join-room remove-member ban-from-room unban-from-room", byRate, shown, cost{9, 5000}, noTrace},
	{"create change_members", "create-conversation add-members", byRate, refused, cost{9, 5000}, noTrace},
	{"set_profile block stop_text", "set-profile block unblock", byRate, unseen, cost{1, 256}, noTrace},
	{"commit claim_keys send_note publish_keys set_device_list", "", byRate, shown, cost{}, noTrace},
	{"send_direct_note", "", byRate, unseen, cost{}, noTrace},
	{"delete finish_text acknowledge call", "delete-message mark", onlyOnce, shown, cost{9, 5000}, noTrace},
	{"revoke_device withdraw_device", "revoke-device", onlyOnce, unseen, cost{}, noTrace},
	{"typing append_text", "", merged, unseen, cost{1, 256}, noTrace},
	{"prefer follow_thread report", "prefer follow-thread unfollow-thread report", private, unseen, cost{}, noTrace},
	{"invite take_back_invite", "invite take-back-invitation", private, unseen, cost{}, noTrace},
	{"upload forward_file put_user_file delete_user_files", "upload-media forward-media upload-picture preview-link",
		private, unseen, cost{}, noTrace},
	{"set_push", "set-push-address remove-push-address create-stream", private, unseen, cost{}, noTrace},
	{`history sync members state find_sent presence watch devices profiles amendments edits invites look_at_invite list badge download
		search_users push group group_log get_user_file list_user_files get_device_lists search_messages get_text direct_notes
		pinned_messages voters thread threads read_batch search_members`, "", private, unseen, cost{}, noTrace},
}

// attempt is one request of the table. Ann makes it, and gets the name of an error or nothing.
type attempt struct {
	name  string
	limit limit
	block afterBlock
	cost  cost
	ban   afterBan
	run   func(w *world) string
}

// attempts fails the test for a request without a row.
func attempts(t *testing.T, routes []route) (all []attempt) {
	add := func(name string, rest bool, f func(*world) string) {
		for _, row := range reach {
			listed, prefix := row.requests, "socket_"
			if rest {
				listed, prefix = row.routes, "rest_"
			}
			if slices.Contains(strings.Fields(listed), name) {
				all = append(all, attempt{prefix + name, row.limit, row.block, row.cost, row.ban, f})
				return
			}
		}
		t.Errorf("%s has no row in reach: say what limits it, what it costs a room, and what a block and a ban do to it", name)
	}
	for _, r := range routes {
		if !r.admin() && r.method != "GET" {
			add(r.OperationID, true, func(w *world) string { return r.send(r.request(w), w.backend, w.ann).code() })
		}
	}
	types := (&wire.Request{}).ProtoReflect().Descriptor().Fields()
	for i := range types.Len() {
		if f := types.Get(i); f.Message() != nil {
			add(string(f.Name()), false, func(w *world) string {
				s := w.sockets[0]
				examples := socketExamples(w, s)
				q := examples[slices.IndexFunc(examples, func(e socketExample) bool { return typeOf(e.request) == f })].request
				if q.Send != nil {
					q.Send.Number, q.Send.MentionsEveryone = 3+s.numbers[w.group], true
					s.numbers[w.group]++
				}
				m, err := s.try(q)
				if err != nil {
					return "closed"
				}
				return m.GetError().GetName()
			})
		}
	}
	return all
}

// pushedToBob returns the pushes and hints that f causes for Bob, who has the group open. Presence is left out,
// because it follows connections and not requests.
func (w *world) pushedToBob(f func()) []*wire.ServerMessage {
	s := w.sockets[1]
	flush := func() int {
		text := fmt.Sprint("flush ", unique.Add(1))
		w.must("POST "+w.group.admin("send"), object{"from": w.bob.name, "text": text})
		s.awaitText(text)
		return slices.IndexFunc(s.pushed(), func(m *wire.ServerMessage) bool { return m.GetMessage().GetText() == text })
	}
	s.must(&wire.Request{Watch: &wire.Watch{Conversations: [][]byte{w.group.bytes()}}})
	from, version := flush(), s.state(w.group).Version
	f()
	to := flush()
	return slices.DeleteFunc(s.pushed()[from+1:to], func(m *wire.ServerMessage) bool {
		late := m.State != nil && m.State.Version <= version
		return late || m.Check != nil || m.Presences != nil
	})
}

func TestEveryRequestIsLimited(t *testing.T) {
	t.Parallel()
	const repeats = 6
	b := newBackend(t, sharedServer(t, devFlags...))
	routes := loadRoutes(b)
	all := slices.DeleteFunc(attempts(t, routes), func(a attempt) bool { return a.limit == byRate })
	inParallel(t, len(all), func(i int) string { return all[i].name }, func(t *testing.T, i int) {
		a, w := all[i], newWorld(b.in(t), routes)
		if a.limit == onlyOnce {
			equal(t, "error of the first request", strings.TrimSuffix(a.run(w), "closed"), "")
		}
		got := w.pushedToBob(func() {
			for range repeats {
				a.run(w)
			}
		})
		if len(got) >= repeats || (len(got) > 0 && a.limit != merged) {
			t.Errorf("%d requests pushed %v", repeats, got)
		}
	})
}

func TestConversationRateCoversEveryChange(t *testing.T) {
	t.Parallel()
	b := newBackend(t, ownServer(t, devFlags...))
	routes := loadRoutes(b)
	w := newWorld(b, routes)
	examples := socketExamples(w, w.sockets[0])
	b.server.restart(t, slices.Concat(devFlags, []string{"--conversation-rate", "2"})...)
	s := w.ann.connect(wire.Binary)
	for _, a := range attempts(t, routes) {
		if a.limit != byRate {
			continue
		}
		limited := false
		for n := 0; n < 200 && !limited; n++ { // the helpers that the other tests use would wait and retry
			if id, rest := strings.CutPrefix(a.name, "rest_"); rest {
				r := routes[slices.IndexFunc(routes, func(r route) bool { return r.OperationID == id })]
				limited = strings.Contains(r.sendOnce(w), "changes in a second")
				continue
			}
			q := examples[slices.IndexFunc(examples, func(e socketExample) bool {
				e.request.Id = 0
				return "socket_"+string(typeOf(e.request).Name()) == a.name
			})].request
			if q.Send != nil {
				q = s.draft(w.direct, "again")
				s.numbers[w.direct]++
			}
			q.Id = 1
			check(t, s.conn.Write(q))
			limited = (<-s.replies).GetError().GetName() == "overloaded"
		}
		if !limited {
			t.Errorf("%s is not limited", a.name)
		}
	}
}

// sendOnce makes a route's example request as Ann, and returns the body of the response.
func (r route) sendOnce(w *world) string {
	example := r.request(w)
	method, path, _ := strings.Cut(r.line(example), " ")
	q, err := http.NewRequestWithContext(w.t.Context(), method, w.server.URL()+"/v1"+path, strings.NewReader(spell(example.body)))
	check(w.t, err)
	q.Header = http.Header{"Authorization": {"Bearer " + w.ann.bearer}, "Content-Type": {"application/json"}}
	got, err := httpClient.Do(q)
	check(w.t, err)
	body, err := io.ReadAll(got.Body)
	check(w.t, errors.Join(err, got.Body.Close()))
	return string(body)
}

func TestEveryRequestAfterABlock(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	b := newBackend(t, sharedServer(t, devFlags...))
	routes := loadRoutes(b)
	all := slices.DeleteFunc(attempts(t, routes), func(a attempt) bool { return a.limit == private })
	inParallel(t, len(all), func(i int) string { return all[i].name }, func(t *testing.T, i int) {
		a, w := all[i], newWorld(b.in(t), routes)
		w.bob.must("PUT /blocks/"+w.ann.name, nil)
		w.cem.must("PUT /blocks/"+w.ann.name, nil)
		if a.block == unseen {
			equal(t, "pushes", w.pushedToBob(func() { a.run(w) }), list{})
		} else {
			equal(t, "refused as blocked", a.run(w) == "blocked", a.block == refused)
		}
		equal(t, "Bob's total, mentions and threads", waiting(w.sockets[1]), list{0, 0, 0})
	})
}
