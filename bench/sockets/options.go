package sockets

import (
	"errors"
	"fmt"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// What a server does with what it is sent.
const (
	// Frames hands on each frame as it came, to the others of the sender's
	// conversation.
	Frames = "frames"
	// Requests takes sends of the protocol, and has neither conversations nor a
	// memory.
	Requests = "requests"
	// Chat is the whole protocol.
	Chat = "chat"
)

// Options say who connects where, and what they do there.
type Options struct {
	Address string // host:port of the server
	Serves  string // Frames, Requests or Chat
	Keys    string // of Chat: the file of the key that tokens are signed with

	Certificate string // of the server, as PEM; enables TLS

	First   int // number of the first user; the first of all is 0
	Users   int
	Members int  // of each conversation; the first of them sends
	Channel bool // they are channels, which all others follow
	Network int  // connections come from the addresses 127.0.Network.x

	// Room is the external ID of a room. If it is set, all users join that room, and write in turn at Rate.
	Room string

	Silent   bool          // nobody sends anything
	Answered bool          // sends are acknowledged
	Receipts bool          // recipients acknowledge, and the sender is told
	Marks    time.Duration // about so long after a message members of groups acknowledge what they have; 0 is never
	InFlight int           // messages of a conversation that are on their way, at most
	Rate     float64       // messages a second of all, at random moments; 0 is as many as InFlight allows
	Messages int           // after which a load without a Rate ends; 0 is no limit
	Size     int           // bytes of a body
	Together bool          // requests that are ready together go in one WebSocket message
	Deaf     int           // so many members of each conversation, the last ones, never read
	Away     bool          // the deaf ones are not even connected while there is load
	Rare     bool          // the deaf ones do read, whenever rareBytes are waiting

	Dialing  int  // handshakes under way at once; 0 is no bound
	Heedless bool // who is refused or lost comes back at once, whatever he was told
	Seed     uint64

	// SDK has clients sync, watch their chat, type, time out and back off like the TypeScript SDK. They chat in pairs.
	SDK    bool
	Ramp   *Ramp         // replaces a positive Rate, and ends the load
	Within time.Duration // in which a crowd arrives
	Paced  int           // replaces Within: so many devices of a crowd return at a time, and none times out

	// Patience is how long nothing may arrive before what is missing is given up;
	// 0 is 20 seconds.
	Patience time.Duration
}

// The bounds of Options.
const (
	UsersMax    = 18_000 // a process may have 20,000 descriptors
	GroupMax    = 500    // members
	InFlightMax = 512
	SizeMin     = 128 // so that a relay knows a message by its length
	SizeMax     = 16 << 10
)

// ErrOptions reports options that make no sense.
var ErrOptions = errors.New("sockets: invalid options")

// Check refuses, as ErrOptions, what makes no sense.
func (o *Options) Check() error {
	switch {
	case o.Users < 1 || o.Users > UsersMax:
		return fmt.Errorf("%w: users per process (%d) must be between 1 and %d", ErrOptions, o.Users, UsersMax)
	case o.Members < 2 || !o.Channel && o.Members > GroupMax || o.Users%o.Members != 0 || (o.Room == "" && o.First%o.Members != 0):
		return fmt.Errorf("%w: cannot divide %d users into conversations of %d members", ErrOptions, o.Users, o.Members)
	case !o.Silent && (o.InFlight < 1 || o.InFlight > InFlightMax):
		return fmt.Errorf("%w: messages in flight (%d) must be between 1 and %d", ErrOptions, o.InFlight, InFlightMax)
	case !o.Silent && (o.Size < SizeMin || o.Size > SizeMax):
		return fmt.Errorf("%w: body size (%d) must be between %d and %d bytes", ErrOptions, o.Size, SizeMin, SizeMax)
	case o.SDK && (o.Serves != Chat || o.Members != 2 || o.Room != ""):
		return fmt.Errorf("%w: SDK clients chat in pairs with a whole server", ErrOptions)
	case o.Deaf < 0 || o.Deaf > o.Members-2:
		return fmt.Errorf("%w: a conversation of %d members cannot have %d slow consumers; two members must read", ErrOptions, o.Members, o.Deaf)
	}
	return nil
}

// UserName is the name of the n-th user; where there are no keys it is also his
// token.
func UserName(n int) string { return fmt.Sprintf("bench-%d", n) }

// UserNumber reads what UserName wrote.
func UserNumber(name string) (n int, ok bool) {
	var rest string
	if read, _ := fmt.Sscanf(name+" .", "bench-%d %s", &n, &rest); read != 2 || n < 0 {
		return 0, false
	}
	return n, true
}

// Tally is what happened since the last one.
type Tally struct {
	Connected int // now

	Sent         uint64 // new messages
	Acknowledged uint64
	Delivered    uint64 // once for each recipient
	Told         uint64 // messages of which the sender has the receipt
	Receipts     uint64 // receipts that recipients sent
	Frames       uint64 // replies, pushes and the like that came
	Reads        uint64 // that brought them
	Writes       uint64 // to sockets

	Lost    uint64 // connections that the server ended
	Turned  uint64 // handshakes refused with a word when to come back
	Refused uint64 // requests, to be sent again
	Again   uint64 // messages sent again
	Missed  uint64 // pushes that were lost, and pulled

	// Of the last command: from its beginning, or from the first connection lost
	// after the last tally, until everybody was connected.
	BackMs float64

	// Histograms of microseconds, as hdrhistogram encodes them.
	// Spread is from the first recipient of a message to the last.
	// Accepted is from the last time that a message was sent to its delivery.
	Ack, Deliver, Late, Spread, Accepted []byte

	Course Course // it is not reset by a tally

	Flaws int      // since the beginning
	Words []string // of the first of them
}

// Latencies are kept in microseconds to three digits, up to two minutes.
const latencyMax = 120_000_000

// NewHistogram makes one like those in a Tally.
func NewHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(1, latencyMax, 3) }

// Merge adds a histogram of a Tally to h.
func Merge(h *hdrhistogram.Histogram, encoded []byte) error {
	if len(encoded) == 0 {
		return nil
	}
	other, err := hdrhistogram.Decode(encoded)
	if err != nil {
		return fmt.Errorf("sockets: decode histogram: %w", err)
	}
	h.Merge(other)
	return nil
}

func encode(h *hdrhistogram.Histogram) ([]byte, error) {
	if h.TotalCount() == 0 {
		return nil, nil
	}
	return h.Encode(hdrhistogram.V2CompressedEncodingCookieBase)
}
