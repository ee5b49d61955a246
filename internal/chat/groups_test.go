package chat

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/test/mlstest"
)

var groupDevice = parley.DeviceID{1}

// sealedRoom is an encrypted conversation whose users have one device each.
type sealedRoom struct {
	*world
	c      parley.ConversationID
	resets byte
}

func (w *world) keyedUser(subject string) Login {
	w.t.Helper()
	u, err := w.Login(w.t.Context(), 0, subject, Device{ID: groupDevice})
	w.check(err)
	upload := KeyUpload{Serial: 1, LastResort: mlstest.NewDevice(subject, groupDevice, 0).KeyPackage(w.now())}
	w.check(KeysOf(w.Service).Publish(w.t.Context(), u.Identity, groupDevice, upload))
	return u
}

// sealRoom turns encryption on and creates the group.
func (w *world) sealRoom(by Login, c parley.ConversationID) *sealedRoom {
	w.t.Helper()
	r := &sealedRoom{world: w, c: c}
	w.check(r.groups().Encrypt(w.t.Context(), by.Identity, c))
	r.commit(by, r.next(by, HandshakeCreate))
	return r
}

func (r *sealedRoom) groups() Groups { return Groups{r.Service} }

func (r *sealedRoom) get(by Login) Group {
	r.t.Helper()
	g, err := r.groups().Get(r.t.Context(), by.Identity, r.c)
	r.check(err)
	return g
}

// next builds a handshake. A create adds all other devices, and a commit removes what it must.
func (r *sealedRoom) next(by Login, kind HandshakeType) *Commit {
	g := r.get(by)
	q := &Commit{Handshake: Handshake{Type: kind, Version: g.Version, Tree: Part{Data: []byte("tree")}, GroupInfo: []byte("info")}}
	if kind != HandshakeCreate {
		q.Group, q.Epoch, q.Commit.Data, q.Remove = g.Latest.Handshake.Group, g.Latest.Handshake.Epoch+1, []byte("commit"), g.Remove
		return q
	}
	r.resets++
	q.Group = slices.Concat(r.c[:], bytes.Repeat([]byte{r.resets}, 16))
	for _, d := range g.Devices {
		if d.User != by.User {
			q.Add, q.Welcome.Data = append(q.Add, d.Key), []byte("welcome")
		}
	}
	return q
}

func (r *sealedRoom) commit(by Login, q *Commit) []parley.MediaID {
	r.t.Helper()
	dropped, err := r.groups().Commit(r.t.Context(), by.Identity, groupDevice, r.c, q)
	r.check(err)
	return dropped
}

func (r *sealedRoom) sealed(by Login, text string) []byte {
	h := r.get(by).Latest.Handshake
	return mlstest.PrivateMessage(h.Group, h.Epoch, []byte(text))
}

func (r *sealedRoom) post(by Login, text string) parley.Seq {
	r.t.Helper()
	d := r.draft(by, r.c, "")
	d.Kind, d.Body = parley.KindCiphertext, r.sealed(by, text)
	receipt, err := r.Send(r.t.Context(), by.Identity, d)
	r.check(err)
	r.sent[sender{by.Stream, r.c}]++
	return receipt.Seq
}

func (r *sealedRoom) entries(by Login) (all []GroupEntry, pages int) {
	r.t.Helper()
	for page := (GroupLog{More: true}); page.More; pages++ {
		var err error
		page, err = r.groups().ReadLog(r.t.Context(), by.Identity, groupDevice, r.c, LogQuery{From: page.Next})
		r.check(err)
		all = append(all, page.Entries...)
	}
	return all, pages
}

func TestEncryptAuthority(t *testing.T) {
	w := open(t, Options{RefuseBlocked: true})
	u, ctx, g := w.users(4), t.Context(), Groups{w.Service}
	group, direct := w.group(u[0], u[1]), w.direct(u[0], u[1])
	channel, err := w.CreateChannel(ctx, u[0].Identity, "news")
	w.check(err)
	w.check(w.Govern(ctx, u[0].Identity, group, parley.MembersEdit))
	want(t, g.Encrypt(ctx, u[0].Identity, channel), parley.NotAllowed)
	want(t, g.Encrypt(ctx, u[1].Identity, group), parley.NotAllowed)
	want(t, g.Encrypt(ctx, u[2].Identity, group), parley.NotMember)
	want(t, g.Encrypt(ctx, parley.Identity{}, group), parley.OK)
	want(t, g.Encrypt(ctx, u[0].Identity, group), parley.OK)
	if st := w.state(u[1], group); st.EncryptedSince != 3 || st.Last != 3 || st.Title == "" || st.Unread() != 0 {
		t.Errorf("after encrypting twice: %+v", st)
	}

	w.check(w.Block(ctx, u[0].Identity, u[1].User, true))
	want(t, g.Encrypt(ctx, u[0].Identity, direct), parley.NotAllowed)
	want(t, g.Encrypt(ctx, u[1].Identity, direct), parley.Blocked)

	// A lifted block leaves a dormant conversation, whose peer is no member yet.
	w.check(w.Block(ctx, u[2].Identity, u[3].User, true))
	w.check(w.Block(ctx, u[2].Identity, u[3].User, false))
	dormant := parley.DirectConversation(0, u[2].User, u[3].User)
	want(t, g.Encrypt(ctx, u[2].Identity, dormant), parley.OK)
	if st := w.state(u[3], dormant); st.EncryptedSince != 1 {
		t.Errorf("the peer sees %+v", st)
	}
}

func TestEncryptionNeedsRules4(t *testing.T) {
	w := open(t, Options{Rules: rules.Version3})
	u := w.users(2)
	c := w.direct(u[0], u[1])
	for kind := rules.KindEncrypt; kind <= rules.KindEncryptedReact; kind++ {
		if r := w.raw(Groups{w.Service}.command(u[0].Identity, c, kind, rules.AppendActor(nil, c, u[0].User))); r.Code != parley.Unsupported {
			t.Errorf("command %d: %v", kind, r.Code)
		}
	}
}

// Apply decides by itself, for commands that passed the service's checks before the state changed.
func TestHandshakeInApply(t *testing.T) {
	w := open(t, Options{Engine: engine.Options{HeadSize: 4 << 20}})
	ann, bob, eve := w.keyedUser("ann"), w.keyedUser("bob"), w.keyedUser("eve")
	r := w.sealRoom(ann, w.group(ann, bob))
	seq := r.post(ann, "hello")
	v, err := r.groups().view(t.Context(), bob.Identity, r.c)
	w.check(err)
	valid, err := v.command(bob.User, groupDevice, r.c, r.next(bob, HandshakeCommit))
	w.check(err)
	apply := func(kind uint8, body []byte) error {
		result := w.raw(r.groups().command(bob.Identity, r.c, kind, body))
		return refusal(&result)
	}
	for _, c := range []struct {
		change func(h *rules.Handshake)
		code   parley.Code
	}{
		{func(h *rules.Handshake) { h.By.User = eve.User }, parley.NotMember},
		{func(h *rules.Handshake) { h.Version-- }, parley.StaleEpoch},
		{func(h *rules.Handshake) { h.Count++ }, parley.StaleEpoch},
		{func(h *rules.Handshake) { h.Epoch++ }, parley.StaleEpoch},
		{func(h *rules.Handshake) { h.Group[0]++ }, parley.StaleEpoch},
		{func(h *rules.Handshake) { h.Kind = HandshakeCreate }, parley.StaleEpoch},
		{func(h *rules.Handshake) { h.Kind = 4 }, parley.BadRequest},
		{func(h *rules.Handshake) { h.By.Device[1]++ }, parley.NotAllowed},
		{func(h *rules.Handshake) { h.Add = []rules.Leaf{h.By} }, parley.BadRequest},
		{func(h *rules.Handshake) { h.Remove = [][32]byte{h.By.Key} }, parley.BadRequest},
		{func(h *rules.Handshake) { h.Remove = [][32]byte{{9}} }, parley.BadRequest},
		{func(h *rules.Handshake) {
			for i := range RosterMax - 1 {
				h.Add = append(h.Add, rules.Leaf{Key: [32]byte{byte(i), byte(i >> 8)}})
			}
		}, parley.GroupFull},
	} {
		h := *valid
		c.change(&h)
		want(t, apply(rules.KindHandshake, h.AppendTo(nil)), c.code)
	}
	body := valid.AppendTo(nil)
	for n := 16; n < len(body); n += 7 {
		want(t, apply(rules.KindHandshake, body[:n]), parley.BadRequest)
	}

	plain := w.draft(bob, r.c, "plain")
	target := rules.AppendTarget(nil, &rules.Target{
		Conversation: r.c,
		Actor:        ann.User,
		Seq:          seq,
		Author:       ann.User,
		Kind:         parley.KindCiphertext,
	})
	want(t, apply(rules.KindSend, rules.AppendSend(nil, bob.User, &plain)), parley.Encrypted)
	want(t, apply(rules.KindEdit, append(slices.Clone(target), "plain"...)), parley.Encrypted)
	want(t, apply(rules.KindReact, rules.AppendText(slices.Clone(target), "x")), parley.Encrypted)
	want(t, apply(rules.KindEncryptedEdit, append(slices.Clone(target), "plain"...)), parley.BadRequest)
	want(t, apply(rules.KindReset, append(rules.AppendActor(nil, r.c, bob.User), valid.Group[:]...)), parley.OK)
	if st := w.state(ann, r.c); st.Last != seq || st.GroupEntries != 1 {
		t.Errorf("refused commands changed the state: %+v", st)
	}
	want(t, apply(rules.KindHandshake, body), parley.OK)
	want(t, apply(rules.KindHandshake, body), parley.StaleEpoch)
}

func TestBackendAndErasureMakeTheGroupStale(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, bob, cem, dan := w.keyedUser("ann"), w.keyedUser("bob"), w.keyedUser("cem"), w.keyedUser("dan")
	r := w.sealRoom(ann, w.group(ann, bob, cem, dan))
	direct := w.sealRoom(ann, w.direct(ann, dan))
	for i, change := range []func() error{
		func() error { return w.Remove(ctx, parley.Identity{}, r.c, bob.User) },
		func() error { return Admin{Service: w.Service}.Ban(ctx, r.c, cem.User, true) },
		func() error { return w.EraseAgain(ctx, []parley.Erasure{{User: dan.User}}, nil) },
	} {
		w.check(change())
		if g := r.get(ann); !g.Stale || len(g.Remove) != 1 {
			t.Errorf("change %d: %+v", i, g)
		}
		r.commit(ann, r.next(ann, HandshakeCommit))
		r.post(ann, "rotated")
	}
	w.check(w.Add(ctx, parley.Identity{}, r.c, bob.User))
	if !r.get(ann).Stale {
		t.Error("the backend added a member, and the group is not stale")
	}
	_, err := direct.groups().Get(ctx, ann.Identity, direct.c)
	want(t, err, parley.UnknownUser)
}

func TestGroupLogKeepsTheLastHandshakes(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, bob := w.keyedUser("ann"), w.keyedUser("bob")
	r := w.sealRoom(ann, w.direct(ann, bob))
	seq, file := r.post(ann, "hello"), parley.MediaID{7}
	w.check(r.groups().React(ctx, bob.Identity, r.c, seq, r.sealed(bob, "reaction")))
	q := r.next(ann, HandshakeCommit)
	q.Tree, q.Keep = Part{Media: file}, func(parley.MediaID, uint64) error { return nil }
	r.commit(ann, q)
	for range HandshakesKept - 1 {
		if dropped := r.commit(bob, r.next(bob, HandshakeCommit)); dropped != nil {
			t.Fatalf("dropped %v", dropped)
		}
	}
	if kept, err := r.groups().Keeps(ctx, 0, r.c, 2, file); err != nil || !kept {
		t.Errorf("the oldest kept handshake has lost its file: %v", err)
	}
	w.flush()
	w.restart()
	if dropped := r.commit(bob, r.next(bob, HandshakeCommit)); !slices.Equal(dropped, []parley.MediaID{file}) {
		t.Errorf("dropped %v", dropped)
	}
	if kept, err := r.groups().Keeps(ctx, 0, r.c, 2, file); err != nil || kept {
		t.Errorf("a dropped handshake keeps its file: %v", err)
	}
	all, pages := r.entries(bob)
	if len(all) != 1+HandshakesKept || pages != 6 || all[0].Seq != seq || all[1].Handshake.Count != 3 || all[1].After != seq {
		t.Errorf("%d entries in %d pages, from %+v", len(all), pages, all[:2])
	}
	page, err := r.groups().ReadLog(ctx, bob.Identity, groupDevice, r.c, LogQuery{From: 1, Welcome: true})
	if err != nil || page.More || page.Entries != nil || page.Next != HandshakesKept+4 {
		t.Errorf("the search for a dropped welcome returned %+v, %v", page, err)
	}
}

func TestGroupLogPagesAreLimitedInBytes(t *testing.T) {
	w := open(t, Options{})
	ann, bob := w.keyedUser("ann"), w.keyedUser("bob")
	r := w.sealRoom(ann, w.direct(ann, bob))
	for range 5 {
		q := r.next(ann, HandshakeCommit)
		q.Commit.Data = make([]byte, 50<<10)
		r.commit(ann, q)
	}
	if all, pages := r.entries(bob); len(all) != 6 || pages != 3 {
		t.Errorf("%d entries in %d pages", len(all), pages)
	}
}

func TestEncryptedAmendmentsLeaveTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ctx := open(t, Options{Engine: engine.Options{Now: time.Now, EraseWithin: 4 * time.Hour}}), t.Context()
		ann, bob, cem := w.keyedUser("ann"), w.keyedUser("bob"), w.keyedUser("cem")
		r := w.sealRoom(ann, w.group(ann, bob, cem))
		var gone []string
		mark := func() string { // random, so that no compression hides it
			var b [16]byte
			w.drawBytes(b[:])
			gone = append(gone, string(b[:]))
			return string(b[:])
		}
		react := func(by Login, seq parley.Seq, text string) {
			w.check(r.groups().React(ctx, by.Identity, r.c, seq, r.sealed(by, text)))
		}
		amended := func(author Login) parley.Seq {
			seq := r.post(author, mark())
			w.check(w.Edit(ctx, author.Identity, r.c, seq, r.sealed(author, mark())))
			w.check(w.Edit(ctx, author.Identity, r.c, seq, r.sealed(author, mark())))
			react(bob, seq, mark())
			return seq
		}
		stays := r.post(ann, "stays")
		react(bob, stays, mark())
		react(bob, stays, "the reaction that stays")
		react(ann, stays, mark())
		w.check(w.React(ctx, ann.Identity, r.c, stays, ""))
		react(cem, stays, mark())
		deleted := amended(ann)
		amended(cem)
		w.check(w.SetTimer(ctx, ann.Identity, r.c, time.Hour))
		amended(ann)
		w.flush()
		for _, text := range gone[3:] {
			if w.filesWith("data", text) == nil {
				t.Fatalf("%x was never on the disk", text)
			}
		}

		w.check(w.Delete(ctx, ann.Identity, r.c, deleted))
		w.check(w.EraseAgain(ctx, []parley.Erasure{{User: cem.User, Messages: true}}, nil))
		time.Sleep(2 * time.Hour)
		check := func() {
			t.Helper()
			if all, _ := r.entries(ann); len(all) != 2 || !bytes.HasSuffix(all[1].Data, []byte("the reaction that stays")) {
				t.Errorf("the group log has %+v", all)
			}
		}
		check() // by the clock alone
		_, err := w.Expire(ctx, 100, func([]parley.MediaID) {})
		w.check(err)
		w.restart()
		time.Sleep(4 * time.Hour)
		check()
		for i, text := range gone {
			if found := w.filesWith("data", text); found != nil {
				t.Errorf("%v have marker %d", found, i)
			}
		}
	})
}
