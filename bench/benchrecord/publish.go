package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strings"

	"github.com/parleychat/parley/bench/fleet"
)

// What a recording writes.
const (
	resultsDir        = "docs/bench"
	readmeFile        = "README.md"
	benchmarksFile    = "docs/internals/benchmarks.md"
	peersChartFile    = "docs/internals/peers.svg"
	capacityFile      = "docs/internals/capacity.md"
	capacityChartFile = "docs/internals/capacity.svg"
	modelInputsFile   = "bench/fleet/recorded.json"
)

// target returns where a file of the source tree is written.
func (r *recorder) target(file string) string {
	if r.smoke {
		return filepath.Join(smokeDir, file)
	}
	return file
}

// publish replaces the result files and the pages. It writes nothing unless all pages can be generated.
func (r *recorder) publish(results map[string]result) error {
	if _, err := r.pages(r.workDir()); err != nil {
		return err
	}
	if err := os.RemoveAll(r.target(resultsDir)); err != nil {
		return err
	}
	for name, result := range results {
		if err := result.write(r.target(resultsDir), name); err != nil {
			return err
		}
	}
	return r.writePages()
}

func (r *recorder) writePages() error {
	pages, err := r.pages(r.target(resultsDir))
	if err != nil {
		return err
	}
	for file, text := range pages {
		if err := writeFile(r.target(file), []byte(text)); err != nil {
			return err
		}
		log.Print("wrote ", r.target(file))
	}
	return nil
}

// pages generates the text of each file from a complete recording.
func (r *recorder) pages(dir string) (map[string]string, error) {
	results, err := readResults(dir, r.table)
	if err != nil {
		return nil, err
	}
	if err := r.checkResults(dir, results); err != nil {
		return nil, err
	}
	v := &view{origin: results[r.table[0].name].origin, results: results}
	for name, result := range results {
		if result.origin != v.origin || result.Smoke != r.smoke {
			return nil, fmt.Errorf("%s in %s: %w, and none from a smoke run", name, dir, errOtherOrigin)
		}
	}
	pages, err := capacityPages(dir)
	if err != nil {
		return nil, err
	}
	readme, readErr := os.ReadFile(readmeFile)
	before, _, after, cutErr := cutResults(string(readme))
	section, benchmarks, renderErr := v.render()
	pages[readmeFile], pages[benchmarksFile], pages[peersChartFile] = before+section+after, benchmarks, v.peersChart()
	return pages, errors.Join(readErr, cutErr, renderErr, v.check())
}

func capacityPages(dir string) (map[string]string, error) {
	measured, err := fleet.ReadMeasurements(dir)
	if err != nil {
		return nil, err
	}
	plan, err := fleet.New(measured, nil)
	if err != nil {
		return nil, err
	}
	var page, chart strings.Builder
	inputs, err := modelInputs(dir, plan.Sources())
	err = errors.Join(err, plan.WritePage(&page), plan.WriteSVG(&chart))
	return map[string]string{capacityFile: page.String(), capacityChartFile: chart.String(), modelInputsFile: inputs}, err
}

// modelInputs returns one JSON object with a line for each result file of the model. The program embeds it.
func modelInputs(dir string, sources []fleet.Source) (string, error) {
	var lines []string
	for _, s := range sources {
		var line bytes.Buffer
		text, err := os.ReadFile(filepath.Join(dir, s.File))
		if err == nil {
			err = json.Compact(&line, text)
		}
		if err != nil {
			return "", err
		}
		lines = append(lines, fmt.Sprintf("%q:%s", s.File, &line))
	}
	return "{\n" + strings.Join(lines, ",\n") + "\n}\n", nil
}

// cutResults splits the README around the text of its section "Results".
func cutResults(readme string) (before, section, after string, err error) {
	const heading, next = "\n## Results\n\n", "\n## "
	before, rest, _ := strings.Cut(readme, heading)
	section, after, found := strings.Cut(rest, next)
	if !found {
		return "", "", "", errors.New(`the README needs a section "Results", and another one after it`)
	}
	return before + heading, section, next + after, nil
}
