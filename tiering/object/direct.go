package object

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

// DirectOptions say how a store serves an object to whoever has its URL.
type DirectOptions struct {
	For time.Duration // how long the URL can be used, at most 7 days

	Type, Disposition, CacheControl string // of the answer's headers; empty as the store likes
}

// direct is a store that serves objects itself.
type direct interface {
	direct(ctx context.Context, name string, o DirectOptions) (string, time.Duration, error)
}

// Direct is a URL by which anybody can fetch an object past this process, whole or in ranges. It
// is errors.ErrUnsupported of a store that clients do not reach, as of a folder. It asks nothing
// of the store: the object may not be there.
func Direct(ctx context.Context, s Store, name string, o DirectOptions) (string, error) {
	signed, _, err := SignURL(ctx, s, name, o)
	return signed, err
}

// SignURL is like Direct, and also returns how long the URL is certain to work. That is less than
// o.For if the credentials expire sooner, and 0 if they are temporary and their expiry is unknown.
func SignURL(ctx context.Context, s Store, name string, o DirectOptions) (signed string, valid time.Duration, err error) {
	s = unwrap(s)
	d, ok := s.(direct)
	if !ok {
		return "", 0, fmt.Errorf("signed URLs for a store of type %T: %w", s, errors.ErrUnsupported)
	}
	if err := checkName(name); err != nil {
		return "", 0, err
	}
	return d.direct(ctx, name, o)
}

func (s *S3) direct(ctx context.Context, name string, o DirectOptions) (string, time.Duration, error) {
	// If Presign renews the credentials, the URL only lasts longer than reported.
	cc := s.core.CredContext()
	cc.Context = ctx
	keys, err := s.credentials.GetWithContext(cc)
	if err != nil {
		return "", 0, s.failed(ctx, "sign", name, err)
	}
	valid := o.For
	if keys.SessionToken != "" || !keys.Expiration.IsZero() {
		valid = min(valid, max(time.Until(keys.Expiration), 0))
	}
	say := url.Values{}
	for header, value := range map[string]string{
		"response-content-type": o.Type, "response-content-disposition": o.Disposition, "response-cache-control": o.CacheControl,
	} {
		if value != "" {
			say.Set(header, value)
		}
	}
	u, err := s.core.Presign(ctx, http.MethodGet, s.bucket, s.prefix+name, o.For, say)
	if err != nil {
		return "", 0, s.failed(ctx, "sign", name, err)
	}
	return u.String(), valid, nil
}
