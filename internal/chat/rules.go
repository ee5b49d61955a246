package chat

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// OldestRules is the lowest rules version under which a Service serves. Open and Lead enable it, so
// only what a later version adds needs has or require.
const OldestRules = rules.Version9

// CheckRules checks a value for Options.Rules.
func CheckRules(version int) error {
	switch {
	case version < 0 || version > NewestRules:
		return fmt.Errorf("--rules-version (%d) is unknown; the newest version of this release is %d", version, NewestRules)
	case version != 0 && version < OldestRules:
		return fmt.Errorf("--rules-version (%d) is below %d, the oldest version that this release serves; remove the setting, "+
			"which rules out a rollback to a release before 0.7.0. "+
			"In a running cluster, first remove it from every node on release 0.7.0, then upgrade", version, OldestRules)
	}
	return nil
}

// enableRules brings all partitions to the version in Options.Rules. If a crash
// interrupted an upgrade, it completes that upgrade whatever the option says.
func (s *Service) enableRules() error {
	err := RaiseRules(s.life, s, cmp.Or(s.opts.Rules, OldestRules))
	s.warnIfRulesExceed(s.opts.Rules)
	return err
}

// warnIfRulesExceed tells an operator who holds a version that it is too late for a rollback.
func (s *Service) warnIfRulesExceed(held int) {
	if enabled := int(s.rules.Load()); held != 0 && enabled > held {
		s.logger().Warn("a newer rules version is already enabled; releases without it cannot open the store", "enabled", enabled, "held", held)
	}
}

func (s *Service) logger() *slog.Logger { return cmp.Or(s.opts.Engine.Logger, slog.Default()) }

// readRules returns the rules version of each partition of the shard, and notes the lowest.
func (s *Service) readRules() []uint32 {
	own := s.own()
	versions := make([]uint32, own.To-own.From)
	for i := range versions {
		s.engine.View(own.From+parley.PartitionID(i), func(v *engine.View) { versions[i] = rules.VersionOf(v.Find(rules.VersionKey)) })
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
	var cmds []engine.Command
	for i, version := range versions {
		if version < want {
			cmds = append(cmds, engine.Command{
				Partition: s.own().From + parley.PartitionID(i),
				Kind:      rules.KindRules,
				Version:   rules.CommandVersion,
				Body:      rules.AppendU32(nil, want),
			})
		}
	}
	if len(cmds) > 0 { // after a refusal, the previous release must still open the store
		if err := s.engine.Admits(cmds...); err != nil {
			return fmt.Errorf("chat: enable rules version %d: %w", want, err)
		}
	}
	if err := engine.RequireRules(s.engine, want); err != nil {
		return fmt.Errorf("chat: enable rules version %d: %w", want, err)
	}
	if want >= rules.Version2 && slices.Min(versions) < want {
		if err := s.closeErased(ctx); err != nil {
			return fmt.Errorf("chat: enable rules version %d: close the conversations of erased users: %w", want, err)
		}
	}
	if len(cmds) > 0 {
		if err := s.appendAll(ctx, cmds); err != nil {
			return fmt.Errorf("chat: enable rules version %d: %w", want, err)
		}
		if before := slices.Min(versions); before > rules.Version1 { // every new store starts there
			s.logger().Info("rules version enabled", "enabled", want, "before", before)
		}
	}
	s.rules.Store(want)
	return nil
}

// has reports whether a rules version is enabled in all partitions.
func (s *Service) has(version uint32) bool { return s.rules.Load() >= version }

// require rejects a feature whose rules version, which is above OldestRules, is not enabled.
func (s *Service) require(version uint32, feature string) error {
	switch {
	case s.has(version):
		return nil
	case uint32(s.opts.Rules) >= version:
		return parley.DiskFull // the only reason why the start could not enable it
	}
	return fmt.Errorf("%w: %s needs rules version %d, but the server is held at version %d",
		parley.Unsupported, feature, version, s.rules.Load())
}
