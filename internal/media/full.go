package media

import (
	"net/http"

	"github.com/parleychat/parley"
)

// fullError says why there is no space for an attachment. It matches parley.DiskFull.
type fullError string

const (
	errAtReserve fullError = "the file would leave less free disk space than --media-reserve"
	errAtLimit   fullError = "the file would take all attachments beyond --media-bytes"
	errDiskFull  fullError = "the disk is full, although --media-reserve should be free"
	errStoreFull fullError = "the disk of --media-store is full"
)

// Error implements error.
func (e fullError) Error() string { return parley.DiskFull.Error() + ": " + e.title() }

// Unwrap returns the error's code.
func (e fullError) Unwrap() error { return parley.DiskFull }

func (e fullError) title() string { return "not enough storage space for attachments: " + string(e) }

func (e fullError) problem() *problem {
	return refuse(http.StatusInsufficientStorage, parley.DiskFull, e.title())
}

// OnFull sets a function that is told of each upload that finds no space: why, and how many free bytes
// in the folder it needed, or 0 if those would not help. It must not wait.
func (o *Options) OnFull(report func(cause string, need int64)) {
	o.onFull = report
}

// full counts and reports a refusal.
func (f *Folder) full(why fullError, need int64) fullError {
	f.counters.refusedRoom.Add(1)
	if f.opts.onFull != nil {
		f.opts.onFull(string(why), need)
	}
	return why
}
