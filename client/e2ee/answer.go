package e2ee

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/wire"
)

// This file decides what an answer to a request holds, and what its recipient takes from it.
// It does not depend on how requests and answers travel.

const (
	answerScan         = 2000 // messages that one answer looks at
	answerAudiencesMax = 4    // in one answer to a device of the own user

	ageOverhead   = 1 << 10 // at most, for the size of a resend
	answerSizeMax = resendPartsMax*resendPartSize - ageOverhead
)

// answer is the author's reply to the start of a request's Todo.
type answer struct {
	user      mls.UserHash
	recipient string
	covered   spans
	records   []*wire.ArchiveRecord
	declined  spans // the requester is notified, and stops asking
	withheld  spans // not resent, and left for another device to decide
	asking    spans // these wait for approval
	heldBack  spans // the user's reaction or vote is not resent
}

func (a *answer) empty() bool { return len(a.records)+len(a.declined) == 0 }

// answer plans the reply to the device with a signature key.
func (c *change) answer(key []byte, r *request) (answer, error) {
	responses, err := c.responseAnswer(key, r)
	if err != nil {
		return answer{}, err
	}
	a, size, scanned := answer{user: mls.UserHash(r.User), recipient: r.Recipient, covered: responses.covered}, 0, 0
	var audiences []mls.Audience
	var last uint64 // the sequence up to which the latest declined span may grow
	for seq, p := range c.messages(a.covered.without(r.Held)) {
		decision, record, err := c.verdict(seq, p, key, r)
		if err != nil {
			return a, err
		}
		size += record.SizeVT()
		overflows := record != nil && len(a.records) > 0 && size > resendPartSize-ageOverhead-4*len(a.records)
		if scanned == answerScan || len(a.declined) == noteSpansMax || len(audiences) == answerAudiencesMax || overflows {
			a.covered = r.Todo.within(1, seq-1)
			break
		}
		scanned++
		switch own := bytes.Equal(p.Sender, c.w.s.hash[:]); {
		case !own && last == seq-1:
			last = seq
		case !own:
		case decision == mls.Resend:
			a.records = append(a.records, record)
			if id := record.Message.Audience; id != nil && !slices.Contains(audiences, mls.Audience(id)) {
				audiences = append(audiences, mls.Audience(id))
			}
		case decision == mls.Ask:
			a.asking.push(seq, false)
		case p.Relayed || a.user == c.w.s.hash || c.incomplete(p.Audience): // another device may know the audience or the requester better
			a.withheld.push(seq, false)
		default:
			a.declined.push(seq, last == seq-1 && len(a.declined) > 0)
			last = seq
		}
	}
	for _, record := range responses.records {
		if a.covered.has(record.Message.Seq) {
			a.records = append(a.records, record)
		}
	}
	a.heldBack = responses.heldBack.without(everything.without(a.covered))
	a.records, err = c.withLedger(a.records, audiences)
	return a, err
}

// withLedger puts the audiences that some records name before them, unless they do not fit into an answer.
func (c *change) withLedger(records []*wire.ArchiveRecord, audiences []mls.Audience) ([]*wire.ArchiveRecord, error) {
	if len(audiences) == 0 {
		return records, nil
	}
	ledger, err := c.mls.ExportLedger(c.id, audiences...)
	head := &wire.ArchiveConversation{Conversation: bytes.Clone(c.id[:]), EncryptedSince: c.state.Since, Ledger: ledger}
	size := head.SizeVT()
	for _, record := range records {
		size += record.SizeVT() + 4
	}
	if size > answerSizeMax {
		return records, err
	}
	return slices.Insert(records, 0, &wire.ArchiveRecord{Conversation: head}), err
}

// decide is Decide for a stored message and another user's device. The message may not be the user's own or have content.
func (t *txn) decide(seq uint64, p *plaintext, key []byte, r *request) (mls.Decision, error) {
	if p.Audience == nil || len(p.Content) == 0 {
		return mls.Decline, nil
	}
	q := mls.Request{Audience: mls.Audience(p.Audience), Seq: seq, Key: key}
	if r.Direct != nil {
		q.User = mls.UserHash(r.User)
	}
	if t.pinnedLate(p, r.User) {
		q.SentAt = time.UnixMicro(p.At)
	}
	decision, err := t.mls.Decide(t.id, q)
	if errors.Is(err, mls.ErrNoUser) || errors.Is(err, mls.ErrNoGroup) {
		return mls.Decline, nil
	}
	return decision, err
}

// pinnedLate reports whether a message's audience may have a thief's key for a user. A relayed message
// got its audience when this device read it, and so with any key that was pinned after it was sent.
func (t *txn) pinnedLate(p *plaintext, user []byte) bool {
	if len(p.LateUsers) > 0 { // this device's own pins are all later
		return slices.ContainsFunc(p.LateUsers, func(late []byte) bool { return bytes.Equal(late, user) })
	}
	var pinnedAt int64
	return p.Relayed && t.get(pinnedAtKey(user), &pinnedAt) && pinnedAt > p.At
}

// allows decides about one message, with the user's approvals applied.
func (c *change) allows(seq uint64, p *plaintext, key []byte, r *request) (mls.Decision, error) {
	s := c.w.s
	if !bytes.Equal(p.Sender, s.hash[:]) || len(p.Content) == 0 || s.tooOld(p.At) || s.e.timerClock.expired(p) {
		return mls.Decline, nil
	}
	if bytes.Equal(r.User, s.hash[:]) {
		return c.mls.Decide(c.id, mls.Request{Seq: seq, Key: key, User: s.hash})
	}
	decision, err := c.decide(seq, p, key, r)
	if decision == mls.Ask && (r.Approved.has(seq) || s.e.trusting.Load()) {
		return mls.Resend, err
	}
	if decision == mls.Ask && r.Direct != nil { // a former member is not asked to approve
		return mls.Decline, err
	}
	return decision, err
}

// verdict decides about one message, and returns its record if it is to be resent.
func (c *change) verdict(seq uint64, p *plaintext, key []byte, r *request) (mls.Decision, *wire.ArchiveRecord, error) {
	decision, err := c.allows(seq, p, key, r)
	if err != nil || decision != mls.Resend {
		return decision, nil, err
	}
	m := &wire.ArchiveMessage{Seq: seq, At: p.At, Sender: p.Sender, Digest: p.Digest, Content: parseContent(p.Content)}
	m.Annotations = onlyBy(p.Sender, c.annotationRecords(seq))
	if edit, content := c.plaintext(seq, p.Edit); p.Edit != nil && content != nil {
		m.Amendments = []*wire.ArchiveAmendment{{Sender: edit.Sender, Digest: p.Edit, Content: content}}
	}
	if bytes.Equal(r.User, p.Sender) {
		m.Audience = c.sharedAudience(p)
	} else {
		var lacking []mls.UserHash
		lacking, err = c.mls.Lacking(c.id, mls.Audience(p.Audience), seq)
		m.Confirmed = !slices.Contains(lacking, mls.UserHash(r.User))
	}
	if m.SizeVT() > answerSizeMax {
		return mls.Decline, nil, err
	}
	return mls.Resend, &wire.ArchiveRecord{Message: m}, err
}

// sharedAudience returns a message's audience for another device of the user, or nil if it may have
// a thief's key. That device could not know, and would resend without asking.
func (t *txn) sharedAudience(p *plaintext) []byte {
	if len(pinTimes{}.lateUsers(t, p)) > 0 {
		return nil
	}
	return p.Audience
}

// acceptRecords stores the wanted messages of an answer. The caller has authenticated its sender's user and signature key.
func (c *change) acceptRecords(user mls.UserHash, key []byte, records []*wire.ArchiveRecord) error {
	if user == c.w.s.hash {
		return c.acceptOwn(key, records)
	}
	var filled spans
	for _, record := range records {
		c.takeResponses(user, record.Message)
		if m := record.Message; c.fillWanted(user, m) {
			filled = append(filled, span(m.Seq, m.Seq)...)
			if !m.Confirmed { // so no device of the user has shown it
				c.markUnseen(m.Seq)
			}
		}
	}
	c.found(spans(nil).with(filled))
	return nil
}

// fillWanted stores a resent message if this device has asked its sender for it, and reports whether it was missing.
func (c *change) fillWanted(user mls.UserHash, m *wire.ArchiveMessage) bool {
	x, ok := c.wanted(m.GetSeq())
	if !ok || !bytes.Equal(x.Sender, user[:]) || m.Content == nil || checkRecord(m) != nil {
		return false
	}
	// The author vouches only for their own words.
	m.Sender, m.At = x.Sender, x.At
	m.Annotations = onlyBy(x.Sender, m.Annotations)
	m.Amendments = slices.DeleteFunc(m.Amendments, func(a *wire.ArchiveAmendment) bool {
		return a.Content.Type != wire.ContentType_CONTENT_EDIT || !bytes.Equal(a.Sender, x.Sender)
	})
	dropAudiences(m)
	if x.Edit {
		c.takeEdit(m, x)
		return false
	}
	return c.fill(m)
}

// acceptOwn is acceptRecords for another device of the user. With the audiences, this device can answer other members too.
func (c *change) acceptOwn(key []byte, records []*wire.ArchiveRecord) error {
	if sibling, err := c.mls.IsSibling(key); err != nil || !sibling {
		return err
	}
	var filled spans
	for _, record := range records {
		c.takeResponses(c.w.s.hash, record.Message)
		var err error
		if head := record.Conversation; len(head.GetLedger()) > 0 && bytes.Equal(head.Conversation, c.id[:]) {
			err = c.guard(head.Ledger, func() error { return c.mls.ImportLedger(c.id, head.Ledger) })
		} else if m := record.Message; c.fillWanted(c.w.s.hash, m) {
			filled = append(filled, span(m.Seq, m.Seq)...)
			err = c.checkAudience(m.Seq)
		}
		if err != nil && !rejected(err) {
			return err
		}
	}
	filled = spans(nil).with(filled)
	if len(filled) == 0 {
		return nil
	}
	c.found(filled)
	c.recountLater(filled)
	c.reopenRequests(func(r *request) bool {
		r.uncount(filled)
		return r.Want.intersects(filled)
	})
	return nil
}

// checkAudience marks an own message as relayed if its audience is unknown here, so that this device does not decline it.
func (c *change) checkAudience(seq uint64) (err error) {
	p, _ := c.plaintext(seq, nil)
	known := false
	if p.Audience != nil {
		_, known, err = c.mls.Addressees(c.id, mls.Audience(p.Audience))
	}
	if !known {
		p.Audience, p.Relayed = nil, true
		c.keep(seq, nil, p)
	}
	return err
}
