package media

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"
	"time"

	"github.com/parleychat/parley"
)

// ServeHTTP puts and serves files, for whoever has a ticket. It sets no deadlines, except to end an upload
// that a newer request has replaced. A read of the body that times out is answered with 408.
func (f *Folder) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Access-Control-Allow-Origin", "*") // a ticket is all that counts; there are no cookies
	h.Set("Cross-Origin-Resource-Policy", "cross-origin")
	h.Set("Access-Control-Expose-Headers",
		"Content-Disposition, Content-Range, Retry-After, Tus-Resumable, Tus-Version, Upload-Length, Upload-Offset")
	if r.Method == http.MethodOptions {
		h.Set("Access-Control-Allow-Methods", "GET, HEAD, PATCH, POST, PUT")
		h.Set("Access-Control-Allow-Headers", "Content-Type, Range, Tus-Resumable, Upload-Offset, X-HTTP-Method-Override")
		announceTus(h)
		h.Set("Access-Control-Max-Age", "86400")
		w.WriteHeader(http.StatusNoContent)
		return
	}
	if r.Method == http.MethodPost && r.Header.Get("X-HTTP-Method-Override") == http.MethodPatch { // tus, where PATCH is blocked
		r = r.Clone(r.Context())
		r.Method = http.MethodPatch
	}
	if p := f.serve(w, r); p != nil {
		p.answer(w)
	}
}

func announceTus(h http.Header) {
	h.Set("Tus-Resumable", tusVersion)
	h.Set("Tus-Version", tusVersion)
}

func (f *Folder) serve(w http.ResponseWriter, r *http.Request) *problem {
	g, err := f.key.open(strings.TrimPrefix(r.URL.Path, Path), f.opts.Now())
	if err != nil {
		announceTus(w.Header())
		return problemTicket
	}
	if foreign, p := f.shards.forward(w, r, &g); foreign {
		return p
	}
	switch {
	case g.verb == toPut && (r.Method == http.MethodPut || r.Method == http.MethodPatch || r.Method == http.MethodHead):
		announceTus(w.Header())
		return f.upload(w, r, &g)
	case g.verb == toFetch && (r.Method == http.MethodGet || r.Method == http.MethodHead):
		return f.fetch(w, r, g.media, g.held)
	}
	return problemMethod
}

// fetch serves a file, or ranges of it.
func (f *Folder) fetch(w http.ResponseWriter, r *http.Request, id parley.MediaID, held bool) *problem {
	record, err := f.Find(id)
	if err == nil && record.withheld && !held {
		err = parley.NoMedia
	}
	if err != nil {
		return f.problem(err)
	}
	h := w.Header()
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Content-Disposition", disposition(record, r.URL.Query().Get("name")))
	if shown[record.Type] != nil {
		h.Set("Content-Type", record.Type)
	}
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Security-Policy", "default-src 'none'; sandbox")
	h.Set("Cache-Control", "private, max-age=31536000, immutable")
	h.Set("ETag", `"`+id.String()+`"`)
	if record.away {
		return f.fetchAway(w, r, record)
	}
	file, err := f.fs.Open(f.pathOf(id))
	if err != nil {
		return f.problem(err)
	}
	defer file.Close()
	f.serveContent(w, r, io.NewSectionReader(file, 0, record.Size))
	return nil
}

func (f *Folder) serveContent(w http.ResponseWriter, r *http.Request, file io.ReadSeeker) {
	c := &counted{ResponseWriter: w}
	http.ServeContent(c, r, "", time.Time{}, file)
	f.counters.served.Add(1)
	f.counters.servedBytes.Add(c.bytes)
}

// counted counts the bytes of an answer.
type counted struct {
	http.ResponseWriter
	bytes uint64
}

// Write implements io.Writer.
func (c *counted) Write(b []byte) (int, error) {
	n, err := c.ResponseWriter.Write(b)
	c.bytes += uint64(n)
	return n, err
}

// ReadFrom lets the underlying writer choose how to copy a file.
func (c *counted) ReadFrom(r io.Reader) (int64, error) {
	n, err := io.Copy(c.ResponseWriter, r)
	c.bytes += uint64(n)
	return n, err
}

// problem is an error as clients see it. One without a code is logged.
func (f *Folder) problem(err error) *problem {
	switch full, isFull := errors.AsType[fullError](err); {
	case isFull:
		return full.problem()
	case errors.Is(err, syscall.ENOSPC) && errors.Is(err, errStore):
		return f.full(errStoreFull, 0).problem()
	case errors.Is(err, syscall.ENOSPC):
		return f.full(errDiskFull, f.opts.ReserveBytes).problem()
	case errors.Is(err, parley.NoMedia):
		return problemGone
	case errors.Is(err, parley.DiskFull):
		return problemFull
	case errors.Is(err, parley.OverQuota):
		return problemQuota
	case errors.Is(err, errStore): // storeFailed has counted and logged it
		return problemStore
	case errors.Is(err, errNoSharedStore):
		return problemStore
	case errors.Is(err, parley.Unavailable), errors.Is(err, parley.Overloaded): // from a cluster's log
		return problemCluster
	}
	f.counters.diskFailed.Add(1)
	f.opts.Logger.Error("cannot store or serve attachment", "err", err)
	return problemFailed
}

// rateMin is the rate, in bytes a second, that TimeFor assumes, and timeMax its largest result.
const (
	rateMin = 16 << 10
	timeMax = 12 * time.Hour
)

// TimeFor is how long so many bytes of a file take at 16 KiB/s, and at most 12 hours. It suits a deadline for a whole transfer.
func TimeFor(length int64) time.Duration {
	return min(time.Duration(max(length, 0)/rateMin)*time.Second, timeMax)
}

// wrongLength is the response to a Content-Length other than the ticket's.
func (f *Folder) wrongLength(length int64, file *File) *problem {
	limit := f.opts.SizeMax
	if file.IsPicture() {
		limit = min(limit, PictureSizeMax)
	}
	if length <= limit {
		return problemLength
	}
	return refuse(http.StatusRequestEntityTooLarge, parley.TooLarge, fmt.Sprintf("content length is %d bytes, the limit is %d", length, limit))
}

func wrongType(t string) *problem {
	return refuse(http.StatusUnsupportedMediaType, parley.BadRequest, fmt.Sprintf("file content does not match the declared type %s", t))
}
