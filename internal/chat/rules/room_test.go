package rules

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/test/testenv"
)

var roomChange = ControlChange(nil).WithPublic(true).WithPermission(parley.MaySend, parley.RoleMember)

func textFrom(c parley.ConversationID, u parley.UserID) []byte {
	return AppendSend(nil, u, &parley.Draft{Conversation: c, Stream: 1, Number: 1, Kind: parley.KindText, Body: []byte("goal")})
}

func TestFollowerSendDoesNotDependOnTheirNumber(t *testing.T) {
	cost := func(followers int) []int {
		r := newRig(t, parley.Channel)
		r.do(KindControl, roomChange.AppendTo(AppendActor(nil, r.id, backend)))
		var all []engine.Command
		for i := 1; i < followers; i++ {
			u := parley.UserID{9}
			binary.BigEndian.PutUint32(u[12:], uint32(i))
			all = append(all,
				engine.Command{Kind: KindJoin, Version: CommandVersion, Body: append(AppendActor(nil, r.id, u), make([]byte, 16)...)},
				engine.Command{Kind: KindSend, Version: CommandVersion, Body: textFrom(r.id, u)})
		}
		for some := range slices.Chunk(all, 1000) {
			insist(r, func() error { _, err := r.engine.AppendWait(r.Context(), some...); return err })
			r.told = nil
		}
		send := engine.Command{Kind: KindSend, Body: textFrom(r.id, bob)}
		r.do(send.Kind, send.Body)
		same(t, int(r.row().Followers()), followers)
		var rows [engine.WideCompanionsMax]parley.ConversationID
		same(t, new(Machine).WideCompanions(&send, &rows), 1) // apply can write only the rows that are loaded
		return []int{len(r.row()), len(r.look(rows[0])), len(r.told), len(r.told[0].To)}
	}
	if few, many := cost(10), cost(testenv.Size(1000, 1000, 100_000)); !slices.Equal(few, many) {
		t.Errorf("sizes of both rows, pushes and listed recipients: %v with 10 followers, and %v with many", few, many)
	}
	toGroup := engine.Command{Kind: KindSend, Body: textFrom(goldenRoom, bob)}
	same(t, new(Machine).WideCompanions(&toGroup, new([engine.WideCompanionsMax]parley.ConversationID)), 0)
}

func TestGoldenRooms(t *testing.T) {
	f := Follower{read: 7, ordinal: 5, Reacted: []Reacted{{3, "👍"}}, removed: true, erased: true}
	f.sends = f.sends.with(textFrom(goldenRoom, goldenAnn), 7)
	controls, _ := roomChange.applyTo(parley.Controls{}, parley.Channel)
	checkSamples(t, "testdata/rooms.golden", map[string][]byte{
		"command control": roomChange.AppendTo(AppendActor(nil, goldenRoom, goldenAnn)),
		"command ban":     Ban{Conversation: goldenRoom, User: bob, On: true, Until: 1 << 50, Actor: goldenAnn}.AppendTo(nil),
		"row controls":    newConversation(0, parley.Channel, Info{}, 0).withControls(controls),
		"row follower":    f.encode(),
		"field bans":      staffBits([]parley.UserID{ann, bob, cat}, map[parley.UserID]bool{bob: true}),
		"change message":  (&Change{Type: MessageCreated, Conversation: goldenRoom, Actor: bob, Seq: 7, byFollower: true}).appendTo(nil),
	})
}

func TestGoldenRoomLimits(t *testing.T) {
	change := ControlChange(nil).WithMaxLength(200).WithJoinedBefore(TimeOf(1<<50)).WithPermission(parley.MaySend, parley.RoleAdmin)
	before, _ := roomChange.applyTo(parley.Controls{}, parley.Channel)
	now, _ := change.applyTo(before, parley.Channel)
	checkSamples(t, "testdata/room_limits.golden", map[string][]byte{
		"command control": change.AppendTo(AppendActor(nil, goldenRoom, goldenAnn)),
		"row controls":    newConversation(0, parley.Channel, Info{}, 0).withControls(now).withWithdrawn(change, &before, false),
		"row follower":    (&Follower{Flags: FlagFollows, joined: 1 << 50}).encode(),
	})
}
