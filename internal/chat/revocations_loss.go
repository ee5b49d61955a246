package chat

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/logend"
)

// repeatAfterLoss repeats the erasures and revocations that an accepted loss of log records has undone. Open calls it,
// so nobody is served before. Every step can be done twice, and logend.LossFile stays until all of them are durable.
func (s *Service) repeatAfterLoss(ctx context.Context) error {
	since, pending, err := logend.ReadLoss(s.fs, s.dir)
	if err != nil || !pending {
		return err
	}
	// The list has these entries already. With new timestamps, the first half of an interrupted run would override the second.
	s.revocations.paused = true
	defer func() { s.revocations.paused = false }()

	var users []parley.Erasure
	erased := make(map[[16]byte]bool)
	err = s.eachErasure(func(e parley.Erasure) error {
		users = append(users, e)
		erased[e.User] = true
		return nil
	})
	if err != nil {
		return err
	}
	entries, undone, err := revocation.OnRecord(s.fs, s.dir, since)
	if err != nil {
		return err
	}
	if _, _, err := RevokeAgain(ctx, s, revocation.Holds(entries, true), time.UnixMicro(since)); err != nil {
		return err
	}
	if err := s.EraseAgain(ctx, users, nil); err != nil {
		return err
	}
	entries = slices.DeleteFunc(entries, func(e revocation.Entry) bool { return e.Obsolete(erased) })
	n, lost, err := RevokeAgain(ctx, s, entries, time.UnixMicro(since))
	for _, what := range append(undone, lost...) {
		// The decision is in the message, because the log limits how often one message is repeated.
		s.logger().Warn(fmt.Sprint("undone by the accepted loss: ", what))
	}
	if err != nil {
		return err
	}
	// Another loss must not take the repeats: it would look only for entries that are newer than this start.
	if err := s.engine.Checkpoint(ctx); err != nil {
		return err
	}
	s.logger().Info("repeated the erasures and revocations after an accepted loss", "revocations_repeated", n)
	if err := s.fs.Remove(s.fs.PathJoin(s.dir, logend.LossFile)); err != nil {
		return err
	}
	return durable.SyncDir(s.fs, s.dir)
}
