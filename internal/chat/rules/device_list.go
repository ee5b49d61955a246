package rules

import (
	"bytes"
	"crypto/sha256"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// A user's signed device lists are the messages of a row on disk, so that they can be erased. The
// version of a list is its sequence. docs/internals/format/keys.md specifies the row and the commands.

// rowDeviceLists starts the row. The SHA-256 of the newest list follows, unless the lists are erased.
const rowDeviceLists = 'l'

// DeviceListMax limits a device list, in bytes. It is part of the rules, so it never changes.
const DeviceListMax = 4 << 10

// deviceListHeaderSize is what remains of an erased list: the row's ID and the user.
const deviceListHeaderSize = 16 + 16

// DeviceListsOf names the row of a user's device lists. It is stored in the user's partition.
func DeviceListsOf(u parley.UserID) parley.ConversationID {
	return CompanionID(rowDeviceLists, parley.ConversationID{}, u)
}

func checkDeviceLists(row []byte) error {
	if len(row) != 1 && len(row) != 1+sha256.Size {
		return fmt.Errorf("%w: invalid device list row (%d bytes)", engine.ErrCorrupt, len(row))
	}
	return nil
}

// DeviceListVersion returns the version of the newest list in a row, or 0 if the row is nil or erased.
func DeviceListVersion(at *engine.Conversation) uint64 {
	if at == nil || len(at.Row()) == 1 {
		return 0
	}
	return uint64(at.Last())
}

// AppendDeviceList appends the body of the command that replaces the list with a version.
func AppendDeviceList(b []byte, u parley.UserID, replaces uint64, list []byte) []byte {
	return append(AppendU64(AppendActor(b, DeviceListsOf(u), u), replaces), list...)
}

// DeviceList reads what AppendDeviceList wrote. The list aliases the decoder's bytes.
func (d *Decoder) DeviceList() (u parley.UserID, replaces uint64, list []byte) {
	id := d.Conversation()
	u, replaces, list = d.User(), d.U64(), d.take(len(d.Rest))
	d.Bad = d.Bad || id != DeviceListsOf(u) || len(list) == 0 || len(list) > DeviceListMax
	return u, replaces, list
}

func (*Machine) setDeviceList(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	u, replaces, list := d.DeviceList()
	if d.Bad || !known(tx, c, u) {
		return refuse(parley.BadRequest)
	}
	id, sum := DeviceListsOf(u), sha256.Sum256(list)
	at := tx.Conversation(id)
	switch {
	case retired(tx, u):
		return refuse(parley.Revoked)
	case at != nil && bytes.Equal(at.Row()[1:], sum[:]):
		return engine.Result{Repeat: true}
	case replaces != DeviceListVersion(at):
		return refuse(parley.StaleEpoch)
	case at == nil:
		at = tx.Create(id, []byte{rowDeviceLists})
	}
	copy(tx.Resize(at, 1+len(sum))[1:], sum[:])
	tx.Link(at, 0)
	return engine.Result{}
}

func (*Machine) eraseDeviceLists(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, u := d.Conversation(), d.User()
	if !d.Whole() || id != DeviceListsOf(u) {
		return refuse(parley.BadRequest)
	}
	at := tx.Conversation(id)
	if DeviceListVersion(at) == 0 || !known(tx, c, u) {
		return engine.Result{Repeat: true}
	}
	tx.Resize(at, 1)
	tx.Erase(at, parley.SeqRange{From: 1, To: at.Last()})
	return engine.Result{}
}
