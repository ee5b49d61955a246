package verify

import (
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
)

// userRow is a user's row.
type userRow struct {
	partition parley.PartitionID
	tenant    parley.TenantID
	created   int64
	subject   string
	retired   bool
	suspended bool
	until     int64 // of the suspension
}

func decodeUserRow(b []byte) (userRow, error) {
	f := &fields{b: b}
	v := f.num(1)
	u := userRow{tenant: parley.TenantID(f.num(4)), created: int64(f.num(8)), subject: f.text()}
	if len(f.b) > 0 && f.b[0] >= 1 && f.b[0] <= 3 {
		u.retired, u.suspended, f.b = f.b[0]&1 != 0, f.b[0]&2 != 0, f.b[1:]
	}
	if u.suspended {
		u.until, _ = f.suspensionTerms()
	}
	return u, f.end(b, v)
}

// subjectRow leads from a subject's hash to a user.
type subjectRow struct {
	partition parley.PartitionID
	user      parley.UserID
}

func decodeSubjectRow(b []byte) (subjectRow, error) {
	f := &fields{b: b}
	v := f.num(1)
	s := subjectRow{user: f.user()}
	return s, f.end(b, v)
}

func decodeSettingsRow(b []byte) (Settings, error) {
	f := &fields{b: b}
	v := f.num(1)
	s := *f.settings()
	return s, f.end(b, v)
}

// accountRow is what a user shows of himself, and his devices.
type accountRow struct {
	partition parley.PartitionID
	pushes    int // devices with a push address
	revoked   int // up to 32, and from rules version 8 up to 255
	devices   map[[16]byte]bool
	metadata  bool
	service   bool
	topics    bool // some push address has an APNs topic
	dated     bool // it has the time of the token that gave the name
}

// decodeAccountRow holds an account to its bounds.
func decodeAccountRow(b []byte) (accountRow, error) {
	f := &fields{b: b}
	v, privacy, name := f.num(1), f.num(1)&^0x80, f.text() // the top bit hides what he has read
	picture := f.next(int(f.num(2)))
	metadata, service := privacy&0x40 != 0, privacy&0x20 != 0
	if len(picture) == 0 {
		privacy &^= 0x10 // with the name, it says whether a picture was removed
	}
	if privacy &^= 0x60; metadata {
		if n := len(f.longText()); n == 0 || n > metadataMax {
			return accountRow{}, fmt.Errorf("invalid metadata length %d", n)
		}
	}
	dated := privacy&0x08 != 0
	privacy &^= 0x08
	if dated && int64(f.num(8)) <= 0 {
		return accountRow{}, errors.New("the time of the name's token is not positive")
	}
	named := 0
	ids := make(map[[16]byte]bool)
	for range f.num(1) {
		id := [16]byte(f.next(16))
		if id != [16]byte{} {
			named++
		}
		if ids[id] && !f.short {
			return accountRow{}, fmt.Errorf("device %x is listed twice", id)
		}
		ids[id] = true
		if len(f.text()) > 64 || len(f.text()) > 32 {
			return accountRow{}, errors.New("device name or platform is too long")
		}
		f.next(8 + 8 + 8 + 16 + 8)
	}
	shut := f.num(1)
	for range shut {
		f.next(16 + 16 + 8)
	}
	if privacy > 2 || len(name) > 400 || len(picture) > 512 || named > 16 {
		return accountRow{}, fmt.Errorf("account exceeds a limit (privacy %d, %d-byte name, %d-byte picture, %d devices, %d revoked)", privacy, len(name), len(picture), named, shut)
	}
	f.next(8) // when a device that is forgotten was there last
	blocked := f.users()
	rises := slices.IsSortedFunc(blocked, func(a, b parley.UserID) int { return slices.Compare(a[:], b[:]) })
	if !rises || len(blocked) > 1000 {
		return accountRow{}, fmt.Errorf("invalid block list (%d users, sorted=%v)", len(blocked), rises)
	}
	pushes, topics, err := f.pushAddresses(len(ids))
	if err != nil {
		return accountRow{}, err
	}
	return accountRow{pushes: pushes, topics: topics, revoked: int(shut), devices: ids, metadata: metadata, service: service, dated: dated}, f.end(b, v)
}

// decodeBeatsRow holds the epochs of server processes to their order.
func decodeBeatsRow(b []byte) error {
	f := &fields{b: b}
	v, n, before := f.num(1), f.num(1), uint64(0)
	for range n {
		epoch := f.num(8)
		f.num(8)
		if epoch <= before && !f.short {
			return fmt.Errorf("epoch %d is out of order after %d", epoch, before)
		}
		before = epoch
	}
	if n < 1 || n > 64 {
		return fmt.Errorf("invalid epoch count %d", n)
	}
	return f.end(b, v)
}
