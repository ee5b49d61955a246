package media

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
)

// Hold says that a report needs a file as evidence, even if no message shows it any more.
type Hold struct {
	Report  parley.Seq `json:"report"`
	Message parley.Seq `json:"message"` // in the file's conversation
	Sent    time.Time  `json:"sent"`    // when the message was stored
}

// holdsMax limits the holds of a file. The oldest and the newest stay, so that neither earlier nor later reports displace all others.
const holdsMax = 32

// ErrHeld is what a Shown returns to Release and Sweep for a file that only a Hold keeps. From then on no message can claim
// the file, only the tickets of DownloadHeld fetch it, and each sweep asks again.
var ErrHeld = errors.New("media: only a report keeps the file")

// Hold adds a hold to a file's record. The file counts against the daily quota of account, as an upload would.
// If the quota cannot be checked, the file is held, and that error is returned.
func (f *Folder) Hold(id parley.MediaID, h Hold, account parley.UserID) error {
	r, err := f.Find(id)
	if err != nil {
		return err
	}
	uncharged := f.charge(&File{Tenant: r.Tenant, By: account, Size: r.Size})
	if errors.Is(uncharged, parley.OverQuota) {
		return uncharged
	}
	err = f.changeRecord(id, func(r *Record) {
		if len(r.Holds) >= holdsMax {
			r.Holds = slices.Delete(r.Holds, holdsMax/2, holdsMax/2+1)
		}
		r.Holds = append(r.Holds, h)
	})
	return errors.Join(err, uncharged)
}

// DownloadHeld is Download for a moderator; see ErrHeld.
func (f *Folder) DownloadHeld(id parley.MediaID) Ticket {
	return f.key.ticket(&grant{verb: toFetch, held: true, media: id, expires: f.opts.Now().Add(fetchTime).Unix()})
}

// withhold takes the place of remove after ErrHeld. Like it, it leaves a file alone that was claimed since r was read.
func (f *Folder) withhold(r *Record) error {
	if r.withheld {
		return nil
	}
	err := f.changeRecord(r.Media, func(now *Record) {
		now.withheld = now.withheld || (now.claimed == r.claimed && len(now.Claims) <= len(r.Claims))
	})
	if errors.Is(err, parley.NoMedia) {
		return nil
	}
	return err
}

func (f *Folder) changeRecord(id parley.MediaID, change func(*Record)) error {
	m := f.lock(id)
	m.Lock()
	defer m.Unlock()
	r, err := f.Find(id)
	if err != nil {
		return err
	}
	change(r)
	if err := f.store(r); err != nil {
		return fmt.Errorf("media: %w", err)
	}
	return nil
}
