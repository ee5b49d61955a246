package mls

import (
	"bytes"
	"crypto/rand"
	"errors"
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
)

const day = 24 * time.Hour

var (
	now   = time.UnixMilli(1_800_000_000_000)
	room  = parley.ConversationID{1}
	other = parley.ConversationID{2}
)

// device is an Instance with a store.
type device struct {
	*Instance
	t      testing.TB
	user   string
	id     parley.DeviceID
	key    []byte
	stored map[parley.ConversationID]map[string][]byte
	// restarts makes every step end with a reload from the store.
	restarts bool
}

// must returns a value that the test cannot continue without.
func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func wantError(t testing.TB, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got error %v, want %v", err, want)
	}
}

func newDevice(t testing.TB, user string) *device {
	d := &device{
		t:        t,
		user:     user,
		Instance: must(New("")),
		stored:   map[parley.ConversationID]map[string][]byte{DeviceScope: {}, room: {}, other: {}},
	}
	t.Cleanup(func() { check(d.Close()) })
	must(rand.Read(d.id[:]))
	d.reload()
	d.key = must(d.CreateDevice(user, d.id))
	d.save()
	return d
}

func (d *device) reload() {
	for scope, values := range d.stored {
		var records []Record
		for key, value := range values {
			records = append(records, Record{Key: key, Value: value})
		}
		check(d.Unload(scope))
		check(d.Load(scope, records))
	}
}

// save ends a step, and returns the keys of the records that it changed.
func (d *device) save() (keys []string) {
	for _, r := range must(d.Flush()) {
		keys = append(keys, r.Key)
		d.stored[r.Scope][r.Key] = r.Value
		if r.Value == nil {
			delete(d.stored[r.Scope], r.Key)
		}
	}
	if d.restarts {
		d.reload()
	}
	return keys
}

// clone returns a copy of the device, as from a backup.
func (d *device) clone() *device {
	d.save()
	c := newDevice(d.t, d.user)
	c.id, c.key = d.id, d.key
	for scope, values := range d.stored {
		c.stored[scope] = maps.Clone(values)
	}
	c.reload()
	return c
}

func (d *device) hash() UserHash { return must(d.UserHash(d.user)) }

func (d *device) offer(lastResort bool) Add {
	defer d.save()
	return Add{User: d.user, Device: d.id, Key: d.key, Package: must(d.KeyPackages(1, lastResort, now))[0]}
}

// commit makes and confirms a handshake.
func (d *device) commit(c parley.ConversationID, p Proposal) (Handshake, []UserHash) {
	defer d.save()
	h := must(d.Commit(c, p, now))
	d.save()
	return h, must(d.Confirm(c, now))
}

func (d *device) welcome(c parley.ConversationID, h Handshake) []UserHash {
	defer d.save()
	return must(d.Welcome(c, h.Welcome, h.Tree, h.Roster, now))
}

func (d *device) process(h Handshake, want Outcome) []UserHash {
	d.t.Helper()
	defer d.save()
	p := must(d.Process(room, h.Commit, h.Roster, now))
	if p.Outcome != want {
		d.t.Fatalf("%s processed a commit: %+v, want outcome %d", d.user, p, want)
	}
	return p.Changed
}

func (d *device) encrypt(text string) []byte {
	defer d.save()
	return must(d.Encrypt(room, []byte(text)))
}

func (d *device) read(ciphertext []byte, from *device, text string) {
	d.t.Helper()
	defer d.save()
	if m, err := d.Decrypt(room, ciphertext); err != nil || m.User != from.hash() || m.Device != from.id || string(m.Plaintext) != text {
		d.t.Fatalf("%s decrypted %+v, %v; want %q from %s", d.user, m, err, text, from.user)
	}
}

// unchanged fails if the device has anything to store.
func (d *device) unchanged() {
	d.t.Helper()
	if keys := d.save(); keys != nil {
		d.t.Fatalf("records changed: %v", keys)
	}
}

func joining(h Handshake) Proposal {
	return Proposal{Type: Join, GroupInfo: h.GroupInfo, Tree: h.Tree, Roster: h.Roster}
}

// group makes the first device create a group of all.
func group(c parley.ConversationID, devices ...*device) (Handshake, []UserHash) {
	p := Proposal{Type: Create}
	for _, d := range devices[1:] {
		p.Add = append(p.Add, d.offer(false))
	}
	h, changed := devices[0].commit(c, p)
	for _, d := range devices[1:] {
		d.welcome(c, h)
	}
	return h, changed
}

// agree checks that the devices are the whole group, are in one epoch, and can read each other.
func agree(t *testing.T, devices ...*device) {
	t.Helper()
	want := must(devices[0].Info(room))
	for _, d := range devices {
		info, leaves := must(d.Info(room)), must(d.Leaves(room))
		if len(info.Authenticator) != 32 || !bytes.Equal(info.Authenticator, want.Authenticator) ||
			info.Epoch != want.Epoch || len(leaves) != len(devices) {
			t.Fatalf("%s has %d leaves and %+v, want %d and %+v", d.user, len(leaves), info, len(devices), want)
		}
		ciphertext := d.encrypt("from " + d.user)
		for _, reader := range devices {
			if reader != d {
				reader.read(ciphertext, d, "from "+d.user)
			}
		}
	}
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

func wantChanged(t *testing.T, got []UserHash, users ...*device) {
	t.Helper()
	if len(got) != len(users) || slices.ContainsFunc(users, func(d *device) bool { return !slices.Contains(got, d.hash()) }) {
		t.Fatalf("changed users: got %x, want %d others", got, len(users))
	}
}
