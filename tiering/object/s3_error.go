package object

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"

	"github.com/parleychat/parley/internal/base/awskeys"
)

// failed makes one of the package's errors of what the library returned.
func (s *S3) failed(ctx context.Context, call, name string, err error) error {
	if ended := ctx.Err(); ended != nil {
		return ended
	}
	kind := kindOf(err)
	if kind == nil {
		return fmt.Errorf("%s %s in bucket %s: %w", call, name, s.bucket, err)
	}
	return fmt.Errorf("%w: %s %s in bucket %s: %w", kind, call, name, s.bucket, err)
}

// refusesCRC reports whether a server does not take a CRC32C checksum with a request, as Cloudflare R2 may.
func refusesCRC(err error) bool {
	answer := minio.ToErrorResponse(err)
	message := strings.ToLower(answer.Message)
	isMismatch := kindOf(err) != nil
	return !isMismatch && (strings.Contains(message, "checksum") || strings.Contains(message, "crc32c"))
}

// kindOf is the error of the package that says the same; nil if somebody has to look at it.
func kindOf(err error) error {
	answer := minio.ToErrorResponse(err)
	switch answer.StatusCode {
	case 0: // there was none
		if _, is := errors.AsType[*tls.CertificateVerificationError](err); is || errors.Is(err, http.ErrSchemeMismatch) || errors.Is(err, awskeys.ErrMissing) {
			return nil
		}
		return ErrUnavailable
	case http.StatusNotFound:
		switch answer.Code {
		case minio.NoSuchKey:
			return ErrNotFound
		case minio.NoSuchUpload: // it has ended, and the answer that said so was lost
			return ErrUnavailable
		}
		return nil // there is no such bucket
	case http.StatusPreconditionFailed:
		return ErrExists
	case http.StatusRequestTimeout, http.StatusConflict, http.StatusTooManyRequests, http.StatusInternalServerError,
		http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return ErrUnavailable
	}
	switch answer.Code {
	case "BadDigest", "XAmzContentChecksumMismatch", "XAmzContentSHA256Mismatch", "IncompleteBody", "RequestTimeout",
		"InternalError", "SlowDown":
		return ErrUnavailable // damaged on the way, or failed behind an answer that began well
	}
	return nil
}
