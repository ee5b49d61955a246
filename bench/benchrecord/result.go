package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
)

// result is the file of one measurement. Package fleet reads it too.
type result struct {
	Command string `json:"command"`
	origin
	Notes map[string]string    `json:"notes,omitempty"`
	Runs  map[string][]float64 `json:"runs"` // each metric's value in each run
}

// elapsed is a metric of every run: the seconds from the command's start to its exit.
const elapsed = "elapsed_s"

func (r result) runs() int { return len(r.Runs[elapsed]) }

func (r *result) add(s sample) {
	r.Notes = s.notes
	for name, value := range s.metrics {
		value, _ = strconv.ParseFloat(strconv.FormatFloat(value, 'g', 9, 64), 64) // it was a float
		r.Runs[name] = append(r.Runs[name], value)
	}
}

// readResults returns the results that a directory has for a table, by name.
func readResults(dir string, table []measurement) (map[string]result, error) {
	results := map[string]result{}
	for _, m := range table {
		file := filepath.Join(dir, m.name+".json")
		text, err := os.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		var r result
		if err == nil {
			err = json.Unmarshal(text, &r)
		}
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", file, err)
		}
		if r.runs() > 0 { // a plain report of parley bench has none
			results[m.name] = r
		}
	}
	return results, nil
}

var multilineArray = regexp.MustCompile(`\[\n[^\]]*\]`)

// write stores a result with one line for each metric.
func (r result) write(dir, name string) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	text = multilineArray.ReplaceAllFunc(text, func(array []byte) []byte { return bytes.Join(bytes.Fields(array), nil) })
	return writeFile(filepath.Join(dir, name+".json"), append(text, '\n'))
}

// writeFile leaves no partial file after a crash.
func writeFile(name string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	file, err := os.Create(name + ".tmp")
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	return os.Rename(name+".tmp", name)
}
