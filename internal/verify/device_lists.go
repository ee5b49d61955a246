package verify

import (
	"crypto/sha256"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/segment"
)

// This file checks the device lists of docs/internals/format/keys.md. Like the other commands of the key
// directory, theirs are decoded but not decided.

const (
	isDeviceLists = 'l'
	deviceListMax = 4096
)

// setDeviceList is the command that stores a list. It is a message of its user's row of lists.
type setDeviceList struct {
	Account
	row    parley.ConversationID
	user   parley.UserID
	erased bool // only the fields above are left

	replaces uint64
	digest   [sha256.Size]byte
}

func (f *fields) setDeviceList() *setDeviceList {
	l := &setDeviceList{row: f.conv(), user: f.user(), replaces: f.num(8)}
	list := f.next(len(f.b))
	l.digest, f.short = sha256.Sum256(list), f.short || len(list) == 0 || len(list) > deviceListMax
	return l
}

// foldDeviceList keeps a user's newest list.
func (f *folder) foldDeviceList(n int, m *segment.Placed, l *setDeviceList) {
	x := f.companion(m.Conversation, m.Partition)
	x.judged, x.edits = true, append(x.edits, edit{})
	f.keys.lists[m.Conversation] = l
	id, home := companionID(isDeviceLists, parley.ConversationID{}, l.user), partitionOf(f.report.Partitions, 0, l.user)
	if m.Conversation != id || l.row != id || m.Partition != home {
		f.report.flaw("%v/%d: %s stores a device list of user %v in the wrong place", m.Conversation, m.Seq, f.name(n), l.user)
	}
	replacesOther := l.replaces != 0 && l.replaces+1 != uint64(m.Seq)
	if int(m.Seq) != len(x.edits) || m.Ordinal != 0 || replacesOther {
		f.report.flaw("%v: device list %d in %s has sequence %d and ordinal %d, and replaces version %d",
			m.Conversation, len(x.edits), f.name(n), m.Seq, m.Ordinal, l.replaces)
	}
}

// checkDeviceLists compares each row of lists with its newest list.
func (f *folder) checkDeviceLists() {
	for id, l := range f.keys.lists {
		row := string(f.companions[id].row)
		if row != string(isDeviceLists) && (l.erased || row != string(isDeviceLists)+string(l.digest[:])) {
			f.report.flaw("%v: the row of the device lists of user %v does not match the newest list", id, l.user)
		}
	}
}
