package media

import (
	"cmp"
	"log/slog"
	"time"

	clocks "github.com/parleychat/parley/internal/base/clock"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/values"
	"github.com/parleychat/parley/tiering/object"
)

// Options tune a folder. The zero value is ready for production.
type Options struct {
	// SizeMax bounds a file. Past it a ticket is refused with parley.TooLarge. Default
	// 100 MiB.
	SizeMax int64

	// UserFilesMax and UserBytesMax bound what a user may ask to upload in a day, by UTC.
	// They are counted in memory: a start begins anew. Past them a ticket is refused
	// with parley.OverQuota. Default 1000 files and 2 GiB.
	UserFilesMax int
	UserBytesMax int64

	// UserStorageMax limits the bytes of user files, such as encrypted backups, that each user
	// has stored. Beyond it an upload fails with parley.OverQuota. Default 1 GiB.
	UserStorageMax int64

	// UploadsMax bounds the files that come at once, and a sixteenth of it, two at least,
	// those of one user. Past it an upload is answered with 503 and parley.Overloaded.
	// Default 64. A quarter more is reserved for users who have no upload in progress.
	UploadsMax int

	// BytesMax bounds all files together. Past it tickets and uploads are refused with
	// parley.DiskFull. Default: the disk alone does.
	BytesMax int64

	// ReserveBytes is the free room on the disk below which they are refused, too. It is
	// to be more than the store's own reserve, so that messages go on. Default 2 GiB.
	ReserveBytes int64

	// Store keeps the files that come from now on, in place of the folder, which keeps their
	// records: who uploaded them, and what shows them. Nobody else may use its names. Default:
	// none. It is closed by who opened it.
	Store object.Store

	// Shared keeps the records, quotas and ticket key of a cluster, for one term of its leader.
	// The folder then holds only uploads in flight, and without Store uploads are refused.
	Shared values.Table

	// Shard connects a cluster's folder to those of the other shards. It needs Shared.
	Shard *shard.Peers

	// Relay passes the files of Store on to clients that do not reach it. Else they are sent
	// there, where it can sign URLs.
	Relay bool

	// Now is the time. Default time.Now.
	Now func() time.Time

	// Clock, which a node sets, limits the time by which unused files are deleted. Default: Now is trusted.
	Clock *clocks.Monitor

	// Logger receives events a human should see. Default slog.Default().
	Logger *slog.Logger

	onFull func(cause string, need int64) // see OnFull
}

func (o Options) withDefaults() Options {
	o.SizeMax = cmp.Or(o.SizeMax, 100<<20)
	o.UserFilesMax = cmp.Or(o.UserFilesMax, 1000)
	o.UserBytesMax = cmp.Or(o.UserBytesMax, 2<<30)
	o.UserStorageMax = cmp.Or(o.UserStorageMax, 1<<30)
	o.UploadsMax = cmp.Or(o.UploadsMax, 64)
	o.ReserveBytes = cmp.Or(o.ReserveBytes, 2<<30)
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Logger = cmp.Or(o.Logger, slog.Default())
	return o
}

// Stats tell what a folder has done, and how near its limits are.
type Stats struct {
	Files, Bytes, BytesMax int64 // that are there; BytesMax 0 is no bound
	Uploads, UploadsMax    int   // on their way

	Taken, TakenBytes   uint64 // files that were uploaded
	Served, ServedBytes uint64 // answers with a file, or a part of one
	Directed            uint64 // answers that sent a client to the store
	StoreFailed         uint64 // uploads, downloads and deletions that the store failed or refused
	DiskFailed          uint64 // uploads and downloads that failed on the local disk
	Damaged             int    // local files that readers have found missing or incomplete, at most 1,000
	Swept               uint64 // files that were deleted, for no message shows them

	RefusedSize    uint64 // tickets refused at SizeMax
	RefusedQuota   uint64 // tickets refused at UserFilesMax, UserBytesMax or UserStorageMax
	RefusedRoom    uint64 // tickets and uploads refused at BytesMax or ReserveBytes
	RefusedUploads uint64 // uploads refused at UploadsMax
	RefusedBytes   uint64 // uploads refused for another length, digest or type than their ticket's
}
