package chat

import (
	"testing"
	"time"

	"github.com/parleychat/parley/internal/shard"
)

func TestBorrowedCursor(t *testing.T) {
	now, day := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro(), (24 * time.Hour).Microseconds()
	for since, want := range map[int64]int64{now: now - 30*day, day: 1, 0: 0} {
		lent := cursor{whole: true, incarnation: 7, since: since}.encode()
		got, err := append(Cursor{shard.BorrowedCursor}, lent...).decode()
		if err != nil || got != (cursor{incarnation: 7, since: want}) {
			t.Errorf("borrowing a cursor of %d: %+v, %v", since, got, err)
		}
	}
}
