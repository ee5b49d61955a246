package e2ee

import (
	"bytes"
	"slices"

	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/wire"
)

// pinTimes caches, for each audience, when this device pinned the keys of its users. It lasts for one transaction.
type pinTimes map[mls.Audience][]pinTime

type pinTime struct {
	user []byte
	at   int64
}

// lateUsers returns the users for whom pinnedLate holds. A device that imports the message cannot tell that itself.
func (pins pinTimes) lateUsers(t *txn, p *plaintext) (late [][]byte) {
	if !p.Relayed || p.Audience == nil || len(p.LateUsers) > 0 {
		return p.LateUsers
	}
	audience := mls.Audience(p.Audience)
	if pins[audience] == nil {
		users, _, err := t.mls.Addressees(t.id, audience)
		t.fail(err)
		pins[audience] = make([]pinTime, len(users))
		for i, user := range users {
			pins[audience][i].user = user[:]
			t.get(pinnedAtKey(user[:]), &pins[audience][i].at)
		}
	}
	for _, pin := range pins[audience] {
		if pin.at > p.At {
			late = append(late, pin.user)
		}
	}
	return late
}

// pinsImportedKey has the server's time at which this device last merged an archive's pins into its own.
var pinsImportedKey = []byte("account/pins-imported")

// predatesImport reports whether an archive has brought pins since a time. What another device of the user sent then gets
// no audience when it is read, because an imported key may be a thief's. The archive can supply the audience.
func (t *txn) predatesImport(at int64) bool {
	var imported int64
	return t.get(pinsImportedKey, &imported) && at < imported
}

// takeAudience gives an own message the audience of its record. Without one, this device must not decline the message.
func (p *plaintext) takeAudience(m *wire.ArchiveMessage) {
	if len(m.Audience) == 0 {
		p.Relayed = true
		return
	}
	p.Audience, p.LateUsers, p.Relayed = m.Audience, m.LateUsers, len(m.LateUsers) > 0
}

// importAudiences adds an archive's audiences to the user's message and responses, if a resend brought those without one.
func (c *change) importAudiences(m *wire.ArchiveMessage) {
	if p := c.unaddressed(m.Seq, nil, m.Sender, m.Audience); p != nil && bytes.Equal(p.Digest, m.Digest) {
		_, known, err := c.mls.Addressees(c.id, mls.Audience(m.Audience))
		c.fail(err)
		if known { // otherwise this device would decline what another can resend
			p.takeAudience(m)
			c.keep(m.Seq, nil, p)
		}
	}
	for _, a := range slices.Concat(m.Amendments, m.Annotations) {
		if p := c.unaddressed(m.Seq, a.Digest, a.Sender, a.Audience); p != nil {
			p.Audience = a.Audience
			c.keep(m.Seq, a.Digest, p)
		}
	}
}

// unaddressed returns a stored record that lacks an audience, if the archive has one and both say that it is the user's.
func (c *change) unaddressed(seq uint64, amendment, sender, audience []byte) *plaintext {
	if len(audience) == 0 || !bytes.Equal(sender, c.w.s.hash[:]) {
		return nil
	}
	p, content := c.plaintext(seq, amendment)
	if content == nil || len(p.Audience) > 0 || !bytes.Equal(p.Sender, sender) {
		return nil
	}
	return p
}

// dropAudiences removes the audiences from the responses in a resend. Only an archive may supply them.
func dropAudiences(m *wire.ArchiveMessage) {
	for _, a := range slices.Concat(m.Amendments, m.Annotations) {
		a.Audience = nil
	}
}
