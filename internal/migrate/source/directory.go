package source

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/migrate/importer"
)

// directory reads Parley's own format.
type directory struct {
	*Input
	dir  string
	read export.Table[bool] // the names of files

	format export.Format
}

func readDirectory(ctx context.Context, in *Input) error {
	d := directory{Input: in, read: export.NewTable[bool](in.Export)}
	if len(in.Archive.roots) != 1 {
		return errors.New("--from parley takes one directory or ZIP file")
	}
	if err := in.Archive.walk(false, func(e entry) error {
		outermost := d.dir == "" || strings.Count(e.name, "/") < strings.Count(path.Join(d.dir, "file"), "/")
		if path.Base(e.name) == "conversations.jsonl" && e.name != in.Archive.roots[0].name && outermost {
			d.dir = path.Dir(e.name)
		}
		return nil
	}); err != nil {
		return err
	}
	if d.dir == "" {
		return fmt.Errorf("%s: contains no conversations.jsonl; pass its directory, change --from, or finish its export",
			in.Archive.roots[0].name)
	}
	if err := d.readVersion(ctx); err != nil {
		return err
	}
	if err := d.file(ctx, "users.jsonl", d.format.Users, d.user); err != nil {
		return err
	}
	conversation := func(r record) error { return d.conversation(ctx, r) }
	if err := d.file(ctx, "conversations.jsonl", d.format.Conversations, conversation); err != nil {
		return err
	}
	return in.Archive.walk(false, func(e entry) error {
		if path.Ext(e.name) == ".jsonl" && d.read.Get(export.KeyOf(e.name)) == nil {
			in.ignore(e)
		}
		return nil
	})
}

// resolve returns the name in the archive of a path that a record has.
func (d *directory) resolve(name string) (string, error) {
	name = strings.ReplaceAll(name, `\`, "/")
	if !filepath.IsLocal(name) {
		return "", fmt.Errorf("the path %.100q must be relative, and inside the directory", name)
	}
	name = path.Join(d.dir, name)
	d.read.Set(export.KeyOf(name), new(true))
	return name, nil
}

func (d *directory) resolveFile(f *export.File) (err error) {
	if f != nil && f.Path != "" {
		f.Path, err = d.resolve(f.Path)
	}
	return err
}

// file reads a file that the export says to have at least so many records.
func (d *directory) file(ctx context.Context, name string, stated int, h handler) error {
	name, err := d.resolve(name)
	if err != nil {
		return err
	}
	found := 0
	err = d.records(ctx, entry{name, func() (io.ReadCloser, error) { return d.Archive.Open(name) }}, nil, func(r record) error {
		found++
		return h(r)
	})
	if err == nil && found < stated {
		d.Invalid(name, `has %d records, and the export counts %d; copy it again, or correct the count in %s or in "message_count"`,
			found, stated, export.FormatFile)
	}
	return err
}

// unknownField returns an error that names the first field of a valid object that into does not have.
func unknownField(object []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(object))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil {
		return errors.New(strings.TrimPrefix(err.Error(), "json: "))
	}
	return nil
}

func (d *directory) decode(kind export.Kind, r record, into any) error {
	if err := r.decode(into); err != nil {
		return err
	}
	if err := unknownField(r.json, into); err != nil {
		d.Report.Change(kind, r.where(), fmt.Sprintf("ignored the %.80v", err))
	}
	return nil
}

func (d *directory) user(r record) error {
	type first struct {
		ID, Name                    scalar
		Picture                     string
		PictureFile                 *export.File `json:"picture_file"`
		Metadata                    json.RawMessage
		Service, Deactivated, Guest boolean
	}
	var u struct {
		first
		export.UserState
	}
	if err := d.decode(export.Users, r, d.fields(&u, &u.first)); err != nil {
		return err
	}
	if err := checkUserState(r, &u.UserState); err != nil {
		return err
	}
	if other := d.User(string(u.ID)); other != nil && u.ID != "" {
		return r.errorf("the user %.60q is also at %s; remove one", u.ID, other.Where)
	}
	if err := d.resolveFile(u.PictureFile); err != nil {
		return r.errorf("%w", err)
	}
	d.SetUser(export.User{
		ID: string(u.ID), Name: string(u.Name), Picture: u.Picture, PictureFile: u.PictureFile, Metadata: u.Metadata,
		Service: bool(u.Service), Deactivated: bool(u.Deactivated), Guest: bool(u.Guest), UserState: u.UserState, Where: r.where(),
	})
	return nil
}

func (d *directory) conversation(ctx context.Context, r record) error {
	type first struct {
		ID, Title                            scalar
		Kind, Description, Picture, Messages string
		Metadata                             json.RawMessage
		Truncated                            scalar `json:"truncated_at"`
		Public, Frozen, Deleted              boolean
		AdminsSend                           boolean `json:"admins_send"`
		Members                              []json.RawMessage
	}
	var c struct {
		first
		Settings     *export.Settings
		PictureFile  *export.File `json:"picture_file"`
		MessageCount int          `json:"message_count"`
	}
	if err := d.decode(export.Conversations, r, d.fields(&c, &c.first)); err != nil {
		return err
	}
	if err := d.checkSettings(r, c.Settings); err != nil {
		return err
	}
	if err := d.resolveFile(c.PictureFile); err != nil {
		return r.errorf("%w", err)
	}
	if c.Members == nil {
		return r.errorf(`"members" is missing; for a conversation without members, write []`)
	}
	out := export.Conversation{
		ID: string(c.ID), Kind: c.Kind, Title: string(c.Title), Description: c.Description, Picture: c.Picture, Metadata: c.Metadata,
		Public: bool(c.Public), Frozen: bool(c.Frozen), AdminsSend: bool(c.AdminsSend), Deleted: bool(c.Deleted), Where: r.where(),
		Settings: c.Settings, PictureFile: c.PictureFile,
	}
	if c.Truncated != "" {
		at, err := d.Dates.Parse(string(c.Truncated))
		if err != nil {
			return r.errorf(`"truncated_at" is %.60q: %w`, c.Truncated, err)
		}
		out.Truncated = at
	}
	for _, value := range c.Members {
		m, err := d.member(r.part(value))
		if err != nil {
			return err
		}
		out.Members = append(out.Members, m)
	}
	d.AddConversation(&out)
	if c.Messages == "" {
		return nil
	}
	message := func(r record) error { return d.message(out.ID, r) }
	if err := d.file(ctx, c.Messages, c.MessageCount, message); err != nil && ctx.Err() == nil {
		return r.errorf("%w", err)
	}
	return nil
}

func (d *directory) member(r record) (out export.Member, err error) {
	if id, err := importer.Scalar(r.json); err == nil {
		return export.Member{User: id}, nil
	}
	type first struct {
		User                            scalar
		Role                            string
		Banned, Archived, Pinned, Muted boolean
		ReadAt                          scalar `json:"read_at"`
		HistoryFrom                     scalar `json:"history_from"`
		BannedUntil                     scalar `json:"banned_until"`
	}
	var m struct {
		first
		export.MemberState
	}
	into := d.fields(&m, &m.first)
	if err := r.decode(into); err != nil {
		return out, err
	}
	if err := unknownField(r.json, into); err != nil { // a misspelled restriction would open the history
		if unknownField(r.json, &m) == nil {
			return out, r.errorf("the member %.60q has the %w, which needs the file %s; copy it from the export", m.User, err, export.FormatFile)
		}
		return out, r.errorf("the member %.60q has the %w; correct or remove it", m.User, err)
	}
	date := func(field string, text scalar) time.Time {
		if text == "" {
			return time.Time{}
		}
		t, invalid := d.Dates.Parse(string(text))
		if invalid != nil {
			err = r.errorf("%q of the member %.60q is %.60q: %w", field, m.User, text, invalid)
		}
		return t
	}
	out = export.Member{
		User: string(m.User), Role: m.Role, Banned: bool(m.Banned) || m.BannedUntil != "",
		Archived: bool(m.Archived), Pinned: bool(m.Pinned), Muted: bool(m.Muted), MemberState: m.MemberState,
		ReadAt: date("read_at", m.ReadAt), HistoryFrom: date("history_from", m.HistoryFrom), BannedUntil: date("banned_until", m.BannedUntil),
	}
	return out, cmp.Or(err, checkMemberState(r, &out))
}

// tombstone reads a message if it is marked as deleted. Such a message needs no content.
func (d *directory) tombstone(conversation string, r record) (deleted bool, err error) {
	var m struct {
		ID, From, At scalar
		Deleted      boolean
	}
	if !bytes.Contains(r.json, []byte(`"deleted"`)) {
		return false, nil
	}
	if err := r.decode(&m); err != nil || !m.Deleted {
		return false, err
	}
	at, err := d.Dates.Parse(string(m.At))
	if err != nil {
		return false, r.errorf(`"at" is %.60q: %w`, m.At, err)
	}
	notes := export.Notes{Where: r.where(), Skip: "deleted message", Hidden: true}
	d.AddMessage(conversation, &export.Message{ID: string(m.ID), From: string(m.From), At: at, Notes: notes})
	return true, nil
}

func (d *directory) message(conversation string, r record) error {
	if deleted, err := d.tombstone(conversation, r); deleted || err != nil {
		return err
	}
	var (
		files              []export.File
		reactions          []struct{ User, Emoji scalar }
		mentions           []scalar
		pinned, threadOnly boolean
		editedAt           scalar
	)
	extra := map[string]any{
		"files": &files, "reactions": &reactions, "mentions": &mentions, "pinned": &pinned, "thread_only": &threadOnly, "deleted": new(boolean),
		"edited_at": &editedAt,
	}
	var state export.MessageState
	d.messageFields(extra, &state)
	m, err := importer.ParseMessage(r.json, r.line, d.Dates, extra)
	if err != nil {
		return err
	}
	if len(m.Media) > 0 {
		return r.errorf(`"media" names uploads of an existing conversation; use "files"`)
	}
	out := export.Message{
		ID: m.ID, From: m.From, At: m.At, Text: m.Text, Kind: m.Kind, Data: m.Data, Markdown: m.Markdown, Forwarded: m.Forwarded,
		ReplyTo: m.ReplyTo, Thread: m.Thread, ThreadOnly: bool(threadOnly), Metadata: m.Metadata, Card: m.Card,
		Files: files, Pinned: bool(pinned), MessageState: state, Notes: export.Notes{Where: r.where()},
	}
	if editedAt != "" {
		out.EditedAt, err = d.Dates.Parse(string(editedAt))
		if err != nil {
			return r.errorf(`"edited_at" is %.60q: %w`, editedAt, err)
		}
	}
	for i := range files {
		if err := d.resolveFile(&files[i]); err != nil {
			return r.errorf("%w", err)
		}
	}
	for _, x := range reactions {
		out.Reactions = append(out.Reactions, export.Reaction{User: string(x.User), Emoji: string(x.Emoji)})
	}
	for _, user := range mentions {
		out.Mentions = append(out.Mentions, string(user))
	}
	for _, name := range m.Unknown {
		out.Changes = append(out.Changes, fmt.Sprintf("ignored the field %.60q, which is unknown or has the wrong type", name))
	}
	if err := checkMessageState(r, &out); err != nil {
		return err
	}
	d.AddMessage(conversation, &out)
	return nil
}
