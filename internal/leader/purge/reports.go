package purge

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/shard"
)

// The reports of a tenant are on one shard, and the copies of each author's messages on another.

type (
	deleted struct {
		Conversation parley.ConversationID
		Floor        parley.Seq
	}
	reportsRequest struct {
		Tenant  parley.TenantID
		Deleted []deleted
	}
	copyRequest struct {
		Tenant parley.TenantID
		Copy   rules.CopyRef
	}
)

var (
	callReports = shard.Method[reportsRequest, []rules.CopyRef]{Name: "leader.purge-reports"}
	callCopy    = shard.Method[copyRequest, struct{}]{Name: "leader.purge-copy"}
)

const (
	reportsPage = 256
	deletedMax  = 4096 // conversations in one call
	callTimeout = time.Minute
)

func (p *Purger) serve() {
	if peers := chat.PeersOf(p.Service); peers != nil {
		callReports.Handle(peers, p.findCopies)
		callCopy.Handle(peers, p.deleteCopy)
	}
}

// at runs a method on the shard that has a conversation.
func at[In, Out any](
	ctx context.Context, p *Purger, m shard.Method[In, Out], local func(context.Context, In) (Out, error),
	tenant parley.TenantID, c parley.ConversationID, in In,
) (Out, error) {
	peers, partition := chat.PeersOf(p.Service), p.Service.Engine().Partition(tenant, c)
	if peers == nil || peers.Owns(partition) {
		return local(ctx, in)
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return m.Call(ctx, peers, partition, in)
}

// deleteCopies deletes the copies that reports have of the messages of deleted conversations.
func (p *Purger) deleteCopies(ctx context.Context, q reportsRequest) error {
	for some := range slices.Chunk(q.Deleted, deletedMax) {
		copies, err := at(ctx, p, callReports, p.findCopies, q.Tenant, rules.ReportsOf(q.Tenant), reportsRequest{q.Tenant, some})
		for i := 0; i < len(copies) && err == nil; i++ {
			_, err = at(ctx, p, callCopy, p.deleteCopy, q.Tenant, rules.CopiesOf(copies[i].Author), copyRequest{q.Tenant, copies[i]})
		}
		if err != nil {
			return fmt.Errorf("delete the copies in reports: %w", err)
		}
	}
	return nil
}

// findCopies reads reports from the newest back to those whose copies have expired.
func (p *Purger) findCopies(ctx context.Context, q reportsRequest) (copies []rules.CopyRef, err error) {
	e, id := p.Service.Engine(), rules.ReportsOf(q.Tenant)
	floors := make(map[parley.ConversationID]parley.Seq, len(q.Deleted))
	for _, d := range q.Deleted {
		floors[d.Conversation] = d.Floor
	}
	var last parley.Seq
	var expired int64
	err = e.Look(ctx, e.Partition(q.Tenant, id), id, func(v *engine.View, at *engine.Conversation) {
		if at != nil {
			last, expired = at.Last(), v.Time()-chat.ReportKeeps.Microseconds()
		}
	})
	for more := true; err == nil && more && last > 0; last -= min(last, reportsPage) {
		for m, err := range e.Read(ctx, e.Partition(q.Tenant, id), id, parley.SeqRange{From: last - min(last, reportsPage) + 1, To: last}) {
			if err != nil {
				return nil, err
			}
			d := rules.Decoder{Rest: m.Body}
			d.Conversation()
			r, ok := d.Report() // not if it is erased
			for i, ref := range r.Refs {
				if ok && ref.Seq != 0 && r.Messages[i] <= floors[r.Conversation] {
					copies = append(copies, ref)
				}
			}
			more = more && m.Time >= expired
		}
	}
	return copies, err
}

func (p *Purger) deleteCopy(ctx context.Context, q copyRequest) (struct{}, error) {
	err := p.Service.DeleteAny(ctx, q.Tenant, rules.CopiesOf(q.Copy.Author), q.Copy.Seq)
	// It has expired, or its shard was restored to an earlier time.
	if errors.Is(err, parley.TooLate) || errors.Is(err, parley.NotMember) || errors.Is(err, parley.BadRequest) {
		err = nil
	}
	return struct{}{}, err
}
