package media

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/media/userfile"
)

// A user file is stored like a profile picture, at its user's home, and its record also has its
// name. It exists for the user once the index points to it, which is the last step of an upload.

// neverUnclaimed is the time of claiming in the record of a user file. Version 0.2.0 knows no user
// files, and its sweep leaves a record alone until an hour after this time.
const neverUnclaimed = 1 << 40

// userFiles implements userfile.Store.
type userFiles struct{ *Folder }

// UserFiles returns the named files that the server keeps for each user. It is for the server's own use.
func (f *Folder) UserFiles() userfile.Store { return userFiles{f} }

// indexLock guards the changes of a user's entries, and their usage.
func (f *Folder) indexLock(user parley.UserID) *sync.Mutex { return &f.indexStripe(user).mu }

// Put implements userfile.Store.
func (f userFiles) Put(who parley.Identity, put userfile.File) (t userfile.Ticket, err error) {
	switch err := userfile.CheckName(put.Name); {
	case err != nil:
		return t, err
	case put.Size < 1:
		return t, fmt.Errorf("%w: a file must not be empty", parley.BadRequest)
	case put.Size > userfile.SizeMax:
		f.counters.refusedSize.Add(1)
		return t, fmt.Errorf("%w: file is %d bytes, the limit is %d", parley.TooLarge, put.Size, userfile.SizeMax)
	}
	m := f.indexLock(who.User)
	m.Lock()
	err = f.checkQuota(who.User, put.Name, put.Size)
	m.Unlock()
	if err != nil {
		return t, err
	}
	g := grant{name: put.Name, file: File{Tenant: who.Tenant, By: who.User, Size: put.Size, Type: userfile.Type, SHA256: put.SHA256}}
	ticket, err := f.admit(&g, true)
	return userfile.Ticket(ticket), err
}

// Get implements userfile.Store.
func (f userFiles) Get(user parley.UserID, name string) (t userfile.Ticket, err error) {
	if err := userfile.CheckName(name); err != nil {
		return t, err
	}
	m := f.indexLock(user) // or a replacement could delete the file that the entry names
	m.Lock()
	defer m.Unlock()
	e, err := f.entry(user, name)
	if err != nil {
		return t, err
	}
	if !f.current(name, e) {
		return t, fmt.Errorf("%w: no file is named %q", parley.NoMedia, name)
	}
	if _, err := f.Find(parley.MediaID(e.Media)); err != nil {
		return t, err
	}
	return userfile.Ticket(f.Download(parley.MediaID(e.Media))), nil
}

// List implements userfile.Store.
func (f userFiles) List(user parley.UserID, prefix, after string) (userfile.Page, error) {
	m := f.indexLock(user)
	m.Lock()
	defer m.Unlock()
	used, err := f.usageOf(user)
	if err != nil {
		return userfile.Page{}, err
	}
	var names []string
	err = f.eachName(indexOf(user), func(_ parley.UserID, name string) error {
		if name > after && strings.HasPrefix(name, prefix) {
			names = append(names, name)
		}
		return nil
	})
	if err != nil {
		return userfile.Page{}, err
	}
	slices.Sort(names)
	page := userfile.Page{Used: used.bytes, Quota: f.opts.UserStorageMax}
	for _, name := range names {
		e, err := f.entry(user, name)
		if err != nil {
			return userfile.Page{}, err
		}
		if !f.current(name, e) {
			continue
		}
		if len(page.Files) == userfile.PageMax {
			page.More = true
			break
		}
		r, err := f.Find(parley.MediaID(e.Media))
		if errors.Is(err, parley.NoMedia) { // its deletion was interrupted, or a backup has missed it
			continue
		}
		if err != nil {
			return userfile.Page{}, err
		}
		page.Files = append(page.Files, userfile.File{Name: name, Size: r.Size, SHA256: r.SHA256, At: time.Unix(r.at, 0)})
	}
	return page, nil
}

// Delete implements userfile.Store.
func (f userFiles) Delete(ctx context.Context, user parley.UserID, name string) error {
	base, isDir := strings.CutSuffix(name, "/")
	if err := userfile.CheckName(base); err != nil {
		return err
	}
	if isDir {
		return f.deleteUserFiles(ctx, user, name)
	}
	return f.deleteUserFile(ctx, user, name, false)
}

// index gives an uploaded user file its name, and deletes the file that had it. It does nothing for
// other uploads, and can be repeated.
func (f *Folder) index(ctx context.Context, g *grant) error {
	if g.name == "" {
		return nil
	}
	user := g.file.By
	m := f.indexLock(user)
	m.Lock()
	defer m.Unlock()
	old, err := f.entry(user, g.name)
	if err != nil || old.Media == uuid(g.media) {
		return err
	}
	if old.Replaced == uuid(g.media) { // a late repeat must not undo the upload that followed
		return f.discard(ctx, old.Replaced)
	}
	if err := f.checkQuota(user, g.name, g.file.Size); err != nil {
		if errors.Is(err, parley.OverQuota) { // other uploads have finished since the ticket was issued
			_ = f.discard(ctx, uuid(g.media)) // else a sweep does
		}
		return err
	}
	if err := f.discard(ctx, old.Replaced); err != nil {
		return err
	}
	if err := f.replaceEntry(user, g.name, old, entry{Media: uuid(g.media), Size: g.file.Size, At: f.now(), Replaced: old.Media}); err != nil {
		return err
	}
	_ = f.discard(ctx, old.Media) // else the next change of this entry does
	return nil
}
