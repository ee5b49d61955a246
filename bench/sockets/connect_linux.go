package sockets

import (
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/wire"
)

// resolve reads a host:port of numbers.
func resolve(address string) (unix.SockaddrInet4, error) {
	at, err := net.ResolveTCPAddr("tcp4", address)
	if err != nil {
		return unix.SockaddrInet4{}, err
	}
	return unix.SockaddrInet4{Port: at.Port, Addr: [4]byte(at.IP.To4())}, nil
}

// tokens signs them; without a key a name is its own.
type tokens struct{ key *auth.Key }

func newTokens(file string) (tokens, error) {
	if file == "" {
		return tokens{}, nil
	}
	keys, err := auth.LoadKeys(file)
	if err != nil {
		return tokens{}, err
	}
	return tokens{keys[0]}, nil
}

func (t tokens) of(name string) (string, error) {
	if t.key == nil {
		return name, nil
	}
	return auth.Sign(t.key, auth.Claims{Subject: name, Expires: time.Now().Add(24 * time.Hour)})
}

// queue has a client log in when it is its turn.
func (c *clients) queue(u *client) {
	u.state = waits
	c.waiting = append(c.waiting, u)
	c.dial()
}

// dial begins as many handshakes as there may be at once.
func (c *clients) dial() {
	for len(c.waiting) > 0 && (c.Dialing == 0 || c.dialing < c.Dialing) {
		u := c.waiting[0]
		c.waiting = c.waiting[1:]
		if u.state == waits {
			c.open(u)
		}
	}
}

// open begins a connection. The handshake is written as soon as the kernel takes
// it, like everything else.
func (c *clients) open(u *client) {
	u.turn++
	fd, err := c.socket(u)
	if err != nil {
		c.flaws.add(stuck, "user %d: %v", u.number, err)
		c.comeBack(u, time.Second)
		return
	}
	c.dialing++
	u.fd, u.state, u.full = int32(fd), shaking, true
	if c.trust != nil {
		u.tunnel = newTunnel(c.trust)
	}
	target, credentials := "/ws", "\r\nAuthorization: Bearer "+u.token
	if d := c.device(u); d != nil {
		target, credentials = c.deviceDials(u, d)
	}
	u.out = append(u.out[:0], "GET "+target+" HTTP/1.1\r\nHost: "+c.Address+"\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"+
		"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: "+key+"\r\nSec-WebSocket-Protocol: "+wire.Binary.String()+
		credentials+"\r\n\r\n"...)
	if err := c.poll.watch(add, fd, unix.EPOLLIN|unix.EPOLLOUT, u.number, u.turn); err != nil {
		c.flaws.add(stuck, "user %d: %v", u.number, err)
	}
}

// key is that of every handshake: clients need not surprise a server.
const key = "dGhlIHNhbXBsZSBub25jZQ=="

// addresses is how many the connections of a process come from: 28,000 ports are
// the most that one has, and servers bound what comes from one.
const addresses = 250

func (c *clients) socket(u *client) (int, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, fmt.Errorf("socket: %w", err)
	}
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1)
	if c.deaf(u) {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, 4096) // what the kernel takes for him is not the server's
	}
	from := unix.SockaddrInet4{Addr: [4]byte{127, 0, byte(c.Network), byte(1 + int(u.number)%addresses)}}
	if err = unix.Bind(fd, &from); err == nil {
		err = unix.Connect(fd, &c.server)
	}
	if err != nil && err != unix.EINPROGRESS {
		_ = unix.Close(fd)
		return 0, fmt.Errorf("connect: %w", err)
	}
	return fd, nil
}

// accepted is the answer to key.
var accepted = wire.AcceptKey(key)

// shake takes the answer to a handshake, and returns what came behind it.
func (c *clients) shake(u *client, b []byte) (rest []byte) {
	answer, rest, whole := head(b)
	if !whole {
		return b
	}
	status, _ := strconv.Atoi(string(answer[min(9, len(answer)):min(12, len(answer))]))
	switch {
	case status == http.StatusSwitchingProtocols && field(answer, "sec-websocket-accept") == accepted:
		c.dialing--
		u.state = greeting
		if c.Serves == Frames {
			c.enter(u)
		}
		c.dial()
		return rest
	case status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests:
		c.tally.Turned++
		c.course.count("http_" + strconv.Itoa(status))
		after, _ := strconv.Atoi(field(answer, "retry-after"))
		c.lose(u)
		c.comeBack(u, time.Duration(after)*time.Second)
	default:
		c.flaws.add(disconnected, "user %d: unexpected handshake response %q", u.number, answer[:min(len(answer), 100)])
		c.lose(u)
	}
	return nil
}

// enter has a client take part, from the beginning or again: what was not answered
// is sent again, and what came meanwhile is pulled.
func (c *clients) enter(u *client) {
	u.state, u.refusals, u.pushes, u.comes = in, 0, 0, 0
	c.in++
	c.setLowWater(u)
	c.moved, c.lastIn = c.now, c.now
	if u.talk.made && c.Serves == Chat {
		u.pulling, u.asks = false, c.Receipts && c.sends(u)
		u.owes, u.receipts = u.owes || u.receipts > 0, 0 // unconfirmed receipts may be lost
		if c.sends(u) {
			u.talk.sendAgain(u.talk.acked + 1)
		}
		c.pull(u)
	}
	if d := c.device(u); d != nil {
		c.deviceEnters(u, d)
	}
	if c.deaf(u) {
		_ = c.poll.watch(change, int(u.fd), c.interest(u), u.number, u.turn)
	}
	c.touch(u)
}

// lose ends a connection, or sees that it has ended.
func (c *clients) lose(u *client) {
	_ = unix.Close(int(u.fd))
	if u.tunnel != nil {
		u.tunnel.stop()
		u.tunnel = nil
	}
	switch u.state {
	case shaking:
		c.dialing--
	case in, leaving:
		c.in--
		c.tally.Lost++
		if c.lostAt == 0 {
			c.lostAt = c.now
		}
	}
	if c.room != nil {
		c.viewerLost(u)
	}
	u.fd, u.state, u.in, u.out, u.full = 0, away, nil, nil, false
}

// comeBack has a client connect again: after the time that it was told, or at once
// after the first loss, then with a delay that doubles from a second to half a
// minute.
func (c *clients) comeBack(u *client, told time.Duration) {
	if d := c.device(u); d != nil {
		c.deviceRedials(u, d)
		return
	}
	delay := time.Duration(0)
	if u.refusals > 0 {
		delay = time.Duration((0.5 + 0.5*c.random.Float64()) * float64(min(time.Second<<(u.refusals-1), 30*time.Second)))
	}
	if told > 0 {
		delay = time.Duration((1 + 0.5*c.random.Float64()) * float64(told))
	}
	u.refusals = min(u.refusals+1, 10)
	u.state = waits
	if c.Heedless || max(delay, u.comes-c.now) <= 0 {
		c.queue(u)
		return
	}
	c.later(u, max(delay, u.comes-c.now))
}

// dropped is a connection that the server, or the network, has ended.
func (c *clients) dropped(u *client) {
	c.lose(u)
	c.comeBack(u, 0)
	c.dial()
}

// goAway heeds the word of a server that stops: nothing is sent any more, and the
// connection ends when it is time to come back.
func (c *clients) goAway(u *client, after time.Duration) {
	u.state, u.comes = leaving, c.now+after
	c.later(u, after)
}

// resetSome resets connections, without a word.
func (c *clients) resetSome(n int) {
	for i := range c.all {
		u := &c.all[i]
		if n == 0 {
			break
		}
		if u.state != in {
			continue
		}
		n--
		_ = unix.SetsockoptLinger(int(u.fd), unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
		c.lose(u)
		c.comeBack(u, 0)
	}
}
