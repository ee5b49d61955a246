package crashtest

import (
	"net/http"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/leak"
	"github.com/parleychat/parley/internal/test/testenv"
)

// patience is when a test gives up on what must come. It is generous: several of
// them share two cores.
var patience = testenv.Timeout(time.Minute)

// TestMain fails when a test has left a goroutine behind.
func TestMain(m *testing.M) {
	code := m.Run()
	http.DefaultClient.CloseIdleConnections()
	os.Exit(leak.Check(code))
}

// setting is a number from the environment.
func setting(t *testing.T, name string, otherwise int) int {
	t.Helper()
	s := os.Getenv(name)
	if s == "" {
		return otherwise
	}
	n, err := strconv.Atoi(s)
	if err != nil {
		t.Fatalf("%s=%q: %v", name, s, err)
	}
	return n
}
