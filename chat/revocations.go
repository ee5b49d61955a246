package chat

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/durable"
	"github.com/parleychat/parley/internal/rules"
)

// revocationList adds to the list that backups upload; see package revocation.
type revocationList struct {
	mu     sync.Mutex                // guards below, and the file
	last   int64                     // the time of the newest entry
	listed map[revocation.Entry]bool // recent entries, without their times
	synced bool                      // the file's directory entry is durable
}

// listedMax limits revocationList.listed.
const listedMax = 4096

// revocationOf returns the entry for a command that apply has accepted, if it needs one.
func revocationOf(c *engine.Command) (e revocation.Entry, ok bool) {
	target := 16
	switch b := c.Body; c.Kind {
	case rules.KindRevoke:
		e.Kind = revocation.Device
	case rules.KindWithdraw:
		e.Kind = revocation.Logout
	case rules.KindBlock:
		e.Kind = [...]revocation.Kind{revocation.Unblock, revocation.Block}[b[32]]
	case rules.KindBan:
		e.Kind = [...]revocation.Kind{revocation.Unban, revocation.Ban}[b[32]]
	case rules.KindSuspend:
		kind := [...]revocation.Kind{revocation.Reinstatement, revocation.Suspension}[b[16]]
		return revocation.Entry{Tenant: c.Tenant, Kind: kind, Of: [16]byte(b)}, true
	case rules.KindDeleteConversation:
		e = revocation.Entry{Tenant: c.Tenant, Kind: revocation.Deletion, Of: [16]byte(b)}
		copy(e.Target[:], b[16:])
		return e, true
	case rules.KindUninvite:
		e.Kind, target = revocation.Invitation, 32
	case rules.KindRemove:
		if parley.UserID(b[16:]) == parley.UserID(b[32:]) { // the member left
			return e, false
		}
		e.Kind, target = revocation.Removal, 32
	default:
		return e, false
	}
	e.Tenant, e.Of, e.Target = c.Tenant, [16]byte(c.Body), [16]byte(c.Body[target:])
	return e, true
}

// listRevocation adds the entry for an accepted command before that is acknowledged. It cannot come
// first, because only apply checks permissions. A repeat adds it again unless this service knows
// that it is there, because the first attempt may have ended in between.
func (s *Service) listRevocation(ctx context.Context, c *engine.Command, repeat bool) error {
	e, ok := revocationOf(c)
	if !ok || s.opts.Engine.Restoring {
		return nil
	}
	key, l := e, &s.revocations
	s.engine.View(c.Partition, func(v *engine.View) {
		e.At = v.Time()
		if a := rules.AccountOf(v, e.Of); e.Kind == revocation.Device && a != nil {
			for _, r := range a.Revoked {
				if r.ID == e.Target {
					e.Token, e.TokenExpires = r.Token, r.Expires
				}
			}
		}
	})
	if !l.begin(key, repeat, &e.At) {
		return nil
	}
	if engine.ReplicaOf(s.engine) != nil {
		if err := engine.ValuesOf(s.engine).Set(ctx, engine.Value{Key: revocation.Prefix + e.String(), Value: []byte{}}); err != nil {
			return err
		}
	} else if err := l.write(s.fs, s.dir, e.String()); err != nil {
		return fmt.Errorf("%w: record the change for backups: %w", parley.Unavailable, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.listed == nil || len(l.listed) == listedMax {
		l.listed = make(map[revocation.Entry]bool)
	}
	l.listed[key] = true
	return nil
}

// begin reports whether an entry must be added. It raises the entry's time above that of the
// previous one, so that they sort in order while timestamps stand still.
func (l *revocationList) begin(key revocation.Entry, repeat bool, at *int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if repeat && l.listed[key] {
		return false
	}
	delete(l.listed, key)
	if *at <= l.last && l.last-*at < listedMax { // a larger step back is a repair of the timestamps
		*at = l.last + 1
	}
	l.last = *at
	return true
}

// write appends a line. The line break comes first, to end a line that a crash has torn.
func (l *revocationList) write(fs vfs.FS, dir, line string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	f, err := fs.OpenReadWrite(fs.PathJoin(dir, revocation.File), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil {
		_, err = f.WriteAt([]byte("\n"+line), info.Size())
	}
	err = errors.Join(err, f.Sync(), f.Close())
	if err == nil && !l.synced {
		err = durable.SyncDir(fs, dir)
		l.synced = err == nil
	}
	return err
}
