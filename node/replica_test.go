package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/settings"
	"github.com/parleychat/parley/internal/test/pushtest"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wire"
)

func wantMetrics(t *testing.T, r *Replica, lines ...string) {
	t.Helper()
	for _, line := range lines {
		testenv.Eventually(t, line+" in /metrics", func() bool {
			status, body := get(t, r.AdminURL()+"/metrics")
			return status == http.StatusOK && strings.Contains(body, "\n"+line)
		})
	}
}

func awaitReason(t *testing.T, r *Replica, wantStatus int, code string) {
	t.Helper()
	testenv.Eventually(t, code, func() bool {
		status, body := get(t, r.URL()+"/readyz")
		_, codes := told(t, body)
		return status == wantStatus && slices.Contains(codes, code)
	})
}

func TestClusterServesThroughEveryNode(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	credentials := t.TempDir()
	if err := peer.Create(credentials); err != nil {
		t.Fatal(err)
	}
	w := startTrio(t, func(_ int, c *ReplicaConfig) { c.Credentials = credentials })
	names := []string{"ann", "bob", "cem"}
	var users [3]*device
	for i, r := range w.nodes {
		users[i] = connect(t, r, names[i], wire.Binary)
		users[i].ask(&wire.Request{Profiles: &wire.GetProfiles{}}) // the leader knows the session
	}
	room := users[1].ask(&wire.Request{Create: &wire.Create{Title: "garden", Members: []string{"ann", "cem"}}}).GetState().GetConversation()
	keys, err := auth.LoadKeys(w.configs[2].Data + "/" + auth.DevelopmentKeyFile)
	w.check(err)
	token, err := auth.Sign(keys[0], auth.Claims{Subject: "ann", Expires: time.Now().Add(time.Hour)}) // as "parley token" does
	w.check(err)

	for i, r := range w.nodes {
		seq := users[i].ask(users[i].text(room, 1, names[i])).GetSent().GetSeq()
		reader := users[(i+1)%3]
		reader.await(strict.Marker+"the message", func(m *wire.ServerMessage) bool { return m.GetMessage().GetText() == names[i] })
		for range 2 { // the second needs no log entry
			wantCode(t, reader.ask(&wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: room, Read: seq}}}}), parley.OK)
		}
		users[i].await("the read receipt", func(m *wire.ServerMessage) bool {
			return m.GetMarks().GetRead() == seq && m.Marks.User == names[(i+1)%3]
		})
		wantCode(t, users[i].ask(users[i].text(make([]byte, 16), 1, "nowhere")), parley.NotMember)

		for path, want := range map[string]int{
			"/v1/conversations/" + parley.ConversationID(room).String() + "/messages": http.StatusOK,
			"/": http.StatusOK, "/healthz": http.StatusOK, "/readyz": http.StatusOK,
			settings.Path: http.StatusNotFound, "/link": http.StatusNotFound,
		} {
			if status := statusWithToken(t, r, path, token); status != want {
				t.Errorf("node %d: GET %s: status %d, want %d", i, path, status, want)
			}
		}
		wantMetrics(t, r, fmt.Sprint("parley_replica_leader ", truth(i == w.leader())), "parley_replica_voters 3",
			fmt.Sprintf(`parley_gateway_sessions{gateway=%q} 1`, r.gatewayName()), "parley_link_gateways 0",
			fmt.Sprintf(`parley_replica_member_lag_entries{member=%q}`, w.configs[0].ClusterListen))
		if r.Stats().Engine.Log.Frames == 0 {
			t.Errorf("node %d counts no writes to its raft log", i)
		}
	}
	if status, _ := w.tool(http.MethodGet, settings.Path, "", "X-Forwarded-Proto", "http"); status != http.StatusNotFound {
		t.Errorf("a request that a gateway passed on reads the settings: status %d", status)
	}
	upload := users[0].ask(&wire.Request{Upload: &wire.Upload{Conversation: room, Size: 1, Type: "text/plain", Sha256: make([]byte, 32)}})
	if !strings.Contains(upload.GetError().GetMessage(), "--media-store") {
		t.Errorf("upload without a shared store: %v", upload)
	}
}

func TestClusterFailover(t *testing.T) {
	t.Parallel()
	w := startTrio(t, nil)
	first := w.leader()
	home := (first + 1) % 3
	ann, bob := connect(t, w.nodes[home], "ann", wire.Binary), connect(t, w.nodes[home], "bob", wire.JSON)
	connect(t, w.nodes[first], "cem", wire.Binary)
	room := ann.direct("bob")
	ann.direct("cem")
	receipt := ann.ask(ann.text(room, 1, "one")).GetSent()

	w.kill(first)
	if again := ann.persist(ann.text(room, 1, "one")).GetSent(); again.GetSeq() != 1 || again.GetAt() != receipt.GetAt() {
		t.Errorf("the repeat has the receipt %v, want %v", again, receipt)
	}
	wantCode(t, ann.persist(ann.text(room, 2, "two")), parley.OK)
	bob.await("a push from the new leader", func(m *wire.ServerMessage) bool { return m.GetMessage().GetText() == "two" })
	p := ann.persist(&wire.Request{Presence: &wire.GetPresence{Users: []string{"bob", "cem"}}}).GetPresences().GetPresences()
	if len(p) != 2 || !p[0].Online || p[1].Online || p[1].LastSeen == 0 {
		t.Errorf("presence = %v, want bob online and cem last seen", p)
	}
	awaitReason(t, w.nodes[home], http.StatusOK, "members_down")

	w.start(first)
	w.awaitReady()
	w.transfer(first)
	ended := w.nodes[first].termOf(0)
	w.stop(first)
	answer := httptest.NewRecorder()
	if ended.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/v1/badge", nil)); answer.Code != http.StatusServiceUnavailable ||
		answer.Header().Get("Retry-After") == "" {
		t.Errorf("a request after the term: status %d, headers %v", answer.Code, answer.Header())
	}
	w.wantHandedOver(0, first, home, (first+2)%3)
	wantCode(t, ann.persist(ann.text(room, 3, "three")), parley.OK)

	// Without a majority nothing is acknowledged, also by a node that still takes itself for the leader.
	w.transfer(home)
	w.kill((first + 2) % 3)
	if m := ann.askOnce(ann.text(room, 4, "four")); !parley.Code(m.GetError().GetCode()).Retry() {
		t.Fatalf("without a majority: %v", m)
	}
	awaitReason(t, w.nodes[home], http.StatusServiceUnavailable, "no_leader")
	if status, _ := get(t, w.nodes[home].URL()+"/"); status != http.StatusOK {
		t.Errorf("the messenger without a leader: status %d", status)
	}
	wantMetrics(t, w.nodes[home], "parley_replica_has_leader 0", "parley_replica_voters_reachable 1")
	w.start(first)
	wantCode(t, ann.persist(ann.text(room, 4, "four")), parley.OK)
	if got := storedTexts(bob, room); !slices.Equal(got, []string{"one", "two", "three", "four"}) {
		t.Errorf("history = %q", got)
	}
}

// Bob is added while connected to a leader that is cut off. Bob's requests can reach the
// next leader only after that, so not_member could only come from the old one's state.
func TestCutOffLeaderGivesNoFinalAnswer(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	strict.Test(t)
	var network partitioner
	t.Cleanup(network.running.Wait)
	fronts, peers := sortedListeners(t)
	w := startTrio(t, func(i int, c *ReplicaConfig) {
		c.Peers, c.Advertise = peers, peers[i]
		network.forward(t, fronts[i], c.ClusterListen)
	})
	old := w.leader()
	ann, bob := connect(t, w.nodes[old], "ann", wire.Binary), connect(t, w.nodes[old], "bob", wire.Binary)
	token := tokenOf(t, w.nodes[old], `{"user":"bob"}`)
	room := ann.ask(&wire.Request{Create: &wire.Create{Title: "garden"}}).GetState().GetConversation()

	network.cutOff(peers[old])
	requests := []*wire.Request{
		bob.text(room, 1, "hello"),
		{History: &wire.History{Conversation: room}},
		{Members: &wire.ListMembers{Conversation: room}},
		{Typing: &wire.Typing{Conversation: room, Active: true}},
		{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: room, Read: 1}}}},
	}
	for i, q := range requests {
		q.Id = uint32(100 + i)
		w.check(bob.conn.Write(q))
	}
	overREST := make(chan int, 1)
	go func() {
		defer close(overREST)
		overREST <- statusWithToken(t, w.nodes[old], "/v1/conversations/"+parley.ConversationID(room).String(), token)
	}()

	s := w.nodes[w.leader(old)].leader().service
	users, err := s.Users(parley.DefaultTenant, []string{"ann", "bob"})
	w.check(err)
	w.check(s.Add(t.Context(), parley.Identity{User: users[0]}, parley.ConversationID(room), users[1]))
	network.cutOff("")

	for _, q := range requests {
		m := bob.await("an answer", func(m *wire.ServerMessage) bool { return m.ReplyTo == q.Id })
		if m.Error != nil && !parley.Code(m.Error.Code).Retry() {
			t.Errorf("%v: %v", q, m)
		}
	}
	if status := <-overREST; status != http.StatusOK && status != http.StatusServiceUnavailable {
		t.Errorf("REST: status %d", status)
	}
	wantCode(t, bob.persist(bob.text(room, 1, "hello")), parley.OK)
}

func TestClusterSettings(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	endpoint := httptest.NewServer(&moderator{t: t}) // each start of a leader needs a new hook
	t.Cleanup(endpoint.Close)
	w := startTrio(t, func(i int, c *ReplicaConfig) {
		c.Hook = HookConfig{URL: endpoint.URL, Secret: hookSecret, Timeout: HookTimeoutMax}
		if i == 0 {
			c.Chat.EditWindow = 15 * time.Minute
		} else {
			c.Chat.Retention = time.Hour
		}
	})
	want := func(method, body string, status int, text string) {
		t.Helper()
		if gotStatus, got := w.tool(method, settings.Path, body); gotStatus != status || !strings.Contains(got, text) {
			t.Fatalf("%s %s: %d %s, want %d %s", method, body, gotStatus, got, status, text)
		}
	}
	w.transfer(1)
	want("GET", "", http.StatusOK, `{"delete-window":"0s","edit-window":"15m","events":"false","refuse-blocked":"false","retention":"0s"}`)
	testenv.Eventually(t, "a warning", func() bool { return strings.Contains(w.logs[1].String(), "flag=--retention value=1h cluster=0s") })

	want("PATCH", `{"retention":"5m"}`, http.StatusBadRequest, "at least 1h")
	want("PATCH", `{"edit-window":"-1s"}`, http.StatusBadRequest, "--edit-window")
	want("PATCH", `{"refuse-blocked":"perhaps"}`, http.StatusBadRequest, "true or false")
	want("PATCH", `{"listen":"80"}`, http.StatusBadRequest, "not a cluster setting")
	want("PATCH", `[]`, http.StatusBadRequest, "JSON object")

	ann, bob := connect(t, w.nodes[1], "ann", wire.Binary), connect(t, w.nodes[2], "bob", wire.Binary)
	room := ann.direct("bob")
	wantCode(t, bob.ask(&wire.Request{Block: &wire.Block{User: "ann"}}), parley.OK)
	wantCode(t, ann.ask(ann.text(room, 1, "one")), parley.OK)
	want("PATCH", `{"refuse-blocked":"true","retention":"720h","events":true}`,
		http.StatusOK, `"events":"true","refuse-blocked":"true","retention":"720h"`)
	wantCode(t, ann.persist(ann.text(room, 2, "two")), parley.Blocked)

	w.transfer(0)
	wantCode(t, bob.persist(&wire.Request{Block: &wire.Block{User: "ann", Off: true}}), parley.OK)
	wantCode(t, ann.persist(ann.text(room, 2, "bad")), parley.Rejected)
	wantCode(t, ann.persist(ann.text(room, 2, "two")), parley.OK)
	want("GET", "", http.StatusOK, `"edit-window":"15m","events":"true","refuse-blocked":"true","retention":"720h"`)
	_, leading := w.shardLeader(0)
	if got := chat.SettingsOf(leading.service).Retention; got != 720*time.Hour {
		t.Errorf("the leader's retention is %v", got)
	}
	want("PATCH", `{"events":"false","retention":"0"}`, http.StatusOK, `"events":"false","refuse-blocked":"true","retention":"0s"`)
}

func TestClusterEventsAcrossFailover(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	receiver, web := newWebhookReceiver(t, http.StatusOK), pushtest.NewWeb(t)
	attachments, err := object.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	w := startTrio(t, func(i int, c *ReplicaConfig) {
		c.Media.Store = attachments
		c.Webhooks, c.Push.Allow = []Webhook{receiver.endpoint("", "message.created")}, pushtest.Loopback()
		c.Notify.After = noticeAtOnce
		if i == 0 {
			c.Notify.After = noticeHeld
		}
	})
	w.transfer(0)
	ann := connect(t, w.nodes[1], "ann", wire.Binary)
	bob, a := onDevice(t, w.nodes[2], tokenOf(t, w.nodes[2], `{"user":"bob"}`), strings.Repeat("ab", 16)), web.Subscribe()
	wantCode(t, bob.ask(&wire.Request{
		SetPush: &wire.SetPush{Provider: wire.PushProvider(a.Provider), Address: a.Address, P256Dh: a.P256DH, Auth: a.Auth},
	}), parley.OK)
	room := ann.direct("bob")

	receiver.status.Store(0) // it never answers
	wantCode(t, ann.ask(ann.text(room, 1, "one")), parley.OK)
	testenv.Eventually(t, "the first attempt", func() bool { return len(receiver.requests()) > 0 })
	receiver.status.Store(http.StatusOK)
	w.kill(0)
	receiver.expect(t, "one")
	if got := receiver.requests(); len(got) != 2 || got[0].events[0].ID != got[1].events[0].ID {
		t.Errorf("requests = %+v, want one from each leader with the same event ID", got)
	}
	if got := web.Next(a.Address).Content; got.From != "ann" || got.Body != "one" {
		t.Errorf("notification = %+v", got)
	}
	if status, body := w.tool("PATCH", settings.Path, `{"events":"false"}`); status != http.StatusBadRequest {
		t.Errorf("turning off events that a webhook needs: %d %s", status, body)
	}
	sendPicture(t, w.nodes[1], w.nodes[2])
}

func TestReplicaRefusals(t *testing.T) {
	t.Parallel()
	reserved, peers := sortedListeners(t)
	if err := reserved[0].Close(); err != nil {
		t.Fatal(err)
	}
	peers[0] = freeAddresses(t, 1)[0]
	defer func() { _, _ = reserved[1].Close(), reserved[2].Close() }()
	standalone := t.TempDir()
	if err := start(t, standalone, nil).Close(); err != nil {
		t.Fatal(err)
	}
	for want, change := range map[string]func(*ReplicaConfig){
		"--gateways":            func(c *ReplicaConfig) { c.Gateways = true },
		"Redis prefix":          func(c *ReplicaConfig) { c.Presence.Addresses, c.Presence.Prefix = peers[2:], "{" },
		"--cluster-credentials": func(c *ReplicaConfig) { c.Dev, c.Keys = false, "keys.json" },
		"--rules-version":       func(c *ReplicaConfig) { c.Chat.Rules = 1 },
		"secret":                func(c *ReplicaConfig) { c.Webhooks = []Webhook{{URL: "http://" + peers[2], Secret: "short"}} },
		"already in use":        func(c *ReplicaConfig) { c.Listen = peers[1] },
		"parley cluster init":   func(c *ReplicaConfig) { c.Data = standalone },
	} {
		c := replicaConfig(t, peers[0], peers)
		change(&c)
		if r, err := OpenReplica(c); err == nil {
			t.Errorf("%s: the node has started; closing it: %v", want, r.Close())
		} else if !strings.Contains(err.Error(), want) {
			t.Errorf("error %q does not name %q", err, want)
		}
	}

	c := replicaConfig(t, peers[0], peers[:1])
	r, err := OpenReplica(c)
	if err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "a cluster of one", func() bool { return r.health().Status != "unready" })
	if err := r.Close(); err != nil {
		t.Error(err)
	}
	if _, err := Open(c.Config); err == nil || !strings.Contains(err.Error(), "--peers") {
		t.Errorf("a cluster's directory without --peers: %v", err)
	}
}
