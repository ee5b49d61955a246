package low

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
)

// fault is what goes wrong in this try. The file has one line for each try.
var fault string

func TestMain(m *testing.M) {
	fault = nextFault()
	code := m.Run()
	if fault == "leak" || fault == "failure and leak" {
		fmt.Println("goroutines left behind")
		code = 1
	}
	os.Exit(code)
}

func nextFault() string {
	faults, _ := os.ReadFile("../bin/faults")
	first, rest, _ := strings.Cut(string(faults), "\n")
	if err := os.WriteFile("../bin/faults", []byte(rest), 0o644); err != nil {
		panic(err)
	}
	return first
}

func TestBefore(t *testing.T) {
	t.Parallel()
	defer strict.Check(t)
	t.Log(strict.Errorf("the error that a test of a checker expects"))
}

func TestFault(t *testing.T) {
	switch fault {
	case "lost":
		defer strict.Check(t)
		t.Fatal("timed out waiting for message 7")
	case "duplicated":
		t.Error(strict.Errorf("message %d is stored twice", 7))
	case "reordered":
		t.Fatalf(strict.Marker+"message %d follows message %d", 7, 8)
	case "wrong user":
		strict.Test(t)
		t.Run("eve", func(t *testing.T) {
			t.Parallel()
			t.Error("eve reads message 7")
		})
	case "race":
		shared, done := 0, make(chan bool)
		go func() { shared++; close(done) }()
		shared++
		<-done
	case "panic":
		panic("nil map")
	case "failure", "failure and leak":
		t.Run("buffers", func(t *testing.T) { t.Error("a buffer was not returned") })
	case "skip":
		t.Skip()
	case "exit":
		os.Exit(1)
	}
}

func TestFaultless(t *testing.T) {}
