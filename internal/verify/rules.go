package verify

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/parleychat/parley"
)

// The rules versions of docs/internals/format/rules.md.
const (
	rules2      = 2
	rules3      = 3
	rules4      = 4
	rules5      = 5
	rules6      = 6
	rules7      = 7
	rules8      = 8
	rules9      = 9
	newestRules = rules9
)

// Limits of rules version 2, in bytes.
const (
	metadataMax   = 2048
	externalIDMax = 128
)

// Rules enables a rules version in a partition.
type Rules struct{ Version uint32 }

// rulesBody decodes the rules command and the commands that later versions add.
func (f *fields) rulesBody(kind uint8) any {
	switch kind {
	case 31:
		return &Rules{uint32(f.num(4))}
	case 32:
		return &Retire{f.user()}
	case 33:
		return &Evict{f.conv(), f.user()}
	case 34:
		return &Unreact{f.target()}
	case 35:
		return &Retract{f.conv(), parley.Seq(f.num(8))}
	case 36:
		b := &Ban{Conversation: f.conv(), User: f.user()}
		on := f.num(1)
		b.On, f.short = on == 1, f.short || on > 1
		if b.On && len(f.b)%16 != 0 {
			b.Until = int64(f.num(8))
			f.short = f.short || b.Until == 0
		}
		if len(f.b) > 0 {
			b.actor = f.user()
			f.require(!b.actor.IsZero())
		}
		return b
	case 43, 44, 45, 46:
		return f.keysBody(kind)
	case 92, 93:
		return f.auditBody(kind)
	case 50, 51, 52, 53, 54, 55:
		return f.encryptionBody(kind)
	case 56, 60: // withdraw and erase-device-lists
		f.next(16 + 16)
		return &Account{}
	case 81, 82, 83, 84, 85:
		return f.deletionBody(kind)
	case 70:
		return &retime{f.conv()}
	case 71:
		return f.finish()
	case 94:
		return f.fail()
	case 101:
		return &hold{f.conv(), f.user(), f.flag()}
	case 57:
		return f.note()
	case 86:
		return f.closeReport()
	case 58:
		return f.eraseNotes()
	case 59:
		return f.setDeviceList()
	}
	return f.rules3Body(kind)
}

func (b *Rules) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	if b.Version > newestRules {
		return 0, parley.Unsupported
	}
	m.rules[c.Partition] = max(m.rules[c.Partition], b.Version)
	return 0, parley.OK
}

// RulesVersion returns the rules version of a partition.
func (m *Model) RulesVersion(p parley.PartitionID) uint32 { return max(m.rules[p], 1) }

// allows reports whether a command can use what a rules version adds. For a message in a
// segment, only the version at the checkpoint is known.
func (m *Model) allows(c *Command, version uint32) bool { return m.rules[c.Partition] >= version }

// enforces reports whether a command must obey what a rules version forbids. A message in a
// segment need not, because it can be older than the upgrade.
func (m *Model) enforces(c *Command, version uint32) bool { return !m.past && m.allows(c, version) }

// textMax returns the limit in bytes of a text whose limit in version 1 is n.
func (m *Model) textMax(c *Command, n int) int {
	if m.allows(c, rules2) {
		return 4 * n
	}
	return n
}

// readRules reads the rules version that the catalogue records.
func (f *folder) readRules() error {
	store, err := f.get('m')
	if err != nil {
		return err
	}
	v, err := f.get('v')
	if err != nil {
		return err
	}
	version := uint32(1)
	if len(v) == 4 {
		version = binary.LittleEndian.Uint32(v)
	}
	if version > newestRules {
		return fmt.Errorf("the store needs rules version %d, but this build supports up to version %d; use a newer release", version, newestRules)
	}
	if f.report.Replica != nil { // only the replica that led when the rules were enabled records them
		f.report.Model.recorded = newestRules
		return nil
	}
	// The first release knows no rules versions. Format 4 is what keeps it out.
	if format := binary.LittleEndian.Uint32(store); (v != nil && version < rules2) || (v != nil) != (format == 4) {
		f.report.flaw("catalogue: invalid rules version %q for store format %d", v, format)
	}
	f.report.Model.recorded = version
	return nil
}

func (f *folder) readRulesRow(p parley.PartitionID, id [16]byte, b []byte) error {
	r, m := &fields{b: b}, f.report.Model
	v, version := r.num(1), uint32(r.num(4))
	if version >= rules7 && len(b) > 1+4 && r.num(8) == 0 {
		return errors.New("rules row has an invalid time of the upgrade")
	}
	if err := r.end(b, v); err != nil {
		return err
	}
	if id != [16]byte{} {
		return errors.New("rules row has a non-zero ID")
	}
	m.rules[p] = version
	if version < rules2 || version > m.recorded {
		return fmt.Errorf("partition %d has rules version %d, but the catalogue records version %d", p, version, m.recorded)
	}
	return nil
}
