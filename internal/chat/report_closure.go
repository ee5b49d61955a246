package chat

import (
	"context"
	"errors"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// ReportsPartition returns the partition of the tenant's reports. CloseReport and ClosedReports
// work only in the shard that owns it.
func (a Admin) ReportsPartition() parley.PartitionID {
	return a.Service.engine.Partition(a.Tenant, rules.ReportsOf(a.Tenant))
}

// CloseReport marks a report as handled, or reopens it. It is idempotent.
func (a Admin) CloseReport(ctx context.Context, seq parley.Seq, closed bool) error {
	err := a.Service.append(ctx, a.ReportsPartition(), a.Tenant, rules.KindCloseReport, rules.AppendCloseReport(nil, a.Tenant, seq, closed))
	if errors.Is(err, parley.TooLarge) {
		return fmt.Errorf("%w: the closed reports would form more than %d separate ranges; close older reports first",
			parley.TooLarge, rules.ClosedRangesMax)
	}
	return err
}

// ClosedReports returns the closed reports as ascending ranges, and the sequence of the last report.
func (a Admin) ClosedReports(ctx context.Context) (closed []parley.SeqRange, last parley.Seq, err error) {
	var invalid error
	err = a.Service.engine.Look(ctx, a.ReportsPartition(), rules.ReportsOf(a.Tenant), func(_ *engine.View, at *engine.Conversation) {
		if at != nil {
			last = at.Last()
			closed, invalid = rules.DecodeClosedReports(at.Row())
		}
	})
	return closed, last, errors.Join(err, invalid)
}
