// Package registry is the connection registry: it keeps in Redis which gateways each user is
// connected to, so that a session need not be attached to every shard.
//
// A gateway has a Writer. A node has a Reader, and a Fanout for each shard that it leads. The
// registry is soft state: each part reports the buckets that it cannot vouch for, and the gateways
// then make those users sync. docs/internals/format/registry.md describes the keys.
package registry

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"math/bits"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/redisdial"
)

// Options configure a Writer or a Reader. All processes of a cluster need the same Prefix and Idle.
type Options struct {
	// Addresses are some nodes of a Redis Cluster, or one standalone server.
	Addresses          []string
	Username, Password string
	TLS                *tls.Config

	// Prefix starts every key. The default is that of package presence.
	Prefix string
	// Idle is the time within which an unused attachment ends. A lookup is cached for at most half
	// of it, so every leader knows an entry of that age, even if an invalidation was lost.
	// Default 2 minutes.
	Idle   time.Duration
	Logger *slog.Logger
}

func (o Options) withDefaults() (Options, error) {
	o.Prefix, o.Idle, o.Logger = cmp.Or(o.Prefix, "parley:presence:"), cmp.Or(o.Idle, 2*time.Minute), cmp.Or(o.Logger, slog.Default())
	if strings.ContainsAny(o.Prefix, "{}") {
		return o, fmt.Errorf("registry: invalid Redis prefix %q: must not contain braces", o.Prefix)
	}
	return o, nil
}

// Gateway identifies a gateway process. It is random, and never 0.
type Gateway uint64

// String returns the form that is stored in Redis.
func (g Gateway) String() string { return strconv.FormatUint(uint64(g), 16) }

// Bucket is a group of users whose keys share a Redis slot, and so are lost or unreachable together.
type Bucket uint8

// BucketCount is the number of buckets.
const BucketCount = 256

// BucketOf returns a user's bucket.
func BucketOf(u parley.UserID) Bucket { return Bucket(u[15]) }

// Buckets is a set of buckets.
type Buckets [BucketCount / 8]byte

// AllBuckets returns the full set.
func AllBuckets() (s Buckets) {
	for i := range s {
		s[i] = 0xff
	}
	return s
}

// Add adds a bucket.
func (s *Buckets) Add(b Bucket) { s[b/8] |= 1 << (b % 8) }

// Has reports whether the set contains a bucket.
func (s *Buckets) Has(b Bucket) bool { return s[b/8]&(1<<(b%8)) != 0 }

// Without returns the buckets that are not in another set.
func (s *Buckets) Without(other *Buckets) (rest Buckets) {
	for i := range s {
		rest[i] = s[i] &^ other[i]
	}
	return rest
}

// Len returns the number of buckets.
func (s *Buckets) Len() (n int) {
	for _, b := range s {
		n += bits.OnesCount8(b)
	}
	return n
}

var began = time.Now()

// Now reads the monotonic clock of Entry.Since. It is never 0.
func Now() time.Duration { return time.Since(began) + 1 }

// retryEvery is how often unreachable buckets are tried again.
const retryEvery = 250 * time.Millisecond

// store is a connection to Redis, made at first use, and the names of the keys.
type store struct {
	Options
	option  rueidis.ClientOption
	dialing chan struct{} // holds a value during a dial
	client  atomic.Pointer[redisdial.Client]
}

// init sets the options. invalidated gets nil after a flush or a lost connection.
func (s *store) init(o Options, invalidated func([]rueidis.RedisMessage)) (err error) {
	s.option = rueidis.ClientOption{
		InitAddress: o.Addresses, Username: o.Username, Password: o.Password, TLSConfig: o.TLS,
		OnInvalidations: invalidated, DisableRetry: true,
	}
	s.dialing = make(chan struct{}, 1)
	s.option.Dialer.KeepAlive = time.Second // also the interval of the client's pings
	s.option.ClusterOption.ShardsRefreshInterval = 3 * time.Second
	s.Options, err = o.withDefaults()
	return err
}

// connect makes the client if there is none. A dial can take seconds and cannot be canceled, so it
// goes on alone when ctx ends: a leader that stops must not wait for Redis.
func (s *store) connect(ctx context.Context) error {
	if s.client.Load() != nil {
		return nil
	}
	select {
	case s.dialing <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	done := make(chan error, 1)
	go func() {
		defer func() { <-s.dialing }()
		done <- s.dial()
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *store) dial() error {
	if s.client.Load() != nil {
		return nil
	}
	client, err := redisdial.Dial(s.option, s.Prefix, s.Logger)
	if err == nil {
		s.client.Store(client)
	}
	return err
}

// close waits for a dial, and closes the client.
func (s *store) close() {
	s.dialing <- struct{}{}
	defer func() { <-s.dialing }()
	if c := s.client.Swap(nil); c != nil {
		c.Close()
	}
}

var errNotConnected = errors.New("not connected to Redis")

// do sends n commands in one batch. Each gets its own result, so one failed Redis node does not
// affect the others.
func (s *store) do(
	ctx context.Context, timeout time.Duration, n int, command func(b rueidis.Builder, i int) rueidis.Completed,
) []rueidis.RedisResult {
	client := s.client.Load()
	if client == nil || n == 0 {
		results := make([]rueidis.RedisResult, n)
		for i := range results {
			results[i] = rueidis.NewErrorResult(errNotConnected)
		}
		return results
	}
	commands := make([]rueidis.Completed, n)
	for i := range commands {
		commands[i] = command(client.B(), i)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return client.DoMulti(ctx, commands...)
}

func (s *store) bucketKey(b Bucket) string {
	return s.Prefix + "conn:{" + hex.EncodeToString([]byte{byte(b)}) + "}:"
}

func (s *store) userKey(u parley.UserID) string {
	return s.bucketKey(BucketOf(u)) + "user:" + hex.EncodeToString(u[:])
}

func (s *store) leaseKey(b Bucket, g Gateway) string { return s.bucketKey(b) + "lease:" + g.String() }

func parseUserKey(key string) (u parley.UserID, ok bool) {
	_, digits, _ := strings.Cut(key, "}:user:")
	if len(digits) != 2*len(u) {
		return u, false
	}
	_, err := hex.Decode(u[:], []byte(digits))
	return u, err == nil
}

// signal wakes the receiver of a channel that holds one value.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
