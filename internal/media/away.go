package media

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/parleychat/parley/tiering/object"
)

// A file in Options.Store has its record in the folder, as all have. The record says that the
// bytes are moving before they do, and that they are there, or is gone, after: what a crash or
// a store that fails leaves in between is deleted by a sweep. By then nothing is on its way any
// more that the store could still do.

var errNoStore = errors.New("attachment is in an object store, but none is configured; set --media-store")

var errStore = errors.New("attachment store failed")

// storeFailed counts an error of the store, logs at most one a second, and wraps it in errStore. A
// request that the client cancelled is not counted.
func (f *Folder) storeFailed(err error) error {
	if err == nil {
		return nil
	}
	if !errors.Is(err, context.Canceled) {
		f.counters.storeFailed.Add(1)
		if now := f.now(); f.storeLogged.Swap(now) != now {
			f.opts.Logger.Error("attachment store request failed; check --media-store", "cause", object.Cause(err), "err", err)
		}
	}
	return fmt.Errorf("%w: %w", errStore, err)
}

// nameOf is a file's in the store: as in the folder.
func (r *Record) nameOf() string {
	name, _ := Names(r.Media)
	return name
}

// sendAway puts a file that came into the store.
func (f *Folder) sendAway(ctx context.Context, partial string, r *Record) error {
	r.away, r.moving = true, true
	if err := f.store(r); err != nil {
		return err
	}
	if err := f.putAway(ctx, partial, r); err != nil {
		return err
	}
	r.moving = false
	if err := f.meta.writeRecord(r, 1, r.Size); err != nil {
		return err
	}
	_ = f.fs.Remove(partial) // else the next start does
	return nil
}

func (f *Folder) putAway(ctx context.Context, partial string, r *Record) error {
	file, err := f.fs.Open(partial)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = f.opts.Store.Put(ctx, r.nameOf(), file, r.Size, object.PutOptions{})
	return f.storeFailed(err)
}

// leave notes that a file is on its way out of the store, where it is for nobody any more.
func (f *Folder) leave(r *Record) error {
	gone := *r
	gone.moving = true
	if f.opts.Shared != nil { // the record outlives the file, so it must say nothing about it
		gone = Record{Media: r.Media, away: true, moving: true, deleted: true}
	}
	return f.meta.writeRecord(&gone, -1, -r.Size)
}

// deleteAway removes a file that is moving from the store, and then its record.
func (f *Folder) deleteAway(ctx context.Context, r *Record) error {
	if f.opts.Store == nil {
		return f.storeFailed(errNoStore)
	}
	if err := f.meta.confirm(); err != nil {
		return err
	}
	if err := f.opts.Store.Delete(ctx, r.nameOf()); err != nil {
		return f.storeFailed(err)
	}
	return f.meta.removeRecord(r.Media)
}

// Who deletes messages waits for a store no longer than releaseTime, and not at all for
// releasePause after it has failed: the sweeps have the time.
const (
	releaseTime  = 3 * time.Second
	releasePause = 60 // seconds
)

// releaseAway deletes a file of the store for who deletes messages.
func (f *Folder) releaseAway(ctx context.Context, r *Record) error {
	wait := releaseTime
	if f.now()-f.releaseFailed.Load() < releasePause {
		wait = 0
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	_, err := f.remove(ctx, r)
	if err != nil && wait > 0 {
		f.releaseFailed.Store(f.now())
	}
	return err
}

// A client that is sent to the store is to go there for directTime, and may then fetch for as
// long again: who winds a film does. Both halves shrink if the credentials expire sooner.
const directTime = time.Hour

// direct is where a client fetches a file from the store itself; empty where it can not.
func (f *Folder) direct(ctx context.Context, r *Record, h http.Header) (to string, valid time.Duration, err error) {
	if f.opts.Relay {
		return "", 0, nil
	}
	to, valid, err = object.SignURL(ctx, f.opts.Store, r.nameOf(), object.DirectOptions{
		For: 2 * directTime, Type: h.Get("Content-Type"), Disposition: h.Get("Content-Disposition"), CacheControl: h.Get("Cache-Control"),
	})
	if errors.Is(err, errors.ErrUnsupported) {
		return "", 0, nil
	}
	return to, valid, f.storeFailed(err)
}

// fetchAway serves a file of the store, or says where it is.
func (f *Folder) fetchAway(w http.ResponseWriter, r *http.Request, record *Record) *problem {
	if f.opts.Store == nil {
		return f.problem(f.storeFailed(errNoStore))
	}
	to, valid := "", time.Duration(0)
	if r.Method == http.MethodGet && !fetchedByScript(w, r, record) { // a URL is signed for one method
		var err error
		if to, valid, err = f.direct(r.Context(), record, w.Header()); err != nil {
			return f.problem(err)
		}
	}
	if to == "" {
		f.relay(w, r, record)
		return nil
	}
	h := w.Header()
	for _, name := range []string{"Content-Type", "Content-Disposition", "ETag"} { // they are the file's
		h.Del(name)
	}
	h.Set("Cache-Control", fmt.Sprintf("private, max-age=%d", valid/2/time.Second))
	h.Set("Location", to)
	w.WriteHeader(http.StatusTemporaryRedirect)
	f.counters.directed.Add(1)
	return nil
}

// fetchedByScript reports whether a page's script asks for an opaque file, as it does to decrypt one,
// or says with ?relay that it reads the file, as it does to forward one to an encrypted conversation.
// The page's Content-Security-Policy and the store's CORS rules would stop it at a redirect.
func fetchedByScript(w http.ResponseWriter, r *http.Request, record *Record) bool {
	if r.URL.Query().Has("relay") {
		return true
	}
	if record.Type != "application/octet-stream" {
		return false
	}
	w.Header().Add("Vary", "Sec-Fetch-Dest")
	return r.Header.Get("Sec-Fetch-Dest") == "empty"
}

// relay passes a file on. Each range would be a request to the store, and a header has room for
// a thousand: who asks for several gets the whole file.
func (f *Folder) relay(w http.ResponseWriter, r *http.Request, record *Record) {
	if strings.Contains(r.Header.Get("Range"), ",") {
		r.Header.Del("Range")
	}
	file := &awayFile{ctx: r.Context(), store: f.opts.Store, name: record.nameOf(), size: record.Size}
	defer file.Close()
	f.serveContent(w, r, file)
	if file.failed != nil && r.Context().Err() == nil {
		_ = f.storeFailed(file.failed) // the client sees that the answer breaks off
	}
}

// awayFile reads an object from wherever it is asked to.
type awayFile struct {
	ctx   context.Context
	store object.Store
	name  string
	size  int64

	at     int64
	open   io.ReadCloser // at at; nil: nothing was read since it moved
	failed error
}

// Seek implements io.Seeker.
func (a *awayFile) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += a.at
	case io.SeekEnd:
		offset += a.size
	}
	if offset == a.at {
		return offset, nil
	}
	a.at = offset
	return offset, a.Close()
}

// Read implements io.Reader.
func (a *awayFile) Read(p []byte) (n int, err error) {
	if a.open == nil {
		if a.open, err = a.store.Get(a.ctx, a.name, a.at, -1); err != nil {
			a.failed = err
			return 0, err
		}
	}
	n, err = a.open.Read(p)
	a.at += int64(n)
	if err != nil && err != io.EOF {
		a.failed = err
	}
	return n, err
}

// Close implements io.Closer.
func (a *awayFile) Close() error {
	if a.open == nil {
		return nil
	}
	err := a.open.Close()
	a.open = nil
	return err
}
