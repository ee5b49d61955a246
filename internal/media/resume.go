package media

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/parleychat/parley"
)

// An upload ticket's URL speaks the core of tus 1.0: HEAD returns the offset, and PATCH appends. PUT is a PATCH of the whole
// file that starts again at 0.

const (
	tusVersion   = "1.0.0"
	tusType      = "application/offset+octet-stream"
	offsetHeader = "Upload-Offset"

	// storeTime is how many seconds before the sweep of its ID's day a file must be complete.
	storeTime = 60 * 60
)

var errReplaced = errors.New("a newer request has replaced this one")

// upload serves HEAD, PATCH and PUT on an upload ticket. A file that is already stored is not read again.
func (f *Folder) upload(w http.ResponseWriter, r *http.Request, g *grant) *problem {
	offset, refusal := f.checkHeaders(r, &g.file)
	if refusal != nil {
		return refusal
	}
	p, h, refusal := f.parts.hold(r.Context(), g, func() {
		_ = http.NewResponseController(w).SetReadDeadline(time.Unix(1, 0)) // without deadlines, its next read ends it
	})
	if refusal != nil {
		return refusal
	}
	defer func() { f.parts.release(p) }()
	switch _, err := f.Find(g.media); {
	case err == nil:
		return f.acknowledge(w, r, g, r.Method == http.MethodPatch && offset != g.file.Size, http.StatusOK)
	case !errors.Is(err, parley.NoMedia):
		return f.problem(err)
	}
	if old, err := f.load(g.media); err == nil && old.deleted {
		return problemGone
	}
	if p.size.Load() == 0 && r.Method != http.MethodPut {
		p, refusal = f.parts.adopt(r.Context(), p, h)
		if refusal != nil {
			return refusal
		}
	}
	if p.size.Load() > 0 && (r.Method == http.MethodPut || !p.intact(f.fs)) {
		_ = p.discard(f.fs) // the next write replaces the file
	}
	if at := p.offset(&g.file); r.Method == http.MethodHead || offset != at {
		return answerOffset(w, r, &g.file, at, r.Method != http.MethodHead, http.StatusOK)
	}
	return f.transfer(w, r, g, p.staged, h)
}

// checkHeaders returns the offset at which a request's body starts.
func (f *Folder) checkHeaders(r *http.Request, file *File) (int64, *problem) {
	switch version := r.Header.Get("Tus-Resumable"); {
	case version != "" && version != tusVersion:
		return 0, problemVersion
	case r.Method == http.MethodPut && declaresOtherSize(r, file):
		f.counters.refusedBytes.Add(1)
		return 0, f.wrongLength(r.ContentLength, file)
	case r.Method != http.MethodPatch:
		return 0, nil
	case r.Header.Get("Content-Type") != tusType:
		return 0, problemPatchType
	}
	offset, err := strconv.ParseInt(r.Header.Get(offsetHeader), 10, 64)
	if err != nil || offset < 0 {
		return 0, problemNoOffset
	}
	if max(r.ContentLength, 0) > file.Size-offset {
		f.counters.refusedBytes.Add(1)
		return 0, problemBeyond
	}
	return offset, nil
}

// transfer appends a request's body to a part, and stores the file if that completes it.
func (f *Folder) transfer(w http.ResponseWriter, r *http.Request, g *grant, s *staged, h *holder) *problem {
	missing := g.file.Size - s.size.Load()
	if refusal := f.begin(g, missing); refusal != nil {
		return refusal
	}
	defer f.end(g, missing)
	if err := f.room(0); err != nil {
		return f.problem(err)
	}
	h.setReading(true)
	refusal := f.receive(s, heldBody{r.Body, h}, &g.file, r.Method == http.MethodPut)
	h.setReading(false)
	if h.ended.Load() {
		w.Header().Set("Connection", "close") // its deadline has passed
	}
	switch {
	case refusal != nil:
		return refusal
	case s.size.Load() < g.file.Size:
		return answerOffset(w, r, &g.file, s.size.Load(), false, http.StatusNoContent)
	case f.now()+storeTime >= (int64(dayOf(g.media))+2)*daySeconds: // see isDue. A new ticket completes it
		return problemTicket
	}
	ctx, cancel := f.outlast(r.Context())
	defer cancel()
	if err := f.keep(ctx, s.path, g); err != nil {
		if !s.intact(f.fs) { // else a retry needs only the last byte
			_ = s.discard(f.fs)
		}
		return f.problem(err)
	}
	s.forget()
	return f.acknowledge(w, r, g, false, http.StatusCreated)
}

// outlast returns the context for storing a complete file. It ends storeTime after the request's, because a link may drop more
// often than an object store needs for the file. After Stop it ends with the request's.
func (f *Folder) outlast(request context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(request))
	context.AfterFunc(request, func() {
		defer cancel()
		select {
		case <-ctx.Done():
		case <-f.stopped:
		case <-time.After(storeTime * time.Second):
		}
	})
	return ctx, cancel
}

// Stop ends the storing of files whose clients have disconnected, now and later.
func (f *Folder) Stop() {
	f.stopOnce.Do(func() { close(f.stopped) })
}

// acknowledge completes an upload whose file and record are stored.
func (f *Folder) acknowledge(w http.ResponseWriter, r *http.Request, g *grant, conflict bool, status int) *problem {
	if err := f.index(r.Context(), g); err != nil {
		return f.problem(err)
	}
	return answerOffset(w, r, &g.file, g.file.Size, conflict, status)
}

// answerOffset tells the client where its upload is. The status is for HEAD and PUT.
func answerOffset(w http.ResponseWriter, r *http.Request, file *File, offset int64, conflict bool, status int) *problem {
	h := w.Header()
	h.Set(offsetHeader, strconv.FormatInt(offset, 10))
	h.Set("Upload-Length", strconv.FormatInt(file.Size, 10))
	h.Set("Cache-Control", "no-store")
	if conflict {
		return problemOffset
	}
	if r.Method == http.MethodPatch {
		status = http.StatusNoContent
	}
	w.WriteHeader(status)
	return nil
}

// heldBody is a body that fails once a newer request wants its part.
type heldBody struct {
	body   io.Reader
	holder *holder
}

// Read implements io.Reader. It checks before each read, because the previous one may have moved the deadline again.
func (b heldBody) Read(p []byte) (int, error) {
	if b.holder.ended.Load() {
		return 0, errReplaced
	}
	n, err := b.body.Read(p)
	if err != nil && b.holder.ended.Load() {
		err = errReplaced
	}
	return n, err
}

// DropParts deletes the unfinished uploads, and keeps no further ones. It is for a cluster node that does not lead, which no
// expiry or erasure reaches. The folder need not be open.
func (f *Folder) DropParts() {
	if err := f.parts.close(); err != nil {
		f.opts.Logger.Warn("cannot delete unfinished uploads", "err", err)
	}
}
