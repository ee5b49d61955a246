// Package migrate moves the export of a chat service into Parley, through the REST API.
// docs/reference/migration.md describes the behaviour, and decision 0116 the reasons.
//
// Package source reads the export, and package export checks it and makes a plan for each conversation. This package
// compares each plan with the server and stores the difference. The server is the record of progress: the progress
// file only saves comparisons.
//
// ExportTenant goes the other way, and writes a tenant in the directory format; see docs/backend/export.md.
//
// Invariants:
//   - Nothing is stored unless the whole export is valid.
//   - A message is stored only while every member of the conversation may read it.
//   - Of two conversations that share a member, the one with the newer last message is completed later.
package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"golang.org/x/text/encoding"

	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/migrate/importer"
	"github.com/parleychat/parley/internal/migrate/source"
)

// Options configure a migration.
type Options struct {
	Format   string // a key of source.Formats
	Paths    []string
	UserMap  string // path of a CSV file, or empty
	Encoding encoding.Encoding
	Dates    importer.Dates
	Access   export.Access

	FileHosts          []string // from which files may be downloaded
	FileHeaders        Headers
	SkipFailedFiles    bool
	SkipFailedMessages bool
	IgnoreErasures     bool

	ProgressFile string // or empty for none

	DryRun   bool
	Convert  string // a directory to write instead of a server
	URL, Key string
	Tenant   *uint32 // for a key for all tenants

	Progress func(phase string, done, total uint64) // required; never called concurrently
}

// Run migrates an export. Without an error, the report accounts for every record.
func Run(ctx context.Context, o Options, report *export.Report) (err error) {
	e, ctx, err := export.New(ctx, report, o.Progress)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, e.Close()) }()
	archive, err := source.OpenArchive(o.Paths, e.Dir)
	if err != nil {
		return err
	}
	defer archive.Close()
	files := &fileSource{archive: archive, temp: e.Dir, hosts: o.FileHosts, headers: o.FileHeaders, skipFailed: o.SkipFailedFiles}
	l := newLoader(e, files, o.URL, o.Key)
	l.skipFailed, l.ignoreErasures = o.SkipFailedMessages, o.IgnoreErasures
	if o.Tenant != nil {
		l.api, err = l.api.ForTenant(*o.Tenant)
		if err != nil {
			return err
		}
	}
	var lookup func(string) (string, bool, error)
	if !o.DryRun && o.Convert == "" { // first, because reading can take minutes
		if err := l.checkAccess(ctx); err != nil {
			return err
		}
		lookup = func(subject string) (string, bool, error) { return l.lookUp(ctx, subject) }
	} else if o.Convert != "" { // nothing shows that a deactivated user's address has no new owner
		lookup = func(string) (string, bool, error) { return "", false, nil }
	}
	e.Access = o.Access
	if err := o.read(ctx, &source.Input{Export: e, Archive: archive, Encoding: o.Encoding, Dates: o.Dates}, lookup); err != nil {
		return fmt.Errorf("nothing was stored:\n%w", err)
	}
	if o.Convert != "" {
		return cmp.Or(convert(ctx, e, files, o.Convert), e.Err())
	}
	report.Warn("--retention and disappearing-message timers count from the migration, not from a message's date.")
	report.Warn("Webhooks and other event consumers get every migrated message.")
	if o.DryRun {
		dryRun(e, files)
		return e.Err()
	}
	if err := cmp.Or(l.checkTenant(ctx), e.Err()); err != nil {
		return fmt.Errorf("nothing was stored: %w", err)
	}
	l.progress = openProgress(e, o.ProgressFile)
	defer l.progress.close()
	if err := cmp.Or(l.run(ctx), e.Err()); err != nil {
		return fmt.Errorf("the migration stopped; run it again to continue: %w", err)
	}
	l.progress.compact()
	return nil
}

// WriteUserMap writes a template of the user map for an export, and returns how many of its rows need a subject.
func WriteUserMap(ctx context.Context, o Options, w io.Writer) (open int, err error) {
	e, ctx, err := export.New(ctx, &export.Report{}, o.Progress)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, e.Close()) }()
	archive, err := source.OpenArchive(o.Paths, e.Dir)
	if err != nil {
		return 0, err
	}
	defer archive.Close()
	names, err := o.parse(ctx, &source.Input{Export: e, Archive: archive, Encoding: o.Encoding, Dates: o.Dates})
	if err != nil {
		return 0, err
	}
	open, err = e.WriteUserMap(w, names)
	return open, cmp.Or(err, e.Err())
}

// parse reads the files, and returns the user map, if there is one.
func (o *Options) parse(ctx context.Context, in *source.Input) (names *export.UserMap, err error) {
	if o.UserMap != "" {
		names, err = in.ReadUserMap(o.UserMap, o.Format+":")
	}
	if err == nil {
		err = source.Formats[o.Format](ctx, in)
	}
	return names, cmp.Or(in.Err(), err)
}

func (o *Options) read(ctx context.Context, in *source.Input, lookup func(string) (string, bool, error)) error {
	names, err := o.parse(ctx, in)
	if err != nil {
		return err
	}
	if names != nil {
		names.Lookup = lookup
	}
	switch err := in.Prepare(names); {
	case err != nil:
		return err
	case in.Report.Total == export.Counts{}:
		return fmt.Errorf("%s: contains no users or conversations; check the path and --from", o.Paths[0])
	case len(in.FileHosts) > 0 && len(o.FileHosts) == 0 && !o.DryRun:
		return fmt.Errorf("the export has files on %s, and a later run cannot add them; "+
			"pass the hosts that you trust as --files-from, or --files-from none", strings.Join(in.FileHosts, ", "))
	}
	return nil
}

// dryRun accounts for the records as a run would, if the server and the hosts of the files refuse nothing.
func dryRun(e *export.Export, files *fileSource) {
	e.Report.Done(export.Counts{export.Users: e.Report.Total[export.Users]})
	for u := range e.Users.All(nil) {
		if u.PictureFile == nil {
			continue
		}
		if err := files.check(*u.PictureFile); err != nil {
			e.Report.Change(export.Users, u.Where, "picture not copied: "+err.Error())
		}
	}
	for p := range e.Plans.All(nil) {
		if p.Counts[export.Files] == 0 {
			e.Report.Done(p.Counts)
			continue
		}
		for m := range e.Messages(p) {
			for _, f := range m.Files {
				if err := files.check(f); err != nil {
					p.Counts[export.Files]--
					e.Report.Skip(export.Counts{export.Files: 1}, m.Where, err.Error())
				}
			}
		}
		e.Report.Done(p.Counts)
	}
}
