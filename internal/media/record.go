package media

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
)

const recordSuffix = ".json"

// Names are where a file is in a folder, and its record.
func Names(id parley.MediaID) (file, record string) {
	file = dayName(dayOf(id)) + "/" + id.String()
	return file, file + recordSuffix
}

func (f *Folder) pathOf(id parley.MediaID) string { return f.path(dayName(dayOf(id)), id.String()) }

func (f *Folder) lock(id parley.MediaID) *sync.Mutex { return &f.records[id[15]%64] }

// Find tells of a file. One that is not there is parley.NoMedia.
func (f *Folder) Find(id parley.MediaID) (*Record, error) {
	r, err := f.load(id)
	whole := err == nil
	if whole && !r.away {
		var file fs.FileInfo
		file, err = f.fs.Stat(f.pathOf(id)) // after a crash one may be there without the other
		whole = err == nil && file.Size() == r.Size
	}
	if whole {
		f.forgetDamage(id)
	} else {
		f.checkDamage(id)
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, errForeign) || err == nil && r.moving {
		return nil, cmp.Or(f.meta.confirm(), error(parley.NoMedia))
	}
	if err != nil {
		return nil, fmt.Errorf("media: %w", err)
	}
	return r, nil
}

// load reads a record, whether its file is there or not.
func (f *Folder) load(id parley.MediaID) (*Record, error) {
	b, err := f.meta.readRecord(id)
	if err != nil {
		return nil, err
	}
	r, err := decodeRecord(id, b)
	if err != nil {
		return nil, fmt.Errorf("record of attachment %v: %w", id, err)
	}
	if f.shards.foreign(r) && !mutant.On(mutant.ShardSweepsForeignFile) {
		return nil, errForeign
	}
	return r, nil
}

func (f *Folder) store(r *Record) error { return f.meta.writeRecord(r, 0, 0) }

// Claim says that a message is to show a file. When it returns nil, the file stays until
// the message is known not to be stored. It is parley.NoMedia if the file is not there or
// is of another conversation, and parley.NotAllowed if ClaimsMax messages show it. With Seq
// it notes that the message was stored.
func (f *Folder) Claim(id parley.MediaID, c Claim) error {
	m := f.lock(id)
	m.Lock()
	defer m.Unlock()
	r, err := f.Find(id)
	switch {
	case err != nil:
		return err
	case r.Tenant != c.Tenant || r.Conversation != c.Conversation || r.IsPicture() && r.By != c.By || r.name != "":
		return parley.NoMedia
	case r.withheld && c.Seq == 0:
		return parley.NoMedia
	}
	news := c.Seq == 0
	i := slices.IndexFunc(r.Claims, func(o Claim) bool { return o.By == c.By && o.Stream == c.Stream && o.Number == c.Number })
	switch {
	case i >= 0 && !news && r.Claims[i].Seq == c.Seq:
		return nil
	case i >= 0:
		c.Seq = max(c.Seq, r.Claims[i].Seq)
		r.Claims[i] = c
	case len(r.Claims) == ClaimsMax:
		return fmt.Errorf("%w: attachment is already used by %d messages, which is the limit; upload it again", parley.NotAllowed, ClaimsMax)
	default:
		r.Claims = append(r.Claims, c)
	}
	if news {
		r.claimed = f.now()
	}
	if err := f.store(r); err != nil {
		return fmt.Errorf("media: %w", err)
	}
	return nil
}

// Unclaim takes back the claim of a message that is known not to be stored, unless one may be on
// its way that shows the file.
func (f *Folder) Unclaim(id parley.MediaID, c Claim) error {
	m := f.lock(id)
	m.Lock()
	defer m.Unlock()
	r, err := f.Find(id)
	if errors.Is(err, parley.NoMedia) || err == nil && f.fresh(r) {
		return nil
	}
	if err != nil {
		return err
	}
	r.Claims = slices.DeleteFunc(r.Claims, func(o Claim) bool {
		return o.Seq == 0 && o.By == c.By && o.Stream == c.Stream && o.Number == c.Number
	})
	if err := f.store(r); err != nil {
		return fmt.Errorf("media: %w", err)
	}
	return nil
}

// An upload may begin for so long after its ticket. A file may be fetched for at least
// fetchTime; all tickets for it are the same until the hour ends, for caches.
const (
	putTime   = time.Hour
	fetchTime = time.Hour
)

// Upload lets a file come. Of what it is only By may be another's business.
func (f *Folder) Upload(file *File) (Ticket, error) { return f.grantUpload(file, true) }

// UploadUnmetered is Upload without the daily quota, for the application's backend.
func (f *Folder) UploadUnmetered(file *File) (Ticket, error) { return f.grantUpload(file, false) }

func (f *Folder) grantUpload(file *File, metered bool) (Ticket, error) {
	t, err := cleanType(file.Type)
	if err == nil && file.IsPicture() {
		err = checkPicture(t, file.Size)
	}
	if err == nil {
		err = f.checkSize(file.Size)
	}
	if err != nil {
		return Ticket{}, err
	}
	g := grant{file: *file}
	g.file.Type = t
	return f.admit(&g, metered)
}

func (f *Folder) checkSize(size int64) error {
	switch {
	case size < 1:
		return fmt.Errorf("%w: invalid attachment size %d", parley.BadRequest, size)
	case size > f.opts.SizeMax:
		f.counters.refusedSize.Add(1)
		return fmt.Errorf("%w: attachment is %d bytes, the limit is %d", parley.TooLarge, size, f.opts.SizeMax)
	}
	return nil
}

// admit completes and signs the grant for an upload, if disk space and the daily quota allow it.
func (f *Folder) admit(g *grant, metered bool) (Ticket, error) {
	if err := f.room(g.file.Size - f.parts.begun(g)); err != nil {
		return Ticket{}, err
	}
	g.verb, g.media, g.expires = toPut, f.shards.name(f.newID(), &g.file), f.opts.Now().Add(putTime).Unix()
	if metered && !f.parts.renew(g) {
		if err := f.charge(&g.file); err != nil {
			return Ticket{}, err
		}
	}
	if !metered {
		f.mu.Lock()
		f.backend.granted(g.media)
		f.mu.Unlock()
	}
	return f.key.ticket(g), nil
}

// Download lets a file be fetched.
func (f *Folder) Download(id parley.MediaID) Ticket {
	until := f.opts.Now().Truncate(time.Hour).Add(time.Hour + fetchTime)
	return f.key.ticket(&grant{verb: toFetch, media: id, expires: until.Unix()})
}
