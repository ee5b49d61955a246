package object_test

import (
	"testing"

	"github.com/parleychat/parley/internal/test/leak"
)

func TestMain(m *testing.M) { leak.Main(m) }
