package mls

import (
	"time"

	"github.com/parleychat/parley"
)

// DeviceScope is the scope of the records that belong to no conversation. Load it first.
var DeviceScope parley.ConversationID

// UserHash identifies a user in credentials.
type UserHash [16]byte

// Record is a piece of stored state. It contains secrets.
type Record struct {
	Scope parley.ConversationID
	Key   string // ASCII
	Value []byte // nil if the record is deleted
}

// Leaf is a device and its public signature key.
type Leaf struct {
	User   UserHash
	Device parley.DeviceID
	Key    []byte
}

func (f *fields) leaf() Leaf { return Leaf{User: f.id(), Device: f.id(), Key: f.bytes()} }

// Load makes a scope usable, given all its stored records: none if it is new. It ignores
// Record.Scope, and returns ErrState if the scope is already loaded.
func (m *Instance) Load(scope parley.ConversationID, records []Record) error {
	args := [][]byte{number(uint64(len(records)))}
	for _, r := range records {
		args = append(args, []byte(r.Key), r.Value)
	}
	_, err := m.call("load", scope, time.Time{}, args...)
	return err
}

// Unload frees a scope's memory, if it is loaded. Changes that were not flushed are lost.
func (m *Instance) Unload(scope parley.ConversationID) error {
	_, err := m.call("unload", scope, time.Time{})
	return err
}

// Flush returns the records of all scopes that were changed or deleted since the last Flush.
// Store them in one transaction. If that fails, discard the Instance.
func (m *Instance) Flush() ([]Record, error) {
	f, err := m.call("flush", DeviceScope, time.Time{})
	var records []Record
	for f.more() {
		records = append(records, Record{Scope: f.id(), Key: string(f.bytes()), Value: f.bytes()})
	}
	return records, err
}

// CreateDevice generates the device's signature key and returns the public half. It returns
// ErrState if there already is one: to start again, delete the records of all scopes.
func (m *Instance) CreateDevice(user string, device parley.DeviceID) ([]byte, error) {
	f, err := m.call("create_device", DeviceScope, time.Time{}, []byte(user), device[:])
	return f.bytes(), err
}

// Device returns this device. Its Key is nil before CreateDevice.
func (m *Instance) Device() (Leaf, error) {
	f, err := m.call("device", DeviceScope, time.Time{})
	return f.leaf(), err
}

// KeyPackages generates up to 200 key packages, valid for 90 days from an hour before now.
// It also deletes the secrets of packages that expired more than 30 days ago.
func (m *Instance) KeyPackages(n int, lastResort bool, now time.Time) ([][]byte, error) {
	f, err := m.call("key_packages", DeviceScope, now, number(uint64(n)), flag(lastResort))
	return list(f, f.bytes), err
}

// UserHash returns the hash of a user's name. It needs no scope.
func (m *Instance) UserHash(user string) (UserHash, error) {
	f, err := m.call("user_hash", DeviceScope, time.Time{}, []byte(user))
	return f.id(), err
}

// Digest returns the first 16 bytes of a ciphertext's SHA-256. It needs no scope.
func (m *Instance) Digest(ciphertext []byte) ([16]byte, error) {
	f, err := m.call("digest", DeviceScope, time.Time{}, ciphertext)
	return f.id(), err
}

// Header returns the group ID and epoch that a ciphertext claims. It needs no scope.
func (m *Instance) Header(ciphertext []byte) (group []byte, epoch uint64, err error) {
	f, err := m.call("header", DeviceScope, time.Time{}, ciphertext)
	return f.bytes(), f.number(), err
}
