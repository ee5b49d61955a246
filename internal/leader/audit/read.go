package audit

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"time"

	"github.com/parleychat/parley"
)

const (
	scanMax       = 100_000          // entries of one row that a page examines
	readTogether  = 512              // entries
	outcomeWithin = 90 * time.Second // longer than the minute that a record of the feed covers, plus any request
)

// Query selects records. A zero filter selects all.
type Query struct {
	Tenant       parley.TenantID
	Key          string // an ID or a name
	Moderator    parley.UserID
	Except       []string // operations
	User         parley.UserID
	Conversation parley.ConversationID
	Since, Until time.Time // Until is exclusive
	Cursor       Cursor    // empty for the first page
	Limit        int
}

func (q *Query) matches(r *Record) bool {
	return (q.Key == "" || q.Key == r.KeyID || q.Key == r.KeyName) &&
		(q.Moderator.IsZero() || q.Moderator == r.Moderator) && !slices.Contains(q.Except, r.Operation) &&
		(q.User.IsZero() || slices.Contains(r.Users, q.User)) &&
		(q.Conversation.IsZero() || q.Conversation == r.Conversation || slices.Contains(r.Returned, q.Conversation)) &&
		(q.Until.IsZero() || r.At.Before(q.Until))
}

// Part is what one partition contributes to a page.
type Part struct {
	Partition parley.PartitionID
	Records   []Record   // newest first
	Next      parley.Seq // the newest entry that was not examined, or 0 if none is left
	NextAt    time.Time  // its time
}

// Read returns a part for each partition in which the tenant has records, whether or not they match. Merge makes a page of them.
func (l *Log) Read(ctx context.Context, q Query) (parts []Part, _ error) {
	for p := l.own.From; p < l.own.To; p++ {
		i := slices.IndexFunc(q.Cursor, func(at Position) bool { return at.Partition == p })
		if i < 0 && len(q.Cursor) > 0 {
			continue
		}
		r := l.records(q.Tenant, p)
		want, err := r.kept(ctx)
		switch {
		case err != nil:
			return nil, err
		case want.Empty():
			continue
		case i >= 0:
			want.To = min(want.To, q.Cursor[i].Seq)
		case !q.Until.IsZero():
			want.To, err = r.lastBefore(ctx, want, q.Until)
		}
		if err != nil {
			return nil, err
		}
		part, err := r.scan(ctx, &q, want, l.scanMax)
		if err != nil {
			return nil, err
		}
		parts = append(parts, part)
	}
	return parts, nil
}

// lastBefore finds the last entry of a range that is older than a time.
func (r row) lastBefore(ctx context.Context, in parley.SeqRange, t time.Time) (_ parley.Seq, err error) {
	older := sort.Search(int(in.Len()), func(i int) (reached bool) {
		seq := in.From + parley.Seq(i)
		err = cmp.Or(err, r.each(ctx, parley.SeqRange{From: seq, To: seq}, func(e entry) bool { reached = !e.At.Before(t); return true }))
		return reached
	})
	return in.From + parley.Seq(older) - 1, err
}

// additions has what later entries add to records, by the record's sequence.
type additions map[parley.Seq]Record

func (all additions) add(e *entry) {
	r := all[e.of]
	switch e.typ {
	case typeOutcome:
		r.Status, r.Conversation, r.Users = e.Status, e.Conversation, e.Users
	case typeReturned:
		r.Returned = append(r.Returned, e.Returned...)
	default:
		return
	}
	all[e.of] = r
}

// laterOutcomes returns the outcomes of the requests that were running at an entry.
func (r row) laterOutcomes(ctx context.Context, seq parley.Seq) (additions, error) {
	outcomes := additions{}
	var first time.Time
	return outcomes, r.each(ctx, parley.SeqRange{From: seq + 1, To: seq + scanMax}, func(e entry) bool {
		if e.of <= seq {
			outcomes.add(&e)
		}
		first = cmp.Or(first, e.At)
		return e.At.Sub(first) <= outcomeWithin
	})
}

// scan reads a range backwards, so it meets each outcome before its record.
func (r row) scan(ctx context.Context, q *Query, want parley.SeqRange, budget int) (Part, error) {
	part, returned := Part{Partition: r.partition}, 0
	outcomes, err := r.laterOutcomes(ctx, want.To)
	for entries := []entry(nil); err == nil && !want.Empty(); entries = entries[:0] {
		some := parley.SeqRange{From: want.To - min(want.To-want.From, readTogether-1), To: want.To}
		want.To = some.From - 1
		if err := r.each(ctx, some, func(e entry) bool { entries = append(entries, e); return true }); err != nil {
			return part, err
		}
		for _, e := range slices.Backward(entries) {
			switch {
			case e.At.Before(q.Since):
				return part, nil
			case len(part.Records) == q.Limit || budget == 0 || returned >= pageReturnedMax:
				part.Next, part.NextAt = e.Seq, e.At
				return part, nil
			case e.typ != typeRecord:
				outcomes.add(&e)
			default:
				o := outcomes[e.Seq]
				delete(outcomes, e.Seq)
				e.Status, e.Conversation, e.Users = o.Status, cmp.Or(e.Conversation, o.Conversation), append(e.Users, o.Users...)
				e.Returned = o.Returned
				if q.matches(&e.Record) {
					part.Records = append(part.Records, e.Record)
					returned += len(e.Returned)
				}
			}
			budget--
		}
	}
	return part, err
}
