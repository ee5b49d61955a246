package chat

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/values"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestShardsFindUsers(t *testing.T) {
	f, ctx := newFleet(t, Options{UserSearch: true}), t.Context()
	name, missing, w := f.subject(1), f.subject(1), f.on[0]
	d := DirectoryOf(w.Service)
	_, err := w.Login(ctx, 0, name, Device{})
	want(t, err, parley.Unavailable)
	who, err := w.Enter(ctx, 0, name, [16]byte{})
	f.check(err)
	phone := Device{ID: parley.DeviceID{1}, Token: [16]byte{7}, TokenExpires: w.now().Add(time.Hour)}
	ann, err := f.on[1].Login(ctx, 0, name, phone)
	if f.check(err); ann.Identity != who {
		t.Fatal("two shards gave one subject two users")
	}
	_, err = w.Users(0, []string{name, missing})
	want(t, err, parley.UnknownUser)
	if subject, _ := f.on[2].Subject(ann.User); subject != name {
		t.Errorf("subject %q, want %q", subject, name)
	}
	testenv.Eventually(f, "the subject is resolved from memory", func() bool { _, ok := d.UsersNow(0, []string{name}); return ok })

	d.Pin(who, name)
	var reported atomic.Value
	d.OnChange(func(_ parley.UserID, before, now Profile) { reported.Store(before.Name + ">" + now.Name) })
	bob := f.user(2)
	f.setProfile(2, ann, ProfileChange{Name: new("Anna B")})
	f.setProfile(2, bob, ProfileChange{Name: new("Anna")})
	testenv.Eventually(f, "the change is reported", func() bool { return reported.Load() == ">Anna B" })
	found, err := SearchUsers(ctx, w.Service, f.user(0).Identity, "anna", 0)
	if err != nil || !slices.Equal(found, []parley.UserID{bob.User, ann.User}) {
		t.Errorf("the search found %v, %v", found, err)
	}

	want(t, w.Admits(who, phone.ID), parley.OK)
	f.check(f.on[2].Revoke(ctx, who, phone.ID))
	want(t, w.Admits(who, phone.ID), parley.Revoked)
	_, err = w.Enter(ctx, 0, name, phone.Token)
	want(t, err, parley.Revoked)

	stranger := f.user(1)
	f.stop(1)
	f.lapse(0, ann)
	got, err := d.Get(ctx, ann.User)
	if err != nil || got[0].Subject != name || got[0].Profile.LastSeenTo != parley.Nobody || !got[0].HasBlocked(bob.User) {
		t.Errorf("without a lease: %+v, %v", got, err)
	}
	_, err = w.Users(0, []string{missing})
	want(t, err, parley.Unavailable)
	_, err = w.Enter(ctx, 0, name, [16]byte{8})
	want(t, err, parley.Unavailable)
	_, err = SearchUsers(ctx, w.Service, bob.Identity, "anna", 0)
	want(t, err, parley.Unavailable)
	if _, ok := w.Subject(stranger.User); ok || d.Failures() != 1 {
		t.Errorf("%d failures after a failed lookup", d.Failures())
	}
}

func TestShardsRecordPartitions(t *testing.T) {
	f, ctx := newFleet(t, Options{}), t.Context()
	w, owner := f.on[0], f.user(0)
	if set := PartitionsOf(w.Service, owner.Identity); !slices.Equal(set, shard.SetOf(w.place(owner.User))) {
		t.Errorf("a new user has the partitions %08b", set)
	}
	member, added, joined, follower := f.user(1), f.user(1), f.user(0), f.user(1)
	group, channel := f.create(2, parley.Group, owner, member), f.create(2, parley.Channel, owner)
	f.check(w.Add(ctx, owner.Identity, group, added.User))
	f.check(w.Add(ctx, owner.Identity, channel, follower.User))
	invitation, err := w.Invite(ctx, owner.Identity, group, time.Time{}, 0)
	f.check(err)
	_, err = w.Join(ctx, joined.Identity, invitation.Code)
	f.check(err)
	peer, direct := f.peerOf(owner, 1, 2)
	imported, _ := f.peerOf(owner, 2, 1)
	stranger, dormant := f.peerOf(owner, 0, 2)
	w.direct(owner, peer)
	f.check(w.CreateDirects(ctx, 0, [2]parley.UserID{owner.User, imported.User}, [2]parley.UserID{peer.User, imported.User}))
	f.check(w.Block(ctx, owner.Identity, stranger.User, false))
	f.on[2].say(owner, dormant, "this wakes it")
	for range 10 {
		w.group(peer)
	}
	f.wantRecorded(owner, member, added, joined, follower, peer, imported, stranger)

	members, err := w.Members(ctx, joined.Identity, group)
	if f.check(err); len(members) != 4 || w.state(peer, direct).Peer.User != owner.User || w.state(follower, channel).Members != 2 {
		t.Errorf("reads through another shard: %d members", len(members))
	}
	_, err = w.State(ctx, peer.Identity, group)
	want(t, err, parley.NotMember)
	for u, shares := range map[Login]bool{joined: true, added: false, peer: false} {
		if got, err := f.on[1].Share(ctx, member.Identity, u.Identity); err != nil || got != shares {
			t.Errorf("Share is %v, %v, want %v", got, err, shares)
		}
	}

	f.check(f.tables[0].Set(values.Value{Key: w.userValueKey(partitionsPrefix, joined.User)})) // as for a user from before the first split
	f.create(1, parley.Group, joined)
	if set := PartitionsOf(w.Service, joined.Identity); set != nil {
		t.Errorf("a user with all partitions now has %08b", set)
	}
}

func TestShardsCreateOnce(t *testing.T) {
	strict.Test(t)
	f, ctx := newFleet(t, Options{}), t.Context()
	by := f.user(0)
	for i := range 8 {
		external := fmt.Sprint("order-", i)
		var made sync.Map
		var both sync.WaitGroup
		for n, kind := range []parley.ConversationKind{parley.Group, parley.Channel, parley.Group} {
			both.Go(func() {
				c, err := Create(ctx, f.on[n].Service, by.Identity, Creation{Kind: kind, Title: "t", Backend: true, ExternalID: external})
				if err == nil {
					made.Store(c, true)
				} else {
					want(t, err, parley.AlreadyExists)
				}
			})
		}
		both.Wait()
		found, err := FindExternal(ctx, f.on[i%3].Service, 0, external)
		f.check(err)
		for c := range made.Range {
			if c != found {
				t.Errorf("%s names both %v and %v", external, c, found)
			}
		}
	}
	f.stop(1)
	f.stop(2)
	// A call on a connection that has only just broken may have arrived, so it is not made elsewhere.
	for made, failed := 0, 0; made < 20; {
		c, err := Create(ctx, f.on[0].Service, by.Identity, Creation{Kind: parley.Group, Title: "t"})
		switch {
		case err != nil:
			want(t, err, parley.Unavailable)
			failed++
			if failed > 10 {
				t.Fatal("new groups do not avoid the stopped shards")
			}
		case f.owner(c) != 0:
			t.Fatal("a group was created on a stopped shard")
		default:
			made++
		}
	}
}

func TestShardStopsDuringAdd(t *testing.T) {
	f, ctx := newFleet(t, Options{}), t.Context()
	owner, bob := f.user(0), f.user(1)
	c := f.create(2, parley.Group, owner)
	f.tables[1].OnSet(func([]values.Value) { f.stop(1) }) // the partition is recorded, and the answer lost
	want(t, f.on[0].Add(ctx, owner.Identity, c, bob.User), parley.Unavailable)
	if n := f.on[2].state(owner, c).Members; n != 1 {
		t.Errorf("%d members although the home did not answer", n)
	}
	f.tables[1].OnSet(nil)
	f.failOver(1)
	f.check(f.on[0].Add(ctx, owner.Identity, c, bob.User))
	f.wantRecorded(bob)

	f.on[2].say(bob, c, "hello")
	f.stop(1)
	f.lapse(2, bob)
	f.on[2].say(bob, c, "sends and history go on")
	if items := f.on[2].history(owner, c); len(items) != 4 {
		t.Errorf("%d messages, want 4", len(items))
	}
	f.failOver(2) // and has an empty cache
	_, err := f.on[2].Latest(ctx, owner.Identity, c, parley.SeqRange{To: 9}, 1)
	want(t, err, parley.Unavailable)
}

func TestShardStopsDuringBlock(t *testing.T) {
	f, ctx := newFleet(t, Options{}), t.Context()
	ann := f.user(0)
	bob, c := f.peerOf(ann, 1, 2)
	f.on[0].direct(ann, bob)
	group := f.create(1, parley.Group, bob)
	testenv.Eventually(f, "they are not apart", func() bool { return !f.on[2].Apart(ann.User, bob.User) })

	// The steps of Block, up to the account.
	f.check(f.on[0].noteBlock(ctx, ann.Identity, bob.User, true))
	if !f.on[2].Apart(ann.User, bob.User) {
		t.Error("another shard misses an acknowledged block")
	}
	f.stop(2)
	want(t, f.on[0].Block(ctx, ann.Identity, bob.User, true), parley.Unavailable)
	want(t, f.on[1].Add(ctx, bob.Identity, group, ann.User), parley.Blocked)
	f.failOver(2)
	f.stop(1) // blocking does not need the peer's home
	testenv.Eventually(f, "the retry succeeds", func() bool { return f.on[0].Block(ctx, ann.Identity, bob.User, true) == nil })
	f.failOver(1)
	f.on[2].say(bob, c, "unseen")
	if st := f.on[0].state(ann, c); !st.Blocked || st.Last != 0 {
		t.Errorf("after the retry: %+v", st)
	}

	f.check(f.on[0].Block(ctx, ann.Identity, bob.User, false))
	testenv.Eventually(f, "they are not apart", func() bool { return !f.on[1].Apart(ann.User, bob.User) })
	f.stop(0)
	f.lapse(1, ann)
	want(t, f.on[1].Add(ctx, bob.Identity, group, ann.User), parley.Unavailable)
	if !f.on[1].Apart(ann.User, bob.User) {
		t.Error("blocks fail open")
	}
}

func TestShardsHideReads(t *testing.T) {
	strict.Test(t)
	f, ctx := newFleet(t, Options{}), t.Context()
	ann := f.user(0)
	bob, c := f.peerOf(ann, 1, 2)
	w := f.on[2]
	w.direct(ann, bob)
	read := func() parley.Seq {
		seq := w.say(ann, c, "hello").Seq
		w.mark(bob, c, seq, seq)
		return seq
	}
	wantHidden := func(when string) {
		t.Helper()
		page, err := w.Sync(ctx, ann.Identity, nil, 10)
		f.check(err)
		members, err := w.Members(ctx, ann.Identity, c)
		f.check(err)
		i := slices.IndexFunc(members, func(m Member) bool { return m.User == bob.User })
		if w.state(ann, c).Peer.Read+page.Conversations[0].Peer.Read+members[i].Read != 0 {
			t.Errorf("a read shows %s", when)
		}
	}
	shows := func(seq parley.Seq) {
		testenv.Eventually(f, "the read shows", func() bool { return w.state(ann, c).Peer.Read == seq })
	}
	shows(read())
	f.setProfile(1, bob, ProfileChange{HideReads: new(true)})
	read()
	wantHidden("although it is hidden")

	f.stop(2)
	_, err := f.on[1].SetProfile(ctx, bob.Identity, ProfileChange{HideReads: new(false)})
	want(t, err, parley.Unavailable)
	f.failOver(2)
	wantHidden("after the setting could not be turned off")
	f.setProfile(1, bob, ProfileChange{HideReads: new(false)})
	f.current(2, ann, bob)
	wantHidden("that was made while they were hidden")
	shows(read())

	f.stop(1)
	f.setProfile(1, bob, ProfileChange{HideReads: new(true)}) // the home waits for the lease to end
	read()
	wantHidden("while the home is down")
	if _, err := w.StateNow(ann.Identity, c); !errors.Is(err, ErrOnDisk) {
		t.Errorf("StateNow: %v", err)
	}
}

// A conversation that is listed by the hour must not pass the cursor when its peer's home returns.
func TestShardReturnsDuringSync(t *testing.T) {
	strict.Test(t)
	f, ctx := newFleet(t, Options{}), t.Context()
	ann, w := f.user(2), f.on[2]
	bob, direct := f.peerOf(ann, 1, 2)
	w.direct(ann, bob)
	missing := map[parley.ConversationID]bool{direct: true, f.create(2, parley.Group, ann): true, f.create(2, parley.Group, ann): true}
	w.say(bob, direct, "the newest")
	f.current(2, bob)
	f.stop(1)
	f.lapse(2, bob)
	for page := (SyncPage{More: true}); page.More; {
		var err error
		page, err = w.Sync(ctx, ann.Identity, page.Cursor, 1)
		f.check(err)
		for _, st := range page.Conversations {
			delete(missing, st.Conversation)
		}
		if len(missing) == 2 {
			f.failOver(1)
			f.current(2, bob)
		}
	}
	if len(missing) > 0 {
		t.Errorf("not listed: %v", missing)
	}
}

func TestShardsRevokeKeys(t *testing.T) {
	f, ctx := newFleet(t, Options{}), t.Context()
	ann, _ := f.on[0].keyHolder(f.subject(0), 1, 0)
	bob, bobs := f.on[1].keyHolder(f.subject(1), 1, 2)
	eve, eves := f.on[2].keyHolder(f.subject(2), 1, 1)
	w := f.on[2]
	c := f.create(2, parley.Group, ann.Login, bob.Login, eve.Login)
	room := w.sealRoom(ann.Login, c)
	if g := room.get(ann.Login); len(g.Devices) != 3 || g.Stale {
		t.Fatalf("the group has %d devices, stale: %v", len(g.Devices), g.Stale)
	}
	got, err := KeysOf(w.Service).Claim(ctx, ann.Identity, c, []DeviceKey{{User: f.user(0).User}, bob.key(), eve.key()})
	f.check(err)
	if got[0].Package != nil || !slices.Equal(got[1].Package, bobs.OneTime[0]) || !slices.Equal(got[2].Package, eves.OneTime[0]) {
		t.Errorf("claimed %.16v", got)
	}
	want(t, KeysOf(w.Service).Publish(ctx, bob.Identity, bob.id, bobs), parley.Unavailable)

	f.stop(2)
	want(t, f.on[1].Revoke(ctx, bob.Identity, bob.id), parley.Unavailable)
	f.failOver(1)
	f.failOver(2)
	w.wantStale(false, c)
	f.on[1].finishRevocations()
	w.wantStale(true, c)
	if g := room.get(ann.Login); !slices.Equal(g.Remove, [][32]byte{bob.key().Key}) {
		t.Errorf("keys to remove: %x", g.Remove)
	}
	f.stop(1)
	_, err = room.groups().Get(ctx, ann.Identity, c)
	want(t, err, parley.Unavailable)
}

func TestSplitCarriesRows(t *testing.T) {
	strict.Test(t)
	f, ctx := newFleet(t, Options{}), t.Context()
	parent, child := f.on[0], f.on[1]
	f.check(Outbox{parent.Service}.SetEnabled(ctx, true))
	f.check(Outbox{parent.Service}.SavePosition(ctx, "old", 1))
	parent.Beat(parent.now())
	testenv.Eventually(f, "the beat is applied", func() bool { return len(parent.beats().Epochs) == 1 })
	kept := f.user(1)
	f.user(0)
	f.user(2)
	f.check(PrepareSplit(parent.Service, f.tables[0]))
	for _, other := range []int{0, 2} {
		f.check(values.Each(f.tables[other], "", func(v values.Value) error { return f.tables[1].Set(v) }))
	}
	f.failOver(1)
	f.check(child.shards.prune(partitionsPrefix))
	keys := f.tables[1].Keys()
	if !slices.Equal(keys, []string{beatsValue, outboxValue, child.userValueKey(partitionsPrefix, kept.User)}) {
		t.Errorf("the child keeps %v", keys)
	}
	if !slices.Equal(child.earlier.Epochs, parent.beats().Epochs) {
		t.Error("the child lacks the parent's heartbeats")
	}

	o := Outbox{child.Service}
	f.check(o.SetEnabled(ctx, true))
	f.check(o.SavePosition(ctx, "new", 2))
	f.check(o.Trim(ctx, 1))
	online, at := f.user(1), child.now().Add(time.Millisecond)
	child.Beat(at)
	testenv.Eventually(f, "the beat is stored", func() bool { b := child.beats(); return b.Of(child.epoch) != 0 })
	f.failOver(1)
	o = Outbox{child.Service}
	if st := o.State(); !o.Enabled() || st.Trimmed != 1 ||
		!slices.Equal(st.Consumers, []ConsumerPosition{{Name: "new", Position: 2}, {Name: "old", Position: 1}}) ||
		st.IncarnationAt(^Position(0)) != child.engine.Incarnation() {
		t.Errorf("the child's outbox: %+v", st)
	}
	if seen := child.LastSeen(online.User); !seen.Equal(at) {
		t.Errorf("last seen at %v, want the last heartbeat at %v", seen, at)
	}
}

// A cluster changes its settings while the leader's Service is stopped.
func TestShardEnablesOutboxWhileStopped(t *testing.T) {
	f := newFleet(t, Options{})
	w := f.on[1]
	w.shards.close()
	f.tables[1].OnSet(func([]values.Value) { t.Error("a stopped Service writes a value") })
	f.check(Outbox{w.Service}.SetEnabled(t.Context(), true))
	f.tables[1].OnSet(nil)
	f.failOver(1)
	f.check(Outbox{w.Service}.SavePosition(t.Context(), "consumer", 0))
}
