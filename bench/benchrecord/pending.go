package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// pendingFile, beside the published results, names the measurements that wait for the next recording, which removes it.
// Until then the pages show their earlier result, or none.
const pendingFile = "pending.txt"

// checkResults fails unless exactly those results of a directory are missing or outdated that its pendingFile names.
func (r *recorder) checkResults(dir string, results map[string]result) error {
	file := filepath.Join(dir, pendingFile)
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	pending, missing := strings.Fields(string(text)), r.missing(results)
	var errs []error
	var waiting []string
	for _, m := range r.table {
		err := checkRefusals(m.name, results[m.name])
		if slices.Contains(missing, m.name) {
			err = fmt.Errorf("%s has no recording of %s; run: make bench-record", dir, m.name)
		}
		if err != nil && slices.Contains(pending, m.name) {
			waiting = append(waiting, m.name)
		} else {
			errs = append(errs, err)
		}
	}
	for _, name := range pending {
		if !slices.Contains(waiting, name) {
			errs = append(errs, fmt.Errorf("%s needs no recording; remove it from %s", name, file))
		}
	}
	return errors.Join(errs...)
}
