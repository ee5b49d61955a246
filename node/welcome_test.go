package node

import (
	"testing"
	"time"

	"github.com/parleychat/parley/wire"
)

func TestWelcomeSaysWhatTheServerWouldRefuse(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), func(c *Config) {
		c.Chat.BackendCreates, c.Chat.EditWindow, c.Chat.DeleteWindow = true, time.Minute, time.Hour
	})
	for _, d := range []*device{connect(t, n, "ann", wire.Binary), connect(t, n, "bob", wire.JSON)} {
		if w := d.conn.Welcome(); !w.CannotCreate || w.EditWindowMs != 60_000 || w.DeleteWindowMs != 3_600_000 {
			t.Errorf("the welcome is %v", w)
		}
	}
}
