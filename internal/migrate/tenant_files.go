package migrate

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"strings"

	"github.com/parleychat/parley/clients/server/admin"
)

// copyFile stores an upload in a directory, and returns its name, or "" if the server no longer has it. It asks also
// for a file that an earlier run has copied, because that may have been erased since.
func (x *exporter) copyFile(ctx context.Context, dir, media string, ask func(string) (admin.Ticket, error)) (name string, err error) {
	name = dir + "/" + strings.ToLower(media)
	if !isID(media) {
		return "", fmt.Errorf("the server has returned the invalid file ID %.60q", media)
	}
	err = retry(ctx, attemptsMax, func() error {
		ticket, err := ask(media)
		if _, missing := os.Stat(x.out.path(name)); err != nil || missing == nil {
			return err
		}
		return x.download(ctx, ticket.URL, name)
	})
	if e := failure(err); e.Code == "no_media" || (e.Status == http.StatusNotFound && e.Code != "not_member") {
		return "", nil
	} else if err != nil {
		return "", fmt.Errorf("file %s: %w", media, err)
	}
	return name, nil
}

// download gives a file its name only once it is complete.
func (x *exporter) download(ctx context.Context, signedURL, name string) error {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, x.api.URL()+signedURL, nil)
	if err != nil {
		return errors.New("the server has returned an invalid URL")
	}
	response, err := x.api.HTTP.Do(request)
	if err != nil {
		return networkError("download: ", err)
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return problemOf("download", response)
	}
	err = x.out.write(name+".part", func(w *bufio.Writer) error {
		_, err := w.ReadFrom(response.Body)
		if _, onDisk := errors.AsType[*fs.PathError](err); err != nil && !onDisk {
			return networkError("download: ", err)
		}
		return err
	})
	if err != nil {
		return err
	}
	return os.Rename(x.out.path(name+".part"), x.out.path(name))
}
