package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/bench/fleet"
)

// modelFlags say what is computed, and where it goes.
type modelFlags struct {
	measurements, page, svg, json string
	formulas, builtIn             bool
	set                           map[string]string
}

func benchModelCommand() *cobra.Command {
	var f modelFlags
	c := &cobra.Command{
		Use:   "model",
		Short: "Estimate the size and cost of a large deployment",
		Long: `Estimate the machines, storage, network and cost of a large deployment from
recorded benchmark results and stated assumptions. This command runs no benchmark.

The output is a Markdown page. --formulas lists every input and formula instead.
Override any of them by name with --set; impossible values are refused. Outside the
source tree, and without --measurements, it uses the results built into this program.`,
		Example: `  parley bench model --set peak=1e6 --set local=90
  parley bench model --json -`,
		Args: exactly(0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := os.Stat(filepath.Join(f.measurements, "fleet.json"))
			f.builtIn = err != nil && !cmd.Flags().Changed("measurements")
			return benchModel(cmd.OutOrStdout(), cmd.ErrOrStderr(), f)
		},
	}
	flags := c.Flags()
	flags.StringVar(&f.measurements, "measurements", "docs/bench", "directory with the JSON benchmark results")
	flags.StringToStringVar(&f.set, "set", nil, "override a model value as NAME=NUMBER, in the unit that --formulas shows (repeatable)")
	flags.BoolVar(&f.formulas, "formulas", false, "list every input and formula instead of the estimate")
	flags.StringVar(&f.page, "page", "", "write the page to this file instead of standard output")
	flags.StringVar(&f.svg, "svg", "", "write a chart of machines per resource to this file")
	flags.StringVar(&f.json, "json", "", "write all values as JSON to this file; - prints them instead of the page")
	return c
}

func benchModel(out, warnings io.Writer, f modelFlags) error {
	changed := make(map[string]float64, len(f.set))
	for name, text := range f.set {
		v, err := strconv.ParseFloat(text, 64)
		if err != nil {
			return fmt.Errorf("%w: --set %s=%s: not a number", errUsage, name, text)
		}
		changed[name] = v
	}
	read := fleet.Recorded
	if !f.builtIn {
		read = func() (fleet.Measurements, error) { return fleet.ReadMeasurements(f.measurements) }
	}
	measured, err := read()
	if err != nil {
		return err
	}
	plan, err := fleet.New(measured, changed)
	if errors.Is(err, fleet.ErrInput) {
		return fmt.Errorf("%w: --set: %w", errUsage, err)
	}
	if err != nil {
		return err
	}
	if warning := plan.Warning(); warning != "" {
		_, _ = fmt.Fprintln(warnings, "warning:", warning)
	}
	if f.svg != "" {
		if err := writeFile(f.svg, plan.WriteSVG); err != nil {
			return err
		}
	}
	switch {
	case f.json == "-":
		return plan.WriteJSON(out)
	case f.json != "":
		if err := writeFile(f.json, plan.WriteJSON); err != nil {
			return err
		}
	}
	write := plan.WritePage
	if f.formulas {
		write = plan.WriteFormulas
	}
	if f.page != "" {
		return writeFile(f.page, write)
	}
	return write(out)
}
