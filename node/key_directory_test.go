package node

import (
	"bytes"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/backups/snapshot"
	"github.com/parleychat/parley/internal/test/mlstest"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wire"
)

// publisher is a session of a device that has key packages.
type publisher struct {
	*device
	keys        *mlstest.Device
	user, token string
	id          parley.DeviceID
}

// newPublisher connects a user's n-th device.
func newPublisher(t *testing.T, s server, user string, n byte) *publisher {
	t.Helper()
	p := &publisher{user: user, token: tokenOf(t, s, `{"user":"`+user+`"}`), id: parley.DeviceID{n}}
	p.device, p.keys = onDevice(t, s, p.token, hex.EncodeToString(p.id[:])), mlstest.NewDevice(user, p.id, 0)
	return p
}

func (p *publisher) must(q *wire.Request) *wire.ServerMessage {
	p.t.Helper()
	m := p.persist(q)
	if m.Error != nil {
		p.t.Fatalf("%.200v: %v", q, m.Error)
	}
	return m
}

func (p *publisher) status() *wire.KeyStatus {
	p.t.Helper()
	return p.must(&wire.Request{PublishKeys: &wire.PublishKeys{}}).KeyStatus
}

// publish uploads n one-time packages and a last-resort package.
func (p *publisher) publish(n int) *wire.PublishKeys {
	p.t.Helper()
	q := &wire.PublishKeys{
		Serial: p.status().Serial + 1, OneTime: p.keys.KeyPackages(time.Now(), n), LastResort: p.keys.KeyPackage(time.Now()),
	}
	p.must(&wire.Request{PublishKeys: q})
	return q
}

// claimIn returns the request that claims n of the device's packages.
func (p *publisher) claimIn(conversation []byte, n int) *wire.Request {
	key := &wire.DeviceKey{User: p.user, Device: p.id[:], SignatureKey: p.keys.SignatureKey()}
	return &wire.Request{ClaimKeys: &wire.ClaimKeys{Conversation: conversation, Devices: slices.Repeat([]*wire.DeviceKey{key}, n)}}
}

// encryptWith returns an encrypted direct conversation.
func (p *publisher) encryptWith(peer *publisher) []byte {
	p.t.Helper()
	c := p.must(&wire.Request{Create: &wire.Create{Peer: peer.user}}).State.Conversation
	p.must(&wire.Request{Describe: &wire.Describe{Conversation: c, Encrypt: true}})
	return c
}

// groupWith returns an encrypted direct conversation whose MLS group has both devices.
func (p *publisher) groupWith(peer *publisher) []byte {
	p.t.Helper()
	c, part := p.encryptWith(peer), &wire.Part{Data: []byte("opaque")}
	p.must(&wire.Request{Commit: &wire.Commit{Conversation: c, Add: [][]byte{peer.keys.SignatureKey()}, Handshake: &wire.Handshake{
		Type: wire.HandshakeType_HANDSHAKE_CREATE, Version: p.group(c).Version,
		Group: slices.Concat(c, c), Epoch: 1, Welcome: part, Tree: part, GroupInfo: part.Data,
	}}})
	if p.group(c).Stale {
		p.t.Fatal("the new group is stale")
	}
	return c
}

func (p *publisher) group(conversation []byte) *wire.Group {
	p.t.Helper()
	return p.must(&wire.Request{Group: &wire.GetGroup{Conversation: conversation}}).Group
}

func wantKeyError(t *testing.T, m *wire.ServerMessage, code parley.Code, cause string) {
	t.Helper()
	if m.GetError().GetCode() != uint32(code) || !strings.Contains(m.Error.Message, cause) {
		t.Errorf("got %.300v, want %v with %q", m, code, cause)
	}
}

func TestParallelKeyClaims(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), nil)
	bob, tablet := newPublisher(t, n, "bob", 1), newPublisher(t, n, "bob", 2)
	published := bob.publish(100)

	const users, each = 10, 100
	claimants, conversations := make([]*publisher, users), make([][]byte, users)
	for i := range claimants {
		claimants[i] = newPublisher(t, n, string(rune('c'+i)), 1)
		conversations[i] = claimants[i].encryptWith(bob)
	}
	const firstID = 1000
	for k := range uint32(each) { // all are written before any reply is read
		for i, p := range claimants {
			q := bob.claimIn(conversations[i], 1)
			q.Id = firstID + k
			if err := p.conn.Write(q); err != nil {
				t.Fatal(err)
			}
		}
	}
	counts := make(map[string]int)
	for _, p := range claimants {
		for range each {
			m := p.await("a key package", func(m *wire.ServerMessage) bool { return m.ReplyTo >= firstID })
			if len(m.GetKeyPackages().GetPackages()) != 1 {
				t.Fatalf("claim: %v", m)
			}
			counts[string(m.KeyPackages.Packages[0])]++
		}
	}
	for i, p := range published.OneTime {
		if counts[string(p)] != 1 {
			t.Errorf("one-time package %d was handed out %d times", i, counts[string(p)])
		}
	}
	if got := counts[string(published.LastResort)]; got != users*each-100 {
		t.Errorf("the last-resort package was handed out %d times", got)
	}
	if st := n.Stats().Cluster.Keys; st.OneTime != 100 || st.LastResort != 900 || st.Uploads != 1 {
		t.Errorf("stats: %+v", st)
	}
	if tablet.status(); slices.ContainsFunc(tablet.told, func(m *wire.ServerMessage) bool { return m.KeyStatus != nil }) {
		t.Error("another device of the user got the hint")
	}
}

func TestLowKeySupplyHint(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), nil)
	ann, bob := newPublisher(t, n, "ann", 1), newPublisher(t, n, "bob", 1)
	bob.publish(22)
	c := ann.encryptWith(bob)
	ann.must(bob.claimIn(c, 2))
	ann.must(bob.claimIn(c, 1))
	hint := bob.await("the hint", func(m *wire.ServerMessage) bool { return m.KeyStatus != nil && m.ReplyTo == 0 }).KeyStatus
	if hint.OneTime != 19 || hint.Serial != 1 || !bytes.Equal(hint.SignatureKey, bob.keys.SignatureKey()) || hint.Expires <= hint.Now {
		t.Errorf("first hint: %v", hint)
	}
}

func TestBadKeyPackages(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), nil)
	ann, bob := newPublisher(t, n, "ann", 1), newPublisher(t, n, "bob", 1)
	first, now := bob.publish(100), time.Now()
	c := ann.encryptWith(bob)
	ann.must(bob.claimIn(c, 1))

	good := bob.keys.KeyPackage(now)
	changed := func(change func(p *mlstest.Package)) [][]byte {
		p := bob.keys.Template(now)
		change(&p)
		return [][]byte{good, bob.keys.Sign(p)}
	}
	for _, bad := range []struct {
		packages [][]byte
		code     parley.Code
		cause    string
	}{
		{[][]byte{good, []byte("garbage")}, parley.BadRequest, "one_time[1]: not an MLS 1.0 key package"},
		{[][]byte{nil}, parley.BadRequest, "one_time[0]"},
		{[][]byte{good[:100]}, parley.BadRequest, "malformed"},
		{[][]byte{slices.Concat(good[:len(good)-1], []byte{^good[len(good)-1]})}, parley.BadRequest, "signature is invalid"},
		{[][]byte{ann.keys.KeyPackage(now)}, parley.BadRequest, "another user"},
		{[][]byte{mlstest.NewDevice("bob", [16]byte{2}, 0).KeyPackage(now)}, parley.BadRequest, "another device"},
		{[][]byte{good, mlstest.NewDevice("bob", bob.id, 1).KeyPackage(now)}, parley.BadRequest, "signature key differs"},
		{[][]byte{mlstest.NewDevice("bob", bob.id, 1).KeyPackage(now)}, parley.BadRequest, "last_resort is required"},
		{changed(func(p *mlstest.Package) { p.NotAfter = now.Add(-time.Minute) }), parley.BadRequest, "lifetime ended"},
		{changed(func(p *mlstest.Package) { p.NotBefore = now.Add(24 * time.Hour) }), parley.BadRequest, "lifetime starts"},
		{changed(func(p *mlstest.Package) { p.NotAfter = now.Add(91 * 24 * time.Hour) }), parley.BadRequest, "more than 90 days"},
		{[][]byte{good, good}, parley.BadRequest, "occurs twice"},
		{[][]byte{good, first.OneTime[0]}, parley.AlreadyExists, "published before"}, // already claimed
		{[][]byte{first.OneTime[99]}, parley.AlreadyExists, "published before"},
		{[][]byte{first.LastResort}, parley.AlreadyExists, "published before"},
		{[][]byte{make([]byte, 1025)}, parley.TooLarge, "1025 bytes"},
		{slices.Repeat([][]byte{good}, 101), parley.TooLarge, "101 one-time"},
	} {
		wantKeyError(t, bob.ask(&wire.Request{PublishKeys: &wire.PublishKeys{Serial: 2, OneTime: bad.packages}}), bad.code, bad.cause)
	}
	if st := bob.must(&wire.Request{PublishKeys: first}).KeyStatus; st.OneTime != 99 || st.Serial != 1 {
		t.Errorf("after the bad requests and a replay of the first: %v", st)
	}
	bob.publish(100)
	wantKeyError(t, bob.ask(&wire.Request{
		PublishKeys: &wire.PublishKeys{Serial: 3, OneTime: bob.keys.KeyPackages(now, 2)},
	}), parley.TooLarge, "at most 200")

	wantKeyError(t, ann.ask(bob.claimIn(c, 101)), parley.TooLarge, "101 devices")
	short := bob.claimIn(c, 1)
	short.ClaimKeys.Devices[0].SignatureKey = []byte{1}
	wantKeyError(t, ann.ask(short), parley.BadRequest, "1-byte signature key")
	nameless := connect(t, n, "ann", wire.JSON)
	wantKeyError(t, nameless.ask(bob.claimIn(c, 1)), parley.BadRequest, "needs a device ID")
	wantKeyError(t, nameless.ask(&wire.Request{PublishKeys: &wire.PublishKeys{}}), parley.BadRequest, "needs a device ID")
}

func TestKeyRateLimits(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), nil)
	ann, bob := newPublisher(t, n, "ann", 1), newPublisher(t, n, "bob", 1)
	published := bob.publish(1)
	c := ann.encryptWith(bob)
	replay := &wire.Request{PublishKeys: &wire.PublishKeys{OneTime: make([][]byte, 100)}}
	for _, q := range []*wire.Request{ann.claimIn(c, 100), replay} {
		accepted, m := 0, ann.ask(q)
		for ; m.Error == nil && accepted < 1000; m = ann.ask(q) {
			accepted++
		}
		if wantKeyError(t, m, parley.Overloaded, "rate limit"); accepted < 40 {
			t.Errorf("limited after %d requests of 100 packages", accepted)
		}
	}
	if got := bob.ask(bob.claimIn(c, 1)).GetKeyPackages().GetPackages(); len(got) != 1 || !bytes.Equal(got[0], published.OneTime[0]) {
		t.Errorf("another user's claim: %x", got)
	}
}

func TestRevocationMarksGroupsBeforeItIsAnswered(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), nil)
	ann := newPublisher(t, n, "ann", 1)
	ann.publish(0)
	for user, revoke := range map[string]func(p *publisher){
		"socket": func(p *publisher) { p.must(&wire.Request{RevokeDevice: &wire.RevokeDevice{Device: p.id[:]}}) },
		"rest": func(p *publisher) {
			q, err := http.NewRequestWithContext(t.Context(), http.MethodDelete, n.URL()+"/v1/devices/"+p.id.String(), nil)
			if err != nil {
				t.Fatal(err)
			}
			q.Header.Set("Authorization", "Bearer "+p.token)
			r, err := http.DefaultClient.Do(q)
			if err != nil || r.Body.Close() != nil || r.StatusCode >= 300 {
				t.Fatalf("revoke: %v, %v", r, err)
			}
		},
	} {
		p := newPublisher(t, n, user, 1)
		p.publish(1)
		c := ann.groupWith(p)
		revoke(p)
		if g := ann.group(c); !g.Stale || len(g.Devices) != 1 || len(g.Remove) != 1 || !bytes.Equal(g.Remove[0], p.keys.SignatureKey()) {
			t.Errorf("%s: %v", user, g)
		}
		if code := p.ends(); code != wire.CloseRevoked {
			t.Errorf("%s: closed with %v", user, code)
		}
	}
}

// A server finds an unfinished revocation in its store, and completes it without a request.
func TestPendingRevocationIsResumed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := start(t, dir, func(c *Config) { c.DrainTimeout = 1 })
	ann, bob := newPublisher(t, n, "ann", 1), newPublisher(t, n, "bob", 1)
	ann.publish(0)
	bob.publish(0)
	c := ann.groupWith(bob)
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	s, err := chat.Open(vfs.Default, dir, chat.Options{Engine: engine.Options{Partitions: 8, HeadSize: 1 << 20, Logger: quiet()}})
	if err != nil {
		t.Fatal(err)
	}
	login, err := s.Login(t.Context(), parley.DefaultTenant, "bob", chat.Device{ID: parley.DeviceID{1}})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := chat.BeginRevoke(t.Context(), s, login.Identity, parley.DeviceID{1}); err != nil { // and never finish
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	ann = newPublisher(t, start(t, dir, nil), "ann", 1)
	testenv.Eventually(t, "the group to be stale", func() bool { return ann.group(c).Stale })
}

func TestRestoreVoidsOneTimePackages(t *testing.T) {
	t.Parallel()
	dir, to, place := t.TempDir(), t.TempDir(), object.NewMemory(time.Now)
	n := start(t, dir, nil)
	ann, bob := newPublisher(t, n, "ann", 1), newPublisher(t, n, "bob", 1)
	before, c, keys := bob.publish(5), ann.encryptWith(bob), bob.keys
	taken, err := snapshot.Take(t.Context(), dir, quiet())
	if err != nil {
		t.Fatal(err)
	}
	source := backup.Source{FS: vfs.Default, Folder: taken.Folder, Snapshot: taken.Snapshot, Data: dir}
	if _, err := backup.Create(t.Context(), place, source, backup.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := taken.Close(); err != nil {
		t.Fatal(err)
	}
	ann.must(bob.claimIn(c, 1)) // the backup does not know that this one is used
	if _, err := backup.Restore(t.Context(), place, "", vfs.Default, to, backup.RestoreOptions{Rules: Restored{Logger: quiet()}}); err != nil {
		t.Fatal(err)
	}

	n = start(t, to, nil)
	ann, bob = newPublisher(t, n, "ann", 1), newPublisher(t, n, "bob", 1)
	bob.keys = keys
	if st := bob.status(); st.OneTime != 0 || st.Serial != 1 || !bytes.Equal(st.SignatureKey, keys.SignatureKey()) {
		t.Errorf("status after the restore: %v", st)
	}
	if got := ann.must(bob.claimIn(c, 1)).KeyPackages.Packages[0]; !bytes.Equal(got, before.LastResort) {
		t.Error("a package from before the restore was handed out")
	}
	after := bob.publish(1)
	remaining := [][]byte{after.OneTime[0], after.LastResort}
	if got := ann.must(bob.claimIn(c, 2)).KeyPackages.Packages; !slices.EqualFunc(got, remaining, bytes.Equal) {
		t.Error("the new packages were not handed out in order")
	}
}

func TestKeyDirectorySurvivesFailover(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	w := startTrio(t, nil)
	leader := w.leader()
	survivor := w.nodes[(leader+1)%3]
	ann, bob := newPublisher(t, survivor, "ann", 1), newPublisher(t, survivor, "bob", 1)
	published, c := bob.publish(10), ann.encryptWith(bob)
	got := ann.must(bob.claimIn(c, 3)).KeyPackages.Packages
	w.kill(leader)
	w.leader(leader)
	got = append(got, ann.must(bob.claimIn(c, 3)).KeyPackages.Packages...)
	before := -1
	for i, p := range got { // a claim that is retried can skip packages
		at := slices.IndexFunc(published.OneTime, func(o []byte) bool { return bytes.Equal(o, p) })
		if at <= before {
			t.Fatalf("claim %d returned one-time package %d after package %d", i, at, before)
		}
		before = at
	}
}
