package migrate

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/base/text/textcut"
	"github.com/parleychat/parley/internal/migrate/export"
)

// uploadsMax is the server's default limit on one user's concurrent uploads.
const uploadsMax = 4

// missingNote starts the line that replaces a file.
const missingNote = "[Missing file: "

// displayed matches the types that clients display. Any other file is a document.
var displayed = regexp.MustCompile(`^(image/(jpe?g|png|gif|webp|avif|hei[cf]|bmp)|video/(mp4|quicktime|webm|x-matroska|3gpp|ogg)|` +
	`audio/(mpeg|mp[34]|x-m4a|aac|ogg|webm|(x-)?wav|flac|amr|3gpp))$`)

// attach uploads a message's files, and notes the missing ones in its text.
func (c *conversation) attach(ctx context.Context, p *pending) (err error) {
	d := &p.draft
	var files []admin.AttachedFile
	for _, f := range p.Files {
		id, file, err := c.upload(ctx, p.From, f)
		switch {
		case isMissing(err):
			c.skipFiles(p.Message, 1, err.Error())
			d.Kind, d.Text = "", strings.TrimPrefix(d.Text+"\n", "\n")+missingNote+textcut.Prefix(f.Name, 100)+"]"
		case err != nil:
			c.stoppedAt = fmt.Sprintf("%s: file %.100q", p.Where, f.Name)
			return err
		default:
			d.Media, files = append(d.Media, id), append(files, file)
		}
	}
	if p.Body != nil && len(files) == len(p.Files) {
		d.Kind, d.Data = p.Body.Kind, p.Body.Data
		if d.Kind != "text" {
			d.Text = ""
		}
	} else if files != nil {
		d.Data, err = export.Marshal(admin.Object{"caption": d.Text, "files": files})
		d.Kind, d.Text, d.Markdown = files[0].Kind, "", false
	}
	return err
}

// upload streams from the disk, unlike the SDK's SendFile.
func (c *conversation) upload(ctx context.Context, from string, f export.File) (id string, file admin.AttachedFile, err error) {
	c.uploads <- struct{}{}
	defer func() { <-c.uploads }()
	local, err := c.files.fetch(ctx, f)
	if err != nil {
		return "", file, err
	}
	defer local.discard()
	file = admin.AttachedFile{
		Kind: "document", Name: textcut.Prefix(f.Name, 255), Type: local.contentType, Size: local.size, Width: f.Width, Height: f.Height,
	}
	if displayed.MatchString(file.Type) {
		file.Kind, _, _ = strings.Cut(file.Type, "/")
	}
	ticket, err := c.api.UploadAs(ctx, c.ID, admin.UploadAsRequest{From: from, Size: file.Size, Type: file.Type, SHA256: local.sha256})
	if err == nil {
		err = retry(ctx, attemptsMax, func() error { return c.put(ctx, ticket.URL, local) })
	}
	switch {
	case failure(err).Code == "too_large":
		err = c.files.failed("the file is above the server's --media-size")
	case refused(err):
		err = c.files.failed("the server has refused the file: " + err.Error())
	}
	return ticket.Media, file, err
}

func (l *loader) put(ctx context.Context, signedURL string, f *localFile) error {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, l.api.URL()+signedURL, f.reader())
	if err != nil {
		return err
	}
	request.ContentLength = f.size
	request.Header.Set("Content-Type", f.contentType)
	response, err := l.api.HTTP.Do(request)
	if err != nil {
		return networkError("upload: ", err)
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode/100 == 2 {
		return nil
	}
	return problemOf("upload", response)
}

// problemOf returns the SDK's error for a failed request that was made without the SDK.
func problemOf(request string, response *http.Response) error {
	problem := admin.Problem{Name: "bad_response"}
	_ = json.NewDecoder(io.LimitReader(response.Body, 4096)).Decode(&problem) // a proxy sends no JSON
	return &admin.Error{Code: problem.Name, Status: response.StatusCode, Detail: fmt.Sprint(request, ": HTTP ", response.StatusCode)}
}
