package rivals

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
)

// Failed reports whether Parley lost, doubled or disordered a message. Of the others
// that is a result, and no failure.
func (r *Report) Failed() bool {
	return slices.ContainsFunc(r.Rows, func(w Row) bool {
		whole := func(s string) bool { return s == "" || strings.HasPrefix(s, "0 of ") && !strings.Contains(s, ",") }
		return w.ours() && (w.Figures.flaws() > 0 || !whole(w.Killed) || !whole(w.PowerCut))
	})
}

// busyAt is the share of the machine, in per cent, that others may take before it shows in
// the figures.
const busyAt = 10

// Busy reports whether the machine had other things to do.
func (r *Report) Busy() bool { return r.ForeignCPU > busyAt }

func (w *Row) ours() bool {
	return w.Name == parley.Name || w.Name == parleyReceipts.Name
}

func (r *Rival) ours() bool { return r.Program == parley.Program }

// flawNames are the figures that count messages which did not come once, in order, while
// nothing went wrong.
var flawNames = []string{"missing", "gaps", "repeats"}

// flaws are all of those.
func (f Figures) flaws() (n float64) {
	for _, name := range flawNames {
		n += f[name]
	}
	return n
}

// WriteJSON writes the report as one object.
func (r *Report) WriteJSON(w io.Writer) error {
	b, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	_, err = w.Write(append(b, '\n'))
	return err
}

// WriteText writes the report for a person.
func (r *Report) WriteText(w io.Writer) error {
	fmt.Fprintf(w, "%s\ncommit %s\n%d cores (%s), %d MiB, %s, %s; other processes used up to %.1f %% of the CPU%s\n", r.Command, r.Commit,
		r.Machine.Cores, r.Machine.CPU, r.Machine.MemoryMiB, r.Machine.Kernel, r.Machine.FileSystem, r.ForeignCPU,
		map[bool]string{true: ", so the results are rough"}[r.Busy()])
	fmt.Fprintf(w, "%v users in pairs, %v messages of %v bytes in flight per user, %v s, median of %v\n\n",
		r.Params["users"], r.Params["in_flight"], r.Params["bytes"], r.Params["duration_s"], r.Params["rounds"])
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "\tmessages/s\tµs CPU/message\tmessages/s/core\tParley's ratio\tp50 ms\tp99 ms\tbytes written\tacknowledged in\tmissing after kill -9\tafter a power cut")
	for i := range r.Rows {
		row, f := &r.Rows[i], r.Rows[i].Figures
		fmt.Fprintf(t, "%s\t%.0f\t%.1f\t%.0f\t%s\t%.3g\t%.3g\t%s\t%s\t%s\t%s\n", row.Name, f["msgs_per_s"], f["cpu_us_per_msg"], f["msgs_per_core_s"],
			ratioWords(f), f["deliver_ms_p50"], f["deliver_ms_p99"], writtenWords(f), row.Promise, cmp.Or(row.Killed, "–"), cmp.Or(row.PowerCut, "–"))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	if len(r.Missing) > 0 {
		fmt.Fprintf(w, "\nnot measured: %s\n", strings.Join(r.Missing, ", "))
	}
	for i := range r.Rows {
		row := &r.Rows[i]
		fmt.Fprintf(w, "\n%s: %s\n", row.Name, strings.TrimPrefix(row.Version+"; "+row.Settings, "; "))
		if row.Lacks != "" {
			fmt.Fprintf(w, "  lacks: %s\n", row.Lacks)
		}
		if f := row.Figures; f.flaws() > 0 {
			fmt.Fprintf(w, "  under load: %.0f messages missing, %.0f early, %.0f duplicated or late\n", f["missing"], f["gaps"], f["repeats"])
		}
	}
	return nil
}

func ratioWords(f Figures) string {
	if f["ratio"] == 0 {
		return "–"
	}
	return fmt.Sprintf("%.1f", f["ratio"])
}

func writtenWords(f Figures) string {
	written, known := f["disk_bytes_per_msg"]
	if !known {
		return "–"
	}
	return fmt.Sprintf("%.0f", written)
}
