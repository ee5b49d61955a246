package e2ee

import (
	"context"
	"errors"
	"io"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/wire"
)

// A conversation stays encrypted after it is forgotten and the device restarts, whatever its
// state says then.
func TestDeniedEncryption(t *testing.T) {
	w := newWorld(t)
	ann := w.device("ann")
	id := ann.group()
	ann.say(id, "one")
	worker := ann.session().worker(id)
	check(t, worker.do(w.ctx, func() error { return worker.forget(false) }))
	ann.stop()
	ann.store, ann.enc = client.NewMemoryStore(), newEncryption(ann.enc.vault.db, "")
	check(t, ann.enc.load())

	var listed, endless atomic.Bool
	ann.filtered(func(_ *wire.Request, m *wire.ServerMessage) {
		for _, st := range append(m.SyncPage.GetStates(), m.State) {
			if st == nil {
				continue
			}
			st.EncryptedSince = 0
			if !listed.Load() {
				st.Conversation = nil
			} else if endless.Load() {
				st.Last = math.MaxUint64
			}
		}
	})
	if _, err := ann.Upload(w.ctx, id, "", strings.NewReader("secret")); !errors.Is(err, parley.NotMember) {
		t.Errorf("an upload after a state without the conversation's ID: %v", err)
	}
	listed.Store(true)
	_, err := ann.Upload(w.ctx, id, "", strings.NewReader("secret"))
	check(t, err)
	ann.say(id, "secret")
	if ann.line.carried("secret") {
		t.Error("plaintext was sent")
	}

	endless.Store(true)
	worker = ann.session().worker(id)
	check(t, worker.do(w.ctx, worker.rewind))
	if ann.enc.since(id) == 0 {
		t.Error("a restore turned encryption off")
	}
}

func TestWritesWaitForEncrypt(t *testing.T) {
	w := newWorld(t)
	ann, watch := w.device("ann"), w.raw("ann", parley.DeviceID{})
	v, err := ann.CreateGroup(w.ctx, "Group")
	check(t, err)
	id, one := v.ID, ann.say(v.ID, "one")
	ann.line.deaf.Store(true)
	described := make(chan error, 1)
	go func() { described <- ann.Describe(w.ctx, id, client.GroupChange{Encrypt: true}) }()
	watch.awaitLast(id, one+1)
	draft := ann.queue(id, "secret")
	for name, write := range map[string]func(context.Context) error{
		"edit":     func(ctx context.Context) error { return ann.EditText(ctx, id, one, "secret") },
		"reaction": func(ctx context.Context) error { return ann.React(ctx, id, one, "secret") },
		"upload": func(ctx context.Context) error {
			_, err := ann.Upload(ctx, id, "", strings.NewReader("secret"))
			return err
		},
	} {
		ctx, cancel := context.WithTimeout(w.ctx, 50*time.Millisecond)
		if err := write(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the %s does not wait: %v", name, err)
		}
		cancel()
	}
	ann.line.cut()
	check(t, <-described)
	check(t, ann.React(w.ctx, id, ann.sent(draft), "secret"))
	if ann.line.carried("secret") {
		t.Error("plaintext was sent")
	}

	// After a refusal, the conversation works as before.
	bob := w.device("bob")
	v, err = ann.CreateGroup(w.ctx, "Plain", "bob")
	check(t, err)
	if err := bob.Describe(w.ctx, v.ID, client.GroupChange{Encrypt: true}); !errors.Is(err, parley.NotAllowed) {
		t.Fatalf("a member turns on encryption: %v", err)
	}
	bob.say(v.ID, "public")
	ann.reads(v.ID, "public")
}

func TestFileKeyStaysWithItsMessage(t *testing.T) {
	w := newWorld(t)
	var claimed atomic.Uint64
	ann := w.offline("ann").filtered(func(_ *wire.Request, m *wire.ServerMessage) {
		if m.Sent != nil && claimed.Load() > 0 {
			m.Sent.Seq = claimed.Load()
		}
	})
	id := ann.group()
	media, err := ann.Upload(w.ctx, id, "", strings.NewReader("first"))
	check(t, err)
	draft, err := ann.SendWith(id, parley.KindDocument, []byte("original"), client.Extras{Media: []parley.MediaID{media}})
	check(t, err)
	m := client.Message{Conversation: id, Seq: ann.sent(draft)}

	// A later message has another key for the file, and a receipt names the first one's sequence.
	check(t, ann.enc.vault.write(id, func(tx *txn) error {
		tx.keepFiles(uint64(m.Seq)+10, []*wire.FileKey{{Media: media[:], Key: make([]byte, fileKeySize)}}, false)
		return nil
	}))
	claimed.Store(uint64(m.Seq))
	ann.say(id, "later")
	if !ann.stores("original") {
		t.Error("a receipt replaced a stored message")
	}
	file, err := ann.Download(w.ctx, m, media)
	check(t, err)
	if data, err := io.ReadAll(file); string(data) != "first" || errors.Join(err, file.Close()) != nil {
		t.Errorf("downloaded %q, %v", data, err)
	}

	check(t, ann.Delete(w.ctx, id, m.Seq))
	if _, err := ann.enc.Layer().Download(id, m.Seq, media, io.NopCloser(strings.NewReader("forged"))); !errors.Is(err, ErrBadFile) {
		t.Errorf("a file whose key was deleted: %v", err)
	}
}

// forge turns the messages at some sequences into plaintext.
func forge(m *wire.ServerMessage, seqs ...parley.Seq) {
	for message := range messagesOf(m) {
		if slices.Contains(seqs, parley.Seq(message.Seq)) {
			message.Kind, message.Text, message.Data, message.Event = wire.Kind_KIND_TEXT, "forged", nil, nil
		}
	}
}

// claim changes where encryption starts in every state.
func claim(m *wire.ServerMessage, since parley.Seq) {
	for _, st := range append(m.SyncPage.GetStates(), m.State) {
		if st != nil {
			st.EncryptedSince = uint64(since)
		}
	}
}

func (d *device) encryptedSince(id parley.ConversationID) parley.Seq {
	d.t.Helper()
	v, err := d.Conversation(id)
	check(d.t, err)
	return v.EncryptedSince
}

func TestRestoreCannotMoveEncryptionForward(t *testing.T) {
	w := newWorld(t)
	ann := w.device("ann")
	id := ann.group()
	since, one := ann.encryptedSince(id), ann.say(id, "one")
	worker := ann.session().worker(id)
	check(t, worker.do(w.ctx, func() error {
		return worker.update(func(c *change) error {
			c.state.Incarnation++ // so the next session finds a restored server
			return nil
		})
	}))
	ann.stop()
	ann.store = client.NewMemoryStore()
	ann.filtered(func(_ *wire.Request, m *wire.ServerMessage) {
		claim(m, one+1)
		forge(m, since, one)
	})
	check(t, ann.enc.Wait(w.ctx, id))
	ann.reads(id, "<invalid>", "<invalid>")
	if shown, pinned := ann.encryptedSince(id), ann.enc.since(id); shown != since || pinned != uint64(since) {
		t.Errorf("encryption starts at %d, and is pinned at %d; want %d", shown, pinned, since)
	}
}

// Plaintext that a device has accepted must not end up after the start of encryption.
func TestBackdatedEncryption(t *testing.T) {
	w := newWorld(t)
	bob := w.device("bob")
	var lie atomic.Bool
	backdate := func(_ *wire.Request, m *wire.ServerMessage) {
		if lie.Load() {
			claim(m, 1)
		}
	}
	online, restarted := w.offline("ann").filtered(backdate), w.device("ann")
	v, err := bob.CreateDirect(w.ctx, "ann")
	check(t, err)
	bob.say(v.ID, "one")
	two := bob.say(v.ID, "two")
	online.reads(v.ID, "one", "two")
	restarted.reads(v.ID, "one", "two")
	restarted.stop()
	lie.Store(true)
	for _, d := range []*device{online, restarted.filtered(backdate)} {
		v, err := d.CreateDirect(w.ctx, "bob")
		if err != nil || v.EncryptedSince < two {
			t.Errorf("encryption starts at %d, before the plaintext at %d: %v", v.EncryptedSince, two, err)
		}
	}
}

func TestEncryptConfirmedByAnotherConversation(t *testing.T) {
	w := newWorld(t)
	var other atomic.Pointer[parley.ConversationID]
	ann := w.offline("ann").filtered(func(q *wire.Request, m *wire.ServerMessage) {
		if id := other.Load(); id != nil && q.GetState() != nil && m.State != nil {
			m.State.Conversation = id[:]
		}
	})
	plain, err := ann.CreateGroup(w.ctx, "Plain")
	check(t, err)
	other.Store(new(ann.group()))
	if err := ann.Describe(w.ctx, plain.ID, client.GroupChange{Encrypt: true}); !errors.Is(err, parley.Unsupported) {
		t.Errorf("got %v, want parley.Unsupported", err)
	}
}
