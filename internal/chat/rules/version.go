package rules

import (
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/invariant"
)

// NewestRules is the highest rules version of this build.
//
// A log must replay to the same state in every later release, so apply never changes
// for existing logs. A release that changes apply adds a version, and uses the new
// behaviour only in partitions where a rules command has enabled it. Version 1 needs no
// command. docs/internals/format/rules.md lists what each version changes.
//
// A version is frozen once a release has it, which TestReleasedRules in internal/test/compat
// checks. A new command or behaviour then needs the next number.
const NewestRules = Version9

// The rules versions.
const (
	Version1 = 1
	Version2 = 2
	Version3 = 3
	Version4 = 4
	Version5 = 5
	Version6 = 6
	Version7 = 7
	Version8 = 8
	Version9 = 9
)

// NewestRules implements engine.Versioned.
func (*Machine) NewestRules() uint32 { return NewestRules }

// rulesRow holds the rules version of one partition.
type rulesRow struct {
	version  uint32
	upgraded int64 // see UpgradedTo7
}

// VersionKey is the key of the row with a partition's rules version.
var VersionKey = engine.Key{Table: tableRules}

// AppendTo implements engine.Row.
func (r *rulesRow) AppendTo(b []byte) []byte {
	b = AppendU32(append(b, rowVersion), r.version)
	if r.upgraded != 0 {
		b = AppendU64(b, uint64(r.upgraded))
	}
	return b
}

func decodeRules(b []byte) (engine.Row, error) {
	d := Decoder{Rest: b}
	v, r := d.U8(), &rulesRow{version: d.U32()}
	if r.version >= Version7 && len(d.Rest) > 0 {
		r.upgraded = int64(d.U64())
		d.Bad = d.Bad || r.upgraded == 0
	}
	if v != rowVersion || !d.Whole() || r.version < Version2 {
		return nil, fmt.Errorf("%w: invalid rules row (%d bytes, version %d)", engine.ErrCorrupt, len(b), v)
	}
	if r.version > NewestRules {
		return nil, fmt.Errorf("%w: it uses rules version %d", engine.ErrNewerRules, r.version)
	}
	return r, nil
}

// VersionOf returns the rules version in the row at VersionKey, which may be nil.
func VersionOf(slot *engine.Slot) uint32 {
	if slot == nil {
		return Version1
	}
	return slot.Row().(*rulesRow).version
}

// UpgradedTo7 returns when the row at VersionKey was raised to Version7 or beyond. It is 0 if the row began there, or is still below.
func UpgradedTo7(slot *engine.Slot) int64 {
	if slot == nil {
		return 0
	}
	return slot.Row().(*rulesRow).upgraded
}

// enabled reports whether a rules version applies to the current command.
func enabled(tx *engine.Tx, version uint32) bool { return VersionOf(tx.Find(VersionKey)) >= version }

// raiseRules raises the partition's rules version.
func (*Machine) raiseRules(tx *engine.Tx, _ *engine.Command, d Decoder) engine.Result {
	version := d.U32()
	switch {
	case !d.Whole():
		return refuse(parley.BadRequest)
	case version > NewestRules:
		// Rejecting it would replay everything after it under the wrong rules.
		invariant.Violated("the log enables rules version %d, but this build supports up to version %d; use a newer release",
			version, NewestRules)
	case enabled(tx, version):
		return engine.Result{Repeat: true}
	}
	if slot := tx.Find(VersionKey); slot != nil {
		row := tx.Change(slot).(*rulesRow)
		if row.version < Version7 && version >= Version7 {
			row.upgraded = tx.Time()
		}
		row.version = version
	} else {
		tx.Insert(VersionKey, &rulesRow{version: version})
	}
	return engine.Result{}
}
