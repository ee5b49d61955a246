package node

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// searchModel is a user's groups, and the time of each text that was sent to them.
type searchModel struct {
	cluster *trio
	shards  int
	groups  []parley.ConversationID
	sent    map[string]time.Time
	rng     *rand.Rand
	stream  parley.StreamID
	numbers map[parley.ConversationID]parley.Number
}

// send stores a new match in a random group. One in three is an import with a random date.
func (m *searchModel) send() {
	t, c := m.cluster.t, m.groups[m.rng.IntN(len(m.groups))]
	partitions := m.cluster.configs[0].Chat.Engine.Partitions
	width := parley.PartitionID(partitions / m.shards)
	_, l := m.cluster.shardLeader(shard.Partition(parley.DefaultTenant, c, partitions) / width * width)
	users, err := l.service.Users(parley.DefaultTenant, []string{"ann"})
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprint("refund ", len(m.sent))
	m.numbers[c]++
	d := parley.Draft{Conversation: c, Stream: m.stream, Number: m.numbers[c], Kind: parley.KindText, Body: []byte(text)}
	m.sent[text] = time.Now()
	if m.rng.IntN(3) == 0 {
		d.Imported = time.Unix(m.rng.Int64N(1e9), int64(len(m.sent))*1000)
		m.sent[text] = d.Imported
	}
	if _, err := l.service.Send(t.Context(), parley.Identity{User: users[0]}, d); err != nil {
		t.Fatal(err)
	}
}

// check follows a search while messages arrive. Those may be found or not, but must not break the order.
func (m *searchModel) check(next func() (texts []string, more bool)) {
	defer strict.Check(m.cluster.t)
	newestFirst := func(a, b string) int { return m.sent[b].Compare(m.sent[a]) }
	want := slices.SortedFunc(maps.Keys(m.sent), newestFirst)
	var got, texts []string
	for more := true; more; m.send() {
		texts, more = next()
		got = append(got, texts...)
	}
	old := slices.DeleteFunc(slices.Clone(got), func(text string) bool { return !slices.Contains(want, text) })
	if !slices.Equal(old, want) || !slices.IsSortedFunc(got, newestFirst) {
		m.cluster.t.Errorf("found %q, want %q", got, want)
	}
}

func TestSearchAgainstANaiveModel(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	for _, shards := range []int{1, 4} {
		t.Run(fmt.Sprint("shards=", shards), func(t *testing.T) {
			w := startShards(t, 1, shards, nil)
			m := searchModel{cluster: w, shards: shards, sent: map[string]time.Time{}, rng: rand.New(rand.NewPCG(1, 2))}
			ann := connect(t, w.nodes[0], "ann", wire.Binary)
			for range 16 {
				created := ann.persist(&wire.Request{Create: &wire.Create{Title: "ticket"}})
				m.groups = append(m.groups, parley.ConversationID(created.GetState().GetConversation()))
			}
			_, l := w.shardLeader(0)
			m.stream, m.numbers = l.service.NewStream(), map[parley.ConversationID]parley.Number{}
			for range 60 {
				m.send()
			}
			q := &wire.SearchMessages{Query: "refund", Limit: 7}
			m.check(func() (texts []string, more bool) {
				page := ann.persist(&wire.Request{SearchMessages: q}).SearchPage
				for _, hit := range page.GetHits() {
					texts = append(texts, strings.Clone(hit.Text)) // the next reply reuses the buffer
				}
				q.Cursor = slices.Clone(page.GetCursor())
				return texts, len(q.Cursor) > 0
			})

			app := openApp(t, w.nodes[0], "ann")
			for query, o := range map[string]client.SearchOptions{"refund": {Limit: 9}, "": {Kind: parley.KindText, Eager: true}} {
				m.check(func() (texts []string, more bool) {
					r, err := app.Search(t.Context(), query, o)
					if err != nil {
						t.Fatal(err)
					}
					for _, hit := range r.Hits {
						texts = append(texts, hit.Text)
					}
					o.Cursor = r.Cursor
					return texts, o.Cursor != nil
				})
			}
		})
	}
}

func TestEagerSearchOnTheDeviceKeepsTheOrder(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), nil)
	app, ann := openApp(t, n, "ann"), connect(t, n, "ann", wire.Binary)
	var groups [3][]byte
	for i := range groups {
		groups[i] = ann.persist(&wire.Request{Create: &wire.Create{Title: "ticket"}}).GetState().GetConversation()
	}
	var want, got []string
	for i := range uint32(9) {
		want = slices.Insert(want, 0, fmt.Sprint("refund ", i))
		wantCode(t, ann.persist(ann.text(groups[i%3], 1+i/3, want[0])), parley.OK)
	}
	search := func(o client.SearchOptions) client.SearchResult {
		o.DeviceOnly = true
		r, err := app.Search(t.Context(), "refund", o)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	testenv.Eventually(t, "the messages", func() bool { return len(search(client.SearchOptions{}).Hits) == len(want) })
	results := 0
	for o := (client.SearchOptions{Eager: true}); results == 0 || o.Cursor != nil; results++ {
		r := search(o)
		for _, hit := range r.Hits {
			got = append(got, hit.Text)
		}
		o.Cursor = r.Cursor
	}
	if results == 1 || !slices.Equal(got, want) {
		t.Errorf("found %q in %d results, want %q in several", got, results, want)
	}
}
