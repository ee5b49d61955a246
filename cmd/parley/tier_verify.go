package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/verify"
	"github.com/parleychat/parley/node"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

func tierVerifyCommand(data *string) *cobra.Command {
	text, archive, backups, attachments := "", "", "", ""
	cmd := &cobra.Command{
		Use:   "verify --deep TEXT",
		Short: "Check that erased text is gone from storage",
		Long: `Search every file in the data directory, including compressed blocks, for a text such
as a deleted message or an erased user's name. With --archive, --backups and
--media-store, search those too, including old versions in versioned buckets. If the
server is running, also report when pending erasures will complete.

The output shows the SHA-256 of the text instead of the text, so you can keep it as a
record. The exit status is 1 if the text was found or something could not be read.
If a bucket does not list old versions, the status is 0, but the last line starts with
"partial" instead of "gone".`,
		Example: `  parley tier verify --deep "ann@example.com" --data /var/lib/parley --backups /mnt/backups`,
		Args:    exactly(0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(text) < searchMin {
				return usagef("--deep must be the text to search for, at least %d bytes long", searchMin)
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			x := search{out: cmd.OutOrStdout(), text: text, until: make(map[string]time.Time)}
			if t, err := node.ReadTiers(ctx, *data); err == nil {
				x.eraseBy, x.until = t.EraseBy, t.Leaving
			}
			_, _ = fmt.Fprintf(x.out, "sought    SHA-256 %x\nat        %s\n", sha256.Sum256([]byte(text)), time.Now().UTC().Format(time.RFC3339))
			err := x.folder(ctx, *data)
			for _, place := range []struct{ name, at string }{{"archive", archive}, {"backups", backups}, {"media-store", attachments}} {
				if place.at != "" {
					err = errors.Join(err, x.objects(ctx, place.name, place.at))
				}
			}
			if end := x.end(); end != nil || err != nil {
				return errors.Join(err, end)
			}
			result := "gone      the text was not found"
			if x.skippedVersions {
				result = "partial   the text was not found, but old versions were not searched"
			}
			_, err = fmt.Fprintln(x.out, result)
			return err
		},
	}
	f := cmd.Flags()
	f.StringVar(&text, "deep", "", "`text` to search for, at least 4 bytes")
	f.StringVar(&archive, "archive", "", "also search this `location`, the server's --archive")
	f.StringVar(&backups, "backups", "", "also search the backups in this `location`")
	f.StringVar(&attachments, "media-store", "", "also search the attachments in this `location`, the server's --media-store")
	return cmd
}

// searchMin keeps what stands everywhere from being sought.
const searchMin = 4

// search tells where a text is.
type search struct {
	out     io.Writer
	text    string
	eraseBy time.Time
	until   map[string]time.Time // objects of the archive that will go
	found   int

	skippedVersions bool // a bucket did not list them
}

func (x *search) end() error {
	if !x.eraseBy.IsZero() {
		_, _ = fmt.Fprintf(x.out, "waiting   erased data will be removed from disk by %s\n", x.eraseBy.UTC().Format(time.RFC3339))
	}
	if x.found > 0 {
		return fmt.Errorf("the text is still stored; matches: %d", x.found)
	}
	return nil
}

// tell is the line of one place, with those of what was found there.
func (x *search) tell(place string, s *verify.Search) {
	_, _ = fmt.Fprintf(x.out, "%-9s %d files with %s read\n", place, s.Files, inUnits(s.Bytes))
	for _, f := range s.Found {
		until := ""
		if t, ok := x.until[f.File]; ok && place == "archive" {
			until = ", until " + t.UTC().Format(time.RFC3339)
		}
		_, _ = fmt.Fprintf(x.out, "found     %s %s: %s%s\n", place, f.File, f.Where, until)
	}
	if s.More > 0 {
		_, _ = fmt.Fprintf(x.out, "found     %s: %d more matches\n", place, s.More)
	}
	x.found += len(s.Found) + s.More
}

// folder searches a data folder. What a server writes there meanwhile is searched too: it may have
// merged a file that was not read yet into one that was not there, or not whole.
func (x *search) folder(ctx context.Context, dir string) error {
	dir, err := filepath.EvalSymlinks(dir) // which the walk does not follow
	if err != nil {
		return err
	}
	s, seen := verify.Search{Text: []byte(x.text)}, make(map[string]int64) // the sizes of files
	dirs := []string{dir}                                                  // with those that lie elsewhere, as media may
	for fresh := true; fresh; {
		fresh = false
		err := walkAll(&dirs, func(path string, d fs.DirEntry, err error) error {
			if err != nil || !d.Type().IsRegular() {
				return ignoreMissing(err)
			}
			before, ok := seen[path]
			if ext := filepath.Ext(path); ok && ext != ".seg" && ext != ".sst" { // only these are packed
				return nil
			}
			f, err := os.Open(path)
			if err != nil {
				return ignoreMissing(err)
			}
			info, err := f.Stat()
			if err == nil && (!ok || info.Size() != before) {
				seen[path], fresh = info.Size(), true
				err = s.File(ctx, path, opened{f}, info.Size())
			}
			return errors.Join(err, f.Close())
		})
		if err != nil {
			return err
		}
	}
	x.tell("data", &s)
	return nothingRead(dir, &s)
}

// walkAll walks folders, and adds those to which links in them lead.
func walkAll(dirs *[]string, visit fs.WalkDirFunc) error {
	for i := 0; i < len(*dirs); i++ {
		err := filepath.WalkDir((*dirs)[i], func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.Type()&fs.ModeSymlink == 0 {
				return visit(path, d, err)
			}
			to, err := filepath.EvalSymlinks(path)
			if err == nil && !slices.Contains(*dirs, to) {
				*dirs = append(*dirs, to)
			}
			return ignoreMissing(err)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// nothingRead is an error where there was no file: then nothing is proved.
func nothingRead(at string, s *verify.Search) error {
	if s.Files == 0 {
		return fmt.Errorf("no files found in %s; check the location, or omit it if it was never used", at)
	}
	return nil
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// objects searches an object store.
func (x *search) objects(ctx context.Context, place, at string) error {
	store, err := object.Open(at)
	if err != nil {
		return fmt.Errorf("%w: --%s: %w", errUsage, place, err)
	}
	s := verify.Search{Text: []byte(x.text)}
	for info, failed := range store.List(ctx, "") {
		if failed == nil {
			failed = s.File(ctx, info.Name, archived{store, info.Name}, info.Size)
		}
		if errors.Is(failed, object.ErrNotFound) {
			continue
		}
		if err = failed; err != nil {
			break
		}
	}
	if err == nil {
		err = x.oldVersions(ctx, place, store, &s)
	}
	x.tell(place, &s)
	return errors.Join(err, nothingRead(at, &s), store.Close())
}

// oldVersions searches the deleted and overwritten objects that a versioned bucket keeps.
func (x *search) oldVersions(ctx context.Context, place string, store object.Store, s *verify.Search) error {
	for v, err := range object.OldVersions(ctx, store) {
		if errors.Is(err, object.ErrVersionsHidden) {
			x.skippedVersions = true
			_, err = fmt.Fprintf(x.out, "skipped   %s: %v (a versioned bucket must allow s3:ListBucketVersions)\n", place, err)
			return err
		}
		if err == nil {
			err = s.File(ctx, fmt.Sprintf("%s (old version %s)", v.Name, v.ID), v, v.Size)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// opened reads a file here.
type opened struct{ *os.File }

// ReadAt implements segment.Source.
func (o opened) ReadAt(ctx context.Context, b []byte, off int64) error {
	if _, err := o.File.ReadAt(b, off); err != nil {
		return err
	}
	return ctx.Err()
}

var _ segment.Source = opened{}
