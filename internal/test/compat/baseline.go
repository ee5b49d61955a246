package compat

import (
	"embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

var (
	//go:embed testdata/releases
	releases string
	//go:embed testdata/*/*.txt
	baselines embed.FS
)

// Releases returns the version numbers of all releases, oldest first.
func Releases() (versions []string) {
	for line := range strings.Lines(releases) {
		versions = append(versions, strings.Fields(line)[0])
	}
	return versions
}

// latest returns the version number and the commit of the newest release.
func latest() (version, commit string) {
	fields := strings.Fields(releases)
	return fields[len(fields)-2], fields[len(fields)-1]
}

// recording returns the directory into which a new release's baselines are written, or "".
func recording() string { return os.Getenv("PARLEY_RECORD") }

// Check returns an error that lists the lines of the latest release's baseline that are missing
// from current. A line has the form "subject: properties" or "subject".
//
// If PARLEY_RECORD names a directory, Check writes the baseline there instead, unless it exists.
func Check(baseline string, current []string) error {
	if recording() != "" {
		return record(baseline, current, os.O_EXCL)
	}
	return compareWithLatest(baseline, func(released []string) []string { return missing(released, current) })
}

// compareWithLatest returns the breaks that compare finds in the latest release's baseline as an error.
func compareWithLatest(baseline string, compare func(released []string) (breaks []string)) error {
	version, _ := latest()
	released, err := read(version, baseline)
	if err != nil {
		return err
	}
	if breaks := compare(released); len(breaks) > 0 {
		return fmt.Errorf("incompatible with %s of %s:\n%s", baseline, version, strings.Join(breaks, "\n"))
	}
	return nil
}

func read(release, baseline string) (lines []string, err error) {
	text, err := baselines.ReadFile("testdata/" + release + "/" + baseline)
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' || r == '\r' }), err
}

// bySubject maps the subject of each line to its properties.
func bySubject(lines []string) map[string]string {
	m := make(map[string]string, len(lines))
	for _, line := range lines {
		subject, properties, _ := strings.Cut(line, ": ")
		m[subject] = properties
	}
	return m
}

func missing(released, current []string) (breaks []string) {
	now := bySubject(current)
	for subject, want := range bySubject(released) {
		if got, ok := now[subject]; !ok {
			breaks = append(breaks, subject+": removed")
		} else if got != want {
			breaks = append(breaks, fmt.Sprintf("%s: changed from (%s) to (%s)", subject, want, got))
		}
	}
	slices.Sort(breaks)
	return breaks
}

func record(baseline string, lines []string, mode int) error {
	if err := os.MkdirAll(recording(), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(filepath.Join(recording(), baseline), os.O_WRONLY|os.O_CREATE|mode, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(strings.Join(slices.Compact(slices.Sorted(slices.Values(lines))), "\n") + "\n")
	return errors.Join(err, f.Close())
}
