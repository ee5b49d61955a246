package chat

import (
	"testing"
	"time"

	"github.com/parleychat/parley"
)

func TestRoomTakesWhatWasWrittenDuringAnElection(t *testing.T) {
	now := time.Unix(1e9, 0)
	for name, c := range map[string]struct {
		elected time.Time
		want    int
	}{
		"standalone":   {time.Time{}, DefaultRoomRate},
		"new leader":   {now.Add(-time.Second), 4 * DefaultRoomRate},
		"older leader": {now.Add(-catchUpFor), DefaultRoomRate},
	} {
		x, taken := slowMode{elected: c.elected}, 0
		for ; taken < 200; taken++ {
			turn := roomTurn{sender: slowSender{user: parley.UserID{1, byte(taken)}}, step: time.Second / DefaultRoomRate, idle: time.Hour}
			if x.roomWait(turn, now) > 0 {
				break
			}
			x.takeRoomTurn(turn, now)
		}
		if taken != c.want {
			t.Errorf("%s: the room took %d messages at once, want %d", name, taken, c.want)
		}
	}
}
