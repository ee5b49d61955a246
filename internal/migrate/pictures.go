package migrate

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

const (
	uploadedPicture = "media:" // the start of a reference to a picture that Parley has
	pictureMax      = 2 << 20
	tokenSeconds    = 600
)

// fetchPicture returns a missingFile for any picture that cannot be copied now. A later run can add it, so it stops nothing.
func (s *fileSource) fetchPicture(ctx context.Context, f export.File) (*localFile, error) {
	lenient := *s
	lenient.skipFailed = true
	local, err := lenient.fetch(ctx, f)
	if err != nil {
		return nil, err
	}
	if local.size > pictureMax || !strings.HasPrefix(local.contentType, "image/") {
		local.discard()
		return nil, missingFile("not an image, or above 2 MiB")
	}
	return local, nil
}

// reportPicture lists a picture that is not copied, and returns the errors that concern more than the picture.
func reportPicture(report *export.Report, kind export.Kind, where string, err error) error {
	if !isMissing(err) && !refused(err) {
		return err
	}
	report.Change(kind, where, "picture not copied: "+err.Error())
	return nil
}

// storePictures copies the pictures of users.
func (l *loader) storePictures(ctx context.Context) error {
	uploaded, err := l.listPictures(ctx)
	if err != nil {
		return err
	}
	return inParallel(ctx, workers, func(ctx context.Context, start func(func() error)) error {
		done := uint64(0)
		for u := range l.export.Users.All(nil) {
			done++
			if u.PictureFile == nil || ctx.Err() != nil {
				continue
			}
			if uploaded.Get(export.KeyOf(u.Subject)) != nil && l.files.check(*u.PictureFile) == nil {
				continue
			}
			l.export.Progress("pictures", done, uint64(l.report.Total[export.Users]))
			start(func() error { return reportPicture(l.report, export.Users, u.Where, l.storePicture(ctx, u)) })
		}
		return nil
	})
}

// listPictures finds users who have an uploaded picture, with fewer requests than it would take to ask for each.
func (l *loader) listPictures(ctx context.Context) (export.Table[bool], error) {
	uploaded, left := export.NewTable[bool](l.export), 0
	for u := range l.export.Users.All(nil) {
		if u.PictureFile != nil && l.files.check(*u.PictureFile) == nil {
			left++
		}
	}
	if left == 0 {
		return uploaded, nil
	}
	for page, err := range l.api.ListUsersPages(ctx, admin.ListUsersQuery{Limit: listPageSize}) {
		for _, u := range page.Users {
			if strings.HasPrefix(u.Picture, uploadedPicture) {
				uploaded.Set(export.KeyOf(u.User), new(true))
			}
		}
		left--
		if err != nil || left == 0 {
			return uploaded, err
		}
	}
	return uploaded, nil
}

// storePicture acts with the user's token, because only the uploader can make an upload their picture.
func (l *loader) storePicture(ctx context.Context, u *export.User) error {
	if err := l.files.check(*u.PictureFile); err != nil {
		return err
	}
	if stored, err := l.api.InspectUser(ctx, u.Subject); err != nil || strings.HasPrefix(stored.Picture, uploadedPicture) {
		return err
	}
	return l.uploadPicture(ctx, u.Subject, *u.PictureFile, "/v1/me/picture", "/v1/profile", uploadedPicture)
}

// uploadPicture uploads an image to one route of the users' API, and makes it the picture at another.
func (l *loader) uploadPicture(ctx context.Context, user string, f export.File, uploads, owner, prefix string) error {
	token, err := l.api.CreateToken(ctx, admin.CreateTokenRequest{User: user, TTL: tokenSeconds})
	if err != nil && !failure(err).Temporary() && ctx.Err() == nil {
		return missingFile("it needs an API key with the scope tokens, and a server that can sign tokens")
	} else if err != nil {
		return err
	}
	local, err := l.files.fetchPicture(ctx, f)
	if err != nil {
		return err
	}
	defer local.discard()
	var ticket admin.Ticket
	upload := admin.Object{"size": local.size, "type": local.contentType, "sha256": local.sha256}
	if err := l.callAs(ctx, token.Token, http.MethodPost, uploads, upload, &ticket); err != nil {
		return err
	}
	if err := retry(ctx, attemptsMax, func() error { return l.put(ctx, ticket.URL, local) }); err != nil {
		return err
	}
	return l.callAs(ctx, token.Token, http.MethodPatch, owner, admin.Object{"picture": prefix + ticket.Media}, new(any))
}

// callAs sends a request of the users' API, which the server SDK lacks.
func (l *loader) callAs(ctx context.Context, token, method, path string, body admin.Object, result any) error {
	text, err := export.Marshal(body)
	if err != nil {
		return err
	}
	return retry(ctx, attemptsMax, func() error {
		ctx, cancel := context.WithTimeout(ctx, transferTimeout)
		defer cancel()
		request, err := http.NewRequestWithContext(ctx, method, l.api.URL()+path, bytes.NewReader(text))
		if err != nil {
			return err
		}
		request.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}
		response, err := l.api.HTTP.Do(request)
		if err != nil {
			return networkError(path+": ", err)
		}
		defer func() { _ = response.Body.Close() }()
		if response.StatusCode == http.StatusUnauthorized {
			return missingFile("the server does not let the user sign in")
		} else if response.StatusCode/100 != 2 {
			return problemOf(path, response)
		}
		if err := json.NewDecoder(response.Body).Decode(result); err != nil && !errors.Is(err, io.EOF) {
			return networkError(path+": ", err)
		}
		return nil
	})
}

// storeOwnPicture copies a conversation's picture with the token of its highest member, for the same reason as storePicture.
func (c *conversation) storeOwnPicture(ctx context.Context, found *admin.Inspected) error {
	if c.Plan.PictureFile == nil || c.Kind == export.Direct || strings.HasPrefix(found.Picture, uploadedPicture) {
		return nil
	}
	var err error = missingFile("no member may change it")
	for _, role := range []string{"owner", "admin"} {
		if i := slices.IndexFunc(c.Plan.Members, func(m export.Member) bool { return c.Roles[m.User] == role }); i >= 0 {
			path := "/v1/conversations/" + c.ID
			err = c.uploadPicture(ctx, c.Plan.Members[i].User, *c.Plan.PictureFile, path+"/media", path, uploadedPicture+c.ID+"/")
			break
		}
	}
	if isMissing(err) || refused(err) {
		c.change(export.Conversations, c.Plan.Where, "picture not copied: "+err.Error())
		return nil
	}
	return err
}
