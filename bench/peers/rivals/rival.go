package rivals

import (
	"context"
	"errors"
	"slices"
)

// Rival is one make of server with its settings.
type Rival struct {
	Name string
	// Program is what it needs on the machine; Version prints its version. Without one it
	// is what the build says, or the package.
	Program string
	Version []string
	// Settings are those that matter, in words.
	Settings string
	// Promise is where a message is when it is acknowledged.
	Promise Promise
	// Lacks is what Parley does besides, in words.
	Lacks string

	open func(place) server
}

// Promise is where a message is when its sender is told that it was taken.
type Promise string

// The promises.
const (
	Synced Promise = "synced"       // on stable storage: it outlives a power cut
	Cached Promise = "page cache"   // in the kernel's hands: it outlives the process
	Held   Promise = "memory alone" // it is gone with the process
)

// Rivals are all that there are, Parley first.
var Rivals = []Rival{
	parley, parleyReceipts, ejabberd, natsAlways, natsDefault, centrifugoMemory, centrifugoRedis, mosquitto,
	redisAlways, redisEverySecond, postgres,
}

// named finds rivals by name; without names it is all of them.
func named(names []string) ([]Rival, error) {
	if len(names) == 0 {
		return Rivals, nil
	}
	var found []Rival
	for _, name := range names {
		i := slices.IndexFunc(Rivals, func(r Rival) bool { return r.Name == name })
		if i < 0 {
			return nil, errors.New("unknown server " + name)
		}
		found = append(found, Rivals[i])
	}
	return found, nil
}

// place is where a server runs.
type place struct {
	program string // its path
	dir     string // its folder, empty at first
	find    func(program string) (path string, err error)
}

// server is one that runs on a folder. It is started again on it after a crash.
type server interface {
	// start runs its processes and waits until they serve.
	start(ctx context.Context) error
	// prepare makes what users 0 to n-1 need, once, after the first start.
	prepare(ctx context.Context, n int) error
	// connect connects a user. What is sent to him after that waits for him if he
	// goes away, as far as the server does that.
	connect(ctx context.Context, user int) (connection, error)
	// kept reads what the server has for a user who was away, in its order. With an
	// error come those that were read before it. The bodies are the caller's.
	kept(ctx context.Context, user int) ([][]byte, error)
	// family are its processes.
	family() *processes
}

// connection is that of one user. One goroutine sends and another one receives.
type connection interface {
	// send hands messages for the other one of the pair to the server, together
	// where its protocol allows that. The bodies are the caller's again afterwards.
	send(messages []message) error
	// receive waits until something comes, and notes all that has.
	receive(*news) error
	close() error
}

// message is one that a user sends, the first under number 0.
type message struct {
	number uint32
	body   []byte
}

// other is the one whom a user talks to.
func other(user int) int { return user ^ 1 }
