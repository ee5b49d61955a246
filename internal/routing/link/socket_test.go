package link

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/testenv"
)

// A folder is taken over from a process that is ending, and from no other.
func TestListenAfterAnother(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		dir := t.TempDir()
		first, err := Listen(dir)
		if err != nil {
			t.Fatal(err)
		}
		if second, err := Listen(dir); !errors.Is(err, syscall.EWOULDBLOCK) {
			t.Fatalf("listens twice: %v, %v", second, err)
		}
		ended := make(chan error)
		time.AfterFunc(50*time.Millisecond, func() { ended <- first.Close() })
		second, err := Listen(dir)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(<-ended, second.Close()); err != nil {
			t.Error(err)
		}
	})
}
