package client

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
)

const (
	// erasureStep is how many stored messages are checked before one write. Each read counts as erasureReadCost more.
	erasureStep     = 500
	erasureReadCost = 20
)

// erasurePass removes erased users from the stored messages, in one pass for all and a step before each write.
// It wraps the store, so that reads show no name in the meantime.
type erasurePass struct {
	Store

	// Owned by the goroutine that writes to the store.
	rest []parley.ConversationID // to check, in ascending order
	from parley.Seq              // within the first

	mu       sync.Mutex // guards writes to erasures, and reads by other goroutines
	erasures []*erasure
}

// savedPass is the JSON in Meta.Erasures.
type savedPass struct {
	Users        []savedErasure
	Conversation parley.ConversationID
	From         parley.Seq
}

type savedErasure struct {
	User   string
	Direct parley.ConversationID
	At     time.Time
}

// Messages implements Store.
func (x *erasurePass) Messages(id parley.ConversationID, r parley.SeqRange, limit int) ([]Message, error) {
	x.mu.Lock()
	erasures := x.erasures // before the read, during which the pass may end
	x.mu.Unlock()
	page, err := x.Store.Messages(id, r, limit)
	if len(erasures) > 0 {
		page = slices.Clone(page)
		anonymizePage(erasures, page)
	}
	return page, err
}

// anonymizePage changes a page in place, and returns the messages that had a name.
func anonymizePage(erasures []*erasure, page []Message) (changed []Message) {
	for i := range page {
		named := false
		for _, e := range erasures {
			named = e.anonymize(&page[i]) || named
		}
		if named {
			changed = append(changed, page[i])
		}
	}
	return changed
}

// start replaces the erasures, and goes back to the first conversation.
func (x *erasurePass) start(erasures []*erasure) {
	ids := make(map[parley.ConversationID]bool)
	for _, e := range erasures {
		maps.Copy(ids, e.others)
		ids[e.direct] = true
	}
	x.rest, x.from = slices.SortedFunc(maps.Keys(ids), compareIDs), 1
	x.mu.Lock()
	defer x.mu.Unlock()
	x.erasures = erasures
}

func compareIDs(a, b parley.ConversationID) int { return bytes.Compare(a[:], b[:]) }

// resume continues the pass of an earlier process.
func (x *erasurePass) resume(progress string, others map[parley.ConversationID]bool) error {
	var saved savedPass
	if err := json.Unmarshal([]byte(progress), &saved); err != nil {
		return fmt.Errorf("%w: Meta.Erasures: %w", ErrFormat, err)
	}
	erasures := make([]*erasure, len(saved.Users))
	for i, u := range saved.Users {
		erasures[i] = &erasure{user: u.User, direct: u.Direct, others: others, at: u.At}
	}
	x.start(erasures)
	i, found := slices.BinarySearchFunc(x.rest, saved.Conversation, compareIDs)
	x.rest = x.rest[i:]
	if found {
		x.from = saved.From
	}
	return nil
}

// step rewrites some messages, and returns the value for Meta.Erasures.
func (x *erasurePass) step() (string, error) {
	for left := erasureStep; left > 0 && len(x.rest) > 0; {
		page, err := x.Store.Messages(x.rest[0], parley.SeqRange{From: x.from, To: math.MaxInt64}, left)
		if changed := anonymizePage(x.erasures, slices.Clone(page)); err == nil && len(changed) > 0 {
			err = x.Apply(&Changes{Messages: changed})
		}
		if err != nil {
			return "", err
		}
		if len(page) < left {
			x.rest, x.from = x.rest[1:], 1
		} else {
			x.from = page[len(page)-1].Seq + 1
		}
		left -= len(page) + erasureReadCost
	}
	if len(x.rest) == 0 {
		x.start(nil)
		return "", nil
	}
	saved := savedPass{Conversation: x.rest[0], From: x.from}
	for _, e := range x.erasures {
		saved.Users = append(saved.Users, savedErasure{e.user, e.direct, e.at})
	}
	progress, err := json.Marshal(saved)
	return string(progress), err
}

// eraseSome takes a step of the pass before a batch is stored. The progress is stored with the state that
// reported the erasure, so after a crash either the pass continues or the server reports it again.
func (c *Client) eraseSome(p *pending) error {
	for _, e := range p.erasures {
		e.anonymizeChanges(&p.changes)
		if c.layer != nil {
			if err := c.layer.Erase(e.user); err != nil {
				return err
			}
		}
	}
	if len(p.erasures) > 0 {
		c.store.start(slices.Concat(c.store.erasures, p.erasures))
	}
	if len(c.store.erasures) == 0 {
		return nil
	}
	progress, err := c.store.step()
	p.changes.Meta.Erasures = progress // every batch has the Meta during a pass
	c.mu.Lock()
	defer c.mu.Unlock()
	c.meta.Erasures = progress
	if progress != "" {
		c.putMeta()
	}
	return err
}
