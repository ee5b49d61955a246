package clustersim

import (
	"fmt"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
)

// No test here depends on the machine's speed, so every failure is strict.
func TestMain(m *testing.M) {
	if m.Run() != 0 {
		fmt.Println(strict.Marker + "a simulation has failed")
	}
}
