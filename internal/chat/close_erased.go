package chat

import (
	"context"
	"errors"
	"io/fs"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// closeErased closes the direct conversations that rules version 1 left open when it erased a user.
// It precedes the commands of an upgrade, so that an interrupted one runs it again.
func (s *Service) closeErased(ctx context.Context) error {
	return s.eachErasure(func(e parley.Erasure) error {
		if !s.foreign(e.User) { // a restore erases its users later, and in full
			if _, exists := s.Subject(e.User); exists {
				return nil
			}
		}
		list, err := s.engine.Conversations(ctx, e.User)
		if err != nil {
			return err
		}
		var cmds []engine.Command
		for _, l := range list {
			c, p := l.Conversation, s.engine.Partition(e.Tenant, l.Conversation)
			if c.IsDirect() && !l.Left && s.own().Has(p) {
				raise := engine.Command{Partition: p, Version: rules.CommandVersion}
				evict := raise
				raise.Kind, raise.Body = rules.KindRules, rules.AppendU32(nil, rules.Version2) // evict needs it
				evict.Kind, evict.Tenant, evict.Body = rules.KindEvict, e.Tenant, rules.AppendActor(nil, c, e.User)
				cmds = append(cmds, raise, evict)
			}
		}
		return s.appendSome(ctx, cmds)
	})
}

// eachErasure calls f for what Service.list has recorded, until it fails.
func (s *Service) eachErasure(f func(parley.Erasure) error) error {
	const prefix, page = parley.ErasuresFolder + "/", 1000
	names, err := s.fs.List(s.fs.PathJoin(s.dir, parley.ErasuresFolder))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for after, more := "", engine.ReplicaOf(s.engine) != nil; more; {
		values, err := engine.ValuesOf(s.engine).List(prefix, after, page)
		if err != nil {
			return err
		}
		for _, v := range values {
			names, after = append(names, strings.TrimPrefix(v.Key, prefix)), v.Key
		}
		more = len(values) == page
	}
	for _, name := range names {
		if e, err := parley.ParseErasure(name); err == nil {
			if err := f(e); err != nil {
				return err
			}
		}
	}
	return nil
}
