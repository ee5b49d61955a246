package chat

import (
	"context"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/invariant"
)

// NewestRules is the highest rules version of this build.
//
// A log must replay to the same state in every later release, so apply never changes
// for existing logs. A release that changes apply adds a version, and uses the new
// behaviour only in partitions where a rules command has enabled it. Version 1 needs no
// command. docs/format/rules.md lists what each version changes.
const NewestRules = rules4

const (
	rules1 = 1
	rules2 = 2
	rules3 = 3
	rules4 = 4
)

// NewestRules implements engine.Versioned.
func (*Machine) NewestRules() uint32 { return NewestRules }

// rulesRow holds the rules version of one partition.
type rulesRow struct{ version uint32 }

var rulesKey = engine.Key{Table: tableRules}

// AppendTo implements engine.Row.
func (r *rulesRow) AppendTo(b []byte) []byte { return appendU32(append(b, rowVersion), r.version) }

func decodeRules(b []byte) (engine.Row, error) {
	d := decoder{b: b}
	v, r := d.u8(), &rulesRow{d.u32()}
	if v != rowVersion || !d.whole() || r.version < rules2 {
		return nil, fmt.Errorf("%w: invalid rules row (%d bytes, version %d)", engine.ErrCorrupt, len(b), v)
	}
	if r.version > NewestRules {
		return nil, fmt.Errorf("%w: it uses rules version %d", engine.ErrNewerRules, r.version)
	}
	return r, nil
}

func rulesOf(slot *engine.Slot) uint32 {
	if slot == nil {
		return rules1
	}
	return slot.Row().(*rulesRow).version
}

// enabled reports whether a rules version applies to the current command.
func enabled(tx *engine.Tx, version uint32) bool { return rulesOf(tx.Find(rulesKey)) >= version }

// applyRules raises the partition's rules version.
func applyRules(tx *engine.Tx, d *decoder) engine.Result {
	version := d.u32()
	switch {
	case !d.whole():
		return refuse(parley.BadRequest)
	case version > NewestRules:
		// Rejecting it would replay everything after it under the wrong rules.
		invariant.Violated("the log enables rules version %d, but this build supports up to version %d; use a newer release", version, NewestRules)
	case enabled(tx, version):
		return engine.Result{Repeat: true}
	}
	if slot := tx.Find(rulesKey); slot != nil {
		tx.Change(slot).(*rulesRow).version = version
	} else {
		tx.Insert(rulesKey, &rulesRow{version})
	}
	return engine.Result{}
}

// enableRules brings all partitions to the version in Options.Rules. If a crash
// interrupted an upgrade, it completes that upgrade whatever the option says.
func (s *Service) enableRules() error { return RaiseRules(s.life, s, s.opts.Rules) }

// readRules returns the rules version of each partition of the shard, and notes the lowest.
func (s *Service) readRules() []uint32 {
	own := s.own()
	versions := make([]uint32, own.To-own.From)
	for i := range versions {
		s.engine.View(own.From+parley.PartitionID(i), func(v *engine.View) { versions[i] = rulesOf(v.Find(rulesKey)) })
	}
	s.rules.Store(slices.Min(versions))
	return versions
}

// RaiseRules enables a rules version in a running service, unless it has that one or a
// higher. In a cluster, every member must know the version. Calls must not be concurrent.
func RaiseRules(ctx context.Context, s *Service, version int) error {
	if version < 0 || version > NewestRules {
		return fmt.Errorf("chat: rules version %d is unknown; this build has versions 1 to %d", version, NewestRules)
	}
	versions := s.readRules()
	want := max(uint32(version), slices.Max(versions))
	if err := engine.RequireRules(s.engine, want); err != nil {
		return fmt.Errorf("chat: enable rules version %d: %w", want, err)
	}
	var cmds []engine.Command
	for i, version := range versions {
		if version < want {
			cmds = append(cmds, engine.Command{Partition: s.own().From + parley.PartitionID(i), Kind: kindRules, Version: commandVersion, Body: appendU32(nil, want)})
		}
	}
	if len(cmds) > 0 {
		if err := s.appendAll(ctx, cmds); err != nil {
			return fmt.Errorf("chat: enable rules version %d: %w", want, err)
		}
	}
	s.rules.Store(want)
	return nil
}

// has reports whether a rules version is enabled in all partitions.
func (s *Service) has(version uint32) bool { return s.rules.Load() >= version }

// require rejects a feature whose rules version is not enabled.
func (s *Service) require(version uint32, feature string) error {
	switch {
	case s.has(version):
		return nil
	case uint32(s.opts.Rules) >= version:
		return parley.DiskFull // the only reason why the start could not enable it
	}
	return fmt.Errorf("%w: %s needs rules version %d, but the server is held at version %d", parley.Unsupported, feature, version, s.rules.Load())
}
