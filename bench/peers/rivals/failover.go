package rivals

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

const (
	failoverKills = 3                     // each in a new cluster
	failoverTries = 5                     // of one kill, if a stall causes an election before it
	failoverPause = 10 * time.Millisecond // between an acknowledgement and the user's next message
	failoverAcks  = 50                    // per user, before the kill and again after it
	// attemptMax limits a request that a cluster without a leader may never answer.
	attemptMax = 2 * time.Second
)

// cluster is a server with one process per node, in the order of their numbers.
type cluster interface {
	server
	// leader returns the node that orders the messages of users 0 and 1.
	leader(ctx context.Context) (int, error)
	// avoid keeps later connections away from a node.
	avoid(node int)
	// sender connects a user with the product's own Go client.
	sender(ctx context.Context, user int) (*sender, error)
}

// sender sends one message at a time, and retries it until it is acknowledged.
type sender struct {
	send  func(context.Context, message) error
	close func() error
}

// nodes holds the addresses that clients connect to.
type nodes struct {
	size      int // 0 for a standalone server
	addresses []string
}

// address spreads the users evenly over the nodes.
func (n *nodes) address(user int) string { return n.addresses[user%len(n.addresses)] }

func (n *nodes) avoid(node int) { n.addresses = slices.Delete(n.addresses, node, node+1) }

// nodeDir creates the directory of one node.
func (p *place) nodeDir(node int) (string, error) {
	dir := filepath.Join(p.dir, strconv.Itoa(node))
	return dir, os.MkdirAll(dir, 0o755)
}

// attempts is until with a time limit for each attempt.
func attempts(ctx context.Context, try func(context.Context) error) error {
	return until(ctx, func() error {
		ctx, cancel := context.WithTimeout(ctx, attemptMax)
		defer cancel()
		return try(ctx)
	})
}

// failovers kills the leaders of several clusters, and describes the result.
func (r *Rival) failovers(ctx context.Context, o *Options) string {
	var (
		gaps  []time.Duration
		found loss
	)
	for kill := range failoverKills {
		o.say("%s: failover %d of %d", r.Name, kill+1, failoverKills)
		gap, err := r.failover(ctx, *o, &found)
		if err != nil {
			return "failed: " + err.Error()
		}
		gaps = append(gaps, gap.Round(time.Millisecond))
	}
	slices.Sort(gaps)
	return fmt.Sprintf("%v; longest gap in acknowledgements %v (median of %v)", found, gaps[len(gaps)/2], gaps)
}

// failover starts a cluster, connects one user to each follower, and kills the leader while they
// send. It returns the longest gap in a user's acknowledgements, and adds what was lost to found.
func (r *Rival) failover(ctx context.Context, o Options, found *loss) (time.Duration, error) {
	for try := 1; ; try++ {
		if gap, err := r.tryFailover(ctx, o, found); !errors.Is(err, errLeaderChanged) || try == failoverTries {
			return gap, err
		}
	}
}

var errLeaderChanged = errors.New("the leader changed before the kill")

func (r *Rival) tryFailover(ctx context.Context, o Options, found *loss) (time.Duration, error) {
	dir, err := o.folder()
	if err != nil {
		return 0, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	o.Users = 2
	s, err := r.start(ctx, &o, dir)
	if err != nil {
		return 0, err
	}
	defer s.family().kill()
	c, ok := s.(cluster)
	if !ok {
		return 0, fmt.Errorf("%s is not a cluster", r.Name)
	}
	users, err := killLeader(ctx, c)
	if err != nil {
		return 0, err
	}
	for user := range users {
		if err := found.read(ctx, c, user, users[user].acks.Load()); err != nil {
			return 0, fmt.Errorf("read the messages of user %d: %w", user, err)
		}
	}
	return max(users[0].gap, users[1].gap), nil
}

// steady is a user who sends at a low rate.
type steady struct {
	acks atomic.Uint32
	gap  time.Duration // the longest that ended after the kill
}

func killLeader(ctx context.Context, c cluster) (*[2]steady, error) {
	var leader int
	findLeader := func(ctx context.Context) (err error) { leader, err = c.leader(ctx); return err }
	if err := attempts(ctx, findLeader); err != nil {
		return nil, err
	}
	c.avoid(leader)
	var (
		users   [2]steady
		killed  atomic.Bool
		sending sync.WaitGroup
	)
	ctx, cancel := context.WithCancelCause(ctx)
	defer sending.Wait()
	defer cancel(nil)
	for user := range users {
		sending.Go(func() { cancel(users[user].run(ctx, c, user, &killed)) })
	}
	progress := func() error {
		first, second := users[0].acks.Load()+failoverAcks, users[1].acks.Load()+failoverAcks
		return until(ctx, func() error {
			if users[0].acks.Load() < first || users[1].acks.Load() < second {
				return errors.Join(errors.New("acknowledgements stopped"), context.Cause(ctx))
			}
			return nil
		})
	}
	if err := progress(); err != nil {
		return nil, err
	}
	first := leader
	if err := attempts(ctx, findLeader); err != nil {
		return nil, err
	}
	if leader != first {
		return nil, errLeaderChanged
	}
	killed.Store(true)
	process := c.family().started[leader]
	if err := process.Process.Kill(); err != nil {
		return nil, err
	}
	<-process.ended
	return &users, progress()
}

// run sends until the context ends.
func (u *steady) run(ctx context.Context, c cluster, user int, killed *atomic.Bool) error {
	s, err := c.sender(ctx, user)
	if err != nil {
		return err
	}
	defer func() { _ = s.close() }()
	for last := time.Now(); ctx.Err() == nil; time.Sleep(failoverPause) {
		m := message{u.acks.Load(), make([]byte, bodySize)}
		writeBody(m.body, user, m.number)
		if err := s.send(ctx, m); err != nil {
			return err
		}
		if killed.Load() {
			u.gap = max(u.gap, time.Since(last))
		}
		last = time.Now()
		u.acks.Add(1)
	}
	return nil
}

// read looks for a user's first messages on the surviving nodes. A follower may be behind, so
// a message counts as missing only if it does not appear within the time limit of until.
func (f *loss) read(ctx context.Context, s server, user int, count uint32) error {
	numbers := make([]uint32, count)
	for i := range numbers {
		numbers[i] = uint32(i)
	}
	before, answered := *f, false
	err := attempts(ctx, func(ctx context.Context) error {
		bodies, err := s.kept(ctx, other(user))
		if err != nil {
			return err
		}
		*f, answered = before, true
		f.acknowledged += len(numbers)
		if f.compare(user, numbers, bodies); f.missing > before.missing {
			return errors.New("messages are missing")
		}
		return nil
	})
	if answered {
		return nil
	}
	return err
}
