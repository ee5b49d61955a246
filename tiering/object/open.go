package object

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"
)

// Open opens the store that a URL names, or the folder, if it is a path:
//
//	/var/backups/parley, file:///var/backups/parley
//	s3://bucket/prefix?region=eu-central-1
//	s3://bucket/prefix?endpoint=http://127.0.0.1:9000&style=path
//
// Of a bucket it may say, all of it optional:
//
//	endpoint   where the server is, with https:// if nothing else is said; else Amazon's
//	region     else that of AWS_REGION
//	style      path (server/bucket) or host (bucket.server); else what the server's name suggests
//	sse        AES256 or aws:kms: the server encrypts what it stores; kms-key names its key
//
// Credentials are those of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, of the profile in
// ~/.aws, or of an IAM role (docs/operate/storage.md). They are never in the URL. Nothing is asked of a
// bucket until it is used, and what fails there is tried again, as Retry says.
func Open(at string) (Store, error) {
	scheme, _, found := strings.Cut(at, "://")
	if !found {
		return openDirectory(at)
	}
	u, err := url.Parse(at)
	if err != nil {
		return nil, errors.New("cannot parse the object store URL") // err would show it, and what secrets it has
	}
	switch scheme {
	case "file":
		if u.Host != "" || u.Path == "" || u.RawQuery != "" {
			return nil, errors.New("a directory URL must have the form file:///path")
		}
		return openDirectory(u.Path)
	case "s3":
		o, err := parseS3(u)
		if err != nil {
			return nil, err
		}
		s, err := newS3(o)
		if err != nil {
			return nil, fmt.Errorf("bucket %s: %w", o.bucket, err)
		}
		return Retry(s, RetryOptions{}), nil
	}
	return nil, fmt.Errorf("object store URL must be s3://bucket/prefix or file:///path, not %s://", scheme)
}

func openDirectory(dir string) (Store, error) {
	d, err := OpenDirectory(dir)
	if err != nil {
		return nil, fmt.Errorf("object store: %w", err)
	}
	return d, nil
}

func parseS3(u *url.URL) (s3Options, error) {
	if u.User != nil {
		return s3Options{}, errors.New("bucket URL must not contain credentials; set them in the environment")
	}
	o := s3Options{bucket: u.Host, region: cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")), endpoint: "s3.amazonaws.com", secure: true}
	if prefix := strings.Trim(u.Path, "/"); prefix != "" {
		if err := checkName(prefix); err != nil {
			return o, err
		}
		o.prefix = prefix + "/"
	}
	values, err := url.ParseQuery(u.RawQuery)
	if err != nil || o.bucket == "" {
		return o, errors.New("bucket URL must have the form s3://bucket/prefix?name=value")
	}
	for name := range values {
		if err := o.set(name, values); err != nil {
			return o, err
		}
	}
	return o, nil
}

func (o *s3Options) set(name string, values url.Values) (err error) {
	value := values.Get(name)
	switch {
	case name == "endpoint":
		return o.setEndpoint(value)
	case name == "region" && value != "":
		o.region = value
	case name == "style" && value == "path":
		o.lookup = minio.BucketLookupPath
	case name == "style" && value == "host":
		o.lookup = minio.BucketLookupDNS
	case name == "sse" && value == "AES256":
		o.sse = encrypt.NewSSE()
	case name == "sse" && value == "aws:kms":
		o.sse, err = encrypt.NewSSEKMS(values.Get("kms-key"), nil)
	case name == "kms-key" && values.Get("sse") == "aws:kms":
	default:
		return fmt.Errorf("unsupported bucket URL parameter %s=%s", name, value)
	}
	return err
}

func (o *s3Options) setEndpoint(value string) error {
	if !strings.Contains(value, "://") {
		value = "https://" + value
	}
	u, err := url.Parse(value)
	if err != nil || u.Host == "" || u.User != nil || strings.Trim(u.Path, "/") != "" || (u.Scheme != "http" && u.Scheme != "https") {
		return errors.New("bucket endpoint must have the form https://host:port")
	}
	o.endpoint, o.secure = u.Host, u.Scheme == "https"
	if o.region == "" {
		o.region = "us-east-1" // what servers of one region go by
	}
	return nil
}
