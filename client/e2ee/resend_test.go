package e2ee

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/internal/archive"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// withoutLists makes the server refuse device lists, as it does for a read-only token.
func withoutLists(q *wire.Request, m *wire.ServerMessage) {
	if q.GetGetDeviceLists() != nil {
		m.DeviceLists, m.Error = nil, &wire.Error{Code: uint32(parley.NotAllowed)}
	}
}

// ticks waits until all members have acknowledged reading an own message, and it has a status.
func (d *device) ticks(id parley.ConversationID, seq parley.Seq, want client.Status) {
	d.t.Helper()
	eventually(d.t, func() string {
		v, _ := d.Conversation(id)
		return unless(v.Ticks.Read >= seq && v.Tick(seq) == want,
			"%s: message %d is %v, want %v; ticks %v", d.user, seq, v.Tick(seq), want, v.Ticks)
	})
}

// asked waits until a user's request for exactly these messages needs approval.
func (d *device) asked(id parley.ConversationID, user string, seqs ...parley.Seq) {
	d.t.Helper()
	eventually(d.t, func() string {
		all, err := d.enc.ResendRequests(id)
		ok := (len(seqs) == 0 && len(all) == 0) || (len(all) == 1 && all[0].User == user && slices.Equal(all[0].Seqs, seqs))
		return unless(ok && err == nil, "%s is asked %v, %v; want %v", d.user, all, err, seqs)
	})
}

func (d *device) readAll(id parley.ConversationID, want ...string) {
	d.t.Helper()
	d.reads(id, want...)
	check(d.t, d.MarkRead(id, 0))
}

func TestResendAfterReinstall(t *testing.T) {
	w := newWorld(t)
	ann, dora := w.device("ann"), w.device("dora")
	id := ann.direct("dora")
	seen := ann.say(id, "seen")
	dora.readAll(id, "seen")
	ann.ticks(id, seen, client.Read)
	dora.stop()

	media, err := ann.Upload(w.ctx, id, "", strings.NewReader("file"))
	check(t, err)
	draft, err := ann.SendWith(id, parley.KindText, []byte("first"), client.Extras{Media: []parley.MediaID{media}})
	check(t, err)
	long := strings.Repeat("long ", 11_000) // it takes several notes
	edited, deleted, large := ann.sent(draft), ann.say(id, "deleted"), ann.say(id, long)
	check(t, ann.EditText(w.ctx, id, edited, "edited"))

	// A new device, or a thief with dora's token, gets nothing without approval, and never what dora has read.
	dora = w.device("dora")
	dora.readAll(id, "<history>", "<waiting>", "<waiting>", "<waiting>")
	ann.asked(id, "dora", edited, deleted, large)
	ann.ticks(id, large, client.Sent)
	ann.ticks(id, seen, client.Read)
	users, err := ann.enc.Lacking(id, edited)
	s, _ := ann.enc.Status(id)
	if !slices.Equal(users, []string{"dora"}) || err != nil || !slices.Equal(s.Unverified, []Device{{"dora", dora.id()}}) {
		t.Errorf("lacking %v, %v; status %+v", users, err, s)
	}

	// The request outlives a restart, and the answer waits for the device.
	dora.stop()
	ann.stop()
	check(t, ann.online().Delete(w.ctx, id, deleted))
	check(t, ann.enc.ApproveResend(w.ctx, id, "dora"))
	ann.asked(id, "dora")
	dora.online().reads(id, "<history>", "edited", "<deleted>", long)
	dora.unread(id, 2)
	check(t, dora.MarkRead(id, 0))
	ann.ticks(id, edited, client.Read)
	ann.ticks(id, large, client.Read)
	file, err := dora.Download(w.ctx, client.Message{Conversation: id, Seq: edited}, media)
	check(t, err)
	if data, err := io.ReadAll(file); string(data) != "file" || errors.Join(err, file.Close()) != nil {
		t.Errorf("downloaded %q, %v", data, err)
	}
	if v, _ := dora.Conversation(id); v.Unread() != 0 || v.Last != large || dora.stores("seen") || dora.stores("deleted") {
		t.Errorf("dora has %d unread, up to %d, or too much", v.Unread(), v.Last)
	}
}

// A member whose device was offline when encryption was turned on needs no resend.
func TestOfflineWhileEncrypted(t *testing.T) {
	w := newWorld(t)
	ann, cem := w.device("ann"), w.device("cem")
	v, err := ann.CreateGroup(w.ctx, "Group", "cem")
	check(t, err)
	cem.stop()
	check(t, ann.Describe(w.ctx, v.ID, client.GroupChange{Encrypt: true}))
	ann.say(v.ID, "one")
	ann.say(v.ID, "two")
	three := ann.say(v.ID, "three")
	ann.stop()
	cem.online().readAll(v.ID, "one", "two", "three")
	_, err = ann.online().Members(w.ctx, v.ID) // with their marks
	check(t, err)
	ann.ticks(v.ID, three, client.Read)
}

// loggedOut makes a user who has an account key, and no device.
func (w *world) loggedOut(user string) {
	check(w.t, w.device(user).LogOut(w.ctx, client.LogOutOptions{}))
}

// A message to a user who has logged out does not wait on its sender's device, and is not
// shown as read before it is readable.
func TestRecipientWithoutKeys(t *testing.T) {
	w := newWorld(t)
	w.loggedOut("bob")
	ann, plain := w.device("ann"), w.plainDevice("bob")
	id := ann.direct("bob")
	one := ann.say(id, "one")
	eventually(t, func() string {
		v, _ := plain.Conversation(id)
		return unless(v.Last == one && v.Unread() == 1, "bob has %d unread messages", v.Unread())
	})
	check(t, plain.MarkRead(id, 0))
	ann.ticks(id, one, client.Sent)

	bob := w.device("bob")
	bob.reads(id, "<waiting>")
	ann.asked(id, "bob", one)
	check(t, ann.enc.ApproveResend(w.ctx, id, "bob"))
	bob.reads(id, "one")
	bob.unread(id, 1) // although another device has moved the read mark
	check(t, bob.MarkRead(id, 0))
	ann.ticks(id, one, client.Read)
}

// A member without keys reads what was sent meanwhile. One who joins later does not.
func TestResendToMemberWithoutKeys(t *testing.T) {
	w := newWorld(t)
	ann := w.offline("ann")
	ann.enc.SetResendToUnverified(true)
	w.loggedOut("cem")
	eve := w.device("eve")
	id := ann.online().group("cem")
	check(t, ann.Describe(w.ctx, id, client.GroupChange{Policy: new(parley.OpenHistory)}))
	check(t, ann.SetTimer(w.ctx, id, time.Hour))
	one := ann.say(id, "secret one")
	ann.say(id, "secret two")
	check(t, ann.AddMembers(w.ctx, id, "eve"))
	agree(id, ann, eve)
	eve.readAll(id, "<history>", "<history>")
	eve.beg(id)

	cem := w.device("cem")
	cem.readAll(id, "secret one", "secret two")
	ann.ticks(id, one, client.Read)
	agree(id, ann, eve)
	if eve.stores("secret") {
		t.Error("a later member has read a resend")
	}
	expires := func(d *device) (at int64) {
		check(t, d.enc.vault.view(id, func(tx *txn) error {
			p, _ := tx.plaintext(uint64(one), nil)
			at = p.At + time.Hour.Microseconds() - p.Expires
			return nil
		}))
		return max(at, -at)
	}
	if off := time.Duration(expires(cem)) * time.Microsecond; off > time.Minute {
		t.Errorf("the timer of a resent message is off by %v", off)
	}
}

// note has a device send a note, as a modified client could.
func (d *device) note(id parley.ConversationID, note *wire.Note) {
	d.t.Helper()
	check(d.t, d.enc.online(d.w.ctx, func(s *session) error {
		w := s.worker(id)
		return w.do(d.w.ctx, func() error { return w.sendNote(func(*change) (*wire.Note, error) { return note, nil }) })
	}))
}

// beg asks for every message.
func (d *device) beg(id parley.ConversationID) {
	d.t.Helper()
	keys, err := archive.NewKeys()
	check(d.t, err)
	d.note(id, &wire.Note{Want: []*wire.Span{{From: 0, To: 1<<64 - 1}}, Recipient: keys.Recipient})
}

// idle waits until a device has read the group log and has no answer to send, and returns whether one is postponed.
func (d *device) idle(id parley.ConversationID) (postponed bool) {
	d.t.Helper()
	eventually(d.t, func() string {
		w, busy := d.session().worker(id), false
		check(d.t, w.do(d.w.ctx, func() error {
			err := w.catchUp()
			postponed, busy = w.state.Answer, w.state.Answer && !time.Now().Before(w.answerAt)
			return err
		}))
		return unless(!busy, "%s is still answering", d.user)
	})
	return postponed
}

func TestRequestFlood(t *testing.T) {
	w := newWorld(t)
	var passes, answers atomic.Int64
	ann, eve, start := w.offline("ann"), w.device("eve"), time.Now()
	ann.enc.clock = func() time.Time { return start.Add(time.Duration(passes.Load()) * answerEvery) }
	ann.filtered(func(q *wire.Request, _ *wire.ServerMessage) {
		if q.GetSendNote() != nil {
			answers.Add(1)
		}
	})
	id := ann.direct("eve")
	one := ann.say(id, "one")
	eve.readAll(id, "one")
	ann.ticks(id, one, client.Read)
	for _, bad := range []*wire.Note{
		{Want: []*wire.Span{{From: 2, To: 1}}}, {Want: []*wire.Span{{From: 1, To: 9}}, Recipient: "age1"},
		{Have: slices.Repeat([]*wire.Span{{From: 1, To: 1}}, noteSpansMax+1)}, {Resend: &wire.Resend{Data: []byte{1}, Parts: 99}}, nil,
	} {
		eve.note(id, bad)
	}
	ann.idle(id)
	before := answers.Load()
	for pass := range int64(answersMax + 2) {
		passes.Store(pass)
		for range 3 {
			eve.beg(id)
			ann.idle(id)
		}
		// The first request of each pass is declined. The others wait for the next.
		if got := answers.Load() - before; got > min(pass+1, answersMax)+1 || got == 0 { // and one status note
			t.Fatalf("%d answers after %d passes", got, pass+1)
		}
	}
	ann.say(id, "two")
	eve.reads(id, "one", "two")
}

// Only a message's author can fill its place.
func TestForgedResend(t *testing.T) {
	strict.Test(t)
	w := newWorld(t)
	ann, eve := w.device("ann"), w.device("eve")
	w.plainDevice("bob").stop()
	id := ann.group("bob", "eve")
	one := ann.say(id, "one")
	two := eve.say(id, "two")
	bob := w.device("bob")
	ann.asked(id, "bob", one)
	eve.asked(id, "bob", two)
	var recipient string
	var records []*wire.ArchiveRecord
	check(t, eve.enc.vault.view(id, func(tx *txn) error {
		for _, r := range tx.requests() {
			recipient = r.Recipient
		}
		for _, seq := range []parley.Seq{one, two} {
			m := tx.record(uint64(seq), pinTimes{})
			m.Content.Text, m.Digest, m.Sender = "forged", bytes.Clone(m.Digest), bytes.Clone(m.Sender)
			records = append(records, &wire.ArchiveRecord{Message: m})
		}
		return nil
	}))
	records[1].Message.Digest[0]++
	file, err := archive.Encrypt(recipient, records)
	check(t, err)
	declined := span(uint64(one), uint64(one)).wire()
	eve.note(id, &wire.Note{Resend: &wire.Resend{Recipient: recipient, Data: file, Parts: 1, Declined: declined}})
	agree(id, bob, eve)
	bob.reads(id, "<waiting>", "<waiting>")
	check(t, errors.Join(ann.enc.ApproveResend(w.ctx, id, "bob"), eve.enc.ApproveResend(w.ctx, id, "bob")))
	bob.reads(id, "one", "two")
}

func TestOldMessagesAreNotAskedFor(t *testing.T) {
	w := newWorld(t)
	ann := w.device("ann")
	w.loggedOut("bob")
	id := ann.direct("bob")
	one := ann.say(id, "one")
	ann.stop()
	bob := w.device("bob")
	bob.readAll(id, "<waiting>")
	bob.stop()
	w.ahead.Store(int64(resendAgeMax + time.Hour))
	bob.online().reads(id, "<history>")
	ann.online().ticks(id, one, client.Sent)
}

// The user's other device shows the same tick, and can resend too.
func TestResendFromOtherDevice(t *testing.T) {
	w := newWorld(t)
	ann, laptop, bob := w.device("ann"), w.device("ann"), w.device("bob")
	id := ann.direct("bob")
	bob.stop()
	one := ann.say(id, "one")
	laptop.reads(id, "one")
	ann.stop()
	bob = w.device("bob")
	bob.readAll(id, "<waiting>")
	laptop.ticks(id, one, client.Sent)
	laptop.asked(id, "bob", one)
	check(t, laptop.enc.ApproveResend(w.ctx, id, "bob"))
	bob.readAll(id, "one")
	ann.online().ticks(id, one, client.Read)
	ann.asked(id, "bob")
}

func TestWithoutDeviceLists(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.offline("ann").filtered(withoutLists), w.offline("bob").filtered(withoutLists)
	id := ann.direct("bob")
	one := ann.say(id, "one")
	bob.readAll(id, "one")
	ann.ticks(id, one, client.Read)
	w.offline("bob").filtered(withoutLists).reads(id, "<history>")
	a, err := ann.enc.Account()
	if _, failed := ann.enc.LinkCode(w.ctx); a.State != AccountNone || err != nil || !errors.Is(failed, parley.Unsupported) {
		t.Errorf("account %+v, %v; link code: %v", a, err, failed)
	}
	check(t, bob.LogOut(w.ctx, client.LogOutOptions{}))
}

func TestSpans(t *testing.T) {
	const size = 7
	of := func(bits int) (s spans) {
		for i := range uint64(size) {
			if bits>>i&1 == 1 {
				s.push(i+1, false)
			}
		}
		return s
	}
	for a := range 1 << size {
		for b := range 1 << size {
			if x, y := of(a), of(b); !slices.Equal(x.with(y), of(a|b)) || !slices.Equal(x.without(y), of(a&^b)) {
				t.Fatalf("%v and %v: union %v, difference %v", x, y, x.with(y), x.without(y))
			}
		}
		if x := of(a); !slices.Equal(x.within(2, 4), of(a&0b1110)) || x.has(3) != (a&0b100 != 0) || len(x.without(x.limit(2))) > 0 {
			t.Fatalf("%v: part %v, limited %v", x, x.within(2, 4), x.limit(2))
		}
	}
}

// lagging returns a device that gets no pushes while lags is set.
func (w *world) lagging(user string, lags *atomic.Bool) *device {
	return w.offline(user).filtered(func(q *wire.Request, m *wire.ServerMessage) {
		if q == nil && lags.Load() {
			m.Message, m.Amendment, m.State = nil, nil, nil
		}
	})
}

// A device that reads its user's message late must not trust an account key that came in between.
func TestRelayedMessageAndLaterKey(t *testing.T) {
	w := newWorld(t)
	var lags atomic.Bool
	ann, dora := w.device("ann"), w.device("dora")
	laptop := ann.link(w.lagging("ann", &lags))
	id, group := ann.direct("dora"), ann.group("dora")
	agree(id, ann, laptop, dora)
	agree(group, ann, laptop, dora)
	dora.stop()
	lags.Store(true)
	secret := ann.say(id, "secret")
	ann.stop()

	thief := w.device("dora")
	check(t, thief.enc.ResetIdentity(w.ctx))
	check(t, laptop.enc.Wait(w.ctx, group)) // which pins the thief's key
	lags.Store(false)
	agree(id, laptop, thief)
	thief.beg(id)
	laptop.idle(id)
	laptop.asked(id, "dora", secret)
	if thief.idle(id); thief.stores("secret") {
		t.Error("the message was resent without approval")
	}

	worker := laptop.session().worker(id)
	check(t, worker.do(w.ctx, func() error {
		return worker.update(func(c *change) error {
			p, _ := c.plaintext(uint64(secret), nil)
			shared := c.sharedAudience(p)
			if p.Audience == nil || shared != nil {
				t.Errorf("of audience %x, another device of the user would get %x; want none", p.Audience, shared)
			}
			return nil
		})
	}))

	tablet := laptop.link(w.device("ann"))
	agree(id, laptop, tablet, thief)
	laptop.stop()
	tablet.asked(id, "dora", secret)
	if thief.idle(id); thief.stores("secret") {
		t.Error("a linked device resent the message without approval")
	}
}

// The ticks can rise before a device has looked up a member whom it has only just read about.
func TestNewMemberLacks(t *testing.T) {
	w := newWorld(t)
	var lags atomic.Bool
	ann, laptop := w.device("ann"), w.lagging("ann", &lags)
	w.device("cem").stop()
	id := ann.group()
	agree(id, ann, laptop)
	lags.Store(true)
	check(t, ann.AddMembers(w.ctx, id, "cem"))
	one := ann.say(id, "one")
	worker := laptop.session().worker(id)
	check(t, worker.do(w.ctx, func() error {
		err := errors.Join(worker.catchUp(), worker.recount(parley.Watermarks{Delivered: one, Read: one}))
		if !worker.state.Lacking.has(uint64(one)) {
			t.Errorf("message %d is not among those that a member lacks: %v", one, worker.state.Lacking)
		}
		return err
	}))
}

func TestLateKeyOfOneMemberDoesNotAffectOthers(t *testing.T) {
	w := newWorld(t)
	ann, bob, dora := w.device("ann"), w.device("bob"), w.device("dora")
	laptop := ann.link(w.device("ann"))
	id := ann.group("bob", "dora")
	agree(id, ann, laptop, bob, dora)
	check(t, laptop.enc.Wait(w.ctx, id))
	code := bob.enableBackup()
	bob.stop()
	ann.say(id, "one")
	laptop.reads(id, "one")
	ann.stop()
	check(t, dora.enc.ResetIdentity(w.ctx))
	laptop.warned(id, "dora", NoticeIdentity)

	laptop.link(w.device("ann"))
	laptop.stop()
	w.device("bob").restoreWith(code).reads(id, "one")
}

func TestRelayedMessageAndImportedKey(t *testing.T) {
	w := newWorld(t)
	var lags atomic.Bool
	ann, dora, tablet := w.device("ann"), w.device("dora"), w.lagging("ann", &lags)
	id := ann.direct("dora")
	agree(id, ann, tablet, dora)
	check(t, tablet.enc.Wait(w.ctx, id))
	dora.stop()
	lags.Store(true)
	secret := ann.say(id, "secret")

	thief := w.device("dora")
	check(t, thief.enc.ResetIdentity(w.ctx))
	agree(id, ann, thief)
	ann.asked(id, "dora", secret)
	check(t, ann.enc.Link(w.ctx, tablet.linkCode(), nil))
	ann.stop()
	check(t, tablet.enc.AwaitLink(w.ctx, func(p Progress) {
		if p.Step == StepImport { // it has the thief's key from the archive, and has not read the message
			lags.Store(false)
		}
	}))
	agree(id, tablet, thief)
	thief.beg(id)
	tablet.idle(id)
	if thief.idle(id); thief.stores("secret") {
		t.Fatal("the message was resent without approval")
	}
	tablet.asked(id, "dora", secret)
}
