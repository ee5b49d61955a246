package bench

import (
	"cmp"
	"fmt"
	"strings"
)

// answer says in one line whether the workloads reach the target.
func (r *Report) answer(scale float64) string {
	rates, best := map[string]float64{}, 0.0
	for _, w := range r.Workloads {
		rates[w.Name], best = w.Rate, max(best, w.Rate)
	}
	verdict, burst := "No", ""
	paid := rates[loadSteady]
	if rates[loadBulk] >= targetRate {
		paid = rates[loadPaid]
	}
	if paid < targetRate { // the other workloads end before their compactions
		burst = ", in a burst, before compaction"
	}
	switch {
	case r.Failed():
		verdict = "Unknown, because a check failed"
	case scale < 1:
		verdict = fmt.Sprintf("Unknown at --scale %v", scale)
	case r.Machine.FileSystem == "tmpfs":
		verdict = "Unknown, because --data is a memory disk"
	case rates[loadBulk] >= targetRate:
		verdict = "Yes, with bulk senders" + burst
	case best >= targetRate:
		verdict = "Only without sockets or without a disk" + burst
	}
	return fmt.Sprintf("%s. WebSockets: %s/s in bulk (%s), %s/s with compactions paid, %s/s one at a time. "+
		"Engine: %s/s without receipts, %s/s in the steady state.",
		verdict, thousands(rates[loadBulk]), percent(rates[loadBulk]/targetRate), thousands(rates[loadPaid]), thousands(rates[loadSingle]),
		thousands(rates[loadBare]), thousands(rates[loadSteady]))
}

func (r *Report) writeWorkloads(b *strings.Builder) {
	if len(r.Workloads) == 0 {
		return
	}
	const line = "%-38s %10s %10s %8s %8s %8s %9s %8s %10s\n"
	fmt.Fprintf(b, line, "", "messages/s", "of "+thousands(targetRate), "receipts",
		"p50, ms", "p99, ms", "B written", "B stored", "compressed")
	footnote := ""
	for _, w := range r.Workloads {
		if w.Skipped != "" {
			fmt.Fprintf(b, "%-38s %s\n", w.Name, w.Skipped)
			continue
		}
		first := func(format string, names ...string) string {
			for _, name := range names {
				if v, ok := w.Metrics[name]; ok {
					return fmt.Sprintf(format, v)
				}
			}
			return "-"
		}
		written := first("%.0f", "disk_bytes_per_msg")
		if engine := first("%.0f*", "engine_bytes_per_msg"); written == "-" && engine != "-" {
			written = engine
			footnote = "* The engine's count of log and segment bytes. The others are the kernel's count, which omits a memory disk.\n"
		}
		fmt.Fprintf(b, line, w.Name, thousands(w.Rate), percent(w.Rate/targetRate), fmt.Sprintf("%.2g", w.Metrics["marks_per_msg"]),
			first("%.1f", "deliver_ms_p50", "ack_ms_p50"), first("%.1f", "deliver_ms_p99", "ack_ms_p99"),
			written, first("%.0f", "stored_bytes_per_msg"), first("%.0f %%", "compressed_pct"))
	}
	b.WriteString("\n" + footnote +
		"Receipts and bytes are per message. Latency is to the delivery, or for the engine to the acknowledgement.\n" +
		"Only the steady state and the paid run include the compactions that a load leaves behind.\n" +
		"Neither is long enough for those of higher levels.\n\nWhat limits each:\n")
	for _, w := range r.Workloads {
		fmt.Fprintf(b, "%-38s %s\n", w.Name, cmp.Or(w.Limit, "-"))
	}
	b.WriteString("\nSerial stages: CPU per message, and the rate that would fill one core (computed, not measured):\n")
	for _, w := range r.Workloads {
		fmt.Fprintf(b, "%-38s %s\n", w.Name, cmp.Or(capsOf(w.Metrics), "-"))
	}
	fmt.Fprintf(b, "\n%s messages a second? %s\n", thousands(targetRate), r.Answer)
}

// thousands formats a count with commas.
func thousands(n float64) string {
	text := fmt.Sprintf("%.0f", n)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
