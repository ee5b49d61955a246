package memnet

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
)

func TestFailsLikeTCP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		want := func(what string, err, want error) {
			t.Helper()
			if !errors.Is(err, want) {
				t.Fatalf("%s: got %v, want %v", what, err, want)
			}
		}
		var n Network
		address := n.Address()
		l, err := n.Listen(address)
		want("Listen", err, nil)
		_, err = n.Listen(address)
		want("a second Listen", err, syscall.EADDRINUSE)

		near, err := n.Dial(t.Context(), address)
		want("Dial", err, nil)
		_, err = io.WriteString(near, "early")
		want("a write before Accept", errors.Join(err, near.Close()), nil)
		far, err := l.Accept()
		want("Accept", err, nil)
		if got, err := io.ReadAll(far); string(got) != "early" || err != nil {
			t.Errorf("read %q, %v", got, err)
		}
		_, err = io.WriteString(far, "late")
		want("a write to a closed connection", err, syscall.ECONNRESET)

		waiting, err := n.Dial(t.Context(), address)
		want("Close", errors.Join(err, l.Close()), nil)
		_, err = waiting.Read(make([]byte, 1))
		want("a read of a connection that was not accepted", err, io.EOF)
		_, err = l.Accept()
		want("Accept after Close", err, net.ErrClosed)
		_, err = n.Dial(t.Context(), address)
		want("Dial after Close", err, syscall.ECONNREFUSED)
	})
}
