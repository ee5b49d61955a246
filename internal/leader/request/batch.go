package request

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

const (
	batchMax = 50
	// batchTimeout keeps one unreachable shard or archive from holding up the other reads.
	batchTimeout = 3 * time.Second
)

// batches handles ReadBatch with the handlers of the single requests.
type batches struct {
	conversations conversations
	messages      messages
}

type batchRequest struct {
	Who   parley.Identity
	Reads [][]byte // each is an encoded wire.Read
}

// batchCall returns an encoded wire.ReadResult for each of the first reads.
var batchCall = shard.Method[batchRequest, [][]byte]{Name: "leader.read-batch"}

// placedRead is an encoded wire.Read, and the partition of its conversation.
type placedRead struct {
	partition parley.PartitionID
	encoded   []byte
}

func (h batches) HandleReadBatch(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	reads, err := h.place(j.Who.Tenant, j.Request.ReadBatch.Reads)
	if err != nil {
		return nil, err
	}
	out := &wire.ReadResults{}
	for _, encoded := range h.scatter(ctx, j.Who, reads) {
		result := &wire.ReadResult{}
		if err := result.UnmarshalVT(encoded); err != nil {
			return nil, err
		}
		out.Results = append(out.Results, result)
	}
	return &wire.ServerMessage{ReadResults: out}, nil
}

// place checks the reads of a batch.
func (h batches) place(tenant parley.TenantID, reads []*wire.Read) ([]placedRead, error) {
	if len(reads) == 0 || len(reads) > batchMax {
		return nil, fmt.Errorf("%w: reads has %d items, must have 1 to %d", parley.BadRequest, len(reads), batchMax)
	}
	placed := make([]placedRead, len(reads))
	for i, r := range reads {
		_, c, err := h.target(r)
		if err != nil {
			return nil, err
		}
		encoded, err := r.MarshalVT()
		if err != nil {
			return nil, err
		}
		placed[i] = placedRead{h.messages.service.Engine().Partition(tenant, c), encoded}
	}
	return placed, nil
}

// target returns the handler and the conversation of a read.
func (h batches) target(r *wire.Read) (handle work.Handler, c parley.ConversationID, err error) {
	var id []byte
	fields := 0
	if q := r.GetHistory(); q != nil {
		handle, id, fields = h.messages.HandleHistory, q.Conversation, fields+1
	}
	if q := r.GetMembers(); q != nil {
		handle, id, fields = h.conversations.HandleMembers, q.Conversation, fields+1
	}
	if q := r.GetAmendments(); q != nil {
		handle, id, fields = h.messages.HandleAmendments, q.Conversation, fields+1
	}
	if fields != 1 {
		return nil, c, fmt.Errorf("%w: a read has %d of history, members and amendments, must have one", parley.BadRequest, fields)
	}
	c, err = convert.ConversationID(id)
	return handle, c, err
}

// scatter returns the results before the first read that did not fit into the reply, or into its shard's.
func (h batches) scatter(ctx context.Context, who parley.Identity, reads []placedRead) [][]byte {
	ctx, cancel := context.WithTimeout(ctx, batchTimeout)
	defer cancel()
	call, results, end := batchCall, make([][]byte, len(reads)), len(reads)
	call.Alone = h.readHere
	partition := func(r placedRead) parley.PartitionID { return r.partition }
	ask := func(some []placedRead) batchRequest {
		q := batchRequest{Who: who}
		for _, r := range some {
			q.Reads = append(q.Reads, r.encoded)
		}
		return q
	}
	// The results of a shard that fails stay empty.
	_ = shard.Scatter(ctx, chat.PeersOf(h.messages.service), call, reads, partition, ask, func(indexes []int, got [][]byte) {
		for k, i := range indexes {
			if k < len(got) {
				results[i] = got[k]
			} else {
				end = min(end, i)
			}
		}
		end = trimToPage(results, end)
	})
	return results[:end]
}

// trimToPage drops the results from end on, and those that cannot fit into the reply. It returns the new end. So a
// request that waits for a slow shard holds one page, and not one from each of the others.
func trimToPage(results [][]byte, end int) int {
	size := 0
	for i, encoded := range results[:end] {
		size += len(encoded)
		if i > 0 && size > pageBytesMax {
			end = i
			break
		}
	}
	clear(results[end:])
	return end
}

// readHere makes reads on this shard until a reply is full.
func (h batches) readHere(ctx context.Context, q batchRequest) (results [][]byte, _ error) {
	for size := 0; len(results) < len(q.Reads) && size < pageBytesMax; {
		result, _ := h.readOne(ctx, q.Who, q.Reads[len(results)]) // the client repeats a failed read alone, and gets the error
		results, size = append(results, result), size+len(result)
	}
	return results, nil
}

func (h batches) readOne(ctx context.Context, who parley.Identity, encoded []byte) ([]byte, error) {
	r := &wire.Read{}
	if err := r.UnmarshalVT(encoded); err != nil {
		return nil, err
	}
	handle, c, err := h.target(r)
	if err != nil {
		return nil, err
	}
	if r.History != nil {
		r.History.TimelineLimit = 0 // its work is not limited by the size of its reply
	}
	q := &wire.Request{History: r.History, Members: r.Members, Amendments: r.Amendments}
	m, err := handle(ctx, &work.Job{Who: who, Request: q, Conversation: c})
	if err != nil {
		return nil, err
	}
	return (&wire.ReadResult{Page: m.Page, Members: m.Members, Amendments: m.Amendments}).MarshalVT()
}
