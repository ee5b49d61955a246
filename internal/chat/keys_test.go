package chat

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/test/mlstest"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

// keyHolder is a device that publishes key packages.
type keyHolder struct {
	w *world
	Login
	*mlstest.Device
	id     parley.DeviceID
	serial uint64
}

// keyHolder connects a user's n-th device and publishes one-time packages and a last-resort one.
func (w *world) keyHolder(subject string, n byte, oneTime int) (*keyHolder, KeyUpload) {
	w.t.Helper()
	id := parley.DeviceID{n}
	l, err := w.Login(w.t.Context(), parley.DefaultTenant, subject, Device{ID: id})
	w.check(err)
	h := &keyHolder{w: w, Login: l, Device: mlstest.NewDevice(subject, id, 0), id: id}
	up := KeyUpload{OneTime: h.KeyPackages(w.now(), oneTime), LastResort: h.KeyPackage(w.now())}
	w.check(h.publish(up))
	return h, up
}

func (h *keyHolder) publish(up KeyUpload) error {
	h.serial++
	up.Serial = h.serial
	return KeysOf(h.w.Service).Publish(h.w.t.Context(), h.Identity, h.id, up)
}

func (h *keyHolder) key() DeviceKey {
	return DeviceKey{User: h.User, Device: h.id, Key: [32]byte(h.SignatureKey())}
}

func (h *keyHolder) status() KeyStatus { return KeysOf(h.w.Service).Status(h.User, h.id) }

// lasting returns a package that ends after some time.
func (h *keyHolder) lasting(d time.Duration) []byte {
	p := h.Template(h.w.now())
	p.NotAfter = h.w.now().Add(d)
	return h.Sign(p)
}

// wantClaims claims packages of a device and expects these, in order.
func (w *world) wantClaims(by Login, c parley.ConversationID, of DeviceKey, packages ...[]byte) {
	w.t.Helper()
	for i, p := range packages {
		got, err := KeysOf(w.Service).Claim(w.t.Context(), by.Identity, c, []DeviceKey{of})
		w.check(err)
		if !bytes.Equal(got[0].Package, p) {
			w.t.Fatalf("claim %d: got %.48x, want %.48x", i, got[0].Package, p)
		}
	}
}

// groupOfKeys creates an encrypted group whose MLS group has the devices.
func (w *world) groupOfKeys(owner *keyHolder, others ...*keyHolder) parley.ConversationID {
	w.t.Helper()
	h := rules.Handshake{
		By:    rules.Leaf{User: owner.User, Key: owner.key().Key, Device: owner.id},
		Kind:  HandshakeCreate,
		Stale: rules.StaleCleared,
		Count: 1,
	}
	var members []Login
	for _, o := range others {
		members, h.Add = append(members, o.Login), append(h.Add, rules.Leaf{User: o.User, Key: o.key().Key, Device: o.id})
	}
	h.Conversation = w.group(owner.Login, members...)
	w.check(Groups{w.Service}.Encrypt(w.t.Context(), owner.Identity, h.Conversation))
	w.check(w.lookRow(w.t.Context(), owner.Tenant, h.Conversation, func(row rules.Conversation, _ parley.Seq) {
		h.Version = row.Group().Version()
	}))
	w.check(w.appendTo(w.t.Context(), owner.Identity, h.Conversation, rules.KindHandshake, h.AppendTo(nil)))
	return h.Conversation
}

func (w *world) wantStale(want bool, conversations ...parley.ConversationID) {
	w.t.Helper()
	for i, c := range conversations {
		var stale bool
		w.check(w.lookRow(w.t.Context(), parley.DefaultTenant, c, func(row rules.Conversation, _ parley.Seq) {
			stale = row.Group().Flag(rules.GroupStale)
		}))
		if stale != want {
			w.t.Errorf("conversation %d: stale is %v, want %v", i, stale, want)
		}
	}
}

func (w *world) finishRevocations() {
	w.t.Helper()
	if left, err := KeysOf(w.Service).FinishRevocations(w.t.Context()); left != 0 || err != nil {
		w.t.Fatalf("%d revocations left: %v", left, err)
	}
}

func TestClaimsSurviveRestarts(t *testing.T) {
	w := open(t, Options{})
	ann, _ := w.keyHolder("ann", 1, 0)
	bob, first := w.keyHolder("bob", 1, 3)
	c := w.groupOfKeys(ann, bob)
	w.wantClaims(ann.Login, c, bob.key(), first.OneTime[0])
	w.restart()
	w.wantClaims(ann.Login, c, bob.key(), first.OneTime[1])
	second := KeyUpload{OneTime: bob.KeyPackages(w.now(), 1)}
	w.check(bob.publish(second))
	w.flush()
	w.restart()
	want(t, bob.publish(KeyUpload{OneTime: first.OneTime[:1]}), parley.AlreadyExists)
	w.wantClaims(ann.Login, c, bob.key(), first.OneTime[2], second.OneTime[0], first.LastResort, first.LastResort)

	renewed := KeyUpload{LastResort: bob.KeyPackage(w.now())}
	w.check(bob.publish(renewed))
	w.wantClaims(ann.Login, c, bob.key(), renewed.LastResort)
	w.wantStale(false, c)
}

func TestClaimsFromTheArchive(t *testing.T) {
	const day = 24 * time.Hour
	w := open(t, Options{
		Engine: engine.Options{HeadSize: 4 << 20, SealAfter: 1, SealEvery: day, Archive: object.NewMemory(time.Now), ArchiveAfter: day},
	})
	ann, _ := w.keyHolder("ann", 1, 0)
	bob, first := w.keyHolder("bob", 1, rules.PublishMax)
	c := w.groupOfKeys(ann, bob)
	for range 2 * segment.PageMessages { // only full pages are archived
		w.check(bob.publish(KeyUpload{LastResort: first.LastResort}))
	}
	for range 9 {
		w.check(w.Engine().Settle(t.Context()))
		w.clock.pass(day)
		w.check(ann.publish(KeyUpload{LastResort: ann.KeyPackage(w.now())}))
	}
	w.restart()
	w.wantClaims(ann.Login, c, bob.key(), first.OneTime[:2]...)
	if w.Engine().Stats().Archive.Reads == 0 {
		t.Error("the packages were not read from the archive")
	}
}

func TestKeysExpire(t *testing.T) {
	const day = 24 * time.Hour
	w := open(t, Options{})
	ann, _ := w.keyHolder("ann", 1, 0)
	bob, _ := w.keyHolder("bob", 1, 0)
	c := w.groupOfKeys(ann, bob)
	w.check(bob.publish(KeyUpload{OneTime: [][]byte{bob.lasting(day)}, LastResort: bob.lasting(10 * day)}))
	later := KeyUpload{OneTime: [][]byte{bob.lasting(90 * day), bob.lasting(90 * day)}}
	w.check(bob.publish(later))

	w.clock.pass(day - 10*time.Minute)
	if n := bob.status().OneTime; n != 2 {
		t.Errorf("%d one-time packages when one is about to expire, want 2", n)
	}
	w.wantClaims(ann.Login, c, bob.key(), later.OneTime[0])

	w.clock.pass(10 * day)
	st, keys := bob.status(), w.deviceKeys(nil, bob.User, rules.Micros(w.now()))
	if st.OneTime != 0 || st.Expires.After(st.Now) || len(keys) > 0 {
		t.Errorf("after the last-resort package has expired: %+v, %v", st, keys)
	}
	w.wantClaims(ann.Login, c, bob.key(), nil)
	want(t, bob.publish(KeyUpload{OneTime: bob.KeyPackages(w.now(), 1)}), parley.BadRequest)
	renewed := KeyUpload{LastResort: bob.KeyPackage(w.now())}
	w.check(bob.publish(renewed))
	w.wantClaims(ann.Login, c, bob.key(), renewed.LastResort)
}

func TestClaimAuthority(t *testing.T) {
	w := open(t, Options{})
	ctx := t.Context()
	ann, _ := w.keyHolder("ann", 1, 0)
	bob, up := w.keyHolder("bob", 1, 3)
	eve, _ := w.keyHolder("eve", 1, 1)
	c := w.groupOfKeys(ann, bob)
	claim := func(by parley.Identity, c parley.ConversationID) error {
		_, err := KeysOf(w.Service).Claim(ctx, by, c, []DeviceKey{bob.key()})
		return err
	}
	want(t, claim(eve.Identity, c), parley.NotMember)
	want(t, claim(parley.Identity{Tenant: 7, User: ann.User}, c), parley.NotMember)
	want(t, claim(eve.Identity, w.direct(eve.Login, bob.Login)), parley.BadRequest) // not encrypted
	want(t, claim(bob.Identity, rules.KeyLogOf(bob.User)), parley.NotMember)
	w.wantClaims(ann.Login, c, eve.key(), nil)
	w.wantClaims(ann.Login, c, DeviceKey{User: bob.User, Device: bob.id, Key: eve.key().Key}, nil)
	if bob.status().OneTime != 3 || eve.status().OneTime != 1 {
		t.Error("a rejected claim has used up a package")
	}

	direct := w.direct(ann.Login, bob.Login)
	w.check(Groups{w.Service}.Encrypt(ctx, ann.Identity, direct))
	w.check(w.Block(ctx, bob.Identity, ann.User, true))
	w.wantClaims(ann.Login, direct, bob.key(), up.OneTime[0]) // as without the block

	w.check(w.Leave(ctx, bob.Identity, c))
	w.wantClaims(ann.Login, c, bob.key(), nil)
	want(t, claim(bob.Identity, c), parley.NotMember)
}

// However a key leaves the directory, exactly the groups that have it become stale.
func TestKeyLeavesTheDirectory(t *testing.T) {
	for name, remove := range map[string]func(w *world, bob *keyHolder){
		"revoked": func(w *world, bob *keyHolder) {
			w.check(w.Revoke(w.t.Context(), bob.Identity, bob.id))
			want(w.t, bob.publish(KeyUpload{LastResort: bob.KeyPackage(w.now())}), parley.Revoked)
		},
		"withdrawn": func(w *world, bob *keyHolder) {
			w.check(KeysOf(w.Service).Withdraw(w.t.Context(), bob.Identity, bob.id))
			want(w.t, bob.publish(KeyUpload{LastResort: bob.KeyPackage(w.now())}), parley.NotAllowed)
		},
		"replaced": func(w *world, bob *keyHolder) {
			bob.Device = mlstest.NewDevice("bob", bob.id, 1)
			want(w.t, bob.publish(KeyUpload{OneTime: bob.KeyPackages(w.now(), 1)}), parley.BadRequest)
			w.check(bob.publish(KeyUpload{LastResort: bob.KeyPackage(w.now())}))
			if st := bob.status(); st.OneTime != 0 || !bytes.Equal(st.SignatureKey, bob.SignatureKey()) {
				w.t.Errorf("status with the new key: %+v", st)
			}
		},
		"evicted by logins": func(w *world, bob *keyHolder) {
			for n := range byte(rules.DevicesMax - 1) {
				w.keyHolder("bob", 3+n, 0)
			}
			w.finishRevocations()
			want(w.t, bob.publish(KeyUpload{LastResort: bob.KeyPackage(w.now())}), parley.NotAllowed)
		},
		"evicted by push addresses": func(w *world, bob *keyHolder) {
			w.Seen([]Seen{{bob.User, bob.id, w.now()}})
			for n := range byte(rules.DevicesMax - 1) {
				address := parley.PushAddress{Provider: parley.FCM, Address: fmt.Sprint(n)}
				w.check(OpenPushAddresses(w.Service).Set(w.t.Context(), bob.Identity, Device{ID: parley.DeviceID{3 + n}}, address))
			}
			w.finishRevocations()
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := open(t, Options{})
			ann, _ := w.keyHolder("ann", 1, 0)
			bob, _ := w.keyHolder("bob", 1, 2)
			tablet, up := w.keyHolder("bob", 2, 1)
			with, without := []parley.ConversationID{w.groupOfKeys(ann, bob), w.groupOfKeys(bob, ann)}, w.groupOfKeys(ann, tablet)
			w.direct(ann.Login, bob.Login)
			w.channelOf(ann.Login, bob.Login)
			old := bob.key()

			remove(w, bob)
			w.wantStale(true, with...)
			w.wantStale(false, without)
			w.wantClaims(ann.Login, with[0], old, nil)
			w.wantClaims(ann.Login, with[0], tablet.key(), up.OneTime[0])
			if pending := KeysOf(w.Service).pending(bob.User); len(pending) > 0 {
				t.Errorf("still pending: %v", pending)
			}
		})
	}
}

func TestRevocationResumesAfterCrash(t *testing.T) {
	for _, flushed := range []bool{false, true} {
		w := open(t, Options{})
		w.check(w.Close())
		disk := vfs.NewCrashableMem()
		w.fs = disk
		w.start()
		ann, _ := w.keyHolder("ann", 1, 0)
		bob, _ := w.keyHolder("bob", 1, 1)
		groups := []parley.ConversationID{w.groupOfKeys(ann, bob), w.groupOfKeys(ann, bob), w.groupOfKeys(ann, bob)}

		// The first two steps of Revoke, and then the power fails.
		w.check(w.appendAccount(t.Context(), bob.Identity, rules.KindRevoke, rules.AppendDevice(nil, bob.User, bob.id)))
		w.check(Groups{w.Service}.KeyRemoved(t.Context(), bob.Identity, bob.key().Key, groups[0]))
		if flushed {
			w.flush()
		}
		w.fs = disk.CrashClone(vfs.CrashCloneCfg{})
		w.restart()
		w.wantStale(false, groups[1:]...)

		if flushed {
			w.finishRevocations()
		} else {
			w.check(w.Revoke(t.Context(), bob.Identity, bob.id)) // the client's retry
		}
		w.wantStale(true, groups...)
		w.restart()
		if pending := KeysOf(w.Service).pending(bob.User); len(pending) > 0 {
			t.Errorf("still pending: %v", pending)
		}
	}
}

func TestPendingRevocationsAreLimited(t *testing.T) {
	w := open(t, Options{})
	bob, _ := w.keyHolder("bob", 1, 0)
	tablet, _ := w.keyHolder("bob", 2, 0)
	replace := func(key [32]byte) error { // without the job that Publish runs
		bob.serial++
		p := rules.Publication{
			DeviceKey:         DeviceKey{User: bob.User, Device: bob.id, Key: key},
			Serial:            bob.serial,
			LastResortExpires: 1 << 60,
			Packages:          []rules.StoredPackage{{Data: []byte{1}}},
		}
		return w.appendAccount(t.Context(), bob.Identity, rules.KindPublishKeys, p.Body())
	}
	want(t, replace(tablet.key().Key), parley.AlreadyExists)
	for n := range byte(rules.RevocationsMax) {
		w.check(replace([32]byte{1, n}))
	}
	want(t, replace([32]byte{2}), parley.Overloaded)
	w.finishRevocations()
	w.check(replace([32]byte{2}))
}

func TestKeysNeedRules4(t *testing.T) {
	w := open(t, Options{Rules: rules.Version3})
	for kind := rules.KindPublishKeys; kind <= rules.KindEndRevocation; kind++ {
		if r := w.raw(engine.Command{Kind: kind, Body: make([]byte, 72)}); r.Code != parley.Unsupported {
			t.Errorf("command %d: %v", kind, r.Code)
		}
	}
}

func TestErasedKeysLeaveTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := open(t, Options{Engine: engine.Options{Now: time.Now, EraseWithin: 4 * time.Hour, MergeRaw: true}})
		ann, _ := w.keyHolder("ann", 1, 2)
		bob, flushed := w.keyHolder("bob", 1, 2)
		w.flush()
		logged := KeyUpload{OneTime: bob.KeyPackages(w.now(), 1)}
		w.check(bob.publish(logged))
		signature := func(p []byte) string { return string(p[len(p)-64:]) }
		parts := []string{string(bob.SignatureKey()), signature(flushed.OneTime[0]), signature(flushed.LastResort), signature(logged.OneTime[0])}
		for i, part := range parts {
			if w.filesWith("data", part) == nil {
				t.Fatalf("part %d is not on the disk before the erasure", i)
			}
		}

		w.check(w.Erase(t.Context(), bob.Identity, false))
		if st := bob.status(); st.SignatureKey != nil {
			t.Errorf("status after the erasure: %+v", st)
		}
		w.restart()
		time.Sleep(4 * time.Hour)
		for i, part := range parts {
			if found := w.filesWith("data", part); found != nil {
				t.Errorf("part %d is still in %v", i, found)
			}
		}
		if w.filesWith("data", string(ann.SignatureKey())) == nil {
			t.Error("another user's key is gone")
		}
	})
}
