package leader

import (
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

func pollCard(more string) string {
	return `{"type":"poll","question":"Lunch?","options":["Soup","Rice","Salad"]` + more + `}`
}

func (c *talk) voters(seq uint64, option uint32, cursor []byte) *wire.Request {
	return &wire.Request{Voters: &wire.GetVoters{Conversation: c.id, Seq: seq, Option: option, Cursor: cursor, Limit: 2}}
}

func TestBadPollsAndVotes(t *testing.T) {
	c := openTalk(t)
	const ann, bob, eve = 0, 1, 3
	for _, bad := range []struct{ card, cause string }{
		{`{"type":"poll","question":"?","options":["a"` + strings.Repeat(`,"a"`, 12) + `]}`, "13 options"},
		{`{"type":"poll","question":"?","options":["a"]}`, "1 options"},
		{`{"type":"poll","question":"?","options":["a"," "]}`, "option 1 is empty"},
		{`{"type":"poll","question":"?","options":["a","\u200b"]}`, "option 1 is empty"},
		{`{"type":"poll","question":"?","options":["a","b","a "]}`, "options 0 and 2 are the same"},
		{`{"type":"poll","question":"?","options":["a",2]}`, "options"},
		{`{"type":"poll","options":["a","b"]}`, "question is empty"},
		{strings.Replace(pollCard(""), "Soup", strings.Repeat("汤", 101), 1), "101 characters"},
		{pollCard(`,"anonymus":true`), `unknown field "anonymus"`},
		{pollCard(`,"choices":0`), "choices is 0"},
		{pollCard(`,"choices":257`), "choices is 257"},
		{pollCard(`,"closes":"tomorrow"`), "tomorrow"},
		{pollCard(`,"anonymous":true,"anonymous":false`), "repeated"},
	} {
		c.refused(ann, c.draft(ann, &wire.Send{Card: bad.card}), parley.BadCard, bad.cause)
	}
	text, poll := c.send(ann, &wire.Send{}), c.send(ann, &wire.Send{Card: pollCard("")})
	c.refused(bob, c.annotation(poll, voteType, 8, 0), parley.BadRequest, "no option 3")
	c.refused(bob, c.annotation(poll, voteType, 3, 0), parley.BadRequest, "2 choices, and the poll allows only 1")
	c.refused(bob, c.annotation(poll, voteType, 0, 0), parley.BadRequest, "0 choices")
	c.refused(bob, c.annotation(poll, voteType, 1), parley.BadRequest, "1 bytes")
	c.refused(bob, c.annotation(text, voteType, 1, 0), parley.BadRequest, "not a poll")
	c.refused(ann, c.annotation(text, closedType, 1), parley.BadRequest, "not a poll")
	c.refused(bob, c.annotation(poll, closedType, 1), parley.NotAllowed, "author or an admin")
	c.refused(bob, c.voters(poll, 3, nil), parley.BadRequest, "no option 3")
	c.refused(bob, c.voters(poll, 0, []byte{1}), parley.BadRequest, "cursor")
	c.refused(eve, c.voters(poll, 0, nil), parley.NotMember, "")
	for _, edit := range []*wire.Edit{{Seq: poll, Text: "Dinner?"}, {Seq: poll, Card: new("")}, {Seq: text, Card: new(pollCard(""))}} {
		edit.Conversation = c.id
		c.refused(ann, &wire.Request{Edit: edit}, parley.NotAllowed, "poll")
	}

	c.done(ann, c.annotation(poll, closedType, 1))
	c.refused(bob, c.annotation(poll, voteType, 1, 0), parley.TooLate, "closed")
	c.refused(ann, c.annotation(poll, closedType), parley.BadRequest, "opened again")
	for _, closes := range []string{"2019-01-01T00:00:00+02:00", "1970-01-01T00:00:00Z", "0001-01-01T00:00:00Z"} {
		over := c.send(ann, &wire.Send{Card: pollCard(`,"closes":"` + closes + `"`)})
		c.refused(bob, c.annotation(over, voteType, 1, 0), parley.TooLate, "closed")
	}
	plain := c.send(ann, &wire.Send{Card: pollCard("")})
	c.done(ann, &wire.Request{Describe: &wire.Describe{Conversation: c.id, Encrypt: true}})
	c.refused(bob, c.annotation(plain, voteType, 1, 0), parley.TooLate, "before encryption")
}

func TestVotersComeInPages(t *testing.T) {
	c := openTalk(t)
	poll := c.send(0, &wire.Send{Card: pollCard(`,"choices":2`)})
	for user := range 3 {
		c.done(user, c.annotation(poll, voteType, 5, 0))
	}
	first := c.ask(0, c.voters(poll, 2, nil)).Voters
	rest := c.ask(0, c.voters(poll, 2, first.Cursor)).Voters
	all := slices.Sorted(slices.Values(append(first.Users, rest.Users...)))
	if !slices.Equal(all, []string{"ann", "bob", "carl"}) || len(rest.Cursor) > 0 {
		t.Errorf("got %v and %v", first, rest)
	}
}

func TestOnlyTheVoterSeesAnAnonymousVote(t *testing.T) {
	strict.Test(t)
	c := openTalk(t)
	const ann, bob = 0, 1
	poll := c.send(ann, &wire.Send{Card: pollCard(`,"anonymous":true`)})
	c.done(bob, c.annotation(poll, voteType, 2, 0))
	c.refused(ann, c.voters(poll, 1, nil), parley.NotAllowed, "hides the names")
	for user, mine := range map[int]string{ann: "", bob: "\x02\x00"} {
		pushed := pushes(c.house, user, amendment)
		if len(pushed) != 1 || pushed[0].By != "" || (pushed[0].Own == voteType) != (user == bob) {
			t.Fatalf("user %d got the pushes %v", user, pushed)
		}
		synced := c.ask(user, &wire.Request{Amendments: &wire.GetAmendments{Conversation: c.id}}).Amendments.Amendments
		for _, a := range []*wire.Annotation{pushed[0].Annotations[0], synced[0].Annotations[0], c.stored(user, poll).Annotations[0]} {
			if a.Count != 1 || a.Tallies[1].Count != 1 || string(a.Mine) != mine || strings.Contains(a.String(), "bob") {
				t.Errorf("user %d sees %v", user, a)
			}
		}
	}
}

func TestFollowerVotesAndSeesPins(t *testing.T) {
	h := openTalk(t).house
	const ann, bob = 0, 1
	c := h.talkIn(h.ask(ann, &wire.Request{Create: &wire.Create{Title: "News", Channel: true}}).State.Conversation)
	c.done(ann, &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: c.id, Add: []string{"bob"}}})
	poll := c.send(ann, &wire.Send{Card: pollCard("")})
	c.done(bob, c.annotation(poll, voteType, 2, 0))
	if a := c.stored(bob, poll).Annotations[0]; string(a.Mine) != "\x02\x00" || a.Tallies[1].Count != 1 || len(a.Tallies[1].Users) > 0 {
		t.Errorf("the follower sees %v", a)
	}
	c.done(ann, c.annotation(poll, pinType, 1))
	c.wantPins(bob, poll)
	c.refused(ann, c.voters(poll, 1, nil), parley.NotAllowed, "hides the names")
	c.refused(ann, c.draft(ann, &wire.Send{Thread: poll}), parley.BadRequest, "no threads")
}
