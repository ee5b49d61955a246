package chat

import (
	"context"
	"fmt"
	"math"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/shard"
)

// Notices from before rules version 7 are not in their author's list, so an erasure searches the conversations for them.

const (
	searchTogether  = 32               // conversations that one step reads
	searchClockSkew = rules.HourMicros // a user's home can have another clock than a conversation's shard
)

// noticeSearch is one step of that search, and its result.
type noticeSearch struct {
	User    parley.Identity
	Created int64 // when the user was created, or 0 if that is unknown
	At      engine.Position
	Seq     parley.Seq // the next message of the conversation At, or 0 to continue after it

	ShardDone     bool // At is the start of the next shard, or beyond the last partition
	Deleted, Kept int
}

var callSearchNotices = shard.Method[noticeSearch, noticeSearch]{Name: "chat.erase-notices"}

// beginSearch sets e.search, unless the search is not needed or is over.
func (e *Eraser) beginSearch() error {
	s, q := e.Service, noticeSearch{User: e.User}
	wanted := e.Messages && e.Conversation.IsZero()
	if len(e.Search) > 0 {
		d := rules.Decoder{Rest: e.Search}
		q.At.Partition, q.At.Conversation, q.Seq = parley.PartitionID(d.U16()), d.Conversation(), parley.Seq(d.U64())
		if !wanted || !d.Whole() || int(q.At.Partition) >= s.engine.Partitions() {
			return fmt.Errorf("%w: invalid cursor; use one returned by this endpoint", parley.BadRequest)
		}
	}
	if !wanted {
		return nil
	}
	if !s.foreign(e.User.User) {
		s.engine.View(s.place(e.User.User), func(v *engine.View) {
			if slot := v.Find(rules.UserKey(e.User.User)); slot != nil {
				q.Created = slot.Row().(*rules.User).Created
			}
		})
	}
	e.search = &q
	return nil
}

// continueSearch takes at most one step on each shard. At the end it clears e.search.
func (e *Eraser) continueSearch(ctx context.Context) (err error) {
	s := e.Service
	for q := e.search; int(q.At.Partition) < s.engine.Partitions(); {
		var next noticeSearch
		if s.owns(q.At.Partition) {
			next, err = e.searchHere(ctx, *q)
		} else {
			next, err = callSearchNotices.Call(ctx, s.peers, q.At.Partition, *q)
		}
		if err != nil {
			return err
		}
		q.At, q.Seq, e.Deleted, e.Kept = next.At, next.Seq, e.Deleted+next.Deleted, e.Kept+next.Kept
		if !next.ShardDone {
			e.Search = rules.AppendU64(append(rules.AppendU16(nil, uint16(q.At.Partition)), q.At.Conversation[:]...), uint64(q.Seq))
			return nil
		}
	}
	e.search, e.Search = nil, nil
	return nil
}

// searchHere takes one step on this shard. It leaves e unchanged.
func (e *Eraser) searchHere(ctx context.Context, q noticeSearch) (next noticeSearch, err error) {
	s, own := e.Service, e.Service.own()
	next = noticeSearch{At: engine.Position{Partition: own.To}, ShardDone: true}
	until := s.unlistedUntil(own)
	if until == 0 || q.Created-searchClockSkew > until {
		return next, nil
	}
	found, end := []engine.Position{q.At}, &q.At
	if q.Seq == 0 {
		found, end, err = engine.Scan(ctx, s.engine, &q.At, searchTogether, func(b []byte) bool {
			row := rules.Conversation(b)
			if b[0] != rules.ConversationVersion || row.Tenant() != q.User.Tenant || row.Deleted() {
				return false
			}
			last, _ := row.Notices()
			return last != 0 && row.Created() <= until
		})
		if err != nil {
			return noticeSearch{}, err
		}
	}
	part := Eraser{Service: s, User: q.User, Messages: true, Release: e.Release}
	for _, at := range found {
		if rules.HoldsCopies(at.Conversation) {
			continue
		}
		part.Conversation, part.Seq = at.Conversation, max(q.Seq, 1)
		more, err := part.step(ctx, true)
		if err != nil {
			return noticeSearch{}, err
		}
		if more {
			end, next.Seq = &at, part.Seq
			break
		}
	}
	if end != nil {
		next.At, next.ShardDone = *end, false
	} else if s.own() != own {
		return noticeSearch{}, fmt.Errorf("%w: shard %d was split", parley.Unavailable, own.From)
	}
	next.Deleted, next.Kept = part.Deleted, part.Kept
	return next, nil
}

// unlistedUntil returns the latest time at which some partitions could store a notice without listing it, or 0 if they never could.
func (s *Service) unlistedUntil(partitions shard.Range) (until int64) {
	for p := partitions.From; p < partitions.To; p++ {
		s.engine.View(p, func(v *engine.View) {
			slot := v.Find(rules.VersionKey)
			until = max(until, rules.UpgradedTo7(slot))
			if rules.VersionOf(slot) == rules.Version6 {
				until = math.MaxInt64
			}
		})
	}
	return until
}
