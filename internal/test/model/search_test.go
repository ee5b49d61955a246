package model

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

// queries are searches, with what each part looks like in the texts that play.words makes.
var queries = []struct {
	query string
	parts []string
}{
	{"(BY", []string{"(by"}},
	{"héllo", []string{"hello"}},
	{"noon at", []string{"at", "noon"}},
	{`"noon at"`, []string{"noon at"}},
	{"U😀 by", []string{"ü😀", "by"}},
	{"caption", []string{"caption"}},
}

// data is the body of a message that is not text: mostly the metadata of an attachment.
func (p *play) data(d *device) []byte {
	words := p.words(d)
	if strings.HasPrefix(words, "x") || strings.HasPrefix(words, "yes") {
		return []byte(words)
	}
	return captioned(words)
}

func captioned(words string) []byte { return fmt.Appendf(nil, `{"caption":"%s"}`, words) }

func hasFiles(kind wire.Kind) bool {
	return kind >= wire.Kind_KIND_IMAGE && kind <= wire.Kind_KIND_DOCUMENT
}

// searchable is what a search looks at.
func searchable(m *wire.Message) string {
	var attached struct{ Caption string }
	if hasFiles(m.Kind) && json.Unmarshal(m.Data, &attached) == nil {
		return attached.Caption
	}
	return m.Text
}

// readable returns a user's history of a conversation. The model leaves open which edits a
// blocker sees (see plainFor), so it takes those from the server's history.
func (p *play) readable(d *device, c *conversation) ([]*wire.Item, error) {
	if c, _ := p.world.reader(d.user, c.id); c == nil {
		return nil, nil
	}
	if !p.world.blocks(d.user, c) {
		return p.world.items(c, d.user, 1, min(c.last(), p.world.last(c, d.user))), nil
	}
	m, err := d.askOne(&wire.Request{History: &wire.History{Conversation: c.id}})
	return m.GetPage().GetItems(), err
}

// hitLine describes a hit, as far as the model can know it.
func (p *play) hitLine(conversation []byte, m *wire.Message, searched string) string {
	item := p.names.plain(&wire.ServerMessage{Message: m}).Message
	item.Conversation, item.Ordinal = nil, 0 // REST has no ordinals
	return fmt.Sprintf("%s %q %s", p.names.of(conversation), searched, text(item))
}

// filter is a search as a plain filter over the user's history.
func (p *play) filter(d *device, q *wire.SearchMessages, parts []string) (lines []string, _ error) {
	for _, c := range p.world.conversations {
		if q.Conversation != nil && !slices.Equal(q.Conversation, c.id) {
			continue
		}
		items, err := p.readable(d, c)
		if err != nil {
			return nil, err
		}
		for _, i := range items {
			m := i.Message
			if m != nil && (q.Sender == "" || m.From == q.Sender) && (q.Kind == 0 || m.Kind == q.Kind) &&
				!slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(searchable(m), part) }) {
				lines = append(lines, p.hitLine(c.id, m, searchable(m)))
			}
		}
	}
	return lines, nil
}

// searches compares some of a device's searches with the filter. The choices come from a count,
// so that a seed makes the same world with and without them.
func (p *play) searches(d *device) error {
	n := len(p.log)
	one := queries[n%len(queries)]
	narrow := &wire.SearchMessages{Query: one.query, Limit: 1}
	switch c, sender := p.world.conversations[n%len(p.world.conversations)], p.people[n/4%len(p.people)]; n / len(queries) % 4 {
	case 0:
		if c, _ := p.world.reader(d.user, c.id); c != nil {
			narrow.Conversation = c.id
		}
	case 1:
		if p.world.known(sender) {
			narrow.Sender = sender
		}
	case 2:
		narrow.Kind = wire.Kind(1 + n%5)
	}
	return errors.Join(
		p.search(d, &wire.SearchMessages{Query: queries[0].query, Limit: 3}, queries[0].parts, nil),
		p.search(d, narrow, one.parts, nil),
		p.searchOverHTTP(d, one.query, one.parts),
	)
}

// search compares all pages of a search with the filter. between, if set, runs after the first page.
func (p *play) search(d *device, q *wire.SearchMessages, parts []string, between func() error) error {
	want, err := p.filter(d, q, parts)
	if err != nil {
		return err
	}
	var got []string
	for more := true; more; more = len(q.Cursor) > 0 {
		page, err := searchPage(d, q)
		if err != nil {
			return err
		}
		for _, hit := range page.Hits {
			got = append(got, p.hitLine(hit.Message.Conversation, hit.Message, hit.Text))
		}
		q.Cursor = page.Cursor
		if between != nil {
			err, between = between(), nil
			if err != nil {
				return err
			}
		}
	}
	return p.sameHits(fmt.Sprintf("%s searches %s", d.user, text(q)), got, want)
}

// searchPage asks for a page until all shards answer, which they may not just after a split.
func searchPage(d *device, q *wire.SearchMessages) (*wire.SearchPage, error) {
	for end := time.Now().Add(settleMax); ; time.Sleep(5 * time.Millisecond) {
		all, err := d.ask(&wire.Request{SearchMessages: q})
		if err != nil {
			return nil, err
		}
		page := all[0].SearchPage
		if page != nil && !page.Unavailable && len(page.Hits) <= int(q.Limit) {
			return page, nil
		}
		if (!page.GetUnavailable() && !parley.Code(all[0].Error.GetCode()).Retry()) || time.Now().After(end) {
			return nil, fmt.Errorf("%s searches %s: %s", d.user, text(q), text(all[0]))
		}
	}
}

func (p *play) searchOverHTTP(d *device, query string, parts []string) error {
	want, err := p.filter(d, &wire.SearchMessages{}, parts)
	if err != nil {
		return err
	}
	var got []string
	for values := (url.Values{"q": {query}, "limit": {"100"}}); ; {
		var page struct {
			Messages []struct {
				messageJSON
				Conversation string
				Match        struct{ Text string }
			}
			Cursor string
		}
		if err := p.server.decode(d.user, &call{method: "GET", path: "/search/messages?" + values.Encode()}, &page); err != nil {
			return err
		}
		for _, m := range page.Messages {
			got = append(got, p.hitLine(idOf(m.Conversation), m.wire(), m.Match.Text))
		}
		if values.Set("cursor", page.Cursor); page.Cursor == "" {
			return p.sameHits(fmt.Sprintf("%s searches %q over HTTP", d.user, query), got, want)
		}
	}
}

func (p *play) sameHits(what string, got, want []string) error {
	p.sum.searches.Add(1)
	p.sum.hits.Add(int64(len(want)))
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		return fmt.Errorf("%s, and finds something else than the history has:\n%s", what, compare(got, want))
	}
	return nil
}

// searchAcrossSplits splits every shard of a cluster between two pages of a search, by the user
// who finds most. The cluster has no partitions left to split afterwards.
func (p *play) searchAcrossSplits() error {
	var d *device
	most, q := -1, &wire.SearchMessages{Query: queries[0].query, Limit: 1}
	for _, other := range p.present() {
		hits, err := p.filter(other, q, queries[0].parts)
		if err != nil {
			return err
		}
		if len(hits) > most {
			d, most = other, len(hits)
		}
	}
	return p.search(d, q, queries[0].parts, func() error {
		ctx, cancel := context.WithTimeout(context.Background(), settleMax)
		defer cancel()
		cluster, shards := p.server.cluster, p.server.layout.Shards
		for i := range shard.ID(shards) {
			split := func() error { return cluster.Client.Shard(2*i).Split(ctx, 2*i+1) }
			err := split()
			for ; errors.Is(err, parley.NotAllowed) && ctx.Err() == nil; err = split() { // another change is in progress
				time.Sleep(20 * time.Millisecond)
			}
			if err != nil {
				return fmt.Errorf("split shard %d: %w", 2*i, err)
			}
		}
		p.sum.splits.Add(int64(shards))
		return nil
	})
}
