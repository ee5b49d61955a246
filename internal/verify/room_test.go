package verify_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/test/testenv"
)

// roomStep is step with more of what followers do. It mostly keeps the channel an open room.
func (x *lockstep) roomStep(id parley.ConversationID) {
	actor, user := pick(x, x.people...), pick(x, x.people[1:]...)
	backend, own := rules.AppendActor(nil, id, parley.UserID{}), rules.AppendActor(nil, id, user)
	switch x.IntN(18) {
	case 0:
		change := rules.ControlChange(nil).WithPublic(x.IntN(5) > 0)
		for _, p := range []parley.Permission{parley.MaySend, parley.MayAttach, parley.MayEdit, parley.MayDelete} {
			change = change.WithPermission(p, pick[parley.Role](x, 0, 1, 1, 1))
		}
		x.apply(rules.KindFreeze, backend, []byte{0})
		x.apply(rules.KindControl, change.AppendTo(pick(x, backend, backend, own)))
	case 1, 2:
		x.apply(rules.KindJoin, own, make([]byte, 16))
	case 3:
		x.apply(rules.KindBan, rules.Ban{Conversation: id, User: user, Actor: actor, On: x.IntN(3) == 0}.AppendTo(nil))
	case 4:
		x.apply(rules.KindRemove, pick(x, backend, own), user[:], pick(x, nil, nil, []byte{1}))
	case 9:
		before := pick(x, time.Time{}, time.UnixMicro(1), time.UnixMicro(x.clock.Load()))
		change := rules.ControlChange(nil).WithMaxLength(x.IntN(2)).WithJoinedBefore(before)
		x.apply(rules.KindControl, change.AppendTo(pick(x, backend, own)))
	case 10:
		from := byte(1 + x.IntN(60))
		x.apply(rules.KindHide, own, []byte{from, from + byte(x.IntN(3))}, pick(x, nil, []byte{1}, []byte{1}))
	case 5, 6, 7, 8:
		x.send(id, user, 0)
	default:
		x.step()
	}
}

func TestRoomsAreDecidedAlike(t *testing.T) {
	first, last := testenv.Seeds(t, testenv.Depth[uint64](3, 6, 100))
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			store := newTimed(t, engine.Options{Manual: true, ScrubEvery: -1, Random: rand.NewChaCha8([32]byte{byte(seed)})})
			x := &lockstep{timed: store, Rand: rand.New(rand.NewPCG(seed, 0)), numbers: map[string]parley.Number{}}
			ctx, id := t.Context(), parley.ConversationID{2, 6: 0x70}
			x.ids, x.people = []parley.ConversationID{id}, []parley.UserID{{}, x.users[0].User, x.users[1].User, x.users[2].User}
			must(t, chat.Outbox{Service: x.s}.SetEnabled(ctx, true))
			x.reload("at the start")
			x.apply(rules.KindCreate, rules.AppendCreate(nil, id, x.people[seed%2], parley.Channel, "", nil), []byte{1, 0, 0, 0})
			for round := range 5 {
				for i := range 300 {
					x.stream = parley.StreamID(1+15*round+i/20) << 32
					x.roomStep(id)
				}
				switch round {
				case 1: // messages expire, and those that are gone lose their bodies
					x.pass(8 * 24 * time.Hour)
				case 3:
					must(t, x.s.Erase(ctx, x.users[2].Identity, true))
				case 4:
					x.apply(rules.KindDeleteConversation, rules.AppendDeletion(nil, id, x.clock.Load()))
				}
				x.reload(fmt.Sprint("in the log of round ", round))
				must(t, x.s.Engine().Checkpoint(ctx), x.s.Engine().Settle(ctx))
				x.reload(fmt.Sprint("after the checkpoint of round ", round))
			}
		})
	}
}
