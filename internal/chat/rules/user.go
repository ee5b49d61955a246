package rules

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// SubjectMax bounds a token's subject, in bytes.
const SubjectMax = 128

// SubjectKey returns the key of a Subject row.
// A user has two rows, one leading from the subject to the id and one back. A
// command changes one partition, so both lie in the same: the id is drawn until
// it falls where the subject's hash does. Neither place depends on the tenant,
// for the hash holds it and an id is one of all tenants'.
func SubjectKey(tenant parley.TenantID, subject string) engine.Key {
	in := make([]byte, 0, 4+SubjectMax)
	in = binary.LittleEndian.AppendUint32(in, uint32(tenant))
	sum := sha256.Sum256(append(in, subject...))
	return engine.Key{Table: tableSubject, A: [16]byte(sum[:16])}
}

// UserKey returns the key of a User row.
func UserKey(u parley.UserID) engine.Key { return engine.Key{Table: TableUser, A: u} }

// user gives a subject its id. A second command for it finds the first one's.
func (m *Machine) user(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, text := d.User(), d.Text()
	if !d.Whole() || text == "" {
		return refuse(parley.BadRequest)
	}
	key := SubjectKey(c.Tenant, text)
	if !tx.Owns(parley.DefaultTenant, key.A) || !tx.Owns(parley.DefaultTenant, id) {
		return refuse(parley.BadRequest)
	}
	if tx.Find(key) != nil {
		return engine.Result{Repeat: true}
	}
	if tx.Find(UserKey(id)) != nil {
		return refuse(parley.AlreadyExists)
	}
	tx.Insert(key, &Subject{ID: id})
	tx.Insert(UserKey(id), &User{Tenant: c.Tenant, Created: tx.Time(), Subject: text})
	m.created.user(c.Partition, c.Tenant, id)
	emitUser(tx, UserCreated, c.Tenant, id)
	return engine.Result{}
}

// erase removes the rows of a user. One who is not there is erased already.
func (m *Machine) erase(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	u := d.User()
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	at := tx.Find(UserKey(u))
	if at == nil {
		return engine.Result{Repeat: true}
	}
	was := at.Row().(*User)
	if was.Tenant != c.Tenant {
		return refuse(parley.BadRequest)
	}
	if s := tx.Find(SubjectKey(was.Tenant, was.Subject)); s != nil && s.Row().(*Subject).ID == u {
		tx.Remove(s)
	}
	if s := tx.Find(accountKey(u)); s != nil {
		tx.Remove(s)
	}
	if s := tx.Find(KeyRingKey(u)); s != nil {
		tx.Remove(s)
	}
	tx.Remove(at)
	m.renamed.of(c.Partition).Add(1)
	return engine.Result{}
}
