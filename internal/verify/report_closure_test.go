package verify_test

import (
	"errors"
	"log/slog"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Closing every second report reaches the limit of ranges. The closures are checked in the log,
// in a segment that has no new report, and after a restart.
func TestClosedReports(t *testing.T) {
	const last = 2*rules.ClosedRangesMax + 1
	ctx, disk := t.Context(), vfs.NewCrashableMem()
	var admin chat.Admin
	restart := func() {
		if admin.Service != nil {
			insist(t, admin.Service.Close)
		}
		s, err := chat.Open(disk, dir, chat.Options{
			Engine: engine.Options{Partitions: 1, HeadSize: 1 << 20, Logger: slog.New(slog.DiscardHandler)},
		})
		if err != nil {
			t.Fatal(err)
		}
		admin.Service = s
	}
	restart()
	defer func() { insist(t, admin.Service.Close) }()
	submit := func(kind uint8, bodies [][]byte) {
		for batch := range slices.Chunk(bodies, 200) {
			var commands []engine.Command
			for _, body := range batch {
				commands = append(commands, engine.Command{Kind: kind, Version: rules.CommandVersion, Body: body})
			}
			insist(t, func() error {
				_, err := admin.Service.Engine().AppendWait(ctx, commands...)
				return err
			})
		}
	}
	var reports, closures [][]byte
	for seq := parley.Seq(1); seq <= last; seq++ {
		reports = append(reports, rules.AppendReport(nil, 0, &rules.Report{
			By:           parley.UserID{1},
			Conversation: parley.ConversationID{2},
			Messages:     []parley.Seq{1},
		}))
		if seq%2 == 1 && seq < last {
			closures = append(closures, rules.AppendCloseReport(nil, 0, seq, true))
		}
	}
	submit(rules.KindReport, reports)
	insist(t, func() error { return admin.Service.Engine().Checkpoint(ctx) })
	submit(rules.KindCloseReport, closures)
	soundModel(t, disk)
	insist(t, func() error { return admin.Service.Engine().Checkpoint(ctx) })
	restart()

	for _, step := range []struct {
		seq    parley.Seq
		closed bool
		want   error
	}{
		{last, true, parley.TooLarge},
		{last + 1, true, parley.BadRequest},
		{1, true, nil}, // a repeat
		{2, true, nil}, // joins two ranges
		{last, true, nil},
		{2, false, parley.TooLarge}, // would split them again
		{3, false, nil},
	} {
		if err := admin.CloseReport(ctx, step.seq, step.closed); !errors.Is(err, step.want) {
			t.Errorf("%+v: %v", step, err)
		}
	}
	soundModel(t, disk)
	restart()
	closed, n, err := admin.ClosedReports(ctx)
	if err != nil || n != last || len(closed) != rules.ClosedRangesMax || closed[0] != (parley.SeqRange{From: 1, To: 2}) {
		t.Errorf("%d reports, %d closed ranges, %v", n, len(closed), err)
	}
}
