package apitest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// crowd is a room or group that is large enough for merged pushes.
type crowd struct {
	*room
	viewer *socket        // Cem's
	device *client.Client // Cem's too
}

func TestCrowds(t *testing.T) {
	t.Parallel()
	layouts := map[string][]string{"standalone": nil}
	if testenv.Long() {
		layouts["gateways"] = []string{"--gateways", "2"}
	}
	for name, flags := range layouts {
		t.Run(name, func(t *testing.T) {
			s := newShardedServer(t, "", append(flags, "--room-rate", "-1"))
			t.Cleanup(func() { check(t, s.stop()) })
			r := newRoom(t, s)
			members := []user{r.bob, r.cem}
			for i := range 50 {
				u := r.user(fmt.Sprint("viewer", i))
				r.join(u).ok()
				u.connect(wire.Binary)
				members = append(members, u)
			}
			x := crowd{r, r.cem.connect(wire.JSON), r.open("cem", client.NewMemoryStore())}
			x.deletionsAreMerged()
			x.reactionsAreTotalled()
			x.banIsMerged()
			r.c = r.ann.group(members...)
			x.banIsMerged()
		})
	}
}

// spam has a user send n messages, and returns their range.
func (x crowd) spam(from user, n int) *wire.SeqRange {
	s, first := from.connect(wire.Binary), x.viewer.state(x.c).Last+1
	for range n {
		s.must(s.draft(x.c, "spam"))
		s.numbers[x.c]++
	}
	return &wire.SeqRange{From: first, To: first + uint64(n) - 1}
}

// removals returns the viewer's pushes that remove messages of a range, once all are gone.
func (x crowd) removals(r *wire.SeqRange) (pushes []*wire.ServerMessage) {
	testenv.Eventually(x.t, "the removal of all messages", func() bool {
		n := uint64(0)
		pushes = slices.DeleteFunc(x.viewer.pushed(), func(m *wire.ServerMessage) bool {
			seqs, c := m.Deletions.GetSeqs(), m.Deletions.GetConversation()
			if m.Amendment.GetDeleted() {
				seqs, c = []uint64{m.Amendment.Seq}, m.Amendment.Conversation
			}
			if !slices.Equal(c, x.c.bytes()) || seqs[0] < r.From {
				return true
			}
			n += uint64(len(seqs))
			return false
		})
		return n == r.To-r.From+1
	})
	return pushes
}

// wantMerged checks the deletion of a range against a request's row in reach, and against the SDK's history.
func (x crowd) wantMerged(request string, r *wire.SeqRange, remove func()) {
	id, want := parley.ConversationID(x.c.bytes()), parley.SeqRange{From: parley.Seq(r.From), To: parley.Seq(r.To)}
	deviceHas := func(deleted bool) func() bool {
		return func() bool {
			held, _, _ := x.device.Messages(id, want)
			v, err := x.device.Conversation(id)
			return err == nil && uint64(len(held)) == want.Len() && v.Unread() == x.viewer.state(x.c).Unread &&
				!slices.ContainsFunc(held, func(m client.Message) bool { return m.Deleted != deleted })
		}
	}
	testenv.Eventually(x.t, "the messages in the SDK", deviceHas(false))
	start := time.Now()
	remove()
	pushes, most := x.removals(r), costOf(request)
	most.pushes *= 1 + int(time.Since(start)/(time.Second/2))
	most.check(x.t, pushes)
	testenv.Eventually(x.t, "the deletions in the SDK", deviceHas(true))
}

func (x crowd) deletionsAreMerged() {
	edited := x.ann.say(x.c, "welcome")
	r, bob := x.spam(x.bob, 100), x.bob.connect(wire.Binary)
	x.wantMerged("delete", r, func() {
		bob.must(&wire.Request{Delete: &wire.Delete{Conversation: x.c.bytes(), ForEveryone: true, Ranges: []*wire.SeqRange{r}}})
		x.ann.must("PATCH "+x.c.path("messages", edited), object{"text": "edited"})
	})
	x.viewer.await("the edit", func(m *wire.ServerMessage) bool { return m.Amendment.GetSeq() == edited })
	var versions []uint64
	for _, m := range x.viewer.pushed() {
		versions = append(versions, m.Deletions.GetVersions()...)
		if m.Amendment != nil {
			versions = append(versions, m.Amendment.Version)
		}
	}
	equal(x.t, "no amendment overtakes a deletion", slices.IsSorted(versions), true)
}

func (x crowd) banIsMerged() {
	x.wantMerged("change_members", x.spam(x.bob, 100), func() { x.must("PUT "+x.c.admin("bans/bob"), object{"delete_messages": true}) })
}

func (x crowd) reactionsAreTotalled() {
	const reacting = 20
	seq, start := x.ann.say(x.c, "goal"), time.Now()
	for i := range reacting {
		x.user(fmt.Sprint("viewer", i)).must("PUT "+x.c.path("messages", seq, "reaction"), object{"emoji": "👍"})
	}
	awaitTotal := func(want uint32) (pushes []*wire.ServerMessage) {
		testenv.Eventually(x.t, fmt.Sprint("a total of ", want), func() bool {
			pushes = slices.DeleteFunc(x.viewer.pushed(), func(m *wire.ServerMessage) bool { return m.Amendment.GetTotals() == nil })
			return len(pushes) > 0 && pushes[len(pushes)-1].Amendment.Totals[0].Reactions[0].Count == want
		})
		costOf("react").check(x.t, pushes[len(pushes)-1:])
		return pushes
	}
	if pushes := awaitTotal(reacting); len(pushes) > int(time.Since(start)/time.Second) {
		x.t.Errorf("%d pushes of totals in %v", len(pushes), time.Since(start))
	}
	x.must("PUT "+x.c.admin("bans/viewer0"), object{"delete_messages": true})
	awaitTotal(reacting - 1)
}
