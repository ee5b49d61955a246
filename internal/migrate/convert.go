package migrate

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/parleychat/parley/internal/migrate/export"
)

// converter writes an export in Parley's directory format.
type converter struct {
	*export.Export
	files *fileSource
	dir   string
}

// convert copies the attachments too, because their URLs can hold tokens.
func convert(ctx context.Context, e *export.Export, files *fileSource, dir string) error {
	if entries, _ := os.ReadDir(dir); len(entries) > 0 {
		return fmt.Errorf("%s is not empty; pass a new directory to --convert", dir)
	}
	c := converter{e, files, dir}
	if err := c.writeLines(conversationsFile, func(out *json.Encoder) error { return c.conversations(ctx, out) }); err != nil {
		return err
	}
	if err := outputDir(dir).writeFormat(export.Format{Version: export.Version}); err != nil {
		return err
	}
	// Last, so that an incomplete directory does not load.
	return c.writeLines(usersFile, func(out *json.Encoder) error { return c.users(ctx, out) })
}

func (c converter) write(name string, fill func(*bufio.Writer) error) error {
	name = filepath.Join(c.dir, name)
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	out := bufio.NewWriter(file)
	return errors.Join(fill(out), out.Flush(), file.Close(), c.Err())
}

func (c converter) writeLines(name string, fill func(*json.Encoder) error) error {
	return c.write(name, func(w *bufio.Writer) error { return fill(newLineEncoder(w)) })
}

func (c converter) users(ctx context.Context, out *json.Encoder) error {
	for u := range c.Users.All(nil) {
		picture, err := c.picture(ctx, export.Users, u.Where, u.PictureFile)
		if err != nil {
			return err
		}
		u.PictureFile = picture
		u.ID, u.Where, u.Email, u.Subject, u.Outsider = u.Subject, "", "", "", false
		if err := out.Encode(u); err != nil {
			return err
		}
		c.Report.Done(export.Counts{export.Users: 1})
	}
	return nil
}

func (c converter) conversations(ctx context.Context, out *json.Encoder) error {
	n := uint64(0)
	for _, plans := range []export.Table[export.Plan]{c.Plans, c.Deleted} {
		for p := range plans.All(nil) {
			n++
			c.Progress("writing", n, uint64(c.Report.Total[export.Conversations]))
			line := export.Conversation{
				ID: p.ID, Kind: p.Kind, Title: p.Title, Description: p.Description, Picture: p.Picture, Metadata: p.Metadata,
				Public: p.Public, Frozen: p.Frozen, AdminsSend: p.AdminsSend, Members: append(slices.Clip(p.Members), p.Banned...),
				Messages: fmt.Sprintf("messages/%d.jsonl", n), Truncated: p.Truncated, Deleted: p.Deleted, Settings: p.Settings,
			}
			var err error
			line.PictureFile, err = c.picture(ctx, export.Conversations, p.Where, p.PictureFile)
			if err != nil {
				return err
			}
			err = c.writeLines(line.Messages, func(out *json.Encoder) error { return c.messages(ctx, p, out) })
			if err := errors.Join(err, out.Encode(line)); err != nil {
				return err
			}
			c.Report.Done(p.Counts)
		}
	}
	return nil
}

func (c converter) messages(ctx context.Context, p *export.Plan, out *json.Encoder) error {
	for m := range c.Messages(p) {
		for i := range m.Files {
			if err := c.file(ctx, &m.Files[i]); isMissing(err) {
				p.Counts[export.Files]--
				c.Report.Skip(export.Counts{export.Files: 1}, m.Where, err.Error())
			} else if err != nil {
				return fmt.Errorf("%s: %w", m.Where, err)
			}
		}
		m.Notes = export.Notes{}
		if err := out.Encode(m); err != nil {
			return err
		}
	}
	for t := range c.Tombstones(p) {
		if err := out.Encode(map[string]any{"from": t.From, "at": t.At, "deleted": true}); err != nil {
			return err
		}
	}
	return nil
}

func (c converter) file(ctx context.Context, f *export.File) error {
	local, err := c.files.fetch(ctx, *f)
	f.URL, f.Path = export.WithoutSecrets(f.URL), ""
	if err != nil {
		return err
	}
	return c.keep(local, f)
}

// picture returns the copy of a picture, or nil if it has none.
func (c converter) picture(ctx context.Context, kind export.Kind, where string, f *export.File) (*export.File, error) {
	if f == nil {
		return nil, nil
	}
	local, err := c.files.fetchPicture(ctx, *f)
	if err != nil {
		return nil, reportPicture(c.Report, kind, where, err)
	}
	f = &export.File{Type: local.contentType}
	return f, c.keep(local, f)
}

func (c converter) keep(local *localFile, f *export.File) error {
	defer local.discard()
	f.URL, f.Path = "", "files/"+local.sha256
	return c.write(f.Path, func(w *bufio.Writer) error {
		_, err := w.ReadFrom(local.reader())
		return err
	})
}
