package apitest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

func TestRequestsForLargeAccounts(t *testing.T) {
	t.Parallel()
	sharded := newShardedServer(t, "4", nil)
	t.Cleanup(func() { check(t, sharded.stop()) })
	for name, server := range map[string]*instance{"standalone": sharedServer(t), "sharded": sharded} {
		t.Run(name+"/members", func(t *testing.T) { searchesOnlyVisibleMembers(t, newBackend(t, server)) })
		t.Run(name+"/batch", func(t *testing.T) { batchEqualsSingleReads(t, newBackend(t, server)) })
		t.Run(name+"/timeline", func(t *testing.T) { timelineSkipsReplies(t, newBackend(t, server)) })
	}
}

func searchesOnlyVisibleMembers(t *testing.T, b backend) {
	defer strict.Check(t)
	ann, bob, _ := b.trio()
	named := func(id string) user {
		u := b.user(id)
		b.must("POST /admin/users", object{"users": list{object{"user": u.name, "name": "Zoë " + id}}})
		return u
	}
	s, bobs := ann.connect(wire.Binary), bob.connect(wire.Binary)
	remove := func(c conversation, u user) {
		bobs.must(&wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: c.bytes(), Remove: names(u)}})
	}
	var want, got []string
	for i := range 8 {
		u := named(fmt.Sprint("customer", i))
		bob.group(ann, u)
		bob.group(ann, u)
		want = append(want, u.name)
	}
	bob.group(named("stranger"))
	bob.channel(ann, named("follower"))
	remove(bob.group(ann, named("behind")), ann)
	former, erased := named("former"), named("erased")
	remove(bob.group(ann, former, erased), former)
	b.erase(erased, false)

	search := &wire.SearchMembers{Query: "ZOE"}
	for _, m := range s.must(&wire.Request{SearchMembers: search}).FoundMembers.Members {
		got = append(got, m.Profile.User)
	}
	equal(t, "found", got, want)
	search.Cursor = []byte(strings.Repeat("\xff", 16))
	equal(t, "found after the last group", len(s.must(&wire.Request{SearchMembers: search}).FoundMembers.Members), 0)
	s.fails(&wire.Request{SearchMembers: &wire.SearchMembers{Query: " "}}, "bad_request", "query")
	s.fails(&wire.Request{SearchMembers: &wire.SearchMembers{Query: "a", Cursor: []byte{1}}}, "bad_request", "cursor")
}

func batchEqualsSingleReads(t *testing.T, b backend) {
	ann, bob, cem := b.trio()
	s := ann.connect(wire.JSON)
	batch := func(reads ...*wire.Read) *wire.Request {
		return &wire.Request{ReadBatch: &wire.ReadBatch{Reads: reads}}
	}
	var reads []*wire.Read
	for _, member := range []user{ann, cem, ann, ann, cem, ann, ann, ann} {
		c := bob.group(member)
		bob.say(c, strings.Repeat("x", 50_000))
		reads = append(reads, &wire.Read{History: &wire.History{Conversation: c.bytes()}},
			&wire.Read{Members: &wire.ListMembers{Conversation: c.bytes()}}, &wire.Read{Amendments: &wire.GetAmendments{Conversation: c.bytes()}})
	}
	s.fails(batch(), "bad_request", "1 to 50")
	s.fails(batch(&wire.Read{History: reads[0].History, Members: reads[1].Members}), "bad_request", "must have one")
	for range 3 { // two of the large messages fit into a reply
		for _, got := range s.must(batch(reads...)).ReadResults.Results {
			m := s.call(&wire.Request{History: reads[0].History, Members: reads[0].Members, Amendments: reads[0].Amendments})
			equal(t, "result", got.String(), (&wire.ReadResult{Page: m.Page, Members: m.Members, Amendments: m.Amendments}).String())
			reads = reads[1:]
		}
	}
	equal(t, "unanswered reads", len(reads), 0)
}

func timelineSkipsReplies(t *testing.T, b backend) {
	ann, bob, _ := b.trio()
	c, s := ann.group(bob), ann.connect(wire.Binary)
	send := func(q *wire.Request) uint64 {
		s.numbers[c]++
		return s.must(q).Sent.Seq
	}
	for _, replies := range []int{20, 2, 16} {
		q := s.draft(c, "root")
		q.Send.Mentions = names(bob)
		root := send(q)
		for range replies {
			q = s.draft(c, "reply")
			q.Send.Thread, q.Send.ThreadOnly = root, true
			send(q)
		}
	}
	for want, q := range map[string]*wire.History{
		"1-42: 1 2 3-22[2] 23 24 25 26 27-42[26]": {TimelineLimit: 1000},
		"23-42: 23 24 25 26 27-42[26]":            {TimelineLimit: 2, Backward: true},
		"5-23: 5-22[2] 23":                        {TimelineLimit: 1, From: 5},
		"1-20: 1 2 3-20[2]":                       {TimelineLimit: 9, To: 20, Backward: true},
		"43-42:":                                  {TimelineLimit: 1, From: 43},
	} {
		q.Conversation = c.bytes()
		page := s.must(&wire.Request{History: q}).Page
		got := []string{fmt.Sprintf("%d-%d:", page.From, page.To)}
		for _, item := range page.Items {
			if w := item.Withheld; w.GetReason() == wire.Withheld_REPLIES {
				got = append(got, fmt.Sprintf("%d-%d%v", w.From, w.To, w.Roots))
			} else {
				got = append(got, fmt.Sprint(item.Message.GetSeq()))
			}
		}
		equal(t, "page", strings.Join(got, " "), want)
	}
	equal(t, "mentions", bob.connect(wire.Binary).state(c).MentionedIn, []uint64{2, 23, 26})
	equal(t, "the author's mentions", len(s.state(c).MentionedIn), 0)
}
