package node

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/apikeys"
	"github.com/parleychat/parley/internal/rest"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/pushtest"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

// restWorld is a cluster of 8 partitions that is used over HTTP. It has a user and a group in
// each third: partitions 0-2, 3-5 and 6-7. All three users are in every group.
type restWorld struct {
	*trio
	receiver *webhookReceiver
	web      *pushtest.Web
	keys     *apikeys.Client
	key      string
	users    [3]string
	tokens   [3]string
	groups   [3]string // as paths
	all      []string  // the IDs of all conversations
	turn     int
}

func third(p parley.PartitionID) int { return int(p) / 3 }

func startRESTWorld(t *testing.T, nodes int) *restWorld {
	w := &restWorld{receiver: newWebhookReceiver(t, http.StatusOK), web: pushtest.NewWeb(t)}
	attachments, err := object.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	w.trio = startShards(t, nodes, 1, func(_ int, c *ReplicaConfig) {
		notifyAtOnce(c)
		c.Media.Store, c.Webhooks = attachments, []Webhook{w.receiver.endpoint("", "message.created")}
	})
	w.keys, err = apikeys.Open(t.Context(), w.configs[0].Data)
	w.check(err)
	w.key, err = w.keys.Create(t.Context(), "test", 0, auth.Scopes...)
	w.check(err)
	for n := 0; slices.Contains(w.users[:], ""); n++ {
		w.users[third(chat.HomePartition(0, fmt.Sprint("user", n), 8))] = fmt.Sprint("user", n)
	}
	for i, user := range w.users {
		w.tokens[i] = tokenOf(t, w.nodes[0], fmt.Sprintf(`{"user":%q}`, user))
		w.must(w.key, "POST /v1/admin/users", fmt.Sprintf(`{"users":[{"user":%q,"name":"Name"}]}`, user), nil)
	}
	for n := 0; slices.Contains(w.groups[:], ""); n++ { // the IDs follow from the external IDs
		var made rest.Inspected
		w.must(w.key, "POST /v1/admin/conversations", fmt.Sprintf(`{"as":"shop","kind":"group","external_id":"%d"}`, n), &made)
		id, err := parley.ParseConversationID(made.ID)
		w.check(err)
		w.all = append(w.all, made.ID)
		if w.groups[third(shard.Partition(0, id, 8))] == "" {
			w.groups[third(shard.Partition(0, id, 8))] = "/conversations/" + made.ID
			w.must(w.key, "POST /v1/admin/conversations/"+made.ID+"/members",
				fmt.Sprintf(`{"users":[%q,%q,%q]}`, w.users[0], w.users[1], w.users[2]), nil)
		}
	}
	return w
}

// try sends a request to the next running node.
func (w *restWorld) try(token, route, body string, header ...string) (int, []byte) {
	w.t.Helper()
	for w.turn++; w.nodes[w.turn%3] == nil; {
		w.turn++
	}
	method, path, _ := strings.Cut(route, " ")
	q, err := http.NewRequestWithContext(w.t.Context(), method, w.nodes[w.turn%3].URL()+path, strings.NewReader(body))
	w.check(err)
	q.Close, q.Header = true, http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}
	for pair := range slices.Chunk(header, 2) {
		q.Header.Set(pair[0], pair[1])
	}
	r, err := http.DefaultClient.Do(q)
	w.check(err)
	b, err := io.ReadAll(r.Body)
	w.check(errors.Join(err, r.Body.Close()))
	if policies := r.Header.Values("Content-Security-Policy"); len(policies) > 1 {
		w.t.Errorf("%s: the response has the policies %q", route, policies)
	}
	return r.StatusCode, b
}

// final repeats a request while it is unavailable or rate limited.
func (w *restWorld) final(token, route, body string, header ...string) (status int, b []byte) {
	w.t.Helper()
	testenv.Eventually(w.t, route, func() bool {
		status, b = w.try(token, route, body, header...)
		return status != http.StatusServiceUnavailable && status != http.StatusTooManyRequests
	})
	return status, b
}

func (w *restWorld) must(token, route, body string, into any, header ...string) []byte {
	w.t.Helper()
	status, b := w.final(token, route, body, header...)
	if status >= 300 {
		w.t.Fatalf("%s: %d %s", route, status, b)
	}
	if into != nil {
		w.check(json.Unmarshal(b, into))
	}
	return b
}

func (w *restWorld) same(what string, got, want any) {
	w.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		w.t.Errorf("%s = %v, want %v", what, got, want)
	}
}

// send uses the text as the idempotency key.
func (w *restWorld) send(user, group int, text string) (sent rest.Sent) {
	w.t.Helper()
	w.must(w.tokens[user], "POST /v1"+w.groups[group]+"/messages", fmt.Sprintf(`{"text":%q}`, text), &sent, "Idempotency-Key", text)
	return sent
}

func (w *restWorld) upload(user int, path string, file []byte) (id string) {
	w.t.Helper()
	var ticket rest.Ticket
	w.must(w.tokens[user], "POST /v1"+path,
		fmt.Sprintf(`{"size":%d,"type":"image/gif","sha256":"%x"}`, len(file), sha256.Sum256(file)), &ticket)
	w.must("", "PUT "+ticket.URL, string(file), nil)
	return ticket.Media
}

func (w *restWorld) download(user int, path string) []byte {
	w.t.Helper()
	var ticket rest.Ticket
	w.must(w.tokens[user], "GET /v1"+path, "", &ticket)
	return w.must("", "GET "+ticket.URL, "", nil)
}

type feedPage struct {
	Events []struct {
		ID   string
		Data struct {
			Text  string
			Actor struct{ User string }
		}
	}
	Cursor string
	More   bool
}

func feedRoute(cursor string) string {
	return "GET /v1/admin/events?types=message.created&limit=2&cursor=" + url.QueryEscape(cursor)
}

// feed reads to the end, and returns "AUTHOR:TEXT" of each message.
func (w *restWorld) feed(cursor string) (messages []string, next string) {
	w.t.Helper()
	for more := true; more; {
		var page feedPage
		w.must(w.key, feedRoute(cursor), "", &page)
		for _, e := range page.Events {
			messages = append(messages, e.Data.Actor.User+":"+e.Data.Text)
		}
		cursor, more = page.Cursor, page.More
	}
	return messages, cursor
}

func (w *restWorld) register(user int, a parley.PushAddress) {
	w.t.Helper()
	text := base64.RawURLEncoding.EncodeToString
	w.must(w.tokens[user], "PUT /v1/devices/"+strings.Repeat("ab", 16)+"/push",
		fmt.Sprintf(`{"endpoint":%q,"keys":{"p256dh":%q,"auth":%q}}`, a.Address, text(a.P256DH), text(a.Auth)), nil)
}

func (w *restWorld) splitInThirds() {
	w.split(3)
	w.split(6)
	w.awaitShards(3)
}

func TestRESTAcrossShards(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	w := startRESTWorld(t, 3)
	file, want := []byte("GIF89a and a picture"), []string(nil)
	var files [3]string
	w.receiver.status.Store(http.StatusServiceUnavailable)
	for i, group := range w.groups {
		files[i] = w.upload(0, group+"/media", file)
		w.must(w.tokens[0], "POST /v1"+group+"/messages", fmt.Sprintf(`{"text":"old%d","media":[%q]}`, i, files[i]), nil, "Idempotency-Key", "k")
		want = append(want, fmt.Sprintf("%s:old%d", w.users[0], i))
	}
	var early feedPage
	var synced rest.Changes
	w.must(w.key, feedRoute("oldest"), "", &early)
	w.must(w.tokens[1], "GET /v1/sync", "", &synced)

	w.splitInThirds()
	w.receiver.status.Store(http.StatusOK)
	for i, group := range w.groups {
		var again rest.Sent
		w.must(w.tokens[0], "POST /v1"+group+"/messages",
			fmt.Sprintf(`{"text":"old%d","media":[%q]}`, i, files[i]), &again, "Idempotency-Key", "k")
		w.same("the sequences of a repeated and a new message", []uint64{again.Seq, w.send(2, i, fmt.Sprint("new", i)).Seq}, []int{3, 4})
		w.same("an old file", w.download(1, group+"/media/"+files[i]), file)
		w.upload((i+1)%3, group+"/media", file)
		want = append(want, fmt.Sprintf("%s:new%d", w.users[2], i))
	}
	picture := w.upload(2, "/me/picture", file)
	w.must(w.tokens[2], "PATCH /v1/profile", `{"picture":"media:`+picture+`"}`, nil)
	w.same("a profile picture", w.download(0, "/pictures/"+picture), file)

	w.checkEvents(want, &early)
	w.checkListings(synced.Cursor)
	w.checkBatches()
	w.checkKeys()
	w.checkNotifications()
	w.checkConsoleRoutes()
}

func (w *restWorld) checkEvents(want []string, early *feedPage) {
	all, end := w.feed("oldest")
	w.same("the feed", all, want)
	for _, cursor := range []string{early.Cursor, early.Events[1].ID} {
		later, _ := w.feed(cursor)
		w.same("the feed after "+cursor, later, want[2:])
	}
	var first feedPage
	w.must(w.key, feedRoute("oldest"), "", &first)
	w.same("the events from before the split", first.Events, early.Events)

	w.must(w.key, "POST /v1/admin/events/consumers/webhook/replay", "{}", nil) // ends the backoff
	testenv.Eventually(w.t, "all events", func() bool { return len(slices.Compact(slices.Sorted(slices.Values(w.receiver.accepted())))) == 6 })
	got := w.receiver.accepted()
	for i := range w.groups {
		if slices.Index(got, fmt.Sprint("old", i)) > slices.Index(got, fmt.Sprint("new", i)) {
			w.t.Errorf("the webhook got %q", got)
		}
	}

	polled := make(chan int)
	go func() {
		defer close(polled)
		q, _ := http.NewRequestWithContext(w.t.Context(), http.MethodGet, w.nodes[0].URL()+feedRoute(end)[4:]+"&wait=15", nil)
		q.Close, q.Header = true, http.Header{"Authorization": {"Bearer " + w.key}}
		if r, err := http.DefaultClient.Do(q); err == nil {
			var page feedPage
			_, _ = json.NewDecoder(r.Body).Decode(&page), r.Body.Close()
			polled <- len(page.Events)
		}
	}()
	w.send(0, 2, "polled")
	w.same("the events of a long poll", <-polled, 1)

	var last feedPage
	w.must(w.key, feedRoute(end), "", &last)
	status, _ := w.final(w.key, feedRoute(last.Events[0].ID), "")
	w.same("the status of a feed from a new event's ID", status, http.StatusUnprocessableEntity)
	var list struct {
		Consumers []struct{ Name, Cursor string }
	}
	testenv.Eventually(w.t, "the webhook's cursor to reach the end", func() bool {
		w.must(w.key, "GET /v1/admin/events/consumers", "", &list)
		left, _ := w.feed(list.Consumers[0].Cursor)
		return len(left) == 0
	})
	before := len(w.receiver.accepted())
	w.must(w.key, "POST /v1/admin/events/consumers/webhook/replay", fmt.Sprintf(`{"cursor":%q}`, last.Events[0].ID), nil)
	testenv.Eventually(w.t, "the other shards' recent events", func() bool {
		again := w.receiver.accepted()[before:]
		return slices.Contains(again, "new0") && slices.Contains(again, "new1")
	})
}

func (w *restWorld) checkListings(syncCursor string) {
	var list rest.List
	var changes rest.Changes
	var badge rest.Badge
	w.must(w.tokens[1], "GET /v1/conversations?limit=2", "", &list)
	previews := []string{list.Conversations[0].Preview.Text, list.Conversations[1].Preview.From}
	w.must(w.key, "GET /v1/admin/users/"+w.users[1]+"/conversations?cursor="+list.Cursor, "", &list)
	w.same("the list", append(previews, list.Conversations[0].Preview.Text), []string{"polled", w.users[2], "new0"})
	w.must(w.tokens[1], "GET /v1/sync?cursor="+syncCursor, "", &changes)
	w.same("the changed conversations", len(changes.Conversations), 3)
	w.must(w.tokens[1], "GET /v1/badge", "", &badge)
	w.same("the badge", badge, rest.Badge{Unread: 7, Conversations: 3, Total: 7})

	var users, groups []string
	for cursor := ""; len(users) == 0 || cursor != ""; {
		var page rest.UserList
		w.must(w.key, "GET /v1/admin/users?limit=2&cursor="+cursor, "", &page)
		for _, u := range page.Users {
			users = append(users, u.User)
		}
		cursor = page.Cursor
	}
	for cursor := ""; len(groups) == 0 || cursor != ""; {
		var page rest.ConversationList
		w.must(w.key, "GET /v1/admin/conversations?limit=1&cursor="+cursor, "", &page)
		for _, c := range page.Conversations {
			groups = append(groups, c.ID)
		}
		cursor = page.Cursor
	}
	sorted := func(list ...string) []string { return slices.Sorted(slices.Values(list)) }
	w.same("all users", sorted(users...), sorted("shop", w.users[0], w.users[1], w.users[2]))
	w.same("all conversations", sorted(groups...), sorted(w.all...))
	export := w.must(w.key, "GET /v1/admin/users/"+w.users[1]+"/export", "", nil)
	w.same("the exported messages", bytes.Count(export, []byte(`"from":"`+w.users[2]+`"`)), 3)
}

func (w *restWorld) checkBatches() {
	w.must(w.key, "POST /v1/admin/users",
		fmt.Sprintf(`{"users":[{"user":%q,"name":""},{"user":%q,"name":""},{"user":%q,"name":""}]}`, w.users[0], w.users[1], w.users[2]), nil)
	var profiles rest.Profiles
	w.must(w.tokens[0], "GET /v1/profiles?user=nobody&user="+w.users[1], "", &profiles)
	w.same("the profiles", profiles.Profiles, []rest.Profile{{User: "nobody"}, {User: w.users[1]}})
	for range 2 {
		var out rest.Outcomes
		w.must(w.key, "POST /v1/admin/messages",
			fmt.Sprintf(`{"from":"bot","users":[%q,%q,%q],"text":"hi"}`, w.users[0], w.users[1], w.users[2]), &out, "Idempotency-Key", "k")
		for _, m := range out.Messages {
			w.same("the sequence of a bot's message", m.Seq, 1)
		}
	}
}

// checkKeys retries nothing: a change must be everywhere when its command returns.
func (w *restWorld) checkKeys() {
	key, err := w.keys.Create(w.t.Context(), "second", 0, auth.Scopes...)
	w.check(err)
	for _, want := range []int{http.StatusOK, http.StatusUnauthorized} {
		for _, group := range w.groups {
			status, _ := w.final(key, "GET /v1/admin"+group, "")
			w.same("the status with a new or revoked key", status, want)
		}
		w.check(w.keys.Revoke(w.t.Context(), strings.Split(key, "_")[1]))
	}
}

func (w *restWorld) checkNotifications() {
	phone := w.web.Subscribe()
	w.register(0, phone)
	w.register(1, phone) // it changes hands
	var devices rest.Devices
	w.must(w.tokens[0], "GET /v1/devices", "", &devices)
	w.same("the former owner's provider", devices.Devices[0].Push, "")

	w.must(w.tokens[1], "PUT /v1/blocks/"+w.users[0], "", nil)
	w.send(0, 0, "blocked")
	// The blocked user's five messages do not count.
	badge := 4
	testenv.Eventually(w.t, "a complete badge", func() bool { // it is partial if a shard is slow
		badge++
		ring := fmt.Sprint("ring", badge)
		for w.send(2, 2, ring); ; {
			c := w.web.Next(phone.Address).Content
			wrongBadge := !c.BadgePartial && int(c.Badge) != badge
			if c.Body == "blocked" || (c.Body == ring && (wrongBadge || c.User != w.users[1] || c.From != w.users[2])) {
				w.t.Errorf("notification = %+v", c)
			}
			if c.Body == ring {
				return !c.BadgePartial
			}
		}
	})
	w.web.Script(phone.Address, pushtest.Reply{Status: http.StatusGone})
	w.send(2, 2, "gone")
	testenv.Eventually(w.t, "the address to be dropped", func() bool {
		var devices rest.Devices
		w.must(w.tokens[1], "GET /v1/devices", "", &devices)
		return devices.Devices[0].Push == ""
	})

	w.must(w.tokens[1], "DELETE /v1/devices/"+strings.Repeat("ab", 16), "", nil)
	for _, group := range w.groups {
		status, _ := w.final(w.tokens[1], "GET /v1"+group, "")
		w.same("the status with a revoked token", status, http.StatusUnauthorized)
	}
}

func TestRESTWhileAShardIsDown(t *testing.T) {
	testenv.LongOnly(t)
	t.Parallel()
	w := startRESTWorld(t, 5)
	w.splitInThirds()
	w.move(6, 0, 3)
	w.move(6, 1, 4)
	phones := []parley.PushAddress{1: w.web.Subscribe(), 2: w.web.Subscribe()}
	w.register(1, phones[1])
	w.register(2, phones[2])
	_, cursor := w.feed("now")
	var changes rest.Changes
	w.must(w.tokens[0], "GET /v1/sync", "", &changes)
	w.send(0, 2, "before")
	awaitNotice(w.web, phones[2].Address, "before")
	w.kill(3)
	w.kill(4)

	w.send(0, 0, "during")
	for _, q := range [][2]string{
		{w.tokens[0], "GET /v1" + w.groups[2]}, {w.tokens[2], "GET /v1" + w.groups[0]},
		{w.tokens[0], "GET /v1/conversations"}, {w.tokens[0], "GET /v1/badge"},
		{w.key, "GET /v1/admin/users"}, {w.key, "GET /v1/admin/conversations"}, {w.key, "GET /v1/admin/users/" + w.users[0] + "/export"},
		{w.key, "GET /v1/admin/events/consumers"}, {w.key, feedRoute("now")},
	} {
		status, body := w.try(q[0], q[1], "")
		if status != http.StatusServiceUnavailable || !bytes.Contains(body, []byte(`"name":"unavailable"`)) {
			t.Errorf("%s: %d %s", q[1], status, body)
		}
	}
	w.must(w.tokens[0], "GET /v1/sync?cursor="+changes.Cursor, "", &changes)
	w.same("a partial sync", changes.Unavailable, true)
	var page feedPage
	w.must(w.key, feedRoute(cursor), "", &page)
	w.same("a partial page", []any{len(page.Events), page.More}, []any{1, true})
	status, _ := w.try(w.key, feedRoute(page.Cursor), "")
	w.same("the status of the next page", status, http.StatusServiceUnavailable)
	for got := ""; got != "during"; {
		c := w.web.Next(phones[1].Address).Content
		got = c.Body
		if got == "during" && !c.BadgePartial {
			t.Errorf("notification = %+v", c)
		}
	}
	w.register(1, phones[1])
	key, err := w.keys.Create(t.Context(), "late", 0, auth.Scopes...)
	w.check(err)

	w.start(3)
	awaitNotice(w.web, phones[2].Address, "during")
	missed, _ := w.feed(page.Cursor)
	w.same("the events of the shard that was down", missed, []string{w.users[0] + ":before"})
	w.must(key, "GET /v1/admin"+w.groups[2], "", nil)
	w.must(w.tokens[0], "GET /v1/sync?cursor="+changes.Cursor, "", &changes)
	if !slices.ContainsFunc(changes.Conversations, func(c rest.Conversation) bool { return strings.HasSuffix(w.groups[2], c.ID) }) {
		t.Errorf("the sync after the shard's return has %+v", changes.Conversations)
	}
}
