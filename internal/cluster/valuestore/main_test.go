package valuestore_test

import (
	"os"
	"testing"

	"github.com/parleychat/parley/internal/test/leak"
)

func TestMain(m *testing.M) { os.Exit(leak.Check(m.Run())) }
