package wsconform

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/server"
)

// The servers that all tests share: one as it is by default, and one with
// compression.
var plain, compressing *target

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	dir, err := os.MkdirTemp("", "parley-wsconform")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer func() { _ = os.RemoveAll(dir) }()
	plain = &target{server.Serve(filepath.Join(dir, "plain"))}
	compressing = &target{server.Serve(filepath.Join(dir, "compressing"), "--compression")}
	code := 1
	err = errors.Join(plain.Start(), compressing.Start())
	if err == nil {
		code = m.Run()
		err = errors.Join(plain.stop(), compressing.stop())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return code
}

// target is a server under test.
type target struct{ *server.Process }

// logLinesMax is how many lines a server may write to its log in the whole suite:
// some when it starts and stops, none for what strangers send.
const logLinesMax = 21

// stop ends the server, and looks what the tests have left behind.
func (s *target) stop() error {
	panics, err := s.Metric("parley_gateway_panics_total")
	if err == nil && panics != 0 {
		err = fmt.Errorf("%v panics:\n%s", panics, &s.Log)
	}
	defer time.AfterFunc(patience, s.Kill).Stop()
	err = errors.Join(err, s.Stop())
	if n := strings.Count(s.Log.String(), "\n"); n > logLinesMax {
		err = errors.Join(err, fmt.Errorf("the server logged %d lines:\n%.4000s", n, &s.Log))
	}
	return err
}

// token is a user's.
func (s *target) token(user string) string {
	token, err := server.Token(s.Data, user)
	if err != nil {
		panic(err) // the server has created the key
	}
	return token
}
