package rest

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
)

// A message that is sent again with its key is there once: beside the first, behind
// others, and after the server was started anew.
func TestKeySendsOnce(t *testing.T) {
	strict.Test(t)
	s := start(t, Options{Rate: 1000, Burst: 1000})
	group, ann := s.group("ann", "bob"), s.as("ann")
	at := "POST /conversations/" + group + "/messages"
	send := func(key, text string) (got Sent) {
		t.Helper()
		s.ask(ann, at, `{"text":"`+text+`"}`, "Idempotency-Key", key).into(&got)
		return got
	}
	first := send("a", "one")
	var all sync.WaitGroup
	for range 20 {
		all.Go(func() {
			if r := s.ask(ann, at, `{"text":"two"}`, "Idempotency-Key", "b"); r.status != 200 {
				t.Errorf("at once: %s", r.body)
			}
		})
	}
	all.Wait()
	for i := range 10 {
		send(fmt.Sprint(i), "more")
	}
	for range 2 {
		if again := send("a", "one"); again != first {
			t.Errorf("sent again it is %+v, and was %+v", again, first)
		}
		s.ask(ann, at, `{"text":"other"}`, "Idempotency-Key", "a").refused(parley.NumberReused)
		s.restart()
	}
	s.ask(s.as("bob"), at, `{"text":"one"}`, "Idempotency-Key", "a").into(nil) // his key is another
	if last := s.history(ann, group, "").Last; last != 1+2+10+1 {
		t.Errorf("there are %d messages", last)
	}
}

// A refusal leaves the key and the number free, and the messages behind it go through.
func TestRefusedMessageLeavesNoHole(t *testing.T) {
	strict.Test(t)
	s := start(t, Options{})
	group, ann, bob := s.group("ann", "bob"), s.as("ann"), s.as("bob")
	at := "/conversations/" + group
	s.ask(bob, "POST "+at+"/messages", `{"text":"one"}`, "Idempotency-Key", "1").into(nil)
	s.ask(ann, "PATCH "+at, `{"policy":{"admins_send":true}}`).into(nil)
	s.ask(bob, "POST "+at+"/messages", `{"text":"two"}`, "Idempotency-Key", "2").refused(parley.NotAllowed)
	s.ask(ann, "PATCH "+at, `{"policy":{}}`).into(nil)
	s.ask(bob, "POST "+at+"/messages", `{"text":"three"}`, "Idempotency-Key", "3").into(nil)
	s.ask(bob, "POST "+at+"/messages", `{"text":"two, later"}`, "Idempotency-Key", "2").into(nil)
	streams := make(map[string]bool)
	for _, m := range s.history(ann, group, "").Messages {
		if m.Kind == "text" {
			streams[m.Stream] = true
		}
	}
	if len(streams) != 1 {
		t.Errorf("the three went by %d streams", len(streams))
	}
}

// What was on its way when its request was cut short is found by its key.
func TestKeyOfMessageWithoutAnswer(t *testing.T) {
	s := start(t, Options{})
	group, ann := s.group("ann", "bob"), s.as("ann")
	c, err := parley.ParseConversationID(group)
	s.check(err)
	u, _ := s.service.User(parley.DefaultTenant, "ann")
	who := parley.Identity{User: u}
	l := letter{from: who, draft: parley.Draft{Conversation: c, Kind: parley.KindText, Body: []byte("x")}}
	l.key = newKeyID("k", []byte("send"), u[:], c[:])
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	_, _ = s.api.outboxes.send(gone, l) // whether it has heard of it or not
	for range 3 {
		s.ask(ann, "POST /conversations/"+group+"/messages", `{"text":"x"}`, "Idempotency-Key", "k").into(nil)
	}
	if last := s.history(ann, group, "").Last; last != 2 {
		t.Errorf("there are %d messages", last)
	}
}

// Keys hold for a day at least, and are dropped after two.
func TestKeysAreForgotten(t *testing.T) {
	k, err := openKeys(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = k.close() }()
	now, id := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC), newKeyID("a")
	found := func(after time.Duration) bool {
		t.Helper()
		all := []letter{{key: id}}
		if err := k.find(all, now.Add(after)); err != nil {
			t.Fatal(err)
		}
		return all[0].known && all[0].draft.Stream == 1 && all[0].draft.Number == 2
	}
	put := func(id keyID, after time.Duration) {
		t.Helper()
		if err := k.put([]*letter{{key: id, draft: parley.Draft{Stream: 1, Number: 2}}}, now.Add(after)); err != nil {
			t.Fatal(err)
		}
	}
	put(id, 0)
	if !found(24*time.Hour) || found(48*time.Hour) {
		t.Errorf("after a day it is there: %v; after two: %v", found(24*time.Hour), found(48*time.Hour))
	}
	put(newKeyID("b"), 48*time.Hour)
	if found(0) {
		t.Error("its place was not given back")
	}
}

// An author with many devices, whose streams take the place of the one that messages over
// HTTP go by, goes on with another.
func TestForgottenStream(t *testing.T) {
	s := start(t, Options{})
	group, ann := s.group("ann", "bob"), s.as("ann")
	at := "POST /conversations/" + group + "/messages"
	var first, again Sent
	s.ask(ann, at, `{"text":"x"}`, "Idempotency-Key", "1").into(&first)
	for range 10 {
		var stream Stream
		s.ask(ann, "POST /streams", "").into(&stream)
		if r := s.ask(ann, at, `{"text":"y","stream":"`+stream.Stream+`","number":1}`); r.status != 200 {
			r.refused(parley.ResendUnknown) // born in the second of one that is forgotten
		}
	}
	s.ask(ann, at, `{"text":"z"}`, "Idempotency-Key", "2").into(nil)
	s.ask(ann, at, `{"text":"x"}`, "Idempotency-Key", "1").into(&again)
	if again != first {
		t.Errorf("the first is sent again as %+v, and was %+v", again, first)
	}
}

// Of a batch the log refuses some, and takes those behind them; many batches at once go by
// one stream for each author, so that his devices keep their places.
func TestManyBatches(t *testing.T) {
	s := start(t, Options{Rate: 1000, Burst: 1000})
	group := s.group("ann", "bob")
	at := "POST /admin/conversations/" + group + "/messages"
	const batch = `{"messages":[{"from":"ann","at":"2020-01-01T00:00:00Z","text":"a"},{"from":"ann","at":"2020-01-01T00:00:00Z","text":"b","reply_to":999999},{"from":"ann","at":"2020-01-01T00:00:00Z","text":"c"},{"from":"bob","at":"2020-01-01T00:00:00Z","text":"d"}]}`
	var all sync.WaitGroup
	for i := range 24 {
		all.Go(func() { // each twice
			var out Outcomes
			s.ask(s.operator, at, batch, "Idempotency-Key", fmt.Sprint(i/2)).into(&out)
			for k, m := range out.Messages {
				if (m.Problem != nil) != (k == 1) {
					t.Errorf("message %d: %+v, %+v", k, m, m.Problem)
				}
			}
		})
	}
	all.Wait()
	page := s.history(s.as("ann"), group, "")
	streams := make(map[string]int)
	for _, m := range page.Messages[1:] {
		streams[m.Stream]++
	}
	if page.Last != 1+12*3 || len(streams) != 2 {
		t.Errorf("there are %d messages, by streams %v", page.Last, streams)
	}
}

// One message that is refused leaves the others in their order.
func TestImportInOrder(t *testing.T) {
	strict.Test(t)
	s := start(t, Options{})
	group := s.group("ann", "bob")
	var out Outcomes
	s.ask(s.operator, "POST /admin/conversations/"+group+"/messages", `{"messages":[`+
		`{"from":"ann","at":"2020-01-01T00:00:00Z","text":"a"},{"from":"ann","at":"2020-01-01T00:00:00Z","text":"b","reply_to":4},`+
		`{"from":"ann","at":"2020-01-01T00:00:00Z","text":"c","reply_to":2},{"from":"bob","at":"2020-01-01T00:00:00Z","text":"d","reply_to":2}]}`,
		"Idempotency-Key", "1").into(&out)
	var seqs []uint64
	for _, m := range out.Messages {
		seqs = append(seqs, m.Seq)
	}
	if !slices.Equal(seqs, []uint64{2, 0, 3, 4}) || out.Messages[1].Problem == nil {
		t.Errorf("they are stored as %v, %+v", seqs, out.Messages[1].Problem)
	}
}

// What an author may not send is refused as one, however much it is, and others are not.
func TestImportOfWhoMayNotSend(t *testing.T) {
	s := start(t, Options{})
	group := s.group("ann", "bob")
	s.ask(s.as("ann"), "PATCH /conversations/"+group, `{"policy":{"admins_send":true}}`).into(nil)
	const lines, line = 20, `{"from":"bob","at":"2020-01-01T00:00:00Z","text":"x"},`
	var out Outcomes
	before := s.service.Engine().Stats().Applied
	s.ask(s.operator, "POST /admin/conversations/"+group+"/messages",
		`{"messages":[`+strings.Repeat(line, lines)+`{"from":"ann","at":"2020-01-01T00:00:00Z","text":"y"}]}`, "Idempotency-Key", "1").into(&out)
	if n := s.service.Engine().Stats().Applied - before; n > lines+1 {
		t.Errorf("the log was asked %d times", n)
	}
	for i, m := range out.Messages[:lines] {
		if m.Problem == nil || m.Problem.Code != uint16(parley.NotAllowed) {
			t.Errorf("line %d: %+v, %+v", i+1, m, m.Problem)
		}
	}
	if m := out.Messages[lines]; m.Problem != nil {
		t.Errorf("who may send: %+v", m.Problem)
	}
}

// A message reaches all whom it is for, once, also where the log takes it for a few at a time.
func TestLargeMessageToMany(t *testing.T) {
	s := start(t, Options{})
	s.heads = 32 << 20 // which have room for all
	s.restart()
	users := make([]string, 200)
	for i := range users {
		users[i] = fmt.Sprintf("user-%d", i)
		_, err := s.service.Enter(t.Context(), parley.DefaultTenant, users[i], [16]byte{})
		s.check(err)
	}
	large := strings.Repeat("x", 60<<10)
	for _, c := range []struct {
		key, text string
		seq       uint64
	}{{"1", large, 1}, {"1", large, 1}, {"2", "y", 2}} {
		body, err := json.Marshal(map[string]any{"from": "news", "users": users, "text": c.text})
		s.check(err)
		var out Outcomes
		s.ask(s.operator, "POST /admin/messages", string(body), "Idempotency-Key", c.key).into(&out)
		for i, m := range out.Messages {
			if m.Seq != c.seq || m.Problem != nil {
				t.Fatalf("message %s to user %d: %+v, %+v", c.key, i, m, m.Problem)
			}
		}
	}
}

// Where the disk is full when a part is stored, the answer says who got it: the others can be named again, also
// without a key.
func TestPartOfMany(t *testing.T) {
	s := start(t, Options{})
	s.heads = 4 << 20
	s.restart()
	users := make([]string, 40)
	for i := range users {
		users[i] = fmt.Sprintf("user-%d", i)
		_, err := s.service.Enter(t.Context(), parley.DefaultTenant, users[i], [16]byte{})
		s.check(err)
	}
	fill := func(full bool) {
		s.disk.full.Store(full)
		for s.service.Engine().Stats().DiskLow != full {
			time.Sleep(10 * time.Millisecond)
		}
	}
	claims := 0
	s.claimed = func() {
		if claims++; claims == 25 { // in the second round: 17 fit into one
			fill(true)
		}
	}
	send := func(to []string, text string) (missed []string) {
		body, err := json.Marshal(map[string]any{"from": "news", "users": to, "text": text})
		s.check(err)
		var out Outcomes
		s.ask(s.operator, "POST /admin/messages", string(body)).into(&out)
		for i, m := range out.Messages {
			if m.Problem != nil {
				missed = append(missed, to[i])
			}
		}
		return missed
	}
	missed := send(users, strings.Repeat("x", 60<<10))
	if len(missed) == 0 || len(missed) == len(users) {
		t.Errorf("%d of %d did not get it", len(missed), len(users))
	}
	fill(false)
	if again := send(missed, strings.Repeat("x", 60<<10)); len(again) > 0 {
		t.Errorf("%d did not get it the second time", len(again))
	}
	var out Outcomes
	body, err := json.Marshal(map[string]any{"from": "news", "users": users, "text": "y"})
	s.check(err)
	s.ask(s.operator, "POST /admin/messages", string(body)).into(&out)
	for i, m := range out.Messages {
		if m.Seq != 2 {
			t.Errorf("user %d: %+v, %+v", i, m, m.Problem)
		}
	}
}

func TestRates(t *testing.T) {
	r, now := newRates(10, 3, 2), time.Unix(0, 0)
	ann, bob := [16]byte{1}, [16]byte{2}
	for i, want := range []bool{true, true, true, false} {
		if got := r.allow(ann, now); got != want {
			t.Errorf("request %d: %v", i+1, got)
		}
	}
	if !r.allow(bob, now) {
		t.Error("Bob pays for Ann")
	}
	if now = now.Add(100 * time.Millisecond); !r.allow(ann, now) || r.allow(ann, now) {
		t.Error("a tenth of a second is not one request")
	}
	for i, want := range []bool{true, true, false} {
		if got := r.begin(ann); got != want {
			t.Errorf("request %d at once: %v", i+1, got)
		}
	}
	if r.end(ann); !r.begin(ann) || !r.begin(bob) {
		t.Error("one that has ended keeps its place, or Ann has Bob's")
	}
}

// A request that has more flaws than anybody reads is refused before they are looked for.
func TestManyFlaws(t *testing.T) {
	s := start(t, Options{})
	for n, where := range map[int]string{1100: "body.members", bodyMax/2 - 100: "body"} {
		var p Problem
		r := s.ask(s.as("ann"), "POST /conversations", `{"kind":"group","members":[1`+strings.Repeat(",1", n)+`]}`)
		if err := json.Unmarshal(r.body, &p); err != nil || p.Code != uint16(parley.BadRequest) || len(p.Flaws) > flawsMax || p.Flaws[0].Where != where {
			t.Errorf("%d flaws: %d %.300s", n, r.status, r.body)
		}
	}
}
