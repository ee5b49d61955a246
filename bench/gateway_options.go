package bench

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/parleychat/parley/bench/sockets"
)

// The shapes of Gateway.
const (
	ShapeIdle      = "idle"      // connections that say nothing
	ShapeConnect   = "connect"   // they come, are reset, and come back
	ShapeSpread    = "spread"    // each message on its own pair of connections, one on its way
	ShapePipelined = "pipelined" // many on their way in each pair
	ShapeFanout    = "fanout"    // each message to the 499 others of a group
	ShapeChannel   = "channel"   // each message to everybody else, who follow a channel
	ShapeRoom      = "room"      // all users view one room, and write in turn
)

// Shapes are the names of all.
var Shapes = []string{ShapeIdle, ShapeConnect, ShapeSpread, ShapePipelined, ShapeFanout, ShapeChannel, ShapeRoom, shapeCrowd, shapeSteps}

// The backends of Gateway.
const (
	BackendServer = "server" // the whole server
	BackendEcho   = "echo"   // the gateway alone
)

// GatewayBaselines are what a gateway can be compared with. They hand on what they
// are sent, and know no rules. Beside the whole server all but relay also answer
// each message and pass a receipt back, as it does.
var GatewayBaselines = []string{"relay", "relay-ack", "gws", "nbhttp", "coder"}

// gatewayPeers are those of the program in bench/peers.
var gatewayPeers = GatewayBaselines[2:]

// GatewayOptions describe a run of Gateway.
type GatewayOptions struct {
	Shape     string
	Backend   string
	Baselines []string

	Users    int           // each with one connection; 0 is what suits the shape
	InFlight int           // messages of a conversation that are on their way; 0 is what suits the shape
	Rate     float64       // messages a second of all, instead of as many as InFlight allows
	Share    float64       // of what the closed loop does, which is measured before: it becomes the Rate
	Duration time.Duration // that is measured
	Warmup   time.Duration // before it, with the same load
	Size     int           // bytes of a body; 0 is 200
	Marks    time.Duration // about so long after a message members of a group acknowledge what they have; 0 is never
	Together bool          // requests that are ready together go in one WebSocket message
	Deaf     int           // members of each group who never read, and read it all later
	Trouble  string        // that comes after the warm-up; empty is none
	Heedless bool          // who is lost or refused comes back at once, whatever he was told
	Clients  int           // processes of clients; 0 is as many as are needed
	Gateways int           // processes with sockets of the whole server; 0 is one for all
	Replicas int           // nodes of a cluster; 0 is a standalone server
	Layouts  []string      // clusters to compare, as NODESxSHARDS; Replicas is then that of each shard
	Rounds   int           // how often each is run, in turns; at least 1
	Serve    []string      // more arguments of the server
	Seed     uint64

	Messages int  // replaces Duration and Warmup: the run lasts until so many are sent, flushed and merged
	Singles  int  // more senders beside the load, with one message at a time and a latency of their own
	Stages   bool // profiles the server for the CPU of each stage, if Duration is at least a second

	TLS         bool // clients connect with TLS
	Members     int  // of each group of ShapeFanout; 0 is 500
	RareReaders int  // members of each group who read only when many messages wait, which leaves the CPU to the server

	// Requests a second beside the messages of ShapeSpread, by as many more users. They come with reads of history at the leader.
	Reactions, Edits, Joins float64

	RoundTrip time.Duration // between the nodes of a cluster
	LogDelay  time.Duration // added to each log write of a standalone server; needs strace

	// Of the crowd and steps shapes, which always use TLS. Duration is a crowd's time limit, and a cluster loses a node first.
	CPU         float64       // cores of each server while it is measured; 0 is no limit
	Certificate string        // "p256" or "rsa"; empty is "p256"
	Within      time.Duration // in which the crowd arrives; 0 paces it
	Steps       []string      // RATE:DURATION

	Executable string    // of parley
	Server     string    // another parley program to run as the server; empty is Executable
	Peers      string    // the program of bench/peers
	Data       string    // parent of the server's folders; empty is that of temporary files
	Progress   io.Writer // where set, gets a line now and then

	layout layout // of one run, with Layouts
}

func (o GatewayOptions) withDefaults() GatewayOptions {
	users, inFlight := 1000, 1
	switch o.Shape {
	case ShapeIdle, ShapeConnect:
		users = 10_000
	case ShapePipelined:
		users, inFlight = 200, 32
	case ShapeFanout:
		users -= users % o.members()
	case ShapeChannel:
		users = 2000
	case ShapeRoom:
		users, o.Rate = 10_000, cmp.Or(o.Rate, 20)
	case shapeCrowd, shapeSteps:
		users = 4000
		o.Clients = cmp.Or(o.Clients, max((o.Users+16_000-1)/16_000, o.Replicas-1, 1))
	}
	if o.Users == 0 {
		o.Users = users
	}
	if o.InFlight == 0 {
		o.InFlight = inFlight
		if o.Rate > 0 {
			o.InFlight = max(16, 8*inFlight) // room for those that come in a row
		}
	}
	if o.Size == 0 {
		o.Size = 200
	}
	if o.Clients == 0 {
		o.Clients = max((o.Users+16_000-1)/16_000, o.Replicas)
	}
	o.Rounds = max(o.Rounds, 1)
	return o
}

// members of each conversation.
func (o *GatewayOptions) members() int {
	switch o.Shape {
	case ShapeFanout:
		return cmp.Or(o.Members, sockets.GroupMax)
	case ShapeChannel, ShapeRoom:
		return o.Users
	}
	return 2
}

func (o *GatewayOptions) silent() bool { return o.Shape == ShapeIdle || o.Shape == ShapeConnect }

// Check refuses, as ErrOptions, a run that makes no sense.
func (o GatewayOptions) Check() error {
	o = o.withDefaults()
	serverOnly := o.Backend == BackendServer && !o.silent() && len(o.Baselines) == 0
	relays := o.Backend != BackendServer || slices.ContainsFunc(o.Baselines, func(name string) bool { return name != baselineSingle })
	switch {
	case !slices.Contains(Shapes, o.Shape):
		return fmt.Errorf("%w: unknown --shape %q; see --help for the shapes", ErrOptions, o.Shape)
	case o.Backend != BackendServer && o.Backend != BackendEcho:
		return fmt.Errorf("%w: --backend %q must be server or echo", ErrOptions, o.Backend)
	case o.Duration <= 0 || o.Warmup < 0 || o.Rate < 0:
		return fmt.Errorf("%w: --duration must be positive, and --warmup and --rate must not be negative", ErrOptions)
	case o.Share < 0 || o.Share > 0 && (o.Rate > 0 || o.silent()):
		return fmt.Errorf("%w: --share must be positive, and cannot be combined with --rate or the idle and connect shapes", ErrOptions)
	case o.Gateways > 0 && o.Backend != BackendServer:
		return fmt.Errorf("%w: --gateways requires --backend server", ErrOptions)
	case o.Replicas != 0 && (o.Replicas != 3 && o.Replicas != 5 || o.Backend != BackendServer || o.Gateways > 0 || (o.Trouble != "" && o.Trouble != TroubleFailover)):
		return fmt.Errorf("%w: --replicas must be 3 or 5, requires --backend server, and cannot be combined with --gateways or a --trouble other than failover", ErrOptions)
	case o.Trouble == TroubleFailover && (o.Replicas == 0 || len(o.Layouts) > 0):
		return fmt.Errorf("%w: --trouble failover requires --replicas, and cannot be combined with --layouts", ErrOptions)
	case o.Shape == ShapeRoom && (!serverOnly || o.Users < 3 || o.Rate > 10_000):
		return fmt.Errorf("%w: --shape room requires --backend server, 3 --users or more, a --rate up to 10,000 and no --baseline", ErrOptions)
	case o.Replicas == 0 && slices.Contains(o.Baselines, baselineSingle):
		return fmt.Errorf("%w: --baseline single requires --replicas", ErrOptions)
	case o.Deaf > 0 && (o.Shape != ShapeFanout || o.Backend != BackendServer):
		return fmt.Errorf("%w: --deaf requires --shape fanout and --backend server", ErrOptions)
	case o.TLS && !o.overloads() && relays:
		return fmt.Errorf("%w: --tls requires --backend server, and cannot be combined with a --baseline other than single", ErrOptions)
	case o.Members != 0 && (o.Shape != ShapeFanout || o.Members < 3 || o.Members > sockets.GroupMax || o.Users%o.Members != 0):
		return fmt.Errorf("%w: --members (%d) must be between 3 and %d and divide --users (%d), and requires --shape fanout",
			ErrOptions, o.Members, sockets.GroupMax, o.Users)
	case o.RareReaders != 0 && (o.Shape != ShapeFanout || !serverOnly || o.Deaf > 0 || o.Messages > 0):
		return fmt.Errorf("%w: --rare-readers requires --shape fanout and --backend server, "+
			"and cannot be combined with --baseline, --deaf or --messages", ErrOptions)
	case o.Marks < 0 || o.Marks > 0 && (o.Shape != ShapeFanout || o.Backend != BackendServer):
		return fmt.Errorf("%w: --marks must be positive, and requires --shape fanout and --backend server", ErrOptions)
	case o.Shape == ShapeChannel && (o.Backend != BackendServer || len(o.Baselines) > 0 || o.Clients > 1):
		return fmt.Errorf("%w: --shape channel requires --backend server, one client process and no --baseline", ErrOptions)
	case o.Trouble != "" && (!slices.Contains(Troubles, o.Trouble) || o.silent() || o.Backend != BackendServer || len(o.Baselines) > 0):
		return fmt.Errorf("%w: --trouble %q must be a known fault, and requires a shape that sends messages, --backend server and no --baseline", ErrOptions, o.Trouble)
	case o.trolled() && o.Shape != ShapeRoom:
		return fmt.Errorf("%w: --trouble %s requires --shape room", ErrOptions, o.Trouble)
	case o.Trouble == TroubleKill && o.Gateways > 0:
		return fmt.Errorf("%w: --trouble kill cannot be combined with --gateways; use --trouble store", ErrOptions)
	case o.Messages != 0 && (o.Messages < o.Clients || relays || o.silent() || o.Deaf > 0 || o.Rate > 0 || o.Share > 0 || o.Trouble != ""):
		return fmt.Errorf("%w: --messages must be at least --clients, requires a shape that sends to --backend server, "+
			"and cannot be combined with --deaf, --rate, --share, --trouble or a --baseline other than single", ErrOptions)
	case o.Singles != 0 && (o.Singles < 0 || o.Singles > sockets.UsersMax/2 || !serverOnly || (o.Shape != ShapePipelined && o.Shape != ShapeRoom) || o.Users%2 != 0 || o.Messages > 0 || (o.Trouble != "" && !o.trolled())):
		return fmt.Errorf("%w: --singles must be between 1 and %d, requires --shape pipelined or room, even --users and --backend server, "+
			"and cannot be combined with --baseline, --messages or a --trouble other than ban and paste", ErrOptions, sockets.UsersMax/2)
	case o.Stages && (!serverOnly || o.Gateways > 0 || o.Replicas > 0 || o.Messages > 0):
		return fmt.Errorf("%w: --stages requires a shape that sends to --backend server, "+
			"and cannot be combined with --baseline, --gateways, --replicas or --messages", ErrOptions)
	case o.Clients < 1 || o.Clients > 200:
		return fmt.Errorf("%w: --clients (%d) must be between 1 and 200", ErrOptions, o.Clients)
	}
	if err := cmp.Or(o.checkOverload(), o.checkChanges(), o.checkDelays()); err != nil {
		return err
	}
	if _, err := o.layouts(); err != nil {
		return err
	}
	for _, name := range o.Baselines {
		if name != baselineSingle && !slices.Contains(GatewayBaselines, name) {
			return fmt.Errorf("%w: unknown baseline %q", ErrOptions, name)
		}
	}
	for _, c := range o.crews(o.Backend) {
		if err := c.Check(); err != nil {
			return fmt.Errorf("%w: %w", ErrOptions, err)
		}
	}
	return nil
}

// crews share the users out among the processes of clients.
func (o *GatewayOptions) crews(target string) []sockets.Options {
	if o.Shape == ShapeRoom {
		return o.roomCrews()
	}
	members := o.members()
	conversations := o.Users / members
	crews := make([]sockets.Options, o.Clients)
	first := 0
	for i := range crews {
		users := members * (conversations*(i+1)/o.Clients - conversations*i/o.Clients)
		crews[i] = sockets.Options{
			Serves: sockets.Frames, First: first, Users: users, Members: members, Network: i + 1,
			Silent: o.silent(), InFlight: o.InFlight, Rate: o.Rate * float64(users) / float64(o.Users),
			Size: o.Size, Together: o.Together, Deaf: o.Deaf, Marks: o.Marks, Channel: o.Shape == ShapeChannel, Heedless: o.Heedless, Dialing: max(1, 128/o.Clients), Seed: o.Seed,
		}
		switch {
		case target == BackendServer:
			crews[i].Serves = sockets.Chat
		case target == BackendEcho:
			crews[i].Serves = sockets.Requests
		}
		if o.RareReaders != 0 {
			crews[i].Deaf, crews[i].Rare = o.RareReaders, true
		}
		crews[i].Messages = (o.Messages + i) / o.Clients
		crews[i].Answered = o.answered(target)
		crews[i].Receipts = o.answered(target) && members == 2 // groups this large keep none
		first += users
	}
	return crews
}

// answered reports whether a target acknowledges messages.
func (o *GatewayOptions) answered(target string) bool {
	switch target {
	case BackendEcho, "relay":
		return false
	case BackendServer, "relay-ack":
		return true
	}
	return o.Backend == BackendServer
}
