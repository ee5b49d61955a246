package migrate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"mime"
	"net"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/migrate/source"
)

const (
	fileMax          = 2 << 30
	redirectsMax     = 5
	downloadAttempts = 5
	transferTimeout  = 30 * time.Minute
)

// fileSource gets attachments from the export, and from the hosts that the operator trusts.
// A URL can hold a token, so its errors name only the host.
type fileSource struct {
	archive    *source.Archive
	temp       string
	hosts      []string
	headers    Headers
	skipFailed bool
}

// missingFile says why a message is stored without a file.
type missingFile string

// Error implements error.
func (m missingFile) Error() string { return string(m) }

func isMissing(err error) bool {
	_, ok := errors.AsType[missingFile](err)
	return ok
}

// localFile is the temporary copy of an attachment.
type localFile struct {
	*os.File
	size                int64
	sha256, contentType string
}

func (f *localFile) reader() io.Reader { return io.NewSectionReader(f, 0, f.size) }

// discard ignores errors, because the whole directory is removed at the end.
func (f *localFile) discard() { _, _ = f.Close(), os.Remove(f.Name()) }

// check returns the missingFile that is known without a download, or nil.
func (s *fileSource) check(f export.File) error {
	if f.Path != "" {
		file, err := s.archive.Open(f.Path)
		if errors.Is(err, fs.ErrNotExist) {
			return missingFile("not in the export")
		} else if err != nil {
			return err
		}
		return file.Close()
	}
	if f.URL == "" && f.Missing != "" {
		return missingFile(fmt.Sprintf("%.200s", strings.Join(strings.Fields(f.Missing), " ")))
	}
	u, err := url.Parse(f.URL)
	if err != nil || (u.Scheme != "https" && u.Scheme != "http") {
		return missingFile("the export has no HTTP URL for it")
	}
	if !s.trusts(u) {
		return missingFile(fmt.Sprintf("%.100s is not in --files-from", u.Host))
	}
	return nil
}

func (s *fileSource) trusts(u *url.URL) bool {
	return slices.ContainsFunc(s.hosts, func(host string) bool { return host != "none" && strings.EqualFold(host, u.Host) })
}

// fetch returns a missingFile if the message is to be stored without the file.
func (s *fileSource) fetch(ctx context.Context, f export.File) (local *localFile, err error) {
	if err := s.check(f); err != nil {
		return nil, err
	}
	err = retry(ctx, downloadAttempts, func() error {
		ctx, cancel := context.WithTimeout(ctx, transferTimeout)
		defer cancel()
		in, err := s.open(ctx, f)
		if err != nil {
			return err
		}
		defer func() { _ = in.Close() }()
		local, err = s.copy(in, f)
		return err
	})
	if detail := failure(err).Detail; detail != "" && ctx.Err() == nil {
		return nil, s.failed(detail)
	}
	return local, err
}

// failed returns the error for a file that a later run may be able to copy.
func (s *fileSource) failed(why string) error {
	if s.skipFailed {
		return missingFile(why)
	}
	return conversationError(why + "; fix that, or pass --skip-failed-files")
}

// open describes a failed download with the SDK's error, which retry understands.
func (s *fileSource) open(ctx context.Context, f export.File) (io.ReadCloser, error) {
	if f.Path != "" {
		return s.archive.Open(f.Path)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, f.URL, nil)
	if err != nil {
		return nil, missingFile("its URL is invalid")
	}
	client := http.Client{Transport: s.headers, CheckRedirect: func(next *http.Request, via []*http.Request) error {
		next.Header.Del("Referer")
		dropsTLS := via[len(via)-1].URL.Scheme == "https" && next.URL.Scheme != "https"
		if !s.trusts(next.URL) || dropsTLS || len(via) > redirectsMax {
			return http.ErrUseLastResponse
		}
		return nil
	}}
	failed := "download from " + request.URL.Host + ": "
	response, err := client.Do(request)
	if err != nil {
		return nil, networkError(failed, err)
	}
	detail := fmt.Sprint(failed, "HTTP ", response.StatusCode)
	mayBePage := strings.Contains(strings.ToLower(f.Type+path.Ext(f.Name)), "htm")
	switch to, _ := response.Location(); {
	case response.StatusCode == http.StatusNotFound || response.StatusCode == http.StatusGone:
		err = missingFile(detail)
	case to != nil && !s.trusts(to):
		err = &admin.Error{Detail: fmt.Sprintf("%sredirected to %.100s, which is not in --files-from", failed, to.Host)}
	case response.StatusCode == http.StatusUnauthorized || response.StatusCode == http.StatusForbidden:
		err = &admin.Error{Detail: detail + "; the host may need a token in --file-headers-from", Status: response.StatusCode}
	case response.StatusCode != http.StatusOK:
		err = &admin.Error{Detail: detail, Status: response.StatusCode}
	case strings.HasPrefix(response.Header.Get("Content-Type"), "text/html") && !mayBePage:
		err = &admin.Error{Detail: failed + "got a web page instead of the file, so the export's links may have expired"}
	default:
		return response.Body, nil
	}
	_ = response.Body.Close()
	return nil, err
}

// networkError leaves out the errors of net/http, which can quote a URL.
func networkError(prefix string, err error) error {
	cause := "no valid response"
	if op, ok := errors.AsType[*net.OpError](err); ok {
		cause = op.Err.Error()
	}
	return &admin.Error{Code: "network", Detail: prefix + cause}
}

func (s *fileSource) copy(in io.Reader, f export.File) (*localFile, error) {
	file, err := os.CreateTemp(s.temp, "file-")
	if err != nil {
		return nil, err
	}
	_ = os.Remove(file.Name()) // where the system allows it, a killed process then leaves no copy
	local, sum := &localFile{File: file}, sha256.New()
	local.size, err = io.Copy(io.MultiWriter(file, sum), io.LimitReader(in, fileMax+1))
	switch _, onDisk := errors.AsType[*fs.PathError](err); {
	case onDisk:
	case err != nil:
		err = &admin.Error{Code: "network", Detail: "a file ended early, or is damaged"}
	case local.size == 0 || local.size > fileMax:
		err = missingFile("empty, or above 2 GiB")
	}
	if err != nil {
		local.discard()
		return nil, err
	}
	local.sha256 = hex.EncodeToString(sum.Sum(nil))
	local.contentType, _, _ = mime.ParseMediaType(cmp.Or(f.Type, mime.TypeByExtension(path.Ext(f.Name))))
	if !strings.Contains(local.contentType, "/") {
		head := make([]byte, 512)
		n, _ := file.ReadAt(head, 0) // the file can be shorter
		local.contentType, _, _ = strings.Cut(http.DetectContentType(head[:n]), ";")
	}
	return local, nil
}
