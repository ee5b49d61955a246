package auth

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
)

// Options say which tokens a Verifier believes. With the zero value, all that
// its keys have signed, if they name no audience.
type Options struct {
	// Issuer must be the token's iss. Empty: any, or none.
	Issuer string

	// Audience must be the token's aud, or among them. Empty: the token must have
	// no aud, as RFC 7519 wants it.
	Audience string

	// Audiences are accepted in addition to Audience. Sign uses the first of them all.
	Audiences []string

	// SubjectClaim names the top-level claim that holds the user ID. Default "sub".
	SubjectClaim string

	// RequireTenant refuses a token without the claim tenant, which would otherwise belong to the default tenant.
	RequireTenant bool

	// JWKSURL is the URL of a JSON Web Key Set whose keys are trusted in addition to
	// those of the key file. It must pass CheckJWKSURL, and requires Issuer. The
	// set is fetched in the background until Close.
	JWKSURL string

	// Discover reads Issuer's OpenID discovery document in the background until Close.
	// Its jwks_uri is used unless JWKSURL is set.
	Discover bool

	// Reload watches the key file for changes until Close.
	Reload bool

	// Logger receives key changes and failures to load keys. Default slog.Default().
	Logger *slog.Logger

	// RememberedMax is how many tokens that held are remembered, so that they
	// need not be checked again. Each takes about 120 bytes; checking one takes
	// 70 µs with EdDSA, 10 µs with HS256. Default 65536.
	RememberedMax int

	// Now is the clock. Default time.Now.
	Now func() time.Time
}

// Stats count what a Verifier has done.
type Stats struct {
	Checked    uint64 // tokens that held, by their signature
	Remembered uint64 // tokens that held, by memory
	Refused    uint64
	Entries    int // tokens in memory now

	JWKSFailing bool // the last attempt to fetch the identity provider's keys failed
}

// Verifier checks tokens. Its methods may be called from any goroutine.
type Verifier struct {
	// Fixed by Open.
	file     *keyFile // nil unless the key file is watched
	jwks     *jwks    // nil without Options.JWKSURL and Options.Discover
	stop     context.CancelFunc
	issuer   string
	audience []string
	subject  string // the name of the claim
	now      func() time.Time

	requireTenant bool
	discovery     *discovery // nil without Options.Discover

	watchers sync.WaitGroup
	keys     atomic.Pointer[keyring] // replaced under mu

	mu         sync.Mutex // guards below
	remembered memory
	stats      Stats
}

// Open makes a Verifier of the keys in a file; docs/reference/tokens.md describes it. keyFile
// may be empty if Options.JWKSURL or Options.Discover is set. Open does not wait for the provider.
func Open(keyFile string, o Options) (*Verifier, error) {
	return newVerifier(keyFile, o, jwksTransport())
}

// Check returns the error that Open would, without contacting the provider.
func Check(keyFile string, o Options) error {
	_, err := prepareVerifier(keyFile, o, jwksTransport())
	return err
}

func prepareVerifier(file string, o Options, transport http.RoundTripper) (*Verifier, error) {
	v := &Verifier{issuer: o.Issuer, subject: cmp.Or(o.SubjectClaim, "sub"), now: o.Now, requireTenant: o.RequireTenant}
	v.audience = slices.DeleteFunc(append([]string{o.Audience}, o.Audiences...), func(a string) bool { return a == "" })
	if slices.Contains([]string{"iss", "aud", "exp", "nbf", "iat", "jti", "tenant"}, v.subject) {
		return nil, fmt.Errorf("auth: the %s claim has another purpose, and cannot hold the user ID (--subject-claim)", v.subject)
	}
	v.keys.Store(&keyring{})
	if v.now == nil {
		v.now = time.Now
	}
	if o.RememberedMax == 0 {
		o.RememberedMax = 1 << 16
	}
	v.remembered = newMemory(o.RememberedMax)
	logger := cmp.Or(o.Logger, slog.Default())
	if o.Discover {
		var err error
		if v.discovery, err = newDiscovery(o.Issuer, transport); err != nil {
			return nil, fmt.Errorf("auth: %w", err)
		}
	}
	if o.JWKSURL != "" {
		if o.Issuer == "" {
			return nil, errors.New("auth: a JWKS URL requires an issuer")
		}
		client, err := newJWKSClient(o.JWKSURL, transport)
		if err != nil {
			return nil, fmt.Errorf("auth: %w", err)
		}
		v.jwks = newJWKS(client, logger, func(keys []*Key) { v.setKeys(fromJWKS, keys) })
	} else if o.Discover {
		client := *v.discovery.client // its URL is replaced before each fetch
		v.jwks = newJWKS(&client, logger, func(keys []*Key) { v.setKeys(fromJWKS, keys) })
		v.jwks.discovery = v.discovery
	}
	if file != "" || v.jwks == nil {
		f := &keyFile{path: file, logger: logger, publish: func(keys []*Key) { v.setKeys(fromFile, keys) }}
		if _, err := f.load(); err != nil {
			return nil, err
		}
		if o.Reload {
			v.file = f
		}
	}
	return v, nil
}

func newVerifier(file string, o Options, transport http.RoundTripper) (*Verifier, error) {
	v, err := prepareVerifier(file, o, transport)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	v.stop = stop
	if v.discovery != nil {
		v.watchers.Go(func() { v.discovery.run(ctx, cmp.Or(o.Logger, slog.Default())) })
	}
	if v.file != nil {
		v.watchers.Go(func() { v.file.watch(ctx) })
	}
	if v.jwks != nil {
		v.watchers.Go(func() { v.jwks.run(ctx) })
	}
	return v, nil
}

// Close stops watching the key file and the JWKS URL. Verify keeps working with
// the keys already loaded. Close is only needed with Options.Reload, JWKSURL or Discover.
func (v *Verifier) Close() {
	v.stop()
	v.watchers.Wait()
}

// setKeys replaces the keys of one source. It empties the cache of verified
// tokens, so that the tokens of a removed key stop working.
func (v *Verifier) setKeys(source int, keys []*Key) {
	v.mu.Lock()
	defer v.mu.Unlock()
	ring := *v.keys.Load()
	ring[source] = keys
	v.keys.Store(&ring)
	v.remembered = newMemory(v.remembered.max)
}

// Verify says who a token is. The error of one that is not believed matches
// parley.BadToken; it says why, and holds nothing of the token.
//
// With a JWKS URL, a token with an unknown key may wait up to 3 seconds for a
// refresh. If the key set cannot be refreshed, the error matches
// parley.Unavailable instead: the token may be valid, and the caller can retry.
func (v *Verifier) Verify(token string) (Claims, error) {
	if len(token) > tokenMax { // before it is hashed
		return v.refuse(errSize)
	}
	now, id := v.now(), digest(sha256.Sum256([]byte(token)))
	if c, ok := v.recall(id, now); ok {
		return c, nil
	}
	ring := v.keys.Load()
	c, err := v.check(token, now)
	if err != nil {
		return v.refuse(err)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.stats.Checked++
	if ring == v.keys.Load() { // otherwise its key may have just been removed
		v.remembered.add(id, c)
	}
	return c, nil
}

// Sign makes a token that Verify believes.
func (v *Verifier) Sign(c Claims) (string, error) {
	signer := v.keys.Load().signer()
	if signer == nil {
		return "", fmt.Errorf("%w: the server cannot sign tokens: it needs a key file with a secret or private key (see parley keygen)", parley.Unsupported)
	}
	return signFor(signer, c, rand.Text(), v.issuer, cmp.Or(v.audience...), v.subject, v.requireTenant)
}

func (v *Verifier) recall(id digest, now time.Time) (Claims, bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	c, ok := v.remembered.find(id)
	if !ok || !now.Before(c.Expires) {
		return Claims{}, false
	}
	v.stats.Remembered++
	return c, true
}

func (v *Verifier) refuse(err error) (Claims, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.stats.Refused++
	return Claims{}, err
}

// check reads a token: its form, its header, its signature, its claims.
func (v *Verifier) check(token string, now time.Time) (Claims, error) {
	signed, parts, err := split(token)
	if err != nil {
		return Claims{}, err
	}
	h, err := parseHeader(parts[0])
	if err != nil {
		return Claims{}, err
	}
	if err := v.checkSignature(h, signed, parts[2]); err != nil {
		return Claims{}, err
	}
	return v.parseClaims(parts[1], now)
}

// checkSignature verifies a signature with the current keys. If the token's key
// is unknown, it looks for new keys first in the key file, then at the JWKS URL.
func (v *Verifier) checkSignature(h header, signed string, signature []byte) error {
	var ring *keyring
	var err error
	settled := func() bool {
		if current := v.keys.Load(); current != ring {
			ring, err = current, current.verify(h, signed, signature)
		}
		return err == nil || ring.has(h)
	}
	if !settled() && v.file != nil {
		v.file.reload()
	}
	if !settled() && v.jwks != nil && isPublicKeyAlgorithm(h.algorithm) {
		if unavailable := v.jwks.await(h.keyID, settled); unavailable != nil {
			return unavailable
		}
	}
	return err
}

// Stats returns the counts so far.
func (v *Verifier) Stats() Stats {
	v.mu.Lock()
	defer v.mu.Unlock()
	s := v.stats
	s.JWKSFailing = v.jwks != nil && v.jwks.failing.Load()
	s.Entries = len(v.remembered.index)
	return s
}

// digest names a token without holding it: whoever reads our memory finds no
// token to use.
type digest [sha256.Size]byte

// memory holds the claims of tokens that held. The oldest makes room for a new
// one, whether it has expired or not: tokens are given out for about the same
// time each, so the oldest is the first to expire.
type memory struct {
	max   int
	order []memoryEntry // a ring, from next on, once there are max
	next  int

	// index finds an entry by the prefix of its digest. Of two with the same prefix only
	// the newer is found, and the other token is verified again.
	index map[uint32]uint32
}

type memoryEntry struct {
	id     digest
	claims Claims
}

func newMemory(limit int) memory { return memory{max: limit, index: make(map[uint32]uint32)} }

func (d *digest) prefix() uint32 { return binary.LittleEndian.Uint32(d[:]) }

func (m *memory) find(id digest) (Claims, bool) {
	if at, ok := m.index[id.prefix()]; ok && m.order[at].id == id {
		return m.order[at].claims, true
	}
	return Claims{}, false
}

// add remembers a token.
func (m *memory) add(id digest, c Claims) {
	if _, known := m.find(id); known { // checked twice at once
		return
	}
	if len(m.order) < m.max {
		m.order = append(m.order, memoryEntry{})
	} else if oldest := m.order[m.next].id.prefix(); m.index[oldest] == uint32(m.next) {
		delete(m.index, oldest)
	}
	m.order[m.next], m.index[id.prefix()] = memoryEntry{id, c}, uint32(m.next)
	m.next = (m.next + 1) % m.max
}
