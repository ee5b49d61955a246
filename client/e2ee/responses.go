package e2ee

import (
	"bytes"
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/internal/mls/mlswire"
	"github.com/parleychat/parley/wire"
)

// A response is a reaction or a vote. A device cannot decrypt those from before it joined the group, so it asks
// for them. Each user resends only their own, because nobody else can vouch for it.

const (
	missedMax          = 10_000 // responses that a device asks for in one conversation
	comparedMax        = 10_000 // the newest messages, whose responses it looks at
	answerResponsesMax = 100    // messages whose responses one answer has
)

// missed is a response that the server lists, and that this device asks for.
type missed struct {
	Sender []byte
	At     int64 // when the device began to ask
}

func isResponse(c *wire.Content) bool {
	return c.GetType() == wire.ContentType_CONTENT_REACTION || c.GetType() == wire.ContentType_CONTENT_VOTE
}

// listedResponses returns the user and digest of each encrypted response to a message.
// It omits the votes of a poll with final counts, which a voter could otherwise overrule.
func listedResponses(a *wire.Amendment) (all []*wire.EncryptedValue) {
	for _, r := range a.Reactions {
		if d := sealedEmoji(r.Emoji); d != nil && len(r.Users) > 0 {
			all = append(all, &wire.EncryptedValue{User: r.Users[0], Digest: d})
		}
	}
	for _, x := range a.Annotations {
		if x.Type == wire.AnnotationType_ANNOTATION_VOTE && closingDigest(a.Annotations) == nil {
			all = append(all, x.Encrypted...)
		}
	}
	return slices.DeleteFunc(all, func(v *wire.EncryptedValue) bool { return v.User == "" || len(v.Digest) != len(digest{}) })
}

// responsesDue waits for the survey, which finds the messages that are still to come.
func (w *worker) responsesDue() bool {
	return w.state.CheckResponses && w.joined() && len(w.state.Unknown) == 0 && w.s.notes.Load() && !w.s.importing.Load()
}

// askForResponses compares the stored responses with the server's list.
func (w *worker) askForResponses() error {
	if !w.responsesDue() {
		return nil
	}
	err := w.eachAmendments(max(w.state.Top, comparedMax)-comparedMax+1, w.state.Top, 0, func(page *wire.Amendments) error {
		if !slices.ContainsFunc(page.Amendments, func(a *wire.Amendment) bool { return len(listedResponses(a)) > 0 }) {
			return nil
		}
		if err := w.catchUp(); err != nil { // the group log may have some of them
			return err
		}
		return w.update(func(c *change) error { return c.wantResponses(page.Amendments) })
	})
	if err != nil && !permanent(err) {
		return err
	}
	return w.set(func(st *state) { st.CheckResponses = false })
}

func (c *change) wantResponses(amendments []*wire.Amendment) error {
	if account, err := c.mls.Account(); err != nil || !account.Listed { // an unlinked device would get no answer
		return err
	}
	count := 0
	for range c.scan(c.key(tableMissed)) {
		count++
	}
	for _, a := range amendments {
		_, content := c.plaintext(a.Seq, nil)
		if _, waiting := c.wanted(a.Seq); content == nil && !waiting && a.Seq > c.state.Since {
			continue
		}
		for _, v := range listedResponses(a) {
			key := c.key(tableMissed, seqField(a.Seq), v.Digest)
			if p, _ := c.plaintext(a.Seq, v.Digest); p != nil || c.getBytes(key) != nil || count >= missedMax {
				continue
			}
			count++
			sender := mlswire.UserHash(v.User)
			c.put(key, missed{Sender: sender[:], At: c.w.s.now().UnixMicro()})
			c.state.Untold, c.state.Urgent = true, true
		}
	}
	return nil
}

// wantedResponses returns the messages that still lack a response, and ends the requests that are too old.
func (c *change) wantedResponses() (seqs spans) {
	for key, value := range c.scan(c.key(tableMissed)) {
		var x missed
		c.decode(value, &x)
		if seq := binary.BigEndian.Uint64(key[keyFields:]); c.w.s.tooOld(x.At) {
			c.remove(key)
		} else if !seqs.has(seq) {
			seqs.push(seq, false)
		}
	}
	return seqs.limit(noteSpansMax)
}

// takeResponses stores those responses of a resend that the server has listed for its authenticated sender.
func (c *change) takeResponses(user mls.UserHash, m *wire.ArchiveMessage) {
	if m == nil || m.Content != nil || checkRecord(m) != nil {
		return
	}
	unwanted := func(a *wire.ArchiveAmendment) bool {
		var x missed
		key := c.key(tableMissed, seqField(m.Seq), a.Digest)
		if !isResponse(a.Content) || !c.get(key, &x) || !bytes.Equal(x.Sender, user[:]) || !bytes.Equal(a.Sender, user[:]) {
			return true
		}
		c.remove(key)
		return false
	}
	m.Amendments, m.Annotations = slices.DeleteFunc(m.Amendments, unwanted), slices.DeleteFunc(m.Annotations, unwanted)
	if len(m.Amendments)+len(m.Annotations) == 0 {
		return
	}
	dropAudiences(m)
	c.fill(m)
	c.outdate(span(m.Seq, m.Seq))
	c.state.Untold = c.state.Untold || !c.any(c.key(tableMissed, seqField(m.Seq)))
}

// addressResponse records when an own response was stored and, if another device has sent it, whom it was for.
func (c *change) addressResponse(e *wire.Entry, p *plaintext) error {
	p.At = e.At
	if p.Audience != nil || !c.w.inEpoch(e.Data) || c.predatesImport(e.At) {
		return nil
	}
	audience, err := c.audience(c.w.membership.at(e.After))
	if err == nil {
		p.Audience = c.sharedAudience(&plaintext{At: e.At, Audience: audience, Relayed: true})
	}
	return err
}

// ownResponses returns the user's latest reaction and vote for a message.
func (c *change) ownResponses(seq uint64) []*wire.ArchiveAmendment {
	latest := make(map[wire.ContentType]*wire.ArchiveAmendment)
	for key := range c.scanFrom(c.key(tableMessage, seqField(seq)), c.key(tableMessage, seqField(seq), []byte{0})) {
		d := bytes.Clone(key[keyFields+8:])
		p, content := c.plaintext(seq, d)
		if isResponse(content) && bytes.Equal(p.Sender, c.w.s.hash[:]) && p.At > latest[content.Type].GetAt() && !c.w.s.tooOld(p.At) {
			latest[content.Type] = &wire.ArchiveAmendment{Sender: p.Sender, Digest: d, Content: content, At: p.At, Audience: p.Audience}
		}
	}
	return slices.Collect(maps.Values(latest))
}

// responseAnswer plans the part of a reply that has the user's responses.
func (c *change) responseAnswer(key []byte, r *request) (answer, error) {
	a, scanned := answer{covered: r.Todo}, 0
	for _, x := range r.Todo.without(everything.without(r.Responses)) {
		for seq := x.From; seq <= x.To; seq++ {
			if scanned == answerScan || len(a.records) == answerResponsesMax {
				a.covered = r.Todo.within(1, seq-1)
				return a, nil
			}
			scanned++
			if err := c.addResponses(&a, seq, key); err != nil {
				return a, err
			}
		}
	}
	return a, nil
}

// addResponses adds the responses to one message that a device may have. The user is never asked to approve that.
func (c *change) addResponses(a *answer, seq uint64, key []byte) error {
	m := &wire.ArchiveMessage{Seq: seq}
	for _, own := range c.ownResponses(seq) {
		q := mls.Request{Seq: seq, Key: key} // without a user, so that the device must still be in the group
		copy(q.Audience[:], own.Audience)
		own.Audience = nil
		switch decision, err := c.mls.Decide(c.id, q); {
		case errors.Is(err, mls.ErrNoUser) || errors.Is(err, mls.ErrNoGroup):
			return nil
		case err != nil:
			return err
		case decision != mls.Resend:
			a.heldBack = a.heldBack.with(span(seq, seq))
		case isAnnotation(own.Content):
			m.Annotations = append(m.Annotations, own)
		default:
			m.Amendments = append(m.Amendments, own)
		}
	}
	if len(m.Amendments)+len(m.Annotations) > 0 {
		a.records = append(a.records, &wire.ArchiveRecord{Message: m})
	}
	return nil
}
