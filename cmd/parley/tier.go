package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"

	"github.com/parleychat/parley/bench/picture"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/node"
)

func tierCommand() *cobra.Command {
	data := ""
	cmd := &cobra.Command{
		Use:   "tier",
		Short: "Inspect storage tiers and move data between them",
		Long: `Inspect the storage tiers of a running server. Hot segments are still being merged,
warm segments are sealed and immutable, and cold segments are in the server's --archive.
Run these commands on the server's machine, as its user. On a cluster node they cover
all shards of which that node has a replica, and no others.`,
		Example: `  parley tier plan --data /var/lib/parley
  parley tier stats --data /var/lib/parley --per-day 1000000 --years 3`,
		Args: exactly(0, "plan, run, stats or verify"),
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.PersistentFlags().StringVar(&data, "data", "data", "data `directory` of the server")
	cmd.AddCommand(tierPlanCommand(&data), tierRunCommand(&data), tierStatsCommand(&data), tierVerifyCommand(&data))
	return cmd
}

func tierPlanCommand(data *string) *cobra.Command {
	return &cobra.Command{
		Use:   "plan",
		Short: "List each segment, when it moves to the next tier, and why",
		Args:  exactly(0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			t, err := node.ReadTiers(cmd.Context(), *data)
			if err != nil {
				return err
			}
			out := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 0, 2, ' ', 0)
			_, err = fmt.Fprintln(out, "TIER\tFILE\tMESSAGES\tSIZE\tUNTIL\tGOES\tWHY")
			for i := range t.Segments {
				s := &t.Segments[i]
				_, failed := fmt.Fprintf(out, "%s\t%s\t%d\t%s\t%s\t%s\t%s\n", s.Tier, s.Name, s.Messages, inUnits(s.Bytes), s.Until.Format(time.DateOnly), goes(s, t.Now), s.Why)
				err = errors.Join(err, failed)
			}
			return errors.Join(err, out.Flush())
		},
	}
}

func goes(s *engine.Tiered, now time.Time) string {
	switch {
	case s.Damaged:
		return "never: it is damaged"
	case s.Next.IsZero():
		return "stays"
	case !s.Next.After(now):
		return "now"
	}
	return s.Next.Format(time.DateOnly)
}

func tierRunCommand(data *string) *cobra.Command {
	return &cobra.Command{
		Use:   "run",
		Short: "Run all due tier moves now and wait for them",
		Long: `Make the server merge, seal and archive everything that is due, and wait until it has
finished. The server also does this in the background, so it is safe to interrupt.`,
		Args: exactly(0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			ended := make(chan error, 1)
			go func() { ended <- node.MoveTiers(ctx, *data) }()
			return awaitTiers(ctx, *data, ended, terminalOnly())
		},
	}
}

// awaitTiers draws how many bytes are still due.
func awaitTiers(ctx context.Context, data string, ended <-chan error, to io.Writer) error {
	var bar *progressbar.ProgressBar
	most := int64(0)
	for {
		select {
		case err := <-ended:
			if bar != nil {
				_ = bar.Finish()
			}
			return err
		case <-time.After(500 * time.Millisecond):
		}
		t, err := node.ReadTiers(ctx, data)
		if err != nil || to == nil {
			continue // the other one says it
		}
		due := int64(0)
		for i := range t.Segments {
			if s := &t.Segments[i]; !s.Damaged && !s.Next.IsZero() && !s.Next.After(t.Now) {
				due += s.Bytes
			}
		}
		if bar == nil {
			bar = progressbar.NewOptions64(max(due, 1), progressbar.OptionSetWriter(to), progressbar.OptionShowBytes(true), progressbar.OptionClearOnFinish())
		}
		if most = max(most, due); most > 0 {
			bar.ChangeMax64(most)
			_ = bar.Set64(most - due)
		}
	}
}

// tierStats are the figures of one tier.
type tierStats struct {
	name     engine.Tier
	files    int
	messages uint64
	bytes    int64
}

// each is the bytes of a message.
func (s *tierStats) each() float64 { return float64(s.bytes) / max(float64(s.messages), 1) }

func statsOf(t *node.Tiers) []tierStats {
	list := []tierStats{{name: engine.Hot}, {name: engine.Warm}, {name: engine.Cold}}
	for i := range t.Segments {
		for j := range list {
			if s := &t.Segments[i]; s.Tier == list[j].name {
				list[j].files++
				list[j].messages += s.Messages
				list[j].bytes += s.Bytes
			}
		}
	}
	return list
}

// prices are in the user's money.
type prices struct{ disk, object float64 }

func (p *prices) of(t engine.Tier, bytes float64) float64 {
	if t == engine.Cold {
		return bytes / 1e9 * p.object
	}
	return bytes / 1e9 * p.disk
}

func tierStatsCommand(data *string) *cobra.Command {
	var p prices
	perDay, years, svg := 0.0, 5, ""
	cmd := &cobra.Command{
		Use:   "stats",
		Short: "Show messages, bytes and monthly cost per tier",
		Args:  exactly(0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := cmp.Or(atLeast("disk-price", p.disk, 0), atLeast("object-price", p.object, 0), atLeast("per-day", perDay, 0), atLeast("years", years, 1)); err != nil {
				return err
			}
			t, err := node.ReadTiers(cmd.Context(), *data)
			if err != nil {
				return err
			}
			list := statsOf(&t)
			if svg != "" {
				err = writeFile(svg, func(w io.Writer) error { return drawTiers(w, list) })
			}
			out := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 0, 2, ' ', tabwriter.AlignRight)
			_, failed := fmt.Fprintln(out, "TIER\tFILES\tMESSAGES\tSIZE\tBYTES EACH\tA MONTH\t")
			err = errors.Join(err, failed)
			for i := range list {
				s := &list[i]
				_, failed := fmt.Fprintf(out, "%s\t%d\t%d\t%s\t%.1f\t%.2f\t\n", s.name, s.files, s.messages, inUnits(s.bytes), s.each(), p.of(s.name, float64(s.bytes)))
				err = errors.Join(err, failed)
			}
			if err = errors.Join(err, out.Flush()); err != nil || perDay == 0 {
				return err
			}
			_, err = io.WriteString(cmd.OutOrStdout(), forecast(&t, list, &p, perDay, years))
			return err
		},
	}
	f := cmd.Flags()
	f.Float64Var(&p.disk, "disk-price", 0.08, "monthly price of one GB on local disk")
	f.Float64Var(&p.object, "object-price", 0.023, "monthly price of one GB in the archive")
	f.Float64Var(&perDay, "per-day", 0, "forecast storage and cost for this many messages per day")
	f.IntVar(&years, "years", 5, "length of the --per-day forecast in years")
	f.StringVar(&svg, "svg", "", "write a bar chart to this SVG `file`")
	return cmd
}

// forecast is what so many messages a day take after years, if they are as large as those that
// are there.
func forecast(t *node.Tiers, list []tierStats, p *prices, perDay float64, years int) string {
	each, messages := 0.0, uint64(0)
	for i := range list[1:] { // what is hot is not packed yet
		each, messages = each+float64(list[1+i].bytes), messages+list[1+i].messages
	}
	if messages == 0 {
		return "\nno forecast: it needs sealed messages to estimate their size\n"
	}
	each /= float64(messages)
	days := float64(years) * 365
	here := days
	if t.ArchiveAfter > 0 {
		here = min(days, t.ArchiveAfter.Hours()/24)
	}
	disk, object := perDay*here*each, perDay*(days-here)*each
	return fmt.Sprintf("\nafter %d years of %.0f messages a day: %s on disk and %s in the archive, costing %.2f per month\n",
		years, perDay, inUnits(int64(disk)), inUnits(int64(object)), p.of(engine.Warm, disk)+p.of(engine.Cold, object))
}

func drawTiers(w io.Writer, list []tierStats) error {
	height := picture.Top + len(list)*(picture.BarHeight+picture.Gap) + picture.Foot
	most, words := int64(1), ""
	for i := range list {
		most = max(most, list[i].bytes)
		words += fmt.Sprintf("%s: %s. ", list[i].name, inUnits(list[i].bytes))
	}
	var b strings.Builder
	picture.Begin(&b, height, "Storage by tier", "bytes by tier", words)
	for i := range list {
		s := &list[i]
		picture.Bar(&b, picture.Top+i*(picture.BarHeight+picture.Gap), picture.Line{
			Name: string(s.name), Share: float64(s.bytes) / float64(most), Figure: fmt.Sprintf("%s, %.0f B each", inUnits(s.bytes), s.each()), Ours: true,
		})
	}
	picture.End(&b, height, "parley tier stats")
	_, err := io.WriteString(w, b.String())
	return err
}
