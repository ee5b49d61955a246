package gatewaytest

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

var pollOptions = []string{"a", "b", "c"}

// A voter replies to a poll and changes their vote in each round. The group's owner also pins and unpins the poll.
type voter struct {
	*client.Client
	name   string
	owner  bool
	rounds int
}

func (v *voter) round(ctx context.Context, room parley.ConversationID, poll parley.Seq) error {
	v.rounds++
	n := v.rounds
	if _, err := v.SendWith(room, parley.KindText, []byte(strconv.Itoa(n)), client.Extras{Thread: poll, ThreadOnly: n%2 == 0}); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, testenv.Patience)
	defer cancel()
	choice, pinned := n%len(pollOptions), n%2 == 1
	err := v.Vote(ctx, room, poll, choice)
	if v.owner {
		err = errors.Join(err, v.PinMessage(ctx, room, poll, pinned))
	}
	if err != nil {
		return err
	}
	// The next round would overwrite a change that was lost.
	page, err := v.Thread(ctx, room, poll, 0)
	if err == nil && (!page.Root.Poll().Options[choice].Mine || (v.owner && page.Root.Pinned() != pinned)) {
		return strict.Errorf("after round %d the server has %+v", n, page.Root)
	}
	return err
}

// checkPoll compares what a device shows with what the voters did.
func checkPoll(ctx context.Context, device *client.Client, room parley.ConversationID, poll parley.Seq, voters []*voter) error {
	ctx, cancel := context.WithTimeout(ctx, testenv.Patience)
	defer cancel()
	replies := &user{received: make(map[string]int)}
	for after := poll; after != 0; {
		page, err := device.Thread(ctx, room, poll, after)
		if err := errors.Join(err, replies.handle(client.Received{Messages: page.Replies})); err != nil {
			return err
		}
		after = page.Next
	}
	held, err := device.History(ctx, room, parley.SeqRange{From: poll, To: poll})
	if err != nil || len(held) != 1 {
		return errors.Join(strict.Errorf("the poll is missing"), err)
	}
	root, total := held[0], 0
	counts := make([]int, len(pollOptions))
	for _, v := range voters {
		n := v.rounds
		total += n
		counts[n%len(pollOptions)]++
		if replies.received[v.name] != n {
			return strict.Errorf("the thread has %d of %s's %d replies", replies.received[v.name], v.name, n)
		}
		if v.owner && root.Pinned() != (n%2 == 1) {
			return strict.Errorf("pinned is %t after %d changes", root.Pinned(), n)
		}
	}
	if !slices.EqualFunc(root.Poll().Options, counts, func(o client.PollOption, count int) bool { return o.Count == count }) {
		return strict.Errorf("the poll has %+v, want the counts %v", root.Poll().Options, counts)
	}
	if root.Replies().Count != total {
		return strict.Errorf("the summary counts %d of %d replies", root.Replies().Count, total)
	}
	return nil
}

// The leader is killed while users reply, vote and pin. Each reply is stored and counted once, and all devices end with the same totals.
func TestRepliesVotesAndPinsThroughAFailover(t *testing.T) {
	testenv.Require(t, "haproxy")
	d := deploy(t)
	var voters []*voter
	for _, name := range []string{"ann", "bob", "cem"} {
		v := &voter{Client: d.open(name), name: name, owner: name == "ann"}
		_, err := v.Badge(t.Context()) // waits until the user exists
		d.must(err)
		voters = append(voters, v)
	}
	room, err := voters[0].CreateGroup(t.Context(), "failover", "bob", "cem")
	d.must(err)
	text, extras, err := client.PollMessage(client.NewPoll{Question: "Which?", Options: pollOptions})
	d.must(err)
	_, err = voters[0].SendWith(room.ID, parley.KindText, []byte(text), extras)
	d.must(err)
	const poll = 2 // after the group's creation
	for _, v := range voters {
		testenv.Eventually(t, v.name+" to have the poll", func() bool {
			held, _, _ := v.Messages(room.ID, parley.SeqRange{From: poll, To: poll})
			return len(held) == 1
		})
	}

	for range testenv.Depth(1, 1, 10) {
		d.must(d.failOverUnder(voters, room.ID, poll).Start())
	}

	for _, device := range []*client.Client{voters[0].Client, voters[1].Client, voters[2].Client, d.open("bob")} {
		testenv.Await(t, func() error { return checkPoll(t.Context(), device, room.ID, poll, voters) })
	}
}

// failOverUnder has each voter play some rounds, kills the leader in the middle of them, and returns it.
func (d *deployment) failOverUnder(voters []*voter, room parley.ConversationID, poll parley.Seq) *server.Process {
	const rounds = 11
	leader := d.leader()
	var playing sync.WaitGroup
	kill := sync.OnceFunc(leader.Kill)
	for extra, v := range voters {
		playing.Go(func() {
			for i := range rounds + extra/2 { // so that the counts differ
				if i == rounds/2 {
					kill() // by the first to get here, while the others have requests in flight
				}
				if err := v.round(d.t.Context(), room, poll); err != nil {
					d.t.Errorf("%s: %v", v.name, err)
					return
				}
			}
		})
	}
	playing.Wait()
	if d.t.Failed() {
		d.t.FailNow()
	}
	return leader
}
