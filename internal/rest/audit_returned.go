package rest

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/leader/audit"
)

// auditFeedReturnedMax is the number of conversations after which a reader of the feed gets a new record.
const auditFeedReturnedMax = 2000

// openRecord is a stored audit record, to which the conversations of a response are added before it is sent.
// A key's requests for the event feed share one, and so do those of an export.
type openRecord struct {
	log    *audit.Log
	tenant parley.TenantID
	seq    parley.Seq
	begun  time.Time

	mu       sync.Mutex                     // guards below
	returned map[parley.ConversationID]bool // those that are durable
}

type openRecordKey struct{}

// openRecordOf returns nil if a request is not audited.
func openRecordOf(ctx context.Context) *openRecord {
	r, _ := ctx.Value(openRecordKey{}).(*openRecord)
	return r
}

// takesMore reports whether another request for the feed can share the record.
func (r *openRecord) takesMore() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Since(r.begun) < auditFeedEvery && len(r.returned) < auditFeedReturnedMax
}

// coversExport reports whether a request can share the record of an export. One page can name files that take long to download.
func (r *openRecord) coversExport(operation string) bool {
	if operation == "download-any-media" {
		return time.Since(r.begun) < auditExportFilesFor
	}
	return operation == exportOperation && r.takesMore()
}

// run runs an operation, and withholds its response unless the conversations in it are recorded.
func (r *openRecord) run(ctx context.Context, operation func(context.Context) (any, error)) (any, error) {
	out, err := operation(context.WithValue(ctx, openRecordKey{}, r))
	if err != nil {
		return nil, err
	}
	if err := r.add(ctx, conversationsIn(out)...); err != nil {
		return nil, err
	}
	return out, nil
}

// add records conversations as returned. On a nil record it does nothing.
func (r *openRecord) add(ctx context.Context, conversations ...parley.ConversationID) error {
	if r == nil {
		return nil
	}
	added := map[parley.ConversationID]bool{}
	r.mu.Lock()
	for _, c := range conversations {
		if !r.returned[c] {
			added[c] = true
		}
	}
	r.mu.Unlock()
	if err := r.log.Returned(ctx, r.tenant, r.seq, slices.Collect(maps.Keys(added))); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.Copy(r.returned, added)
	return nil
}

// conversationsIn returns the conversations of a response that can have several. An export adds its own while it streams.
func conversationsIn(response any) (all []parley.ConversationID) {
	add := func(id string) {
		if c, err := parley.ParseConversationID(id); err == nil { // an event about a user has none
			all = append(all, c)
		}
	}
	switch out := response.(type) {
	case *content[SearchPage]:
		for i := range out.Body.Messages {
			add(out.Body.Messages[i].Conversation)
		}
	case *content[List]:
		listed := slices.Concat(out.Body.Pinned, out.Body.Conversations)
		for i := range listed {
			add(listed[i].ID)
		}
	case *content[ConversationList]:
		for i := range out.Body.Conversations {
			add(out.Body.Conversations[i].ID)
		}
	case *content[Reports]:
		for i := range out.Body.Reports {
			add(out.Body.Reports[i].Conversation)
		}
	case *content[ReportPage]:
		for i := range out.Body.Reports {
			add(out.Body.Reports[i].Conversation)
		}
	case *content[eventPage]:
		for _, encoded := range out.Body.Events {
			var event struct{ Data struct{ Conversation string } }
			_ = json.Unmarshal(encoded, &event) // this server has encoded it
			add(event.Data.Conversation)
		}
	}
	return all
}
