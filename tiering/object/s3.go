package object

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"github.com/parleychat/parley/internal/base/awskeys"
)

// S3 keeps objects in a bucket of Amazon S3, or of a server that speaks its protocol. Retry
// goes around it. What it says of itself in an object's metadata is its CRC-32C and the put
// that wrote it.
type S3 struct {
	core      minio.Core
	transport *http.Transport
	bucket    string
	prefix    string // of all names; empty, or ends with "/"
	sse       encrypt.ServerSide

	credentials *credentials.Credentials
	useMD5      *atomic.Bool // the server has refused a CRC32C checksum
	version     string       // that Get reads; empty except for an OldVersion
}

const (
	sumHeader = "X-Amz-Meta-Parley-Crc32c" // 8 hexadecimal digits
	putHeader = "X-Amz-Meta-Parley-Put"

	// requestTries is how often one request is made before Retry hears of it: a part that
	// fails once is put again alone.
	requestTries = 4
)

// s3Options are what the URL of a bucket says.
type s3Options struct {
	endpoint string // host:port
	secure   bool
	region   string
	lookup   minio.BucketLookupType
	bucket   string
	prefix   string
	sse      encrypt.ServerSide
}

func newS3(o s3Options) (*S3, error) {
	transport, err := minio.DefaultTransport(o.secure)
	if err != nil {
		return nil, err
	}
	keys := awskeys.New("S3", o.endpoint)
	core, err := minio.NewCore(o.endpoint, &minio.Options{
		Creds: keys, Secure: o.secure, Region: o.region, BucketLookup: o.lookup, Transport: transport, MaxRetries: requestTries,
	})
	if err != nil {
		return nil, err
	}
	return &S3{core: *core, transport: transport, bucket: o.bucket, prefix: o.prefix, sse: o.sse, credentials: keys, useMD5: new(atomic.Bool)}, nil
}

// Get implements Store.
func (s *S3) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	if _, _, err := cut(0, offset, length); err != nil {
		return nil, err
	}
	none := &body{name: name, source: http.NoBody}
	if length == 0 {
		_, err := s.Stat(ctx, name)
		return none, err
	}
	o := minio.GetObjectOptions{VersionID: s.version}
	if offset > 0 || length > 0 {
		o.Set("Range", rangeOf(offset, length))
	}
	source, info, h, err := s.core.GetObject(ctx, s.bucket, s.prefix+name, o)
	if minio.ToErrorResponse(err).StatusCode == http.StatusRequestedRangeNotSatisfiable {
		return none, nil // it begins behind the end
	}
	if err != nil {
		return nil, s.failed(ctx, "get", name, err)
	}
	whole := offset == 0 && length < 0
	if o.Header().Get("Range") != "" {
		_, size, ranged := strings.Cut(h.Get("Content-Range"), "/")
		if !ranged {
			return nil, errors.Join(fmt.Errorf("get %s: the server does not support range requests", name), source.Close())
		}
		whole = size == strconv.FormatInt(info.Size, 10)
	}
	b := &body{name: name, source: source, left: info.Size}
	if sum, err := strconv.ParseUint(h.Get(sumHeader), 16, 32); err == nil && whole {
		b.want, b.whole = uint32(sum), true
	}
	return b, nil
}

func rangeOf(offset, length int64) string {
	if length < 0 {
		return fmt.Sprintf("bytes=%d-", offset)
	}
	return fmt.Sprintf("bytes=%d-%d", offset, offset+length-1)
}

// Stat implements Store.
func (s *S3) Stat(ctx context.Context, name string) (Info, error) {
	info, _, err := s.stat(ctx, name)
	return info, err
}

// stat tells also which put has written the object.
func (s *S3) stat(ctx context.Context, name string) (info Info, put string, err error) {
	if err := checkName(name); err != nil {
		return Info{}, "", err
	}
	o, err := s.core.StatObject(ctx, s.bucket, s.prefix+name, minio.StatObjectOptions{})
	if err != nil {
		return Info{}, "", s.failed(ctx, "stat", name, err)
	}
	return Info{name, o.Size, o.LastModified}, o.Metadata.Get(putHeader), nil
}

// List implements Store.
func (s *S3) List(ctx context.Context, prefix string) iter.Seq2[Info, error] {
	return func(yield func(Info, error) bool) {
		if !isPrefix(prefix) {
			return
		}
		owner := false
		for o := range s.core.ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: s.prefix + prefix, Recursive: true, FetchOwner: &owner}) {
			if o.Err != nil {
				yield(Info{}, s.failed(ctx, "list", prefix, o.Err))
				return
			}
			name := strings.TrimPrefix(o.Key, s.prefix)
			if checkName(name) == nil && !yield(Info{name, o.Size, o.LastModified}, nil) { // others are not ours
				return
			}
		}
		if err := ctx.Err(); err != nil {
			yield(Info{}, err)
		}
	}
}

// Delete implements Store.
func (s *S3) Delete(ctx context.Context, name string) error {
	if err := checkName(name); err != nil {
		return err
	}
	err := s.core.RemoveObject(ctx, s.bucket, s.prefix+name, minio.RemoveObjectOptions{})
	if err != nil {
		err = s.failed(ctx, "delete", name, err)
	}
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	return err
}

// Close implements Store.
func (s *S3) Close() error {
	s.transport.CloseIdleConnections()
	return nil
}

// Put implements Store. The body is read once before it is sent: its checksum goes ahead.
func (s *S3) Put(ctx context.Context, name string, r io.ReaderAt, size int64, o PutOptions) (Info, error) {
	if err := checkName(name); err != nil {
		return Info{}, err
	}
	withMD5 := s.useMD5.Load()
	sums, err := sumUp(ctx, r, size, withMD5)
	if err != nil {
		return Info{}, fmt.Errorf("put %s: %w", name, err)
	}
	o.put = cmp.Or(o.put, rand.Text())
	u := &upload{S3: s, name: name, r: r, size: size, sums: sums, o: o}
	if err := u.send(ctx); err != nil {
		if !withMD5 && refusesCRC(err) {
			s.useMD5.Store(true)
			return s.Put(ctx, name, r, size, o)
		}
		err = s.failed(ctx, "put", name, err)
		if errors.Is(err, ErrExists) {
			return s.ours(ctx, name, o.put, err)
		}
		return Info{}, err
	}
	return Info{name, size, time.Now()}, nil
}

// ours finds out whether it was this put that took the name: the answer to it may be lost.
func (s *S3) ours(ctx context.Context, name, put string, exists error) (Info, error) {
	info, by, err := s.stat(ctx, name)
	switch {
	case err != nil:
		return Info{}, err
	case by != put:
		return Info{}, exists
	}
	return info, nil
}
