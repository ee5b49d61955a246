package migrate

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

// blocksTogether is how many blocks one request stores. Each takes several writes.
const blocksTogether = 25

// eachUser runs a step for the users who need it. A refusal stops the run, because the step stores a restriction.
func (l *loader) eachUser(ctx context.Context, needs func(*export.User) bool, step func(context.Context, *export.User) error) error {
	return inParallel(ctx, workers, func(ctx context.Context, start func(func() error)) error {
		for u := range l.export.Users.All(nil) {
			if !needs(u) {
				continue
			}
			start(func() error {
				if err := step(ctx, u); err != nil {
					return fmt.Errorf("%s: %w", u.Where, err)
				}
				return nil
			})
		}
		return nil
	})
}

// restrictUsers precedes the conversations, so that nobody reads them while they should be suspended, or sees a hidden read mark.
func (l *loader) restrictUsers(ctx context.Context) error {
	isSuspended := func(u *export.User) bool {
		return u.Suspended && (u.SuspendedUntil.IsZero() || u.SuspendedUntil.After(time.Now()))
	}
	err := l.eachUser(ctx, isSuspended, func(ctx context.Context, u *export.User) error {
		return l.api.SuspendUserWith(ctx, u.Subject, admin.SuspendUserWithRequest{Until: u.SuspendedUntil, Reason: u.SuspensionReason})
	})
	if err != nil {
		return err
	}
	// For a user who only has blocks, the request changes nothing. It stops a run that could not store them at its end.
	hasPrivacy := func(u *export.User) bool { return u.LastSeenTo != "" || u.HideReads || len(u.Blocked) > 0 }
	return l.eachUser(ctx, hasPrivacy, func(ctx context.Context, u *export.User) error {
		return l.api.SetPrivacyAs(ctx, u.Subject, admin.SetPrivacyAsRequest{LastSeenTo: u.LastSeenTo, HideReads: u.HideReads})
	})
}

// storeBlocks follows the conversations, because a user who blocks the peer can neither write nor read there.
func (l *loader) storeBlocks(ctx context.Context) error {
	return l.eachUser(ctx, func(u *export.User) bool { return len(u.Blocked) > 0 }, func(ctx context.Context, u *export.User) error {
		for some := range slices.Chunk(u.Blocked, blocksTogether) {
			if err := l.api.SetPrivacyAs(ctx, u.Subject, admin.SetPrivacyAsRequest{Block: some}); err != nil {
				return err
			}
		}
		return nil
	})
}
