package object

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"
)

// ErrVersionsHidden means that a bucket denies or does not implement the listing of versions.
var ErrVersionsHidden = errors.New("cannot list object versions")

// OldVersion is a deleted or overwritten object that a versioned bucket still stores.
type OldVersion struct {
	Info
	ID string // the S3 version ID

	store Store
}

// ReadAt fills b with the bytes of the version from offset on.
func (v OldVersion) ReadAt(ctx context.Context, b []byte, offset int64) error {
	return ReadAt(ctx, v.store, v.Name, b, offset)
}

// OldVersions lists the noncurrent versions of all objects, and ends with the first error. Only
// buckets have any.
func OldVersions(ctx context.Context, store Store) iter.Seq2[OldVersion, error] {
	return func(yield func(OldVersion, error) bool) {
		s, ok := unwrap(store).(*S3)
		if !ok {
			return
		}
		for o := range s.core.ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: s.prefix, Recursive: true, WithVersions: true}) {
			if o.Err != nil {
				err := s.failed(ctx, "list", "versions", o.Err)
				if status := minio.ToErrorResponse(o.Err).StatusCode; status == http.StatusForbidden || status == http.StatusNotImplemented {
					err = fmt.Errorf("%w: %w", ErrVersionsHidden, o.Err)
				}
				yield(OldVersion{}, err)
				return
			}
			name := strings.TrimPrefix(o.Key, s.prefix)
			if o.IsLatest || o.IsDeleteMarker || checkName(name) != nil {
				continue
			}
			pinned := *s
			pinned.version = o.VersionID
			if !yield(OldVersion{Info{name, o.Size, o.LastModified}, o.VersionID, Retry(&pinned, RetryOptions{})}, nil) {
				return
			}
		}
		if err := ctx.Err(); err != nil {
			yield(OldVersion{}, err)
		}
	}
}
