package object

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/parleychat/parley/internal/base/awskeys"
)

// probeTimeout limits a probe. Probes bypass Retry, so that they report an outage instead of
// waiting for its end.
const probeTimeout = 15 * time.Second

// unwrap returns the store inside any Retry and Monitor.
func unwrap(s Store) Store {
	switch s := s.(type) {
	case *retrying:
		return unwrap(s.Store)
	case *Monitor:
		return unwrap(s.Store)
	}
	return s
}

func probe(ctx context.Context, s Store, check func(context.Context, Store) error) error {
	limited, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	err := check(limited, unwrap(s))
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		return fmt.Errorf("%w: no response within %v", ErrUnavailable, probeTimeout)
	}
	return err
}

// ProbeList checks that a store can be listed, without changing it and without the retries of
// Retry. The error is ErrUnavailable if trying again may help.
func ProbeList(ctx context.Context, s Store) error {
	return probe(ctx, s, func(ctx context.Context, s Store) error {
		for _, err := range s.List(ctx, probePrefix) {
			return err
		}
		return nil
	})
}

const probePrefix = "probe-"

// probeWrite writes, reads and deletes a small object.
func probeWrite(ctx context.Context, s Store, name string) error {
	return probe(ctx, s, func(ctx context.Context, s Store) error {
		const text = "Parley checks that it can use this store."
		if _, err := s.Put(ctx, name, strings.NewReader(text), int64(len(text)), PutOptions{}); err != nil {
			return err
		}
		return errors.Join(ReadAt(ctx, s, name, make([]byte, len(text)), 0), s.Delete(ctx, name))
	})
}

// Cause summarises an error without naming buckets, hosts or paths.
func Cause(err error) string {
	if errors.Is(err, awskeys.ErrMissing) || errors.Is(err, awskeys.ErrNotRenewed) {
		return "no valid credentials"
	}
	if response, ok := errors.AsType[minio.ErrorResponse](err); ok && response.StatusCode != 0 {
		if isPart(response.Code) {
			return fmt.Sprintf("HTTP %d %s", response.StatusCode, response.Code)
		}
		return fmt.Sprintf("HTTP %d", response.StatusCode)
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno.Error()
	}
	if errors.Is(err, ErrUnavailable) {
		return "unreachable"
	}
	return "request failed"
}
