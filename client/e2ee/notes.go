package e2ee

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/archive"
	"github.com/parleychat/parley/client/internal/journal"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/wire"
)

const (
	echoesMax = 64 // own notes that are recognised in the group log

	resendPartSize = 24 << 10
	resendPartsMax = 8
)

// sendNote encrypts and sends the note that f makes in the current epoch.
func (w *worker) sendNote(f func(*change) (*wire.Note, error)) error {
	for attempt := 1; ; attempt++ {
		if err := w.prepare(); err != nil {
			return err
		}
		var data []byte
		err := w.update(func(c *change) error {
			note, err := f(c)
			if err == nil {
				data, err = c.sealNote(note)
			}
			return err
		})
		if err != nil {
			return err
		}
		_, err = call(w.s, &wire.Request{SendNote: &wire.SendNote{Conversation: w.id[:], Data: data}}, (*wire.ServerMessage).GetDone)
		if attempt == amendRetries || !errors.Is(err, parley.StaleEpoch) {
			return err
		}
		w.expire()
	}
}

func (c *change) sealNote(note *wire.Note) ([]byte, error) {
	plain, err := (&wire.Content{Type: wire.ContentType_CONTENT_NOTE, Note: note}).MarshalVT()
	if err != nil {
		return nil, err
	}
	st, amend := &c.state, c.state.Amend
	data, err := c.encrypt(plain, c.outgoing(), slot{})
	d := digestOf(amend)
	if bytes.Equal(st.Landed, d[:]) { // sending it again changes nothing, whereas a new ciphertext would
		st.Amend = amend
	}
	d = digestOf(data)
	st.Echoes = slices.Concat(st.Echoes[max(len(st.Echoes)-echoesMax+1, 0):], [][]byte{d[:]})
	return data, err
}

// sendStatus tells the other devices what this one has, and what it asks for.
func (w *worker) sendStatus() error {
	if w.s.e.leaving.Load() {
		return errors.Join(errPatience, later(time.Second, "logging out"))
	}
	var surveyed bool
	err := w.sendNote(func(c *change) (*wire.Note, error) {
		if w.s.e.leaving.Load() { // what was decrypted meanwhile may not be in the backup
			return nil, errors.Join(errPatience, later(time.Second, "logging out"))
		}
		surveyed = len(c.state.Unknown) == 0
		return c.status()
	})
	if err != nil && !permanent(err) { // a user who has left or blocks the peer has nothing to say
		return err
	}
	return w.update(func(c *change) error {
		st := &c.state
		st.Untold, st.Urgent, st.NotedAt = err == nil && !surveyed, false, w.s.now().UnixMicro()
		c.level = journal.Written
		return nil
	})
}

// status returns a status note. Its lists may cover sequences that need nothing.
func (c *change) status() (*wire.Note, error) {
	st := &c.state
	var want spans
	old := false
	for seq, x := range c.allWanted(everything) {
		if c.w.s.tooOld(x.At) {
			old = true
		} else {
			want.push(seq, false)
		}
	}
	if old {
		c.giveUp(everything, func(x wanted) bool { return c.w.s.tooOld(x.At) })
	}
	want = c.bridge(want, st.Lost)
	missing := c.bridge(st.Lost.with(st.Unknown).with(want).with(st.Unseen), nil)
	handovers, err := c.mls.Handovers(c.w.s.now())
	if err != nil {
		return nil, err
	}
	st.Read = max(st.Read, c.w.s.e.marks.get(c.id))
	note := &wire.Note{
		Have: span(1, st.Seq).without(missing).wire(), Want: want.wire(), Unseen: st.Unseen.limit(noteSpansMax).wire(),
		Handovers: handovers, WantResponses: c.wantedResponses().wire(),
		Read: max(st.Read, 1), // 0 would mean version 0.3, and no encrypted message has sequence 1
	}
	if len(want)+len(note.WantResponses) == 0 {
		st.Asking, st.Asked = nil, nil
		return note, nil
	}
	if st.Asking == nil {
		keys, err := archive.NewKeys()
		if err != nil {
			return nil, err
		}
		st.Asking = &keys
	}
	note.Recipient = st.Asking.Recipient
	return note, nil
}

// readNote decrypts and applies a note. An invalid one is ignored.
func (c *change) readNote(e *wire.Entry) error {
	d := digestOf(e.Data)
	if i := slices.IndexFunc(c.state.Echoes, func(echo []byte) bool { return bytes.Equal(echo, d[:]) }); i >= 0 {
		c.state.Echoes = c.state.Echoes[i+1:]
		return nil
	}
	if !c.w.inEpoch(e.Data) {
		return nil
	}
	m, err := c.open(e.From, e.After, e.Data)
	if m == nil || err != nil || c.roll(c.w.s.login.Welcome.User, c.state.Other).stranger(m.User[:], math.MaxUint64) {
		return err
	}
	content := parseContent(m.Plaintext)
	switch note := content.GetNote(); {
	case note == nil || content.Type != wire.ContentType_CONTENT_NOTE:
		return nil
	case note.Resend != nil:
		return c.readResend(m, note.Resend)
	default:
		return c.readStatus(m, note, e.Delivered)
	}
}

func (c *change) readStatus(from *mls.Message, note *wire.Note, delivered uint64) error {
	have, haveOK := spansOf(note.Have)
	want, wantOK := spansOf(note.Want)
	unseen, unseenOK := spansOf(note.Unseen)
	responses, responsesOK := spansOf(note.WantResponses)
	if !haveOK || !wantOK || !unseenOK || !responsesOK {
		return nil
	}
	// Nobody has or wants a message that did not exist yet.
	have, want, unseen = have.within(1, c.state.Seq), want.within(1, c.state.Seq), unseen.within(1, c.state.Seq)
	err := c.takeHandovers(from.User, note.Handovers)
	if from.User == c.w.s.hash {
		c.seenElsewhere(have.within(1, cmp.Or(note.Read, c.state.Seq))) // version 0.3 sends no mark, so all that it has counts
		c.dispute(unseen)
	} else if err == nil {
		err = c.recordNote(from, mls.Note{Have: have, Want: want, Unseen: unseen, Delivered: delivered, Read: note.Read})
	}
	if err != nil {
		return err
	}
	if len(want)+len(responses) > 0 && !archive.ValidRecipient(note.Recipient) {
		want, responses = nil, nil
	}
	c.keepRequest(from, want, responses.within(1, c.state.Seq), note.Recipient)
	return c.checkSender(from.User, mls.Unpinned) // a device that sends notes has published a list
}

// parts is a resend that has arrived in part.
type parts struct {
	Next, Of uint32
	Data     []byte
}

// readResend applies an author's answer to this device's request.
func (c *change) readResend(from *mls.Message, r *wire.Resend) error {
	asking := c.state.Asking
	if asking == nil || r.Recipient != asking.Recipient {
		asking = c.state.Asked
	}
	if asking == nil || r.Recipient != asking.Recipient {
		return nil
	}
	// A decline of the earlier request is out of date, and no device speaks for the user's others.
	if declined, _ := spansOf(r.Declined); len(declined) > 0 && asking == c.state.Asking && from.User != c.w.s.hash {
		c.giveUp(declined, func(x wanted) bool { return bytes.Equal(x.Sender, from.User[:]) })
	}
	key, got := c.key(tableParts, from.Key), parts{Of: r.Parts}
	if r.Part > 0 {
		c.get(key, &got)
	}
	if len(r.Data) == 0 || len(r.Data) > resendPartSize || r.Parts > resendPartsMax || r.Part != got.Next || r.Parts != got.Of {
		return nil
	}
	got.Next, got.Data = got.Next+1, append(got.Data, r.Data...)
	if got.Next < got.Of {
		c.put(key, got)
		return nil
	}
	c.remove(key)
	records, _ := archive.Decrypt(asking.Identity, got.Data) // a damaged answer has none
	return c.acceptRecords(from.User, from.Key, records)
}
