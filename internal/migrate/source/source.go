// Package source reads the files of a migration: the exports of other chat services, Parley's own
// directory format, and the user map. docs/reference/migration.md describes them.
package source

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/encoding"

	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/migrate/importer"
)

// Formats has the reader of each format.
var Formats = map[string]func(context.Context, *Input) error{
	"parley": readDirectory, "slack": readSlack, "sendbird": readSendbird, "stream": readStream,
}

// Input connects a reader to its files and to the export that it fills.
type Input struct {
	*export.Export
	Archive  *Archive
	Encoding encoding.Encoding // of files without a byte order mark; nil means UTF-8
	Dates    importer.Dates
}

// record is a JSON object in a file.
type record struct {
	json []byte
	file string
	line int
}

func (r record) where() string { return r.file + ": line " + strconv.Itoa(r.line) }

// part returns an object inside the record.
func (r record) part(object []byte) record { return record{object, r.file, r.line} }

// embedded has the structs that readers embed. The path of a field in a decoding error includes their names.
var embedded = strings.NewReplacer(": first.", ": ", ": UserState.", ": ", ": MemberState.", ": ", ": streamShape.", ": ")

func (r record) decode(into any) error {
	if err := importer.Unmarshal(r.json, r.line, into); err != nil {
		return errors.New(embedded.Replace(err.Error()))
	}
	return nil
}

func (r record) errorf(format string, args ...any) error {
	return fmt.Errorf("line %d: %w", r.line, fmt.Errorf(format, args...))
}

// A handler's error starts with the record's line.
type handler func(record) error

// records reads a file as importer.Objects does. It continues after an invalid record, so that one run names several.
func (in *Input) records(ctx context.Context, e entry, lists map[string]handler, top handler) error {
	visitor := func(h handler) importer.Visit {
		return func(object []byte, line int) error {
			if err := h(record{object, e.name, line}); err != nil {
				in.Invalid(e.name, "%v", err)
			}
			return ctx.Err()
		}
	}
	visitors := map[string]importer.Visit{}
	for name, h := range lists {
		visitors[name] = visitor(h)
	}
	file, err := e.open()
	if err != nil {
		return fmt.Errorf("%s: %w", e.name, err)
	}
	defer func() { _ = file.Close() }()
	content := bufio.NewReader(file)
	if _, err := content.Peek(1); errors.Is(err, io.EOF) && path.Ext(e.name) == ".json" {
		in.Invalid(e.name, "line 1: the file is empty; it may be truncated")
	} else if errors.Is(err, io.EOF) { // valid as JSON Lines
		in.Report.Change(export.Files, e.name, "a file of the export is empty; check that it is complete")
	} else if err := importer.Objects(content, in.Encoding, visitors, visitor(top)); err != nil && ctx.Err() == nil {
		in.Invalid(e.name, "%v", err)
	}
	return ctx.Err()
}

// eachJSON visits the files of a format that does not prescribe their names.
func (in *Input) eachJSON(visit func(entry) error) error {
	return in.Archive.walk(true, func(e entry) error {
		named := slices.ContainsFunc(in.Archive.roots, func(r root) bool { return r.name == e.name })
		if named || slices.Contains([]string{".json", ".jsonl", ".ndjson", ".gz"}, strings.ToLower(path.Ext(e.name))) {
			return visit(e)
		}
		in.ignore(e)
		return nil
	})
}

func (in *Input) ignore(e entry) {
	if name := strings.ToLower(path.Base(e.name)); name != "thumbs.db" && name != "desktop.ini" {
		in.Report.Change(export.Files, e.name, "a file of the export that is not read")
	}
}

// system returns the author of messages that have none.
func (in *Input) system(where string) string {
	return in.EnsureUser(export.User{ID: "migration:system", Name: "System", Service: true, Where: where})
}
