package source

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/migrate/export"
)

// readVersion leaves the version at 0 if the directory has none. Another version may have restrictions that this one would miss.
func (d *directory) readVersion(ctx context.Context) error {
	name := path.Join(d.dir, export.FormatFile)
	file, err := d.Archive.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	_ = file.Close() // it was only read
	format := &d.format
	if err := d.file(ctx, export.FormatFile, 0, func(r record) error { return d.decode(export.Files, r, format) }); err != nil {
		return err
	}
	if format.Version != export.Version {
		return fmt.Errorf("%s: the format's version is %d, and this release reads version %d, or a directory without that file; "+
			"use the release that wrote it", name, format.Version, export.Version)
	}
	d.Accounts = format.Accounts
	_, err = d.resolve(export.LeftOutFile) // it is for people
	return err
}

// fields returns what to decode a record into: all of its fields, or those of version 0.
func (d *directory) fields(all, first any) any {
	if d.format.Version == 0 {
		return first
	}
	return all
}

func checkUserState(r record, s *export.UserState) error {
	if !slices.Contains([]string{"", "shared", "everybody", "nobody"}, s.LastSeenTo) {
		return r.errorf(`"last_seen_to" is %.60q: expected shared, everybody or nobody`, s.LastSeenTo)
	}
	s.Suspended = s.Suspended || !s.SuspendedUntil.IsZero()
	return nil
}

func (d *directory) checkSettings(r record, s *export.Settings) error {
	if s == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(s.Permissions)) {
		if p, known := parley.ParsePermission(name); !known || !p.Overridable() {
			d.Report.Change(export.Conversations, r.where(), fmt.Sprintf("ignored the unknown permission %.60q", name))
			delete(s.Permissions, name)
		} else if role := s.Permissions[name]; !slices.Contains([]string{"member", "admin", "owner", "nobody"}, role) {
			return r.errorf("the permission %q has the role %.60q: expected member, admin, owner or nobody", name, role)
		}
	}
	return nil
}

func checkMemberState(r record, m *export.Member) error {
	if !m.Gaps.Valid() || !m.Hidden.Valid() {
		return r.errorf(`"gaps" or "hidden" of the member %.60q is invalid: expected ranges from 1 on, in order and without overlap`, m.User)
	}
	return nil
}

// messageFields adds those of version 1 to the fields that importer.ParseMessage decodes.
func (d *directory) messageFields(fields map[string]any, s *export.MessageState) {
	if d.format.Version > 0 {
		maps.Copy(fields, map[string]any{
			"seq": &s.Seq, "notice": &s.Notice, "poll": &s.Poll, "timer": &s.Timer, "expires_at": &s.ExpiresAt, "body": &s.Body,
		})
	}
}

// checkMessageState also lists the unknown fields of the message's poll and body.
func checkMessageState(r record, m *export.Message) error {
	switch {
	case m.Seq < 0:
		return r.errorf(`"seq" is %d: expected 1 or more`, m.Seq)
	case m.Poll != nil && m.Card == nil:
		return r.errorf(`"poll" needs the poll's "card"`)
	case m.Body != nil && (len(m.Files) == 0 || len(m.Files) > parley.MediaMax):
		return r.errorf(`"body" needs 1 to %d "files"`, parley.MediaMax)
	case m.Poll == nil && m.Body == nil:
		return nil
	}
	var parts struct{ Poll, Body json.RawMessage }
	if err := r.decode(&parts); err != nil {
		return err
	}
	if m.Poll != nil {
		noteUnknown(m, "poll", unknownField(parts.Poll, new(export.Poll)))
	}
	if m.Body != nil {
		noteUnknown(m, "body", unknownField(parts.Body, new(export.Body)))
	}
	return nil
}

func noteUnknown(m *export.Message, part string, unknown error) {
	if unknown != nil {
		m.Changes = append(m.Changes, fmt.Sprintf("ignored the %.80v of %q", unknown, part))
	}
}
