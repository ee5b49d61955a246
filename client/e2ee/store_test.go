package e2ee

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/internal/journal"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestClientDoesNotLinkEncryption(t *testing.T) {
	t.Parallel()
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "github.com/parleychat/parley/client").Output()
	check(t, err)
	packages := strings.Fields(string(out))
	if !slices.Contains(packages, "github.com/parleychat/parley/wire") {
		t.Fatalf("dependencies: %q", packages)
	}
	for _, p := range packages {
		if strings.Contains(p, "wazero") || strings.Contains(p, "/internal/mls") || strings.HasSuffix(p, "/e2ee") {
			t.Errorf("package client depends on %s", p)
		}
	}
}

// openAt is Open without the cache in the user's home directory.
func openAt(t testing.TB, path string) *Encryption {
	t.Helper()
	enc, err := Open(path)
	check(t, err)
	enc.vault.cache = ""
	return enc
}

func TestFile(t *testing.T) {
	w := newWorld(t)
	keys, messages := filepath.Join(t.TempDir(), "keys"), filepath.Join(t.TempDir(), "messages")
	ann, bob := w.offline("ann"), w.device("bob")
	reopen := func() {
		ann.stop()
		store, err := client.OpenFileStore(messages)
		check(t, err)
		ann.enc, ann.store = openAt(t, keys), store
	}
	id := bob.group()
	bob.say(id, "before")
	check(t, bob.Describe(w.ctx, id, client.GroupChange{Policy: new(parley.OpenHistory)}))
	reopen()
	ann.online()
	check(t, bob.AddMembers(w.ctx, id, "ann"))
	bob.say(id, "one")
	ann.reads(id, "<history>", "one")
	if _, err := Open(keys); !errors.Is(err, client.ErrInUse) {
		t.Errorf("a second Open: %v", err)
	}
	if _, err := client.Open(ann.options()); !errors.Is(err, client.ErrInUse) {
		t.Errorf("a second client: %v", err)
	}
	if info, err := os.Stat(keys); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("file %v, %v", info, err)
	}
	reopen()
	if s, err := ann.enc.Status(id); !s.Joined || err != nil {
		t.Errorf("status while offline: %+v, %v", s, err)
	}
	ann.online().say(id, "two")
	ann.reads(id, "<history>", "one", "two")
	bob.reads(id, "before", "one", "two")
	ann.stop()
	if _, err := ann.enc.Status(id); !errors.Is(err, client.ErrClosed) {
		t.Errorf("status after Close: %v", err)
	}
	if _, err := Open(messages); !errors.Is(err, client.ErrFormat) {
		t.Errorf("opening the client's store: %v", err)
	}

	cem := w.offline("cem")
	cem.enc = openAt(t, keys)
	cem.start()
	var last client.Event
	for last = range cem.Events(w.ctx) {
	}
	if stopped, _ := last.(client.Stopped); !errors.Is(stopped.Err, client.ErrOtherUser) {
		t.Errorf("another user's key store: %+v", last)
	}
}

func TestDatabases(t *testing.T) {
	t.Parallel()
	for _, enc := range []*Encryption{NewMemory(), openAt(t, filepath.Join(t.TempDir(), "keys"))} {
		var stored string
		for i, size := range []int{1, 2 * inlineValueMax, 3 * inlineValueMax, 2, 2 * inlineValueMax, 0, 3} {
			value := strings.Repeat("v", size)
			for _, outcome := range []error{errKilled, nil} {
				err := enc.vault.write(parley.ConversationID{}, func(tx *txn) error {
					if got := string(tx.getBytes([]byte("key"))); got != stored {
						t.Errorf("step %d: %d bytes, want %d", i, len(got), len(stored))
					}
					if size == 0 {
						tx.removeAll([]byte("k"))
					} else {
						tx.putBytes([]byte("key"), []byte(value))
					}
					if got := string(tx.getBytes([]byte("key"))); got != value {
						t.Errorf("step %d: %d bytes before the commit, want %d", i, len(got), size)
					}
					return outcome
				})
				if !errors.Is(err, outcome) {
					t.Fatal(err)
				}
			}
			stored = value
		}
		check(t, enc.Close())
	}
}

// Input that crashes the module counts as invalid, and the rest of its transaction is repeated.
func TestTrap(t *testing.T) {
	t.Parallel()
	enc := NewMemory()
	defer func() { check(t, enc.Close()) }()
	var verdict error
	check(t, enc.vault.update(mls.DeviceScope, func(tx *txn) error {
		if _, err := tx.mls.CreateDevice("ann", parley.DeviceID{1}); err != nil {
			return err
		}
		verdict = tx.guard([]byte("poison"), func() error {
			check(t, tx.mls.Close())
			_, err := tx.mls.Device()
			return err
		})
		if rejected(verdict) {
			return nil
		}
		return verdict
	}))
	check(t, enc.vault.update(mls.DeviceScope, func(tx *txn) error {
		device, err := tx.mls.Device()
		if device.Key == nil || !rejected(verdict) {
			t.Errorf("device %v, verdict %v", device, verdict)
		}
		return err
	}))
}

var errKilled = errors.New("killed")

// fuse kills a device at one write to either of its stores. No later write succeeds.
type fuse struct {
	left  atomic.Int64
	after bool // the write itself is stored, if it is to the key store
}

func (f *fuse) blown() bool { return f.left.Load() <= 0 }

type fusedStore struct {
	client.Store
	*fuse
}

func (s fusedStore) Apply(c *client.Changes) error {
	if s.left.Add(-1) <= 0 {
		return errKilled
	}
	return s.Store.Apply(c)
}

type fusedDatabase struct {
	database
	*fuse
}

func (d fusedDatabase) begin() (transaction, error) {
	tx, err := d.database.begin()
	return fusedTransaction{tx, d.fuse}, err
}

type fusedTransaction struct {
	transaction
	*fuse
}

func (t fusedTransaction) commit(level journal.Durability) error {
	switch left := t.left.Add(-1); {
	case left > 0:
		return t.transaction.commit(level)
	case left == 0 && t.after:
		return errors.Join(errKilled, t.transaction.commit(level))
	}
	t.rollback()
	return errKilled
}

// TestKill kills a device at its nth write while it publishes keys, creates a group, sends,
// reads, edits and commits. The long form tries every n.
func TestKill(t *testing.T) {
	w := newWorld(t)
	bob := w.device("bob")
	step := testenv.Depth(17, 7, 1)
	for n, killed := 1, true; killed; n += step {
		killed = killAt(w, bob, n, n%2 == 0)
		if step == 1 {
			killed = killAt(w, bob, n, n%2 != 0) || killed
		}
	}
}

func killAt(w *world, bob *device, n int, after bool) (killed bool) {
	defer strict.Check(w.t)
	t, user := w.t, fmt.Sprintf("ann-%d-%v", n, after)
	w.plainDevice(user).stop()
	id := bob.group(user)
	ann, f := w.offline(user), &fuse{after: after}
	defer ann.stop()
	store, db := ann.store, ann.enc.vault.db
	f.left.Store(int64(n) + 1) // Open writes the device ID
	ann.store, ann.enc = fusedStore{store, f}, newEncryption(fusedDatabase{db, f}, "")
	ann.start()
	revive := func() {
		if f.blown() && !killed {
			ann.stop()
			ann.store, ann.enc, killed = store, newEncryption(db, ""), true
			check(t, ann.enc.load())
			ann.start()
		}
	}
	persist := func(what string, do func(context.Context) error) {
		eventually(t, func() string {
			revive()
			ctx, cancel := context.WithTimeout(w.ctx, time.Second)
			defer cancel()
			err := do(ctx)
			return unless(err == nil, "%s: %s: %v", user, what, err)
		})
	}
	send := func(text string) {
		persist("send", func(context.Context) error {
			_, err := ann.SendText(id, text)
			return err
		})
	}
	reads := func(d *device, want ...string) {
		persist("read", func(context.Context) error {
			if got, err := d.transcript(id); err != nil || !slices.Equal(got, want) {
				return errors.Join(fmt.Errorf("%s reads %q, want %q", d.user, got, want), err)
			}
			return nil
		})
	}
	send("one")
	send("two")
	reads(bob, "one", "two")
	three := bob.say(id, "three")
	check(t, bob.EditText(w.ctx, id, three, "3"))
	persist("react", func(ctx context.Context) error { return ann.React(ctx, id, three, "👍") })
	check(t, bob.AddMembers(w.ctx, id, w.plainDevice("new-"+user).user)) // so that ann must commit
	send("four")
	reads(bob, "one", "two", "3 👍1", "four")
	reads(ann, "one", "two", "3 👍1*", "four")
	for _, text := range []string{"one", "two", "three", "four"} {
		persist("store", func(context.Context) error {
			if !ann.stores(text) {
				return fmt.Errorf("%q is not in the key store", text)
			}
			return nil
		})
	}
	return killed
}
