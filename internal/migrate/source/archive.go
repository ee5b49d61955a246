package source

import (
	"archive/zip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/unicode/norm"
)

// A ZIP file, with those inside it, may expand to expansionFree plus expansionRatio times its size.
const (
	expansionFree  = 64 << 20
	expansionRatio = 100
	nestingMax     = 3
)

// Archive reads the files in directories and ZIP files. It extracts nothing by its name, and follows no link out of a directory.
type Archive struct {
	temp  string
	roots []root
}

// root is one of the user's paths. Without dir and zip, it is a single file.
type root struct {
	name string
	dir  *os.Root
	zip  *zip.Reader
	file *os.File // of zip
	left uint64   // bytes to which the ZIP files inside it may expand
}

// entry is a file of an archive. Its name starts with that of its root.
type entry struct {
	name string
	open func() (io.ReadCloser, error)
}

// OpenArchive opens directories, ZIP files and single files. temp is a directory for nested ZIP files.
func OpenArchive(paths []string, temp string) (*Archive, error) {
	a := &Archive{temp: temp}
	for _, name := range paths {
		r := root{name: path.Clean(filepath.ToSlash(name))}
		info, err := os.Stat(name)
		switch {
		case err != nil:
		case info.IsDir():
			r.dir, err = os.OpenRoot(name)
		case isZIP(name) || startsAsZIP(name):
			r.left = allowance(info.Size())
			r.file, err = os.Open(name)
			if err == nil {
				r.zip, err = openZIP(r.file, info.Size(), name, &r.left)
			}
		}
		a.roots = append(a.roots, r)
		if err != nil {
			a.Close()
			return nil, err
		}
	}
	return a, nil
}

// Close closes the files, which were only read.
func (a *Archive) Close() {
	for _, r := range a.roots {
		if r.dir != nil {
			_ = r.dir.Close()
		} else if r.file != nil {
			_ = r.file.Close()
		}
	}
}

func allowance(size int64) uint64 { return expansionFree + expansionRatio*uint64(size) }

func isZIP(name string) bool { return strings.EqualFold(path.Ext(name), ".zip") }

func startsAsZIP(name string) bool {
	f, err := os.Open(name)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	var head [4]byte
	_, _ = f.ReadAt(head[:], 0) // a shorter file does not match
	return string(head[:]) == "PK\x03\x04"
}

// openZIP returns the files with clean names, sorted. It subtracts their stated sizes, which archive/zip enforces, from left.
func openZIP(file io.ReaderAt, size int64, name string, left *uint64) (*zip.Reader, error) {
	z, err := zip.NewReader(file, size)
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) {
		return nil, fmt.Errorf("%s: %w; the file may be truncated, so download it again", name, err)
	}
	z.File = slices.DeleteFunc(z.File, func(f *zip.File) bool { return !f.Mode().IsRegular() || strings.HasSuffix(f.Name, `\`) })
	for _, f := range z.File {
		if f.UncompressedSize64 > *left {
			return nil, fmt.Errorf("%s: expands to more than %d MiB plus %d times its size; "+
				"if you trust it, unpack it and pass the directory", name, expansionFree>>20, expansionRatio)
		}
		*left -= f.UncompressedSize64
		f.Name = cleanName(f.Name)
	}
	slices.SortStableFunc(z.File, func(a, b *zip.File) int { return strings.Compare(a.Name, b.Name) })
	return z, nil
}

// cleanName undoes what Windows and macOS do to a relative path, and makes it safe to print.
func cleanName(name string) string {
	if !utf8.ValidString(name) { // the ZIP format specifies this encoding for other names
		name, _ = charmap.CodePage437.NewDecoder().String(name) // every byte is valid
	}
	name = strings.Join(strings.FieldsFunc(name, unicode.IsControl), "?")
	return path.Clean("/" + norm.NFC.String(strings.ReplaceAll(name, `\`, "/")))[1:]
}

// isClutter reports whether a file manager has added a file.
func isClutter(name string) bool {
	return strings.Contains("/"+name, "/.") || strings.Contains("/"+name, "/__MACOSX/")
}

// Open opens a file by the name of its entry.
func (a *Archive) Open(name string) (io.ReadCloser, error) {
	for _, r := range a.roots {
		inner, err := filepath.Rel(r.name, name)
		switch {
		case err != nil || !filepath.IsLocal(inner):
		case r.dir != nil:
			for _, inner := range []string{inner, norm.NFC.String(inner), norm.NFD.String(inner)} {
				if info, err := r.dir.Stat(inner); err == nil && info.Mode().IsRegular() {
					return r.dir.Open(inner)
				}
			}
		case r.zip != nil:
			byName := func(f *zip.File, name string) int { return strings.Compare(f.Name, name) }
			if i, found := slices.BinarySearchFunc(r.zip.File, cleanName(inner), byName); found {
				return r.zip.File[i].Open()
			}
		}
	}
	return nil, fs.ErrNotExist
}

// walk visits each file. With nested, it visits the contents of ZIP files instead of those files.
func (a *Archive) walk(nested bool, visit func(entry) error) error {
	for _, r := range a.roots {
		w := walker{a.temp, nested, visit}
		var err error
		switch {
		case r.zip != nil:
			err = w.zip(r.name, r.zip, &r.left, 1)
		case r.dir != nil:
			err = fs.WalkDir(r.dir.FS(), ".", func(name string, d fs.DirEntry, err error) error {
				if err != nil || d.IsDir() || isClutter(name) {
					return err
				}
				return w.file(entry{path.Join(r.name, cleanName(name)), func() (io.ReadCloser, error) { return r.dir.Open(name) }}, nil, 0)
			})
		default:
			err = visit(entry{r.name, func() (io.ReadCloser, error) { return os.Open(r.name) }})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

type walker struct {
	temp   string
	nested bool
	visit  func(entry) error
}

func (w walker) zip(name string, z *zip.Reader, left *uint64, depth int) error {
	for _, f := range z.File {
		if isClutter(f.Name) {
			continue
		}
		if err := w.file(entry{name + "/" + f.Name, f.Open}, left, depth); err != nil {
			return err
		}
	}
	return nil
}

// file visits one file. left is nil outside a ZIP file.
func (w walker) file(e entry, left *uint64, depth int) error {
	if !w.nested || !isZIP(e.name) || slackUpload.MatchString(e.name) { // a user's upload is no part of the export
		return w.visit(e)
	}
	if depth == nestingMax {
		return fmt.Errorf("%s: ZIP files are nested more than %d deep; unpack the outer ones", e.name, nestingMax)
	}
	in, err := e.open()
	if err != nil {
		return fmt.Errorf("%s: %w", e.name, err)
	}
	defer func() { _ = in.Close() }()
	copied, err := os.CreateTemp(w.temp, "zip-")
	if err != nil {
		return err
	}
	defer func() { _, _ = copied.Close(), os.Remove(copied.Name()) }()
	_ = os.Remove(copied.Name()) // where the system allows it, a killed process then leaves no copy
	size, err := io.Copy(copied, in)
	if err != nil {
		return fmt.Errorf("%s: %w", e.name, err)
	}
	if left == nil {
		left = new(allowance(size))
	}
	z, err := openZIP(copied, size, e.name, left)
	if err != nil {
		return err
	}
	return w.zip(e.name, z, left, depth+1)
}
