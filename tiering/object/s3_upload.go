package object

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"
	"golang.org/x/sync/errgroup"
)

const (
	partSizeMin  = 16 << 20
	partsMax     = 10_000 // S3 takes no more
	partsAtOnce  = 4
	abortTimeout = 5 * time.Second

	crcHeader       = "X-Amz-Checksum-Crc32c" // the server checks what comes against it
	algorithmHeader = "X-Amz-Checksum-Algorithm"
)

// sums are the checksums of a body that is sent in parts.
type sums struct {
	partSize int64
	parts    []uint32
	whole    uint32
	md5s     []string // of the parts, as Content-MD5 has them; if set, they are sent in place of parts
}

func sumUp(ctx context.Context, r io.ReaderAt, size int64, withMD5 bool) (sums, error) {
	s := sums{partSize: max(partSizeMin, (size+partsMax-1)/partsMax)}
	whole := crc32.New(castagnoli)
	for at := int64(0); at < size || at == 0; at += s.partSize {
		part := min(s.partSize, size-at)
		digest := md5.New()
		to := io.Writer(whole)
		if withMD5 {
			to = io.MultiWriter(whole, digest)
		}
		sum, err := copyBody(ctx, to, io.NewSectionReader(r, at, part), part)
		if err != nil {
			return sums{}, err
		}
		s.parts = append(s.parts, sum)
		if withMD5 {
			s.md5s = append(s.md5s, base64.StdEncoding.EncodeToString(digest.Sum(nil)))
		}
	}
	s.whole = whole.Sum32()
	return s, ctx.Err()
}

// of returns the checksum that goes with a part. One of the two results is empty.
func (s sums) of(part int) (crc, contentMD5 string) {
	if s.md5s != nil {
		return "", s.md5s[part]
	}
	return encodeSum(s.parts[part]), ""
}

// crcHeaders returns one header, or none if MD5 is in use.
func (s sums) crcHeaders(name, value string) map[string]string {
	if s.md5s != nil {
		return map[string]string{}
	}
	return map[string]string{name: value}
}

func encodeSum(sum uint32) string {
	return base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, sum))
}

// upload is one object on its way to a bucket.
type upload struct {
	*S3
	name string
	r    io.ReaderAt
	size int64
	sums sums
	o    PutOptions
}

// options are those of a request. What is said of the object goes with its first one, and the
// condition with the one that makes it visible.
func (u *upload) options(first, last bool, headers map[string]string) minio.PutObjectOptions {
	o := minio.PutObjectOptions{UserMetadata: headers}
	if first {
		o.ServerSideEncryption = u.sse
		headers[sumHeader] = fmt.Sprintf("%08x", u.sums.whole)
		headers[putHeader] = u.o.put
	}
	if last && u.o.IfAbsent {
		o.SetMatchETagExcept("*")
	}
	return o
}

func (u *upload) send(ctx context.Context) error {
	if len(u.sums.parts) > 1 {
		return u.sendParts(ctx)
	}
	crc, contentMD5 := u.sums.of(0)
	o := u.options(true, true, u.sums.crcHeaders(crcHeader, crc))
	_, err := u.core.PutObject(ctx, u.bucket, u.prefix+u.name, io.NewSectionReader(u.r, 0, u.size), u.size, contentMD5, "", o)
	return err
}

// sendParts sends several parts at once, and then has the server make one object of them.
func (u *upload) sendParts(ctx context.Context) error {
	key := u.prefix + u.name
	id, err := u.core.NewMultipartUpload(ctx, u.bucket, key, u.options(true, false, u.sums.crcHeaders(algorithmHeader, "CRC32C")))
	if err != nil {
		return err
	}
	parts, err := u.eachPart(ctx, id)
	if err == nil {
		_, err = u.core.CompleteMultipartUpload(ctx, u.bucket, key, id, parts, u.options(false, true, nil))
	}
	if err != nil {
		// Else the bucket's own rule for unfinished uploads removes what came.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
		defer cancel()
		_ = u.core.AbortMultipartUpload(ctx, u.bucket, key, id)
	}
	return err
}

func (u *upload) eachPart(ctx context.Context, id string) ([]minio.CompletePart, error) {
	parts := make([]minio.CompletePart, len(u.sums.parts))
	senders, ctx := errgroup.WithContext(ctx)
	senders.SetLimit(partsAtOnce)
	for i := range parts {
		senders.Go(func() (err error) {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			parts[i], err = u.sendPart(ctx, id, i)
			return err
		})
	}
	return parts, senders.Wait()
}

func (u *upload) sendPart(ctx context.Context, id string, i int) (minio.CompletePart, error) {
	at := int64(i) * u.sums.partSize
	crc, contentMD5 := u.sums.of(i)
	o := minio.PutObjectPartOptions{Md5Base64: contentMD5}
	if crc != "" {
		o.CustomHeader = http.Header{crcHeader: {crc}}
	}
	size := min(u.sums.partSize, u.size-at)
	part, err := u.core.PutObjectPart(ctx, u.bucket, u.prefix+u.name, id, i+1, io.NewSectionReader(u.r, at, size), size, o)
	return minio.CompletePart{PartNumber: i + 1, ETag: part.ETag, ChecksumCRC32C: crc}, err
}
