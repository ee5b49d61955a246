// Package child has what tests and the load harness need to run servers: a port that stays
// theirs, and an end with the test.
package child

import (
	"errors"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
)

// claims keeps the sockets of FreePort open until the process ends.
var claims sync.Map

// FreePort finds one below those that the system gives to outgoing connections,
// so that a server which comes back finds its port free. It holds the UDP port of
// the same number, so that no other call returns it, in this process or another.
func FreePort() (int, error) {
	for range 100 {
		port := 20000 + rand.IntN(12000)
		address := "127.0.0.1:" + strconv.Itoa(port)
		claim, err := net.ListenPacket("udp", address)
		if err != nil {
			continue
		}
		claims.Store(port, claim)
		if l, err := net.Listen("tcp", address); err == nil {
			return port, l.Close()
		}
	}
	return 0, errors.New("no free port")
}
