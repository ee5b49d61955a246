package media

import (
	"encoding/json"
	"net/http"
	"strconv"

	"github.com/parleychat/parley"
)

// problem is a refusal by HTTP, as RFC 9457 has it.
type problem struct {
	Title  string `json:"title"`
	Status int    `json:"status"`
	Code   string `json:"code"` // that of the same refusal on a socket
}

func refuse(status int, code parley.Code, title string) *problem {
	return &problem{title, status, code.String()}
}

var (
	problemMethod = refuse(http.StatusMethodNotAllowed, parley.BadRequest, "ticket is not valid for this HTTP method")
	problemTicket = refuse(http.StatusForbidden, parley.NotAllowed, "ticket is invalid or has expired; request a new one")
	problemGone   = refuse(http.StatusNotFound, parley.NoMedia, "attachment was deleted")
	problemLength = refuse(http.StatusBadRequest, parley.BadRequest, "content length does not match the size in the ticket")
	problemBusy   = refuse(http.StatusServiceUnavailable, parley.Overloaded, "too many concurrent uploads (--media-uploads); retry later")
	problemDigest = refuse(http.StatusUnprocessableEntity, parley.BadRequest, "SHA-256 of the content does not match the ticket")
	problemFull   = refuse(http.StatusInsufficientStorage, parley.DiskFull, "not enough storage space for attachments")
	problemStore  = refuse(http.StatusServiceUnavailable, parley.Unavailable, "attachment store is unavailable; retry later")
	problemFailed = refuse(http.StatusServiceUnavailable, parley.Unavailable, "disk is unavailable; retry later")

	problemVersion   = refuse(http.StatusPreconditionFailed, parley.BadRequest, "Tus-Resumable must be "+tusVersion)
	problemPatchType = refuse(http.StatusUnsupportedMediaType, parley.BadRequest, "Content-Type of a PATCH must be "+tusType)
	problemNoOffset  = refuse(http.StatusBadRequest, parley.BadRequest, "Upload-Offset must be a number of bytes")
	problemOffset    = refuse(http.StatusConflict, parley.BadRequest, "wrong Upload-Offset; continue at the one in this response")
	problemBeyond    = refuse(http.StatusRequestEntityTooLarge, parley.TooLarge, "the content goes beyond the size in the ticket")
	problemBroken    = refuse(http.StatusBadRequest, parley.BadRequest, "the request body ends early or is malformed")
	problemStalled   = refuse(http.StatusRequestTimeout, parley.Unavailable, "upload timed out because no data arrived; resume it")
	problemReplaced  = refuse(http.StatusConflict, parley.Overloaded, "a newer request has taken over this upload")
	problemStoring   = refuse(http.StatusServiceUnavailable, parley.Overloaded, "this attachment is still being stored; retry later")

	problemQuota = refuse(http.StatusRequestEntityTooLarge, parley.OverQuota, "the user's files would exceed their quota; delete some first")

	problemCluster = refuse(http.StatusServiceUnavailable, parley.Unavailable, "cluster is overloaded or changing its leader; retry later")
)

// again is how many seconds a client waits before it tries the same again.
const again = 2

func (p *problem) answer(w http.ResponseWriter) {
	h := w.Header()
	h.Set("Content-Type", "application/problem+json")
	h.Set("Cache-Control", "no-store")
	h.Del("Content-Disposition") // or a browser would save the error as the file
	if p.Status == http.StatusServiceUnavailable || p == problemReplaced {
		h.Set("Retry-After", strconv.Itoa(again))
	}
	w.WriteHeader(p.Status)
	_ = json.NewEncoder(w).Encode(p) // who has gone needs no answer
}
